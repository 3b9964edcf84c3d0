//! The `age` file format, version 1, with X25519 recipients only (<https://age-encryption.org/v1>). The crate `age`
//! would add half a megabyte, and bring passphrases and plugins into the server's process.
//!
//! Invariants: the size of the header and the number of recipients are checked before any key is computed. No plaintext
//! is returned unless all of it is authentic.

use data_encoding::BASE64_NOPAD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::{hkdf, hmac};
use zeroize::Zeroizing;

use crate::key::{agree, share_of};

const INTRO: &str = "age-encryption.org/v1";
const X25519_LABEL: &[u8] = b"age-encryption.org/v1/X25519";
const HEADER_BYTES_MAX: usize = 8 << 10;
const RECIPIENTS_MAX: usize = 16;
const LINE_COLUMNS: usize = 64;
const CHUNK_BYTES: usize = 64 << 10;
pub(crate) const TAG_BYTES: usize = 16;

/// Reason why a file cannot be opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AgeError {
    /// The header does not follow the format.
    #[error("its header is invalid: {0}")]
    Header(&'static str),
    /// None of the keys is a recipient.
    #[error("it is sealed for another key")]
    NotForUs,
    /// The header or the content fails authentication.
    #[error("it was altered or cut")]
    Altered,
}

/// Encrypts a text, given in pieces, for public X25519 keys. `random` must never be used again. Returns None if a key
/// has a low order.
pub fn seal(pieces: &[&[u8]], recipients: &[[u8; 32]], random: &[u8; 32]) -> Option<Vec<u8>> {
    let mut randomness = blake3::Hasher::new_derive_key("gundb age").update(random).finalize_xof();
    let (mut file_key, mut nonce) = (Zeroizing::new(vec![0; 16]), [0; 16]);
    randomness.fill(&mut file_key);
    randomness.fill(&mut nonce);
    let mut header = format!("{INTRO}\n");
    for recipient in recipients {
        let mut ephemeral = Zeroizing::new([0; 32]);
        randomness.fill(&mut *ephemeral);
        let (share, mut body) = (share_of(*ephemeral), file_key.to_vec());
        let key = wrapping_key(&agree(*ephemeral, *recipient)?, &share, recipient);
        key.seal_in_place_append_tag(Nonce::assume_unique_for_key([0; 12]), Aad::empty(), &mut body).ok()?;
        header += &format!("-> X25519 {}\n{}\n", BASE64_NOPAD.encode(&share), BASE64_NOPAD.encode(&body));
    }
    header += "---";
    let mac = BASE64_NOPAD.encode(hmac::sign(&header_key(&file_key), header.as_bytes()).as_ref());
    let length: usize = pieces.iter().map(|piece| piece.len()).sum();
    let chunks = length.div_ceil(CHUNK_BYTES).max(1);
    let mut file = format!("{header} {mac}\n").into_bytes();
    file.reserve_exact(nonce.len() + length + chunks * TAG_BYTES);
    file.extend_from_slice(&nonce);
    let (key, mut rest) = (aead_key(&file_key, &nonce, b"payload"), pieces.to_vec());
    for number in 0..chunks {
        let start = file.len();
        for piece in &mut rest {
            let (now, later) = piece.split_at(piece.len().min(CHUNK_BYTES - (file.len() - start)));
            file.extend_from_slice(now);
            *piece = later;
        }
        let nonce = chunk_nonce(number, number + 1 == chunks);
        let tag = key.seal_in_place_separate_tag(nonce, Aad::empty(), file.get_mut(start..)?).ok()?;
        file.extend_from_slice(tag.as_ref());
    }
    Some(file)
}

/// Decrypts a file with one of these secret X25519 keys.
pub fn open(file: &[u8], secrets: &[[u8; 32]]) -> Result<Vec<u8>, AgeError> {
    let header = Header::parse(file)?;
    let file_key = Zeroizing::new(header.file_key(secrets)?);
    hmac::verify(&header_key(&file_key), header.authenticated, &header.mac).map_err(|_| AgeError::Altered)?;
    let (nonce, payload) = header.payload.split_first_chunk::<16>().ok_or(AgeError::Altered)?;
    let (key, chunks) = (aead_key(&file_key, nonce, b"payload"), payload.chunks(CHUNK_BYTES + TAG_BYTES));
    let (count, mut text) = (chunks.len(), Vec::with_capacity(payload.len()));
    for (number, chunk) in chunks.enumerate() {
        let start = text.len();
        text.extend_from_slice(chunk);
        let place = text.get_mut(start..).unwrap_or_default();
        let opened = key.open_in_place(chunk_nonce(number, number + 1 == count), Aad::empty(), place);
        // Only an empty file ends with an empty chunk.
        let length = opened.ok().map(|opened| opened.len()).filter(|length| *length > 0 || number == 0);
        text.truncate(start + length.ok_or(AgeError::Altered)?);
    }
    if count == 0 { Err(AgeError::Altered) } else { Ok(text) }
}

struct Header<'a> {
    /// The ephemeral share and the wrapped file key of each X25519 recipient.
    stanzas: Vec<([u8; 32], [u8; 32])>,
    authenticated: &'a [u8],
    mac: [u8; 32],
    payload: &'a [u8],
}

impl<'a> Header<'a> {
    fn parse(file: &'a [u8]) -> Result<Header<'a>, AgeError> {
        let mut lines = Lines { file, at: 0 };
        if lines.next()? != INTRO {
            return Err(AgeError::Header("it is not an age file"));
        }
        let mut stanzas = Vec::new();
        for _ in 0..=RECIPIENTS_MAX {
            let (start, line) = (lines.at, lines.next()?);
            if let Some(mac) = line.strip_prefix("--- ") {
                let authenticated = file.get(..start + 3).unwrap_or_default();
                let payload = file.get(lines.at..).unwrap_or_default();
                return Ok(Header { stanzas, authenticated, mac: base64(mac)?, payload });
            }
            let arguments = line.strip_prefix("-> ").ok_or(AgeError::Header("a recipient is malformed"))?;
            let body = lines.body()?;
            match arguments.split_once(' ').unwrap_or((arguments, "")) {
                ("X25519", share) => stanzas.push((base64(share)?, base64(&body)?)),
                ("scrypt", _) => return Err(AgeError::Header("it needs a passphrase")),
                // The format asks readers to skip kinds of recipients that they do not know.
                _ => {}
            }
        }
        Err(AgeError::Header("it has too many recipients"))
    }

    fn file_key(&self, secrets: &[[u8; 32]]) -> Result<Vec<u8>, AgeError> {
        for secret in secrets {
            let recipient = share_of(*secret);
            for (share, mut body) in self.stanzas.iter().copied() {
                let shared = agree(*secret, share).ok_or(AgeError::Header("a point has a low order"))?;
                let key = wrapping_key(&shared, &share, &recipient);
                if let Ok(opened) = key.open_in_place(Nonce::assume_unique_for_key([0; 12]), Aad::empty(), &mut body) {
                    return Ok(opened.to_vec());
                }
            }
        }
        Err(AgeError::NotForUs)
    }
}

struct Lines<'a> {
    file: &'a [u8],
    at: usize,
}

impl<'a> Lines<'a> {
    fn next(&mut self) -> Result<&'a str, AgeError> {
        let rest = self.file.get(self.at..self.file.len().min(HEADER_BYTES_MAX)).unwrap_or_default();
        let end = rest.iter().position(|byte| *byte == b'\n').ok_or(AgeError::Header("it has no end"))?;
        self.at += end + 1;
        str::from_utf8(rest.get(..end).unwrap_or_default()).map_err(|_| AgeError::Header("it is not text"))
    }

    /// Reads the body of a stanza, which ends with a line that is not full.
    fn body(&mut self) -> Result<String, AgeError> {
        let mut body = String::new();
        loop {
            let line = self.next()?;
            body += line;
            if line.len() < LINE_COLUMNS {
                return Ok(body);
            }
        }
    }
}

fn base64(text: &str) -> Result<[u8; 32], AgeError> {
    let bytes = BASE64_NOPAD.decode(text.as_bytes()).ok().and_then(|bytes| bytes.try_into().ok());
    bytes.ok_or(AgeError::Header("a value is malformed"))
}

fn wrapping_key(shared: &[u8; 32], share: &[u8; 32], recipient: &[u8; 32]) -> LessSafeKey {
    aead_key(shared, [*share, *recipient].as_flattened(), X25519_LABEL)
}

fn header_key(file_key: &[u8]) -> hmac::Key {
    derive(file_key, &[], b"header", hmac::HMAC_SHA256)
}

/// Derives a key of ChaCha20-Poly1305.
pub(crate) fn aead_key(secret: &[u8], salt: &[u8], label: &[u8]) -> LessSafeKey {
    LessSafeKey::new(derive::<_, UnboundKey>(secret, salt, label, &CHACHA20_POLY1305))
}

#[expect(clippy::expect_used, reason = "HKDF refuses only keys that are 255 times as long")]
fn derive<L: hkdf::KeyType, K: for<'a> From<hkdf::Okm<'a, L>>>(secret: &[u8], salt: &[u8], label: &[u8], kind: L) -> K {
    hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(secret).expand(&[label], kind).expect("a short key").into()
}

/// Returns the nonce of a chunk: its number, then whether it is the last.
pub(crate) fn chunk_nonce(number: usize, is_last: bool) -> Nonce {
    let bytes = ((number as u128) << 8 | u128::from(is_last)).to_be_bytes();
    Nonce::assume_unique_for_key(bytes.last_chunk().copied().unwrap_or_default())
}
