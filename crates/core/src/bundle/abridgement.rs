//! The abridgement of a hello's clock as bytes.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::bundle::fields::sixteens;
use crate::bundle::{WireError, proto};
use crate::id::{SiteId, StreamId};
use crate::sync::message::{Abridgement, SiteSummary};

pub(super) fn encode(abridgement: &Abridgement) -> Option<proto::Abridgement> {
    let sites = match abridgement {
        Abridgement::None => return None,
        Abridgement::Answer(agreed) => {
            return Some(proto::Abridgement { is_answer: true, agreed: agreed.clone(), ..Default::default() });
        }
        Abridgement::Summary(sites) => sites,
    };
    let streams = Vec::from_iter(sites.iter().flat_map(|site| &site.streams).collect::<BTreeSet<_>>());
    let mut streams_of_sites = Vec::new();
    for site in sites {
        streams_of_sites.push(site.streams.len() as u32);
        streams_of_sites.extend(site.streams.iter().map(|of| streams.partition_point(|other| *other < of) as u32));
    }
    Some(proto::Abridgement {
        sites: sites.iter().flat_map(|site| site.site.0.into_bytes()).collect(),
        digests: sites.iter().flat_map(|site| site.digest).collect(),
        streams: streams.iter().flat_map(|stream| stream.0.into_bytes()).collect(),
        streams_of_sites,
        ..Default::default()
    })
}

pub(super) fn decode(message: Option<proto::Abridgement>) -> Result<Abridgement, WireError> {
    let Some(message) = message else { return Ok(Abridgement::None) };
    if message.is_answer {
        return Ok(Abridgement::Answer(message.agreed));
    }
    let (sites, digests) =
        (sixteens("abridgement.sites", &message.sites)?, sixteens("abridgement.digests", &message.digests)?);
    let all_streams = sixteens("abridgement.streams", &message.streams)?;
    if sites.len() != digests.len() || !sites.is_sorted_by(|a, b| a < b) {
        return Err(WireError::malformed("abridgement.sites", "must ascend, and have a digest each"));
    }
    let mut rest = message.streams_of_sites.as_slice();
    let mut summary = |(site, digest): (&[u8; 16], &[u8; 16])| {
        let (count, after) = rest.split_first()?;
        let places;
        (places, rest) = after.split_at_checked(*count as usize)?;
        let stream = |place: &u32| all_streams.get(*place as usize).map(|id| StreamId(Uuid::from_bytes(*id)));
        let streams = places.iter().map(stream).collect::<Option<Vec<_>>>()?;
        let site = SiteId(Uuid::from_bytes(*site));
        streams.is_sorted_by(|a, b| a < b).then_some(SiteSummary { site, streams, digest: *digest })
    };
    let summaries = sites.iter().zip(digests).map(&mut summary).collect::<Option<Vec<_>>>().filter(|_| rest.is_empty());
    let wrong = WireError::malformed("abridgement.streams_of_sites", "does not list ascending streams for each site");
    summaries.map(Abridgement::Summary).ok_or(wrong)
}
