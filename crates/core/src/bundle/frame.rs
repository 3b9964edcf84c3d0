//! The frame of a message: magic, version, kind, lengths and a checksum (`docs/format.md`).
//!
//! Invariants: no part of a message is decoded before its checksum has been verified. Decompression stops at the
//! declared length, which is checked against the limits first.

use std::cell::RefCell;
use std::{fmt, io};

use prost::bytes::Bytes;
use zstd::bulk::{Compressor, Decompressor};

use crate::bundle::{WireError, WireLimits};
use crate::bytes::{self, VarintError};
use crate::chain::half;

/// The latest version of the frame and of its contents. Only bundles with shortened events have it.
pub const VERSION: u8 = 2;
/// The version of all other messages, which every release reads.
pub(super) const FIRST_VERSION: u8 = 1;

const MAGIC: &[u8; 4] = b"gunb";
const FLAG_ZSTD: u8 = 1;
const CHECKSUM_BYTES: usize = 16;

/// Minimum bytes of a message to compress: below this the compressor costs more than it saves.
const COMPRESSED_BYTES_MIN: usize = 1024;

/// Kind of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A bundle of events.
    Bundle,
    /// The first message of a session.
    Hello,
    /// The answer to a bundle.
    Receipt,
    /// A question of a comparison.
    Question,
    /// The answer to a question.
    Answer,
    /// A bundle that only its receiver and its sender can read.
    SealedBundle,
    /// A hello that only its receiver and its sender can read.
    SealedHello,
    /// Reports of sites.
    Reports,
}

impl Kind {
    /// Returns the kind of the message inside, if this one is sealed.
    pub fn sealed(self) -> Option<Kind> {
        match self {
            Kind::SealedBundle => Some(Kind::Bundle),
            Kind::SealedHello => Some(Kind::Hello),
            _ => None,
        }
    }

    fn number(self) -> u8 {
        match self {
            Kind::Bundle => 1,
            Kind::Hello => 2,
            Kind::Receipt => 3,
            Kind::Question => 4,
            Kind::Answer => 5,
            Kind::SealedBundle => 6,
            Kind::SealedHello => 7,
            Kind::Reports => 8,
        }
    }

    fn of_number(number: u8) -> Option<Kind> {
        let kinds = [Kind::Bundle, Kind::Hello, Kind::Receipt, Kind::Question, Kind::Answer, Kind::Reports];
        kinds.into_iter().chain([Kind::SealedBundle, Kind::SealedHello]).find(|kind| kind.number() == number)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Bundle => "bundle",
            Kind::Hello => "hello",
            Kind::Receipt => "receipt",
            Kind::Question => "question",
            Kind::Answer => "answer",
            Kind::SealedBundle => "sealed bundle",
            Kind::SealedHello => "sealed hello",
            Kind::Reports => "list of reports",
        })
    }
}

/// A frame whose fields were decoded, and whose checksum has not been verified.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Frame<'a> {
    /// Kind of the message.
    pub kind: Kind,
    /// Bytes of the message before compression.
    pub bytes: u64,
    /// The message is compressed.
    pub compressed: bool,
    pub(super) version: u8,
    payload: &'a [u8],
    checked: &'a [u8],
    checksum: &'a [u8],
}

impl<'a> Frame<'a> {
    /// Decodes the fields of a frame. O(1).
    pub fn read(bytes: &'a [u8]) -> Result<Frame<'a>, WireError> {
        let whole = bytes;
        let (magic, rest) = bytes.split_at_checked(MAGIC.len()).ok_or(match MAGIC.starts_with(bytes) {
            true => WireError::Truncated,
            false => WireError::Magic,
        })?;
        if magic != MAGIC {
            return Err(WireError::Magic);
        }
        let ([version], rest) = rest.split_first_chunk::<1>().ok_or(WireError::Truncated)?;
        if !(FIRST_VERSION..=VERSION).contains(version) {
            return Err(WireError::Version { found: *version });
        }
        let ([kind, flags], rest) = rest.split_first_chunk::<2>().ok_or(WireError::Truncated)?;
        let kind = Kind::of_number(*kind).ok_or(WireError::UnknownKind { found: *kind })?;
        if flags & !FLAG_ZSTD != 0 {
            return Err(WireError::Flags { found: *flags });
        }
        let compressed = flags & FLAG_ZSTD != 0;
        let (length, rest) = varint(rest)?;
        let (bytes, rest) = if compressed { varint(rest)? } else { (length, rest) };
        let length = usize::try_from(length).map_err(|_| WireError::Truncated)?;
        let (payload, rest) = rest.split_at_checked(length).ok_or(WireError::Truncated)?;
        let (checksum, rest) = rest.split_at_checked(CHECKSUM_BYTES).ok_or(WireError::Truncated)?;
        if !rest.is_empty() {
            return Err(WireError::Trailing { bytes: rest.len() });
        }
        let checked = whole.get(..whole.len() - CHECKSUM_BYTES).ok_or(WireError::Truncated)?;
        Ok(Frame { kind, bytes, compressed, version: *version, payload, checked, checksum })
    }

    /// Returns the length of the frame at the start of these bytes, which may be followed by others; None if too few
    /// bytes are there to tell. O(1).
    pub fn length(bytes: &[u8]) -> Result<Option<u64>, WireError> {
        let read = || {
            let (magic, rest) = bytes.split_at_checked(MAGIC.len()).ok_or(match MAGIC.starts_with(bytes) {
                true => WireError::Truncated,
                false => WireError::Magic,
            })?;
            if magic != MAGIC {
                return Err(WireError::Magic);
            }
            let ([version, _kind, flags], rest) = rest.split_first_chunk::<3>().ok_or(WireError::Truncated)?;
            if !(FIRST_VERSION..=VERSION).contains(version) {
                return Err(WireError::Version { found: *version });
            }
            if flags & !FLAG_ZSTD != 0 {
                return Err(WireError::Flags { found: *flags });
            }
            let (length, rest) = varint(rest)?;
            let rest = if flags & FLAG_ZSTD != 0 { varint(rest)?.1 } else { rest };
            let before = (bytes.len() - rest.len()) as u64;
            Ok(length.saturating_add(before + CHECKSUM_BYTES as u64))
        };
        match read() {
            Ok(length) => Ok(Some(length)),
            Err(WireError::Truncated) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the payload as it is in the frame, if the checksum matches.
    pub(super) fn verified(&self) -> Result<&'a [u8], WireError> {
        if checksum(self.checked) == self.checksum { Ok(self.payload) } else { Err(WireError::Checksum) }
    }

    /// Returns the message, if it is of the expected kind. Allocates at most `limits.bytes_max`.
    pub(super) fn open(&self, expected: Kind, limits: &WireLimits) -> Result<Bytes, WireError> {
        let too_large = |found| Err(WireError::TooLarge { what: "a message", found, limit: limits.bytes_max });
        if self.kind != expected {
            return Err(WireError::Kind { expected, found: self.kind });
        }
        if self.bytes > limits.bytes_max {
            return too_large(self.bytes);
        }
        // A message that compression would lengthen is sent uncompressed, so the payload is never the longer one.
        if self.payload.len() as u64 > self.bytes {
            return too_large(self.payload.len() as u64);
        }
        self.verified()?;
        if !self.compressed {
            return Ok(Bytes::copy_from_slice(self.payload));
        }
        let failed = |why: String| WireError::Compression { why };
        let bytes = usize::try_from(self.bytes).map_err(|_| failed("it is too long".into()))?;
        match decompress(self.payload, bytes) {
            Ok(message) if message.len() == bytes => Ok(message.into()),
            Ok(message) => Err(failed(format!("it has {} bytes instead of the declared {bytes}", message.len()))),
            Err(error) => Err(failed(error.to_string())),
        }
    }
}

thread_local! {
    // Kept because each new one queries the processor's features, which on a virtual machine takes longer than most
    // messages.
    static COMPRESSOR: RefCell<Option<Compressor<'static>>> = const { RefCell::new(None) };
    static DECOMPRESSOR: RefCell<Option<Decompressor<'static>>> = const { RefCell::new(None) };
}

fn compress(message: &[u8], level: i32) -> io::Result<Vec<u8>> {
    COMPRESSOR.with_borrow_mut(|kept| {
        let compressor = match kept {
            Some(compressor) => compressor,
            None => kept.insert(Compressor::new(level)?),
        };
        compressor.set_compression_level(level)?;
        compressor.compress(message)
    })
}

fn decompress(payload: &[u8], bytes: usize) -> io::Result<Vec<u8>> {
    DECOMPRESSOR.with_borrow_mut(|kept| {
        let decompressor = match kept {
            Some(decompressor) => decompressor,
            None => kept.insert(Decompressor::new()?),
        };
        decompressor.decompress(payload, bytes)
    })
}

/// Frames a message. Compresses it at this zstd level if that makes it shorter; level 0 never compresses.
pub(super) fn seal(kind: Kind, message: &[u8], level: i32) -> Vec<u8> {
    seal_as(FIRST_VERSION, kind, message, level)
}

/// Like [`seal`], for readers that know this version.
pub(super) fn seal_as(version: u8, kind: Kind, message: &[u8], level: i32) -> Vec<u8> {
    let compressed = match level {
        0 => None,
        // Reports are rare, and most of what an idle line carries.
        _ if message.len() < COMPRESSED_BYTES_MIN && kind != Kind::Reports => None,
        // Compression fails only if memory is short: then send the message uncompressed.
        level => compress(message, level).ok().filter(|compressed| compressed.len() < message.len()),
    };
    let payload = compressed.as_deref().unwrap_or(message);
    let mut frame = Vec::with_capacity(payload.len() + 64);
    frame.extend_from_slice(MAGIC);
    frame.extend_from_slice(&[version, kind.number(), if compressed.is_some() { FLAG_ZSTD } else { 0 }]);
    bytes::put_varint(&mut frame, payload.len() as u64);
    if compressed.is_some() {
        bytes::put_varint(&mut frame, message.len() as u64);
    }
    frame.extend_from_slice(payload);
    frame.extend_from_slice(&checksum(&frame));
    frame
}

/// Returns the checksum of a frame. It needs no domain tag: no other hashed text begins with the first byte of the
/// magic.
fn checksum(frame: &[u8]) -> [u8; CHECKSUM_BYTES] {
    half(blake3::hash(frame).as_bytes())
}

/// Decodes a LEB128 integer of at most 64 bits. Returns it with the bytes that follow.
pub(super) fn varint(bytes: &[u8]) -> Result<(u64, &[u8]), WireError> {
    match bytes::varint(bytes) {
        Ok((value, length)) => Ok((value, bytes.get(length..).unwrap_or_default())),
        Err(VarintError::Truncated) => Err(WireError::Truncated),
        Err(VarintError::Malformed) => Err(WireError::malformed("an integer", "has more than 64 bits")),
    }
}
