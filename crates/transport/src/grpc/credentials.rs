//! A caller's credentials: a token, a certificate, or nothing.
//!
//! Invariants: a token is kept and compared as its hash, in constant time, and is never printed.

use std::fmt;
use std::net::SocketAddr;
use tonic::metadata::MetadataMap;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::der::asn1::{PrintableStringRef, Utf8StringRef};
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::ext::pkix::SubjectAltName;
use x509_cert::ext::pkix::name::GeneralName;

/// Maximum bytes of a token.
const TOKEN_BYTES_MAX: usize = 4_096;
/// Minimum bytes of a token. A shorter one could be guessed.
const TOKEN_BYTES_LEAST: usize = 16;

/// Header by which a caller says that its hello will prove who it is.
pub(super) const BY_KEY: &str = "gundb-login-by-key";

/// Hash of a token.
#[derive(Clone, PartialEq, Eq)]
pub struct Token(blake3::Hash);

/// A caller's credentials. They are not verified yet, except that the certificate is signed by one of the roots.
#[derive(Debug, Clone, Default)]
pub struct Credentials {
    pub token: Option<Token>,
    /// Names in the certificate: the subject's common name, and DNS names.
    pub names: Vec<String>,
    /// True if the caller has no token, and says that its hello will prove who it is.
    pub by_key: bool,
    /// Address that the caller connects from.
    pub address: Option<SocketAddr>,
    /// True if the caller came by the socket in the store's directory, so it may write the store itself.
    pub is_owner: bool,
}

impl Token {
    /// Parses a token, ignoring white space around it. Returns `None` if it is too short, too long, or contains other
    /// characters than visible ASCII.
    pub fn of_text(text: &str) -> Option<Token> {
        let text = text.trim();
        let fits = (TOKEN_BYTES_LEAST..=TOKEN_BYTES_MAX).contains(&text.len());
        (fits && text.bytes().all(|byte| byte.is_ascii_graphic())).then(|| Token(blake3::hash(text.as_bytes())))
    }

    /// Parses the value of an `authorization` header.
    pub(crate) fn of_header(value: &str) -> Option<Token> {
        let (scheme, token) = value.split_once(' ')?;
        if scheme.eq_ignore_ascii_case("bearer") { Token::of_text(token) } else { None }
    }

    /// Parses the result of [`Token::hash`].
    pub fn of_hash(hash: &str) -> Option<Token> {
        blake3::Hash::from_hex(hash).ok().map(Token)
    }

    /// Returns the BLAKE3 hash in hexadecimal digits. The hash of a random token is no secret.
    pub fn hash(&self) -> String {
        self.0.to_string()
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token(…)")
    }
}

/// Returns the token of an `authorization: Bearer …` header.
pub(super) fn token_of(metadata: &MetadataMap) -> Option<Token> {
    Token::of_header(metadata.get("authorization")?.to_str().ok()?)
}

/// Returns the subject's common name and the DNS names of a certificate.
pub(crate) fn names_of(certificate: &[u8]) -> Vec<String> {
    let Ok(certificate) = Certificate::from_der(certificate) else { return Vec::new() };
    let certificate = certificate.tbs_certificate();
    let attributes = certificate.subject().iter();
    let mut names: Vec<String> = attributes
        .filter(|attribute| attribute.oid == COMMON_NAME)
        .filter_map(|attribute| {
            let value = &attribute.value;
            let text = Utf8StringRef::try_from(value).map(|text| text.as_str().to_owned());
            text.or_else(|_| PrintableStringRef::try_from(value).map(|text| text.as_str().to_owned())).ok()
        })
        .collect();
    if let Ok(Some((_, alternatives))) = certificate.get_extension::<SubjectAltName>() {
        names.extend(alternatives.0.iter().filter_map(|name| match name {
            GeneralName::DnsName(name) => Some(name.as_str().to_owned()),
            _ => None,
        }));
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_redacted_and_short_ones_are_rejected() {
        let token = Token::of_text(" 0123456789abcdef\n").unwrap();
        assert_eq!(token, Token::of_text("0123456789abcdef").unwrap());
        assert_ne!(token, Token::of_text("0123456789abcdeF").unwrap());
        assert!(!format!("{token:?}").contains("0123"));
        assert!(Token::of_text("short").is_none() && Token::of_text("with a space in between").is_none());
    }
}
