//! Secrets that are stored encrypted, apart from the key that opens them. Whoever reads one place learns nothing.

use data_encoding::BASE64URL_NOPAD;
use ring::aead::Aad;
use zeroize::Zeroizing;

use crate::age::{aead_key, chunk_nonce};

const LABEL: &[u8] = b"stored secret";

/// Encrypts a secret, and returns it in base64. `salt` must be random.
pub fn encrypt(key: &[u8], salt: [u8; 16], secret: &str) -> Option<String> {
    let mut bytes = secret.as_bytes().to_vec();
    aead_key(key, &salt, LABEL).seal_in_place_append_tag(chunk_nonce(0, true), Aad::empty(), &mut bytes).ok()?;
    Some(BASE64URL_NOPAD.encode(&[&salt, bytes.as_slice()].concat()))
}

/// Decrypts the result of [`encrypt`]. Returns None if it is damaged, or was made with another key.
pub fn decrypt(key: &[u8], text: &str) -> Option<String> {
    let mut bytes = Zeroizing::new(BASE64URL_NOPAD.decode(text.as_bytes()).ok()?);
    let (salt, sealed) = bytes.split_first_chunk_mut::<16>()?;
    let secret = aead_key(key, salt, LABEL).open_in_place(chunk_nonce(0, true), Aad::empty(), sealed).ok()?;
    String::from_utf8(secret.to_vec()).ok()
}
