//! Changes of a tracked table that no peer takes.

use super::private::ask;
use crate::catalog::{extension, read_unlogged, table_label};
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::Dot;
use gundb_core::sync::filter::Filter;
use pgrx::pg_sys::Oid;

/// The filters of both ends of a link, as far as they are known here.
pub struct LinkFilters {
    pub peer: String,
    outward: Vec<Filter>,
    inward: Vec<Filter>,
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
        SELECT p.name, p.push, s.their_pull, p.pull, s.their_push
          FROM gundb.peer p LEFT JOIN gundb.peer_state s ON s.name = p.name AND s.role = ''
         UNION
        SELECT c.name, coalesce(g.pull, t.pull), s.their_pull, coalesce(g.push, t.push), s.their_push
          FROM gundb.contact c LEFT JOIN gundb.peer_state s USING (name, role)
          LEFT JOIN gundb.peer_grant g ON g.role::text = c.role
          LEFT JOIN gundb.trust_note n ON n.name = 'site/' || c.name AND n.note->'terms' <> 'null'
          LEFT JOIN jsonb_to_record(n.note->'terms') AS t (pull text[], push text[]) ON true
         WHERE c.role <> '' ORDER BY 1";
    let link = |row: Row| {
        let filters =
            |ends: [usize; 2]| ends.iter().filter_map(|end| Filter::parse(&row.text_array(*end)?).ok()).collect();
        Some(LinkFilters { peer: row.text(1)?, outward: filters([2, 3]), inward: filters([4, 5]) })
    };
    read_unlogged(|| ask(|spi| Ok(spi.run(statement, &[], Mode::Read, 0)?.iter().filter_map(link).collect())))
}

/// Returns the number of changes that follow a dot in its lane, less the number of reverts there.
pub fn count_changes_after(history: Oid, dot: &Dot) -> Result<i64> {
    let statement = format!(
        "SELECT sum(CASE type WHEN $4 THEN -1 ELSE 1 END) FROM ONLY {}
          WHERE site = $1 AND lane = $2 AND seq > $3 AND type IN ('Inserted', 'Updated', 'Deleted', $4)
            -- Other sites settle the same clashes.
            AND NOT meta ?| ARRAY[$5, $6]",
        table_label(history)?
    );
    let args = [
        arg::uuid(dot.site.0.as_bytes()),
        arg::of(extension()?.lane_type, Some(to_stored(dot.lane.to_bits()).into())),
        arg::int8(dot.seq.cast_signed()),
        arg::text(gundb_core::fold::REVERTED),
        arg::text(gundb_core::tracked::CLASH),
        arg::text(gundb_core::tracked::CLOSES),
    ];
    spi::connect(|spi| Ok(spi.run(&statement, &args, Mode::Read, 1)?.first().and_then(|row| row.int8(1)).unwrap_or(0)))
}
