//! Changes of a tracked table that no peer takes.

use super::private::ask;
use crate::catalog::{extension, read_unlogged, table_label};
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::sync::filter::Filter;
use gundb_core::{Dot, SiteId};
use pgrx::pg_sys::Oid;

/// The filters of both ends of a link, as far as they are known here.
pub struct LinkFilters {
    pub peer: String,
    pub site: Option<SiteId>,
    /// The role as which the peer connects; None if this site dials it.
    pub role: Option<String>,
    pub accepts_any: bool,
    /// This site's filters come first.
    pub outward: Vec<Filter>,
    pub inward: Vec<Filter>,
}

impl LinkFilters {
    pub fn sends(&self, stream: &str) -> bool {
        self.outward.iter().all(|filter| filter.matches(stream))
    }

    pub fn brings(&self, stream: &str) -> bool {
        self.inward.iter().all(|filter| filter.matches(stream))
    }
}

pub fn link_filters() -> Result<Vec<LinkFilters>> {
    let statement = "
        SELECT p.name, p.push, s.their_pull, p.pull, s.their_push, coalesce(s.site, c.site), NULL, p.accept = 'any'
          FROM gundb.peer p LEFT JOIN gundb.peer_state s ON s.name = p.name AND s.role = ''
          LEFT JOIN gundb.contact c ON c.name = p.name AND c.role = ''
         UNION
        SELECT coalesce(nullif(c.name, c.site::text), c.site_name, c.name),
               coalesce(g.pull, t.pull), s.their_pull, coalesce(g.push, t.push), s.their_push, c.site, c.role,
               coalesce(g.accept = 'any', t.accepts_any, false)
          FROM gundb.contact c LEFT JOIN gundb.peer_state s USING (name, role)
          LEFT JOIN gundb.peer_grant g ON g.role::text = c.role
          LEFT JOIN gundb.trust_note n ON n.name = 'site/' || c.name AND n.note->'terms' <> 'null'
          LEFT JOIN jsonb_to_record(n.note->'terms') AS t (pull text[], push text[], accepts_any boolean) ON true
         WHERE c.role <> '' ORDER BY 1";
    let link = |row: Row| {
        let filters =
            |ends: [usize; 2]| ends.iter().filter_map(|end| Filter::parse(&row.text_array(*end)?).ok()).collect();
        let (site, role) = (row.uuid(6).map(|site| SiteId(uuid::Uuid::from_bytes(site))), row.text(7));
        Some(LinkFilters {
            peer: row.text(1)?,
            site,
            role,
            accepts_any: row.bool(8)?,
            outward: filters([2, 3]),
            inward: filters([4, 5]),
        })
    };
    read_unlogged(|| ask(|spi| Ok(spi.run(statement, &[], Mode::Read, 0)?.iter().filter_map(link).collect())))
}

/// Returns the peers whose last hellos were those of a version before 0.5.0.
pub fn peers_without_scopes() -> Result<Vec<SiteId>> {
    let statement = "SELECT site FROM gundb.peer_state WHERE software ~ '^gundb 0[.][0-4][.]'";
    let site = |row: Row| Some(SiteId(uuid::Uuid::from_bytes(row.uuid(1)?)));
    read_unlogged(|| ask(|spi| Ok(spi.run(statement, &[], Mode::Read, 0)?.iter().filter_map(site).collect())))
}

#[derive(Default)]
pub struct ChangeCounts {
    /// Changes that are not reverted, and reverts of earlier events.
    pub in_force: u64,
    /// Changes whose reverts are among the same events.
    pub reverted: u64,
}

/// Counts the changes and reverts that follow these dots in their lanes.
pub fn count_changes_after(history: Oid, dots: &[Dot]) -> Result<ChangeCounts> {
    let statement = format!(
        "WITH later AS (
             SELECT e.id::text, e.key, CASE e.type WHEN $4 THEN e.meta->'reverts'->>0 END AS target
               FROM unnest($1::uuid[], $2, $3) d (site, lane, seq) JOIN ONLY {history} e USING (site, lane)
              WHERE e.seq > d.seq AND e.type IN ('Inserted', 'Updated', 'Deleted', $4)
                -- Other sites settle the same clashes.
                AND NOT e.meta ?| ARRAY[$5, $6]),
         paired AS (
             SELECT coalesce(target, id) AS id, min(key) AS key,
                    bool_or(target IS NULL) AS has_change, bool_or(target IS NOT NULL) AS has_revert
               FROM later GROUP BY 1)
         SELECT count(*) FILTER (WHERE NOT has_change OR NOT has_revert AND NOT EXISTS (
                    -- Another site's revert may have gone further than the change.
                    SELECT FROM ONLY {history} r
                     WHERE r.key = p.key AND r.type = $4 AND r.type <> 'Updated' AND r.meta->'reverts'->>0 = p.id
                       AND NOT EXISTS (SELECT FROM ONLY {history} b WHERE b.key = r.key AND b.type <> 'Updated'
                                          AND b.meta->'reverts'->>0 = r.id::text))),
                count(*) FILTER (WHERE has_change AND has_revert)
           FROM paired p",
        history = table_label(history)?
    );
    let args = [
        super::text_array_arg(Some(&Vec::from_iter(dots.iter().map(|dot| dot.site.0.to_string())))),
        arg::array(extension()?.lane_type, dots.iter().map(|dot| Some(to_stored(dot.lane.to_bits()).into()))),
        arg::array(pgrx::pg_sys::INT8OID, dots.iter().map(|dot| Some(dot.seq.cast_signed().into()))),
        arg::text(gundb_core::fold::REVERTED),
        arg::text(gundb_core::tracked::CLASH),
        arg::text(gundb_core::tracked::CLOSES),
    ];
    let counts =
        |row: Row| Some(ChangeCounts { in_force: row.int8(1)?.unsigned_abs(), reverted: row.int8(2)?.unsigned_abs() });
    spi::connect(|spi| Ok(spi.run(&statement, &args, Mode::Read, 1)?.first().and_then(counts).unwrap_or_default()))
}
