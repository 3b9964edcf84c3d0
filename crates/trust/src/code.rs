//! Codes that people pass on: by paper, by telephone, as a QR code (`docs/format.md`).
//!
//! Invariants: a mistyped code is refused before anything is done with it. No error repeats a code. The address in a
//! code can make a device neither run a command nor read a file.

use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

use data_encoding::{BASE64URL_NOPAD, Encoding, Specification};
use gundb_core::SiteId;
use gundb_core::limits::is_name;
use uuid::Uuid;
use zeroize::Zeroizing;

use crate::{Denial, Fingerprint, Lineage, Secret};

const INVITE: u8 = 1;
const INVITE_WITH_PASSWORD: u8 = 2;
const RECOVERY: u8 = 3;
const CHECKSUM_BYTES: usize = 4;
const GROUP: usize = 5;
const CHARACTERS_MAX: usize = 2_000;
const ADDRESS_BYTES_MAX: usize = 500;
const SCHEMES: [&str; 4] = ["grpc", "grpcs", "postgres", "postgresql"];
const PARAMETERS: [&str; 5] = ["connect_timeout", "host", "port", "server_name", "sslmode"];

/// Crockford's base32, which has no I, L, O and U.
#[expect(clippy::expect_used, reason = "a constant")]
static BASE32: LazyLock<Encoding> = LazyLock::new(|| {
    let mut specification = Specification::new();
    specification.symbols.push_str("0123456789ABCDEFGHJKMNPQRSTVWXYZ");
    specification.translate.from.push_str("ILO");
    specification.translate.to.push_str("110");
    specification.encoding().expect("a valid alphabet")
});

/// A code. Its text is a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Code {
    /// A code that lets one device join.
    Invite(Invite),
    /// The secret key of a site, with the earlier keys by which peers that were away recognise it.
    Recovery(SiteId, Secret, Lineage),
}

/// The content of a code that lets one device join.
#[derive(Clone, PartialEq, Eq)]
pub struct Invite {
    /// Name of the device.
    pub name: String,
    /// Name of the site that made the code.
    pub inviter_name: String,
    /// Fingerprint of that site.
    pub inviter: Fingerprint,
    /// URL at which that site answers; None for a courier, or if the sites are peers already.
    pub address: Option<String>,
    /// True if the role in the address has a password that follows from the code.
    pub has_password: bool,
    pub(crate) seed: Zeroizing<[u8; 16]>,
}

impl Invite {
    /// Returns the key that signs the request to join, and opens the first parcels.
    pub fn one_time(&self) -> Secret {
        Secret(blake3::derive_key("gundb one-time key", &*self.seed))
    }

    /// Returns the password of the role until the device has joined.
    pub fn password(&self) -> String {
        BASE64URL_NOPAD.encode(&blake3::derive_key("gundb first password", &*self.seed))
    }

    /// Returns the password that replaces the first one, for the device with this key.
    pub fn own_password(&self, secret: &Secret) -> String {
        own_password(secret, self.one_time().key().fingerprint())
    }

    pub(crate) fn check(&self) -> Result<(), Denial> {
        if let Some(name) = [&self.name, &self.inviter_name].into_iter().find(|name| !is_name(name)) {
            return Err(Denial::invalid(format!("invalid site name {:?}", name.chars().take(100).collect::<String>()))
                .hint("A site's name has 1 to 63 bytes, contains no control characters and no /, and is not a uuid."));
        }
        let Some(address) = &self.address else { return Ok(()) };
        let (place, parameters) = address.split_once('?').unwrap_or((address, ""));
        let is_harmless = |parameter: &str| PARAMETERS.contains(&parameter.split('=').next().unwrap_or_default());
        let is_allowed = place.split_once("://").is_some_and(|(scheme, _)| SCHEMES.contains(&scheme))
            && parameters.split('&').filter(|parameter| !parameter.is_empty()).all(is_harmless)
            && address.len() <= ADDRESS_BYTES_MAX
            && !address.chars().any(char::is_control);
        if is_allowed {
            return Ok(());
        }
        Err(Denial::invalid("a code cannot have this address").hint(format!(
            "It must be a grpc, grpcs or postgres URL without other parameters than {}. The device can give any \
             address when it joins.",
            PARAMETERS.join(", ")
        )))
    }
}

impl Code {
    /// Returns the text, in groups of five characters.
    pub fn reveal(&self) -> String {
        let mut bytes = match self {
            Code::Invite(invite) => {
                let kind = if invite.has_password { INVITE_WITH_PASSWORD } else { INVITE };
                let texts = [&invite.name, &invite.inviter_name].into_iter().chain(&invite.address);
                let texts = texts.map(String::as_str).collect::<Vec<_>>().join("\n");
                [&[kind][..], &invite.inviter.0, &*invite.seed, texts.as_bytes()].concat()
            }
            Code::Recovery(site, secret, lineage) => {
                [&[RECOVERY][..], site.0.as_bytes(), &secret.0, &lineage.encode()].concat()
            }
        };
        bytes.extend(checksum(&bytes));
        let text: Vec<char> = BASE32.encode(&bytes).chars().collect();
        text.chunks(GROUP).map(String::from_iter).collect::<Vec<_>>().join("-")
    }

    fn decode(bytes: &[u8]) -> Option<Code> {
        let (kind, rest) = bytes.split_first()?;
        let (first, rest) = rest.split_first_chunk()?;
        if *kind == RECOVERY {
            let (secret, lineage) = rest.split_first_chunk()?;
            let (site, secret) = (SiteId(Uuid::from_bytes(*first)), Secret(*secret));
            let lineage = Lineage::decode(lineage, site, secret.key())?;
            return Some(Code::Recovery(site, secret, lineage));
        }
        let (seed, texts) = rest.split_first_chunk().filter(|_| [INVITE, INVITE_WITH_PASSWORD].contains(kind))?;
        let mut texts = str::from_utf8(texts).ok()?.splitn(3, '\n').map(str::to_owned);
        Some(Code::Invite(Invite {
            name: texts.next()?,
            inviter_name: texts.next()?,
            inviter: Fingerprint(*first),
            address: texts.next(),
            has_password: *kind == INVITE_WITH_PASSWORD,
            seed: Zeroizing::new(*seed),
        }))
    }
}

impl FromStr for Code {
    type Err = Denial;

    /// Parses a code in any case. Skips spaces, dashes and quotes, also those that word processors put in.
    fn from_str(text: &str) -> Result<Code, Denial> {
        let mistyped =
            |why: &str| Denial::invalid(format!("invalid code: {why}")).hint("Compare it with the original.");
        let is_skipped = |c: char| {
            c.is_whitespace()
                || "-'\"\u{AD}\u{200B}\u{2212}\u{FEFF}".contains(c)
                || ('\u{2010}'..='\u{201F}').contains(&c)
        };
        let text: String = text.chars().filter(|c| !is_skipped(*c)).take(CHARACTERS_MAX + 1).collect();
        if let Some(at) = text.chars().position(|c| !c.is_ascii_alphanumeric() || c.eq_ignore_ascii_case(&'U')) {
            return Err(mistyped(&format!("group {} has a character that no code has", at / GROUP + 1)));
        }
        let bytes = BASE32.decode(text.to_ascii_uppercase().as_bytes()).unwrap_or_default();
        let checked = bytes.split_last_chunk().filter(|(bytes, sum)| checksum(bytes) == **sum);
        let (bytes, _) = checked.ok_or_else(|| mistyped("it is mistyped, cut or doubled"))?;
        let code = Code::decode(bytes).ok_or_else(|| {
            Denial::invalid("invalid code: it is of an unknown kind").hint("Update gundb on this device.")
        })?;
        if let Code::Invite(invite) = &code {
            invite.check()?;
        }
        Ok(code)
    }
}

impl fmt::Debug for Invite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Invite").field("name", &self.name).finish_non_exhaustive()
    }
}

/// Returns the password of a device that has joined by the code with this one-time key. It follows from what a restored
/// dump and the recovery code have.
pub(crate) fn own_password(secret: &Secret, invitation: Fingerprint) -> String {
    BASE64URL_NOPAD.encode(&blake3::derive_key("gundb own password", &[&secret.0, &invitation.0[..]].concat()))
}

fn checksum(bytes: &[u8]) -> [u8; CHECKSUM_BYTES] {
    blake3::derive_key("gundb code", bytes).first_chunk().copied().unwrap_or_default()
}
