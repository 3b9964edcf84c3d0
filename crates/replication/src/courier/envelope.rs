//! Parcels between a store and one courier peer: sealed if the peer's key is known, else signed.
//!
//! Invariants: nothing goes in clear to a peer whose key is known or awaited, except the signed hello that asks for it.
//! A sealed parcel that this site cannot open is never given up for removal. No bundle is sealed for a device while
//! this site lacks events of its own.

use gundb_core::SiteId;
use gundb_core::bundle::{
    Frame, Kind, WireLimits, decode_bundle, decode_hello, decode_signed_bundle, encode_bundle, reports_of, sealed_file,
    with_reports,
};
use gundb_core::report::CURRENT_MS;
use gundb_core::sync::message::Accept;
use gundb_trust::parcel::{self, Opened};
use gundb_trust::{AuthMethod, Claim, Denial, Expected, PeerIdentity, Recipient, Recovery};
use uuid::Uuid;

use crate::reports::{Peer, SentReports};
use crate::session::handshake::claim;
use crate::{SessionError, Store, recovery};

/// The keys between a store and one courier peer.
#[derive(Debug)]
pub struct Envelope<'a, S: ?Sized> {
    /// The store.
    pub store: &'a S,
    /// Name of the peer.
    pub peer: &'a str,
    /// Authors whose events are accepted from the peer.
    pub accept: Accept,
    /// The key that the peer's configuration demands.
    pub expected: Option<Expected>,
    /// Limits of messages.
    pub limits: WireLimits,
}

/// The form in which parcels go to a peer now. When it changes, those that are on their way are put anew.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Addressing {
    /// The keys of both sites, as a text that is only compared.
    pub keys: String,
    /// True if nothing but a hello may go.
    pub is_awaited: bool,
    /// True if the peer was invited and has not answered. It will take the events of all sites.
    pub is_invited: bool,
    /// True if nothing but a hello may go, since this site lacks events of its own.
    pub is_withholding: bool,
}

/// A parcel that this site has put for the peer earlier, or that lies in its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sent {
    /// The peer can take it. Has the message.
    Current(Vec<u8>),
    /// A parcel from or for another key than the present ones. Has the message.
    Outdated(Vec<u8>),
    /// An intact parcel that is sealed for other keys. It may be the only copy of a lost device's events.
    Foreign,
    /// Nobody can read it.
    Damaged,
}

impl<S: Store + ?Sized> Envelope<'_, S> {
    fn recipient(&self) -> Result<Recipient, SessionError<S::Error>> {
        Ok(self.store.recipient(self.peer, self.expected).map_err(SessionError::Store)??)
    }

    fn is_withholding(&self) -> Result<bool, SessionError<S::Error>> {
        Ok(self.store.recovery(self.peer, self.accept).map_err(SessionError::Store)?.withholds())
    }

    /// Returns the form in which parcels go now.
    pub fn addressing(&self) -> Result<Addressing, SessionError<S::Error>> {
        let Some(own) = self.store.own_keys().map_err(SessionError::Store)? else { return Ok(Addressing::default()) };
        let recipient = self.recipient()?;
        if own.key().is_none() && recipient != Recipient::Unknown {
            return Err(Denial::lost_key().into());
        }
        Ok(Addressing {
            keys: format!("{:?} {recipient:?}", own.shown()),
            is_awaited: recipient == Recipient::Awaited,
            is_invited: matches!(recipient, Recipient::Invited(_)),
            is_withholding: self.is_withholding()?,
        })
    }

    /// Returns the parcel for a framed hello or bundle. A sealed hello also gets this site's reports.
    pub fn seal(&self, message: &[u8]) -> Result<Vec<u8>, SessionError<S::Error>> {
        let Some(own) = self.store.own_keys().map_err(SessionError::Store)? else { return Ok(message.to_vec()) };
        // This is asked first, since the lost events that end it may revoke the recipient.
        let (is_withholding, is_hello) = (self.is_withholding()?, Frame::read(message)?.kind == Kind::Hello);
        if is_withholding && !is_hello {
            return Err(Denial::denied(recovery::WITHHOLDING).into());
        }
        Ok(match self.recipient()? {
            Recipient::Known(key) if self.accept == Accept::Any && is_hello && !is_withholding => {
                // The peer's hello is not at hand, so it gets all, and drops what it does not accept.
                let peer = Peer { site: SiteId(Uuid::nil()), accept: Accept::Any };
                let reports =
                    SentReports::default().news(self.store, self.accept, peer).map_err(SessionError::Store)?;
                parcel::seal(own, &key, &with_reports(message, reports, &self.limits)?)?
            }
            Recipient::Known(key) | Recipient::Invited(key) => parcel::seal(own, &key, message)?,
            Recipient::Awaited if !is_hello => {
                return Err(Denial::denied("the peer's key has not arrived").into());
            }
            _ if own.key().is_none() => message.to_vec(),
            _ => parcel::sign(&own, message)?,
        })
    }

    /// Returns the message in a parcel from the peer; None for a bundle that must wait: for its sender's hello, or
    /// until this site has taken its lost events back.
    pub fn open(&self, parcel: &[u8]) -> Result<Option<Vec<u8>>, SessionError<S::Error>> {
        let Some(own) = self.store.own_keys().map_err(SessionError::Store)? else { return Ok(Some(parcel.to_vec())) };
        let opened = parcel::receive(&own, parcel, &self.limits)?;
        let way = AuthMethod::Courier(self.peer.to_owned());
        let visitor = visitor(self.store, &opened, way, self.accept, self.expected, &self.limits)?;
        let admitted = self.store.admit(&visitor).map_err(SessionError::Store)??;
        let is_hello = visitor.name.is_some() && opened.receiver.is_some();
        if let Some(reporter) = self.store.reporter().filter(|_| is_hello && !admitted.only_receives) {
            let (reports, written_ms) = reports_of(&opened.message, &self.limits)?;
            // If the sender's clock is ahead, the transit time is unknown; use the capped difference.
            let way_ms = reporter.now_ms().abs_diff(written_ms);
            let way_ms = Some(if written_ms > reporter.now_ms() { way_ms.min(CURRENT_MS) } else { way_ms });
            SentReports::default()
                .take(self.store, (visitor.site, self.accept), reports, way_ms)
                .map_err(SessionError::Store)?;
        }
        if admitted.is_unannounced {
            return Ok(None);
        }
        if visitor.name.is_none() && admitted.recovery == Recovery::TakingBack {
            let own = self.store.identity().map_err(SessionError::Store)?.site;
            let bundle = recovery::own_bundle(decode_signed_bundle(&opened.message, &self.limits)?, own);
            return Ok(bundle.map(|bundle| encode_bundle(&bundle, 1)));
        }
        Ok(Some(opened.message))
    }

    /// Examines a parcel that lies where this site puts its own.
    pub fn reopen(&self, parcel: &[u8]) -> Result<Sent, SessionError<S::Error>> {
        let Some(own) = self.store.own_keys().map_err(SessionError::Store)? else {
            return Ok(Sent::Current(parcel.to_vec()));
        };
        let Ok(Opened { message, signer, receiver }) = parcel::open(&own, parcel, &self.limits) else {
            return Ok(if sealed_file(parcel, &self.limits).is_ok() { Sent::Foreign } else { Sent::Damaged });
        };
        let sender = signer.and_then(|signer| signer.key);
        // Otherwise this would open parcels from any site, for whoever serves one peer.
        if receiver.is_some() && !sender.is_some_and(|sender| own.has(&sender)) {
            return Ok(Sent::Foreign);
        }
        let is_current = sender == own.key() && receiver == self.recipient()?.key();
        Ok(if is_current { Sent::Current(message) } else { Sent::Outdated(message) })
    }
}

fn visitor<S: Store + ?Sized>(
    store: &S,
    opened: &Opened,
    way: AuthMethod,
    accept: Accept,
    expected: Option<Expected>,
    limits: &WireLimits,
) -> Result<PeerIdentity, SessionError<S::Error>> {
    let (site, (holds, offers, announcement), shown, name) = match Frame::read(&opened.message)?.kind {
        Kind::Hello => {
            let hello = decode_hello(&opened.message, limits)?;
            let shown = recovery::shown(store, &hello).map_err(SessionError::Store)?;
            (hello.site, recovery::own_events(store, &hello).map_err(SessionError::Store)?, shown, Some(hello.name))
        }
        _ => (decode_bundle(&opened.message, limits)?.site, Default::default(), None, None),
    };
    let claim = claim(opened.signer.as_ref(), site)?;
    let accepts_any = accept == Accept::Any;
    Ok(PeerIdentity {
        site,
        name,
        claim,
        way,
        is_over_tls: false,
        accepts_any,
        expected,
        role: None,
        holds,
        offers,
        shown,
        announcement,
    })
}

/// Returns the bundle in what a site's owner imports. A sealed one must be for this site, and have its sender's key.
pub fn open_imported<S: Store + ?Sized>(
    store: &S,
    bytes: &[u8],
    expected: Option<Expected>,
    limits: &WireLimits,
) -> Result<Vec<u8>, SessionError<S::Error>> {
    let own = store.own_keys().map_err(SessionError::Store)?;
    let opened = parcel::receive(&own.ok_or_else(|| Denial::denied("this site has no key"))?, bytes, limits)?;
    let visitor = visitor(store, &opened, AuthMethod::Import, Accept::Own, expected, limits)?;
    if opened.receiver.is_none() || !matches!(visitor.claim, Claim::Proven(_)) {
        return Err(Denial::denied("the bundle is not sealed").into());
    }
    store.admit(&visitor).map_err(SessionError::Store)??;
    Ok(opened.message)
}
