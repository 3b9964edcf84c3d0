//! The place of a signature in a hello or a bundle, and the frame of a sealed one. `gundb-trust` makes them.
//!
//! Invariant: credentials are the last field of a message, so that they cover all others.

use prost::encoding::{DecodeContext, WireType, decode_key, encode_key, encode_varint, skip_field};

use crate::bundle::frame::{Frame, Kind, seal, seal_as, varint};
use crate::bundle::{WireError, WireLimits};

/// Number of the field in both kinds of messages.
const CREDENTIALS: u32 = 16;
const LEVEL: i32 = 6;

/// Adds credentials to a framed message of this site. `sign` makes them from the hash of the message.
pub fn with_credentials(bytes: &[u8], sign: impl FnOnce(&[u8; 32]) -> Vec<u8>) -> Result<Vec<u8>, WireError> {
    let frame = Frame::read(bytes)?;
    let mut message = Vec::from(frame.open(frame.kind, &WireLimits::for_events_of(256 << 20))?);
    let credentials = sign(&digest(frame.kind, &message));
    encode_key(CREDENTIALS, WireType::LengthDelimited, &mut message);
    encode_varint(credentials.len() as u64, &mut message);
    message.extend(credentials);
    Ok(seal_as(frame.version, frame.kind, &message, if frame.compressed { LEVEL } else { 0 }))
}

/// The hash of a message without its credentials, and the credentials.
pub type Signed = ([u8; 32], Vec<u8>);

/// Returns the credentials of a framed message, if it has any.
pub fn credentials_of(bytes: &[u8], limits: &WireLimits) -> Result<Option<Signed>, WireError> {
    let frame = Frame::read(bytes)?;
    let message = frame.open(frame.kind, limits)?;
    let malformed = |error: prost::DecodeError| WireError::Protobuf { why: error.to_string() };
    let mut rest = message.as_ref();
    while !rest.is_empty() {
        let before = message.get(..message.len() - rest.len()).unwrap_or_default();
        let (field, wire_type) = decode_key(&mut rest).map_err(malformed)?;
        if field == CREDENTIALS {
            let (length, credentials) = varint(rest)?;
            if wire_type != WireType::LengthDelimited || length != credentials.len() as u64 {
                return Err(WireError::malformed("credentials", "is not the last field"));
            }
            return Ok(Some((digest(frame.kind, before), credentials.to_vec())));
        }
        skip_field(wire_type, field, &mut rest, DecodeContext::default()).map_err(malformed)?;
    }
    Ok(None)
}

fn digest(kind: Kind, message: &[u8]) -> [u8; 32] {
    blake3::Hasher::new_derive_key(&format!("gundb signed {kind}")).update(message).finalize().into()
}

/// Frames the `age` file of a sealed message.
pub fn frame_sealed(kind: Kind, file: &[u8]) -> Vec<u8> {
    seal(kind, file, 0)
}

/// Returns the `age` file in the frame of a sealed message.
pub fn sealed_file<'a>(bytes: &'a [u8], limits: &WireLimits) -> Result<&'a [u8], WireError> {
    let frame = Frame::read(bytes)?;
    if frame.kind.sealed().is_none() || frame.compressed {
        return Err(WireError::Kind { expected: Kind::SealedBundle, found: frame.kind });
    }
    // Sealing adds a header, and a tag to each chunk.
    let limit = limits.bytes_max.saturating_add(limits.bytes_max / 1_024).saturating_add(16 << 10);
    if frame.bytes > limit {
        return Err(WireError::TooLarge { what: "a message", found: frame.bytes, limit });
    }
    frame.verified()
}
