//! Reports of events that are withheld from a peer: shortened ones from protocol 1, and those after a hole.
//!
//! Protocols before 4 have no message for that. So such a peer is told in the two texts that it shows to people: the
//! reason of a refusal, and the software in a hello.

use gundb_core::sync::message::Hello;

/// Returns the reason why the site with this hello is not sent everything. Both ends show it.
pub fn reason(peer: &Hello) -> String {
    let why = match peer.protocol.1 {
        ..=1 => "cannot receive forgotten events or those after them: update gundb there",
        2..=3 => {
            "lacks events that its peer has dropped or cut, and cannot receive those after them: update gundb there"
        }
        _ => "lacks events that its peer has dropped: see the health check retention there",
    };
    format!("site \"{}\" {why}", peer.name)
}

/// Returns the notice for a peer that cannot be told in another way.
pub fn notice(peer: &Hello) -> Option<&'static str> {
    match peer.protocol.1 {
        ..=1 => Some("withholds forgotten events and those after them: update gundb here"),
        2..=3 => {
            Some("has dropped or cut events that are missing here, and withholds those after them: update gundb here")
        }
        _ => None,
    }
}

/// Returns this site's hello with a [notice], if there is one.
pub fn with_notice(mine: Hello, notice: Option<&str>) -> Hello {
    match notice {
        Some(notice) => Hello { software: format!("{} ({notice})", mine.software), ..mine },
        None => mine,
    }
}
