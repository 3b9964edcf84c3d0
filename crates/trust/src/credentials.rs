//! The signature on a message, with the vouchers for the signer's key (`Credentials` in `docs/format.md`).
//!
//! Invariant: a signature names its purpose and its context, so that it is valid nowhere else.

use gundb_core::SiteId;
use prost::Message;

use crate::key::SIGNATURE_BYTES;
use crate::{Denial, Fingerprint, Key, OwnKeys, Secret};

/// Maximum bytes of credentials.
const BYTES_MAX: usize = 4 << 10;

/// Kinds of signed messages.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Purpose {
    /// The hello of the site that dials, inside TLS.
    TlsHello,
    /// The hello that answers the one with this hash, inside TLS.
    TlsAnswer([u8; 32]),
    /// The hello of the site that dials, outside TLS.
    Offer,
    /// The hello that answers the one with this hash, outside TLS.
    Answer([u8; 32]),
    /// A parcel in clear, whose receiver has no known key.
    Clear,
    /// A parcel that is sealed for this key.
    Sealed(Key),
    /// A report, for whoever gets it.
    Report,
}

#[derive(Clone, PartialEq, Message)]
struct Body {
    /// Empty if the site has lost its key.
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    /// The public X25519 key for one session; inside TLS, a nonce.
    #[prost(bytes = "vec", tag = "2")]
    ephemeral: Vec<u8>,
    #[prost(message, repeated, tag = "3")]
    vouchers: Vec<Voucher>,
    /// In an offer, the start of a TLS handshake.
    #[prost(bytes = "vec", tag = "4")]
    client_hello: Vec<u8>,
}

/// One key's statement that another belongs to a site. An earlier key of the site vouches for the next; the one-time
/// key of a code vouches for the present one, which makes the voucher a request to join.
#[derive(Clone, PartialEq, Eq, Message)]
pub(crate) struct Voucher {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    signature: Vec<u8>,
    /// In a request, the fingerprint of the site that made the code.
    #[prost(bytes = "vec", tag = "3")]
    inviter: Vec<u8>,
    /// In a request, the SCRAM verifier of the password that replaces the code's.
    #[prost(string, tag = "4")]
    verifier: String,
}

/// The earlier keys of a site, the oldest first, each with its voucher for the next key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lineage(pub(crate) Vec<Voucher>);

/// Verified credentials of a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Signer {
    /// The key that has signed; None if the site has lost its key.
    pub key: Option<Key>,
    /// The start of a TLS handshake, if the message is the offer of a site that speaks TLS; otherwise empty.
    pub client_hello: Vec<u8>,
    pub(crate) ephemeral: Option<[u8; 32]>,
    vouchers: Vec<Voucher>,
}

/// A key that a site has proven, with what vouches for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proof {
    /// The key.
    pub key: Key,
    /// Earlier keys of the site that lead to it.
    pub(crate) predecessors: Vec<Key>,
    pub(crate) requests: Vec<Request>,
}

/// A request to join.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Request {
    /// The one-time key of the code.
    pub invitation: Key,
    pub inviter: Fingerprint,
    pub verifier: String,
}

impl Voucher {
    pub fn succession(earlier: &Secret, site: SiteId, key: &Key) -> Voucher {
        Voucher::default().signed(earlier, site, key)
    }

    pub fn request(one_time: &Secret, site: SiteId, key: &Key, inviter: Fingerprint, verifier: String) -> Voucher {
        Voucher { inviter: inviter.0.to_vec(), verifier, ..Voucher::default() }.signed(one_time, site, key)
    }

    fn signed(self, by: &Secret, site: SiteId, key: &Key) -> Voucher {
        Voucher { key: by.key().0.to_vec(), signature: by.sign(&self.statement(site, key)), ..self }
    }

    fn statement(&self, site: SiteId, key: &Key) -> Vec<u8> {
        let purpose: &[u8] = if self.inviter.is_empty() { b"gundb successor\0" } else { b"gundb request\0" };
        [purpose, site.0.as_bytes(), &key.0, &self.inviter, self.verifier.as_bytes()].concat()
    }

    pub fn is_succession(&self) -> bool {
        self.inviter.is_empty()
    }

    /// Returns the key that vouches for `key`.
    pub fn verify(&self, site: SiteId, key: &Key) -> Option<Key> {
        let by = Key(self.key.as_slice().try_into().ok()?);
        by.verifies(&self.statement(site, key), &self.signature).then_some(by)
    }
}

impl Lineage {
    /// Returns each key followed by its signature.
    pub(crate) fn encode(&self) -> Vec<u8> {
        self.0.iter().flat_map(|voucher| voucher.key.iter().chain(&voucher.signature)).copied().collect()
    }

    /// Returns None unless the vouchers lead to this key of the site.
    pub(crate) fn decode(bytes: &[u8], site: SiteId, key: Key) -> Option<Lineage> {
        let (links, []) = bytes.as_chunks::<{ size_of::<Key>() + SIGNATURE_BYTES }>() else { return None };
        let voucher = |link: &[u8]| {
            let (key, signature) = link.split_at(size_of::<Key>());
            Voucher { key: key.to_vec(), signature: signature.to_vec(), ..Voucher::default() }
        };
        let vouchers = Vec::from_iter(links.iter().map(|link| voucher(link)));
        vouchers.iter().try_rfold(key, |next, voucher| voucher.verify(site, &next))?;
        Some(Lineage(vouchers))
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = Key> {
        self.0.iter().filter_map(|voucher| voucher.key.as_slice().try_into().ok().map(Key))
    }
}

impl Purpose {
    fn statement(self, digest: &[u8; 32], body: &[u8]) -> Vec<u8> {
        let (purpose, context): (&[u8], _) = match self {
            Purpose::TlsHello => (b"gundb tls hello\0", [0; 32]),
            Purpose::TlsAnswer(hello) => (b"gundb tls answer\0", hello),
            Purpose::Offer => (b"gundb offer\0", [0; 32]),
            Purpose::Answer(offer) => (b"gundb answer\0", offer),
            Purpose::Clear => (b"gundb clear\0", [0; 32]),
            Purpose::Sealed(receiver) => (b"gundb sealed\0", receiver.0),
            Purpose::Report => (b"gundb report\0", [0; 32]),
        };
        [purpose, &context, digest, body].concat()
    }

    /// Returns the credentials for the message with this hash. Only hellos need vouchers.
    pub fn sign(self, own: &OwnKeys, digest: &[u8; 32], ephemeral: Option<[u8; 32]>, is_hello: bool) -> Vec<u8> {
        let ephemeral = ephemeral.map(Vec::from).unwrap_or_default();
        let vouchers = if is_hello { own.vouchers.clone() } else { Vec::new() };
        self.sign_body(own, digest, Body { ephemeral, vouchers, ..Body::default() })
    }

    fn sign_body(self, own: &OwnKeys, digest: &[u8; 32], body: Body) -> Vec<u8> {
        let body = Body { key: own.key().map(|key| key.0.to_vec()).unwrap_or_default(), ..body }.encode_to_vec();
        let signature = own.secret.as_ref().map(|secret| secret.sign(&self.statement(digest, &body)));
        [signature.unwrap_or_else(|| vec![0; SIGNATURE_BYTES]), body].concat()
    }

    /// Verifies the credentials of the message with this hash.
    pub fn verify(self, credentials: &[u8], digest: &[u8; 32]) -> Result<Signer, Denial> {
        let malformed = || Denial::damaged("the signature is malformed");
        let parts = credentials.split_at_checked(SIGNATURE_BYTES).filter(|_| credentials.len() <= BYTES_MAX);
        let (signature, bytes) = parts.ok_or_else(malformed)?;
        let Body { key, ephemeral, vouchers, client_hello } = Body::decode(bytes).map_err(|_| malformed())?;
        let optional = |bytes: Vec<u8>| (!bytes.is_empty()).then(|| bytes.try_into().map_err(|_| malformed()));
        let (key, ephemeral) = (optional(key).transpose()?.map(Key), optional(ephemeral).transpose()?);
        if key.is_some_and(|key| !key.verifies(&self.statement(digest, bytes), signature)) {
            return Err(Denial::denied("the signature is not valid: the message was altered, or is not from that key"));
        }
        Ok(Signer { key, client_hello, ephemeral, vouchers })
    }
}

/// Returns the credentials for the offer with this hash.
pub(crate) fn sign_offer(own: &OwnKeys, digest: &[u8; 32], ephemeral: [u8; 32], client_hello: Vec<u8>) -> Vec<u8> {
    let body = Body { ephemeral: ephemeral.into(), vouchers: own.vouchers.clone(), client_hello, ..Body::default() };
    Purpose::Offer.sign_body(own, digest, body)
}

/// Returns the credentials for the report with this hash. Its readers may know only an earlier key, and must not see
/// requests to join.
pub(crate) fn sign_report(own: &OwnKeys, digest: &[u8; 32]) -> Vec<u8> {
    let vouchers = own.vouchers.iter().filter(|voucher| voucher.is_succession()).cloned().collect();
    Purpose::Report.sign_body(own, digest, Body { vouchers, ..Body::default() })
}

impl Signer {
    /// Verifies the vouchers for the site that the message names. Returns None if the site has lost its key.
    pub fn proof(&self, site: SiteId) -> Result<Option<Proof>, Denial> {
        let Some(key) = self.key else { return Ok(None) };
        let mut proof = Proof { key, predecessors: Vec::new(), requests: Vec::new() };
        let invalid = || Denial::denied("a voucher for the site's key is not valid");
        for voucher in self.vouchers.iter().rev() {
            if voucher.inviter.is_empty() {
                let earlier = voucher.verify(site, proof.predecessors.last().unwrap_or(&key)).ok_or_else(invalid)?;
                proof.predecessors.push(earlier);
            } else {
                proof.requests.push(Request {
                    invitation: voucher.verify(site, &key).ok_or_else(invalid)?,
                    inviter: Fingerprint(voucher.inviter.as_slice().try_into().map_err(|_| invalid())?),
                    verifier: voucher.verifier.clone(),
                });
            }
        }
        Ok(Some(proof))
    }
}
