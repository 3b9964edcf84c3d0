//! This site's keys.
//!
//! Invariant: a site that has shown a key never draws another by itself. Its note of the public key is in dumps, and
//! the secret is not; so a site that has the one without the other knows that it has lost its key.

use data_encoding::HEXLOWER;
use gundb_core::{SiteId, as_text};
use prost::Message;
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize, Zeroizing};

use crate::credentials::Voucher;
use crate::key::hex;
use crate::keyring::{json, parse};
use crate::register::{Known, Register};
use crate::signatures::Author;
use crate::{Change, Code, Decided, Denial, Invite, Key, Keyring, Lineage, Secret, password_verifier};

/// Maximum number of earlier keys by which a peer that was away recognises the site.
const SUCCESSIONS_MAX: usize = 8;
/// Maximum number of codes that wait for their admission.
const CODES_MAX: usize = 4;

/// The keys for one hello or one parcel.
#[derive(Debug)]
pub struct OwnKeys {
    /// None if the site has lost its key.
    pub(crate) secret: Option<Secret>,
    /// The key before this one, and the one-time keys of `codes`. They only open parcels.
    openers: Vec<Secret>,
    /// Codes whose admission has not arrived.
    pub codes: Vec<Invite>,
    pub(crate) vouchers: Vec<Voucher>,
    pub(crate) random: Secret,
}

impl OwnKeys {
    /// Returns the keys of a site that has nothing but this one.
    pub fn new(secret: Secret, random: [u8; 32]) -> OwnKeys {
        OwnKeys { secret: Some(secret), ..OwnKeys::lost(random) }
    }

    fn lost(random: [u8; 32]) -> OwnKeys {
        OwnKeys { secret: None, openers: Vec::new(), codes: Vec::new(), vouchers: Vec::new(), random: Secret(random) }
    }

    /// Returns the public key; None if the site has lost its key.
    pub fn key(&self) -> Option<Key> {
        self.secret.as_ref().map(Secret::key)
    }

    /// Returns the keys that a hello shows: the site's own, and the one-time keys of its codes.
    pub fn shown(&self) -> Vec<Key> {
        self.key().into_iter().chain(self.codes.iter().map(|invite| invite.one_time().key())).collect()
    }

    /// Returns true if this site has the secret of a key.
    pub fn has(&self, key: &Key) -> bool {
        self.secrets().any(|secret| secret.key() == *key)
    }

    pub(crate) fn secrets(&self) -> impl Iterator<Item = &Secret> {
        self.secret.iter().chain(&self.openers)
    }
}

/// The stored secrets. Keys and vouchers are hexadecimal.
#[derive(Serialize, Deserialize)]
pub(crate) struct Secrets {
    #[serde(with = "as_text")]
    site: SiteId,
    key: String,
    former: Option<String>,
    /// Vouchers of each earlier key for the next, the oldest first.
    successions: Vec<String>,
    codes: Vec<String>,
}

impl Drop for Secrets {
    fn drop(&mut self) {
        self.key.zeroize();
        self.former.zeroize();
        self.codes.zeroize();
    }
}

impl Secrets {
    pub fn new(site: SiteId, secret: &Secret) -> Secrets {
        Secrets { site, key: HEXLOWER.encode(&secret.0), former: None, successions: Vec::new(), codes: Vec::new() }
    }

    /// Reads the secrets, unless they are those of another site, of which this one is a copy.
    pub fn read<K: Keyring>(keyring: &K) -> Result<Option<Secrets>, K::Error> {
        let secrets = keyring.secrets()?.map(|text| parse::<Secrets>(&Zeroizing::new(text))).transpose()?;
        Ok(secrets.filter(|secrets| secrets.site == keyring.site()))
    }

    pub fn secret(&self) -> Result<Secret, Denial> {
        hex(&self.key).map(Secret).ok_or_else(|| Denial::damaged("this site's secret key is damaged"))
    }

    pub fn add_code(&mut self, invite: &Invite) {
        self.codes.retain(|code| !matches!(code.parse(), Ok(Code::Invite(other)) if other.inviter == invite.inviter));
        self.codes.push(Code::Invite(invite.clone()).reveal());
        self.codes.drain(..self.codes.len().saturating_sub(CODES_MAX));
    }

    /// Removes the codes that give this site a name, and returns them.
    pub fn take_codes_for(&mut self, name: &str) -> Vec<Invite> {
        let named = |code: &str| match code.parse() {
            Ok(Code::Invite(invite)) if invite.name == name => Some(invite),
            _ => None,
        };
        self.codes.extract_if(.., |code| named(code).is_some()).filter_map(|code| named(&code)).collect()
    }

    /// Replaces the key by one for which it vouches.
    pub fn succeed(&mut self, next: &Secret) -> Result<(), Denial> {
        let voucher = Voucher::succession(&self.secret()?, self.site, &next.key());
        self.successions.push(HEXLOWER.encode(&voucher.encode_to_vec()));
        self.successions.drain(..self.successions.len().saturating_sub(SUCCESSIONS_MAX));
        self.former = Some(std::mem::replace(&mut self.key, HEXLOWER.encode(&next.0)));
        Ok(())
    }

    /// Returns the secrets of a site that gets this key back. `present` are those of its backup, unless that is a dump.
    pub fn recover(present: Option<Secrets>, site: SiteId, key: &Secret, lineage: &Lineage) -> Result<Secrets, Denial> {
        let mut secrets = Secrets::new(site, key);
        if let Some(present) = present {
            let backed_up = present.secret()?.key();
            secrets = present;
            secrets.succeed(key)?;
            // A peer that was away may know only the key of the backup.
            if lineage.keys().all(|earlier| earlier != backed_up) {
                return Ok(secrets);
            }
        }
        secrets.successions = lineage.0.iter().map(|voucher| HEXLOWER.encode(&voucher.encode_to_vec())).collect();
        Ok(secrets)
    }

    /// Returns the vouchers of each earlier key for the next, the oldest first.
    pub fn successions(&self) -> impl DoubleEndedIterator<Item = Voucher> {
        let voucher = |text: &String| Voucher::decode(HEXLOWER.decode(text.as_bytes()).ok()?.as_slice()).ok();
        self.successions.iter().filter_map(voucher)
    }

    /// Takes the successions of the site's key from its declarations, if they have more. Dumps have those, and peers
    /// return them with lost events. Returns the changes to make.
    fn complete_successions<K: Keyring>(&mut self, keyring: &K, key: Key) -> Result<Vec<Change>, K::Error> {
        let mut known = Known::read(keyring, self.site)?;
        if known.former.is_empty() || known.key != Some(key) {
            return Ok(Vec::new());
        }
        let declared = Author::read(keyring, self.site)?.successions(keyring, key, self.successions.len())?;
        if declared.is_empty() {
            return Ok(Vec::new());
        }
        self.successions = declared.iter().map(|(_, voucher)| HEXLOWER.encode(&voucher.encode_to_vec())).collect();
        known.former.extend(declared.iter().map(|(earlier, _)| earlier));
        Ok(vec![self.change(), known.change()])
    }

    pub fn change(&self) -> Change {
        Change::Secrets(json(self))
    }
}

/// Returns the secrets, which are drawn if the site never had any; None if they are lost.
pub(crate) fn secrets<K: Keyring>(keyring: &K) -> Decided<Option<Secrets>, K> {
    if let Some(secrets) = Secrets::read(keyring)? {
        return Ok((Some(secrets), Vec::new()));
    }
    if Known::read(keyring, keyring.site())?.key.is_some() {
        return Ok((None, Vec::new()));
    }
    let secrets = Secrets::new(keyring.site(), &Secret(keyring.random()?));
    let changes = [vec![secrets.change()], Author::drawn(keyring, keyring.site(), secrets.secret()?.key())?].concat();
    Ok((Some(secrets), changes))
}

/// Draws the site's key if it never had one, so that all later backups have it.
pub fn draw_key<K: Keyring>(keyring: &K) -> Decided<(), K> {
    Ok(((), secrets(keyring)?.1))
}

/// Returns the change that notes that this key is shown to others from now on.
pub(crate) fn shown<K: Keyring>(keyring: &K, key: Key) -> Result<Option<Change>, K::Error> {
    let mut known = Known::read(keyring, keyring.site())?;
    Ok((known.key != Some(key)).then(|| {
        known.pin(key);
        known.change()
    }))
}

/// Returns the keys for one hello or one parcel.
pub fn own_keys<K: Keyring>(keyring: &K) -> Decided<OwnKeys, K> {
    let (secrets, mut changes) = secrets(keyring)?;
    let mut own = OwnKeys::lost(keyring.random()?);
    let Some(mut secrets) = secrets else { return Ok((own, changes)) };
    let secret = secrets.secret()?;
    let key = secret.key();
    changes.extend(shown(keyring, key)?);
    changes.extend(secrets.complete_successions(keyring, key)?);
    if !secrets.codes.is_empty() {
        let register = Register::read(keyring)?;
        own.codes.extend(secrets.codes.iter().filter_map(|code| match code.parse() {
            Ok(Code::Invite(invite)) if !register.has_joined_by(&invite.one_time().key()) => Some(invite),
            _ => None,
        }));
        if own.codes.len() < secrets.codes.len() {
            secrets.codes = own.codes.iter().map(|invite| Code::Invite(invite.clone()).reveal()).collect();
            changes.push(secrets.change());
        }
    }
    own.vouchers.extend(secrets.successions());
    own.openers.extend(secrets.former.as_deref().and_then(hex).map(Secret));
    for invite in &own.codes {
        let verifier = invite.has_password.then(|| password_verifier(&invite.own_password(&secret)));
        let one_time = invite.one_time();
        own.vouchers.push(Voucher::request(
            &one_time,
            secrets.site,
            &key,
            invite.inviter,
            verifier.unwrap_or_default(),
        ));
        own.openers.push(one_time);
    }
    Ok((OwnKeys { secret: Some(secret), ..own }, changes))
}

/// Returns the code that gives a restored site its key back.
pub fn recovery_code<K: Keyring>(keyring: &K) -> Decided<Code, K> {
    let (own, changes) = own_keys(keyring)?;
    let successions = Vec::from_iter(own.vouchers.into_iter().filter(Voucher::is_succession));
    Ok((Code::Recovery(keyring.site(), own.secret.ok_or_else(Denial::lost_key)?, Lineage(successions)), changes))
}

/// Returns the changes by which a copy of this site becomes the site `new`, and forgets the secret key of the original.
pub fn new_identity<K: Keyring>(keyring: &K, new: SiteId) -> Decided<(), K> {
    let mut known = Known::read(keyring, keyring.site())?;
    known.is_former_self = true;
    // Others may not have seen the original's key yet.
    known.key = Secrets::read(keyring)?.map(|secrets| secrets.secret()).transpose()?.map(|own| own.key()).or(known.key);
    let secret = Secret(keyring.random()?);
    Ok((
        (),
        [vec![known.change(), Secrets::new(new, &secret).change()], Author::drawn(keyring, new, secret.key())?]
            .concat(),
    ))
}
