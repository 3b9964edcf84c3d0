//! Changes of a tracked table that no peer takes.

use super::private::ask;
use crate::catalog::{extension, read_unlogged, table_label};
use crate::error::Result;
use crate::pg::datum::to_stored;
use crate::pg::spi::{self, Mode, Row, arg};
use gundb_core::Dot;
use gundb_core::sync::filter::Filter;
use pgrx::pg_sys::Oid;

/// Returns true if this site has links, and one end of each is known to leave a stream out.
pub fn is_sent_to_nobody(stream: &str) -> Result<bool> {
    let statement = "
        SELECT p.push, s.their_pull FROM gundb.peer p LEFT JOIN gundb.peer_state s ON s.name = p.name AND s.role = ''
         UNION
        SELECT coalesce(g.pull, t.pull), s.their_pull
          FROM gundb.contact c LEFT JOIN gundb.peer_state s USING (name, role)
          LEFT JOIN gundb.peer_grant g ON g.role::text = c.role
          LEFT JOIN gundb.trust_note n ON n.name = 'site/' || c.name AND n.note->'terms' <> 'null'
          LEFT JOIN jsonb_to_record(n.note->'terms') AS t (pull text[]) ON true
         WHERE c.role <> ''";
    let leaves_out = |patterns: Vec<String>| Filter::parse(&patterns).is_ok_and(|filter| !filter.matches(stream));
    let is_closed = |link: Row| [1, 2].into_iter().filter_map(|end| link.text_array(end)).any(leaves_out);
    read_unlogged(|| {
        ask(|spi| spi.run(statement, &[], Mode::Read, 0).map(|links| !links.is_empty() && links.iter().all(is_closed)))
    })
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
