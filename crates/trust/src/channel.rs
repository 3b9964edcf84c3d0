//! The protection of a session's messages after the hellos, whatever carries them.
//!
//! Invariant: the messages of a direction are opened in the order in which they were sealed, without a gap.

use std::borrow::Cow;

use gundb_core::bundle::WireError;

use crate::legacy::SecureChannel;
use crate::tls;

/// One end of a session's channel.
#[derive(Debug, Default)]
pub enum Channel {
    /// No protection: one of the sites has no keys, or another process protects the messages.
    #[default]
    Clear,
    /// The encryption of releases 0.3.3 and 0.3.4.
    Legacy(Box<SecureChannel>),
    /// TLS 1.3.
    Tls(tls::Stream),
}

impl Channel {
    /// Encrypts the next message.
    pub fn seal(&mut self, message: Vec<u8>) -> Vec<u8> {
        match self {
            Channel::Clear => message,
            Channel::Legacy(channel) => channel.seal(message),
            Channel::Tls(stream) => stream.seal(&message),
        }
    }

    /// Decrypts the next message.
    pub fn open<'a>(&mut self, bytes: impl Into<Cow<'a, [u8]>>) -> Result<Vec<u8>, WireError> {
        match self {
            Channel::Clear => Ok(bytes.into().into_owned()),
            Channel::Legacy(channel) => channel.open(bytes.into().into_owned()),
            Channel::Tls(stream) => stream.open(&bytes.into()),
        }
    }

    /// Like [`Channel::seal`], where there may be nothing to say. TLS says so with an empty message.
    pub fn seal_optional(&mut self, message: Option<Vec<u8>>) -> Option<Vec<u8>> {
        match self {
            Channel::Tls(stream) => Some(stream.seal(&message.unwrap_or_default())),
            _ => message.map(|message| self.seal(message)),
        }
    }

    /// Decrypts the result of [`Channel::seal_optional`].
    pub fn open_optional<'a>(&mut self, bytes: Option<impl Into<Cow<'a, [u8]>>>) -> Result<Option<Vec<u8>>, WireError> {
        match self {
            Channel::Tls(stream) => {
                let message = stream.open(&bytes.map(Into::into).unwrap_or_default())?;
                Ok((!message.is_empty()).then_some(message))
            }
            _ => bytes.map(|bytes| self.open(bytes)).transpose(),
        }
    }
}

impl From<SecureChannel> for Channel {
    fn from(channel: SecureChannel) -> Channel {
        Channel::Legacy(Box::new(channel))
    }
}
