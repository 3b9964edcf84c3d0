//! The rights of a caller.

use crate::peers::grants::AuthorizedClient;
use gundb_core::sync::filter::Filter;
use gundb_transport::grpc::{Refusal, RefusalKind};

/// An application with a grant, or the owner of the store.
#[derive(Debug, Clone)]
pub struct Caller {
    /// Name of the grant. None for the owner.
    name: Option<String>,
    /// Streams that the caller may read.
    pub(super) read: Filter,
    /// Streams that the caller may append to.
    pub(super) append: Filter,
    may_define: bool,
    /// Origins of the pages that may use the grant.
    origins: Vec<String>,
}

impl Caller {
    /// Returns the caller that may do everything, except from a web page.
    pub(super) fn owner() -> Caller {
        Caller { name: None, read: Filter::all(), append: Filter::all(), may_define: true, origins: Vec::new() }
    }

    /// Fails unless the grant is for an application.
    pub(super) fn of(client: AuthorizedClient) -> Result<Caller, Refusal> {
        let AuthorizedClient { grant, configuration, .. } = client;
        let caller = Caller {
            name: Some(grant.name),
            // The configuration is written from this site's perspective.
            read: configuration.push,
            append: configuration.pull,
            may_define: grant.define,
            origins: grant.origins,
        };
        if grant.application { Ok(caller) } else { Err(caller.denied("use the service for applications")) }
    }

    pub(crate) fn check_read(&self, stream: &str) -> Result<(), Refusal> {
        if self.read.matches(stream) { Ok(()) } else { Err(self.denied(&format!("read stream \"{stream}\""))) }
    }

    pub(super) fn check_append(&self, stream: &str) -> Result<(), Refusal> {
        if self.append.matches(stream) { Ok(()) } else { Err(self.denied(&format!("append to stream \"{stream}\""))) }
    }

    /// Fails unless the caller may define a stream, its event types and its views.
    pub(super) fn check_define(&self, stream: &str) -> Result<(), Refusal> {
        self.check_may_define().and(self.check_append(stream)).and(self.check_read(stream))
    }

    pub(super) fn check_may_define(&self) -> Result<(), Refusal> {
        match self.may_define {
            true => Ok(()),
            false => Err(self.denied("change definitions").hint("That needs a grant with define = true.")),
        }
    }

    pub(crate) fn check_origin(&self, origin: &str) -> Result<(), Refusal> {
        match self.origins.iter().any(|allowed| allowed == origin) {
            true => Ok(()),
            false => Err(self.denied(&format!("call from pages of {origin}"))),
        }
    }

    pub(crate) fn check_owner(&self) -> Result<(), Refusal> {
        self.name.as_ref().map_or(Ok(()), |_| Err(self.denied("do this, which needs the socket in the store")))
    }

    /// Returns the beginning of the stored names of the caller's consumers. No grant has a slash in its name, so no
    /// grant can reach the consumers of another.
    pub(super) fn consumer_prefix(&self) -> String {
        self.name.as_ref().map(|name| format!("{name}/")).unwrap_or_default()
    }

    /// Returns the refusal of an action, such as `read stream "s"`.
    pub(super) fn denied(&self, action: &str) -> Refusal {
        let who = self.name.as_ref().map_or_else(|| "the store's owner".to_owned(), |name| format!("\"{name}\""));
        Refusal::new(RefusalKind::Denied, format!("{who} is not allowed to {action}"))
    }
}
