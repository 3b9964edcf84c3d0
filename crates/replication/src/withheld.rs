//! Reports of events that are withheld from a peer of protocol 1, which would take a shortened event for a fork.
//!
//! Protocol 1 has no message for it. So the peer is told in the two texts that it shows to people: the reason of a
//! refusal, and the software in a hello.

use gundb_core::sync::message::Hello;

const ADVICE: &str = "update gundb";

/// Returns the reason why the site with this hello is not sent everything. Both ends show it.
pub fn reason(peer: &Hello) -> String {
    format!("site \"{}\" cannot receive forgotten events or those after them: {ADVICE} there", peer.name)
}

/// Returns this site's hello with a notice for a peer from which events are withheld.
pub fn with_notice(mine: Hello) -> Hello {
    Hello {
        software: format!("{} (withholds forgotten events and those after them: {ADVICE} here)", mine.software),
        ..mine
    }
}
