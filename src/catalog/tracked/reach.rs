//! The filters of this site's links, as far as both ends have told them.

use crate::catalog::query::Query;
use crate::error::Result;
use crate::pg::spi::{Mode, Row};
use gundb_core::SiteId;
use gundb_core::sync::filter::Filter;

pub use gundb_site::delivery::PeerLink as LinkFilters;

/// Returns the links without the clocks of their peers.
pub fn link_filters() -> Result<Vec<LinkFilters>> {
    let statement = "
        SELECT p.name, p.push, s.their_pull, p.pull, s.their_push, coalesce(s.site, c.site), NULL, p.accept = 'any',
               s.their_accept = 'own'
          FROM gundb.peer p LEFT JOIN gundb.peer_state s ON s.name = p.name AND s.role = ''
          LEFT JOIN gundb.contact c ON c.name = p.name AND c.role = ''
         UNION
        SELECT coalesce(nullif(c.name, c.site::text), c.site_name, c.name),
               coalesce(g.pull, t.pull), s.their_pull, coalesce(g.push, t.push), s.their_push, c.site, c.role,
               coalesce(g.accept = 'any', t.accepts_any, false), s.their_accept = 'own'
          FROM gundb.contact c LEFT JOIN gundb.peer_state s USING (name, role)
          LEFT JOIN gundb.peer_grant g ON g.role::text = c.role
          LEFT JOIN gundb.trust_note n ON n.name = 'site/' || c.name AND n.note->'terms' <> 'null'
          LEFT JOIN jsonb_to_record(n.note->'terms') AS t (pull text[], push text[], accepts_any boolean) ON true
         WHERE c.role <> '' ORDER BY 1";
    let link = |row: Row| {
        let filters =
            |ends: [usize; 2]| ends.iter().filter_map(|end| Filter::parse(&row.text_array(*end)?).ok()).collect();
        let (site, role) = (row.site(6), row.text(7));
        Some(LinkFilters {
            peer: row.text(1)?,
            site,
            role,
            accepts_any: row.bool(8)?,
            takes_only_own: row.bool(9).unwrap_or(false),
            holds: None,
            is_partial: false,
            outward: filters([2, 3]),
            inward: filters([4, 5]),
        })
    };
    Query::owner(Mode::Read).as_of_now().unlogged().rows(statement, &[], link)
}

/// Returns the peers whose last hellos were those of a version before 0.5.0.
pub fn peers_without_scopes() -> Result<Vec<SiteId>> {
    let statement = "SELECT site FROM gundb.peer_state WHERE software ~ '^gundb 0[.][0-4][.]'";
    let site = |row: Row| row.site(1);
    Query::owner(Mode::Read).as_of_now().unlogged().filter_map(statement, &[], site)
}
