//! Routes about the node itself.

use std::sync::Arc;

use gundb_transport::grpc::{Application, wire};
use serde_json::json;

use crate::http::call::{Call, object};
use crate::http::documents::text;
use crate::http::response::{Answer, invalid};
use crate::peers::application::refusal;
use crate::peers::config::Config;
use crate::peers::{peer, report};
use crate::site::{PeerStatus, Site, SiteReader, health_row};

pub async fn status(call: Call) -> Answer {
    call.run(|counter, caller, _| {
        let status = counter.status(caller)?;
        let streams = status.streams.iter().map(|stream| {
            json!({
                "name": stream.name, "events": stream.events, "unsent": stream.unsent,
                "oldest_unsent_ms": (stream.unsent > 0).then_some(stream.oldest_unsent_ms),
            })
        });
        let peer = |peer: &wire::PeerStatus| {
            json!({
                "name": peer.name, "url": peer.url, "state": peer.state, "synced": peer.synced,
                "error": Some(&peer.error).filter(|error| !error.is_empty()),
                "contact_ms": Some(peer.contact_ms).filter(|millis| *millis > 0),
                "bytes_sent": peer.bytes_sent, "bytes_received": peer.bytes_received,
            })
        };
        text(&json!({
            "software": status.software, "site": status.site, "name": status.name, "clock": status.clock,
            "clock_ahead_ms": status.clock_ahead_ms, "unsent": status.unsent, "streams": streams.collect::<Vec<_>>(),
            "peers": status.peers.iter().map(peer).collect::<Vec<_>>(),
        }))
    })
    .await
}

/// Runs the health checks.
pub async fn health(call: Call) -> Answer {
    let service = Arc::clone(&call.service);
    call.run(move |counter, caller, _| {
        let edge = counter.edge_to_read(caller)?;
        let states = edge.directory().map(|directory| directory.join(report::FILE_NAME)).unwrap_or_default();
        let peers = peer::list(&service.configuration, &states).map_err(|why| refusal(why.into()))?;
        let findings = edge.health(&PeerStatus::all(&peers)).map_err(refusal)?;
        let status = findings.iter().map(|finding| finding.status).max();
        text(&json!({ "status": status, "checks": Vec::from_iter(findings.iter().map(health_row)) }))
    })
    .await
}

/// Puts the grants of the configuration file into force at once, and returns their names.
pub async fn reload_grants(call: Call) -> Answer {
    let service = Arc::clone(&call.service);
    call.run(move |_, caller, _| {
        caller.check_owner()?;
        let config = Config::read(&service.configuration).map_err(|why| invalid(why.to_string()))?;
        service.server.renew(&config).map_err(|why| invalid(why.to_string()))?;
        text(&json!({ "grants": config.grants.iter().map(|grant| &grant.name).collect::<Vec<_>>() }))
    })
    .await
}

/// Carries out a task for the command line.
pub async fn run_task(call: Call) -> Answer {
    call.run(|counter, caller, body| {
        let edge = counter.edge_of(caller)?;
        text(&json!({ "result": edge.run_task(object(body)?).map_err(refusal)? }))
    })
    .await
}
