//! Queries of the monitoring functions on gundb's own tables.

use crate::catalog::peers::states::invited_sessions;
use crate::catalog::{Feature, peer_records};
use crate::error::Result;

/// A query and its tables, which are locked first so that the query never waits for a lock.
pub struct Monitored {
    pub tables: &'static [&'static str],
    pub statement: &'static str,
}

impl Monitored {
    /// Returns the query with the peers that `gundb.peer_state` has lost in a crash or a restore.
    pub fn with_contacts(&self) -> Result<String> {
        Ok(self.statement.replace("gundb.peer_state", &peer_records()?))
    }

    /// Returns the query for only the first columns, under these names.
    pub fn first_columns(&self, names: &[&str]) -> String {
        let names = names.join(", ");
        format!("SELECT {names} FROM ({}) AS q ({names})", self.statement)
    }
}

/// Tables from which the name of a site is read.
pub const SITE_NAME_TABLES: &[&str] = &["definition", "definer", "own_run"];

pub const DEFINITIONS: Monitored = Monitored {
    tables: &["definition"],
    statement: "SELECT d.hlc, d.site, d.lane, d.seq, d.type, d.key, d.data FROM gundb.definition d",
};

/// Query for whether each declared stream is closed.
pub const DECLARED_STREAMS: Monitored = Monitored {
    tables: &["definition"],
    statement: "SELECT d.key, pg_catalog.bool_or(d.data->'closed' = 'true'), NULL::text
                  FROM gundb.definition d WHERE d.type = 'StreamDeclared' AND d.key IS NOT NULL GROUP BY d.key",
};

pub const RUNS: Monitored = Monitored {
    tables: &["own_run"],
    statement: "SELECT DISTINCT r.site, r.run, r.previous, r.started FROM gundb.own_run r",
};

pub const CONSUMERS: Monitored = Monitored {
    tables: &["consumer_state"],
    statement: "SELECT c.name, c.stream, c.types, c.position, pg_catalog.pg_get_userbyid(c.owner::oid),
                       gundb.events_after(c.stream, c.position), c.moved
                  FROM gundb.consumer_state c",
};

/// Query for the status of the peers that this site connects to, and of the roles as which others connect.
pub const PEERS: Monitored = Monitored {
    tables: &["peer", "peer_grant", "peer_state", "contact", "trust_note"],
    statement: "
        WITH known AS (
            SELECT p.name AS peer, NULL::name AS role, p.url, p.push, p.pull, p.accept, p.paused_since, p.paused_reason, p.added,
                   p.name AS state_name, ''::text AS state_role
              FROM gundb.peer p
             UNION ALL
            SELECT NULL, g.role, NULL, g.pull, g.push, g.accept, s.paused_since, s.paused_reason, NULL, s.name, g.role::text
              FROM gundb.peer_grant g LEFT JOIN gundb.peer_state s ON s.role = g.role::text
        )
        SELECT k.*, s.site, s.site_name, s.software, s.state, s.since, s.lost, s.last_contact, s.last_error, s.last_error_at,
               s.events_sent, s.bytes_sent, s.events_received, s.bytes_received, s.round_trip_ms, s.skew_ms, s.pid, NULL::text
          FROM known k LEFT JOIN gundb.peer_state s ON s.name = k.state_name AND s.role = k.state_role",
};

/// Query like [`PEERS`] for invited sites that came without a grant.
pub const INVITED_PEERS: Monitored = Monitored {
    tables: &["peer_grant", "peer_state", "trust_note"],
    statement: concat!(
        "SELECT NULL::text, s.role::name, NULL::text, t.pull, t.push, CASE WHEN t.accepts_any THEN 'any' ELSE 'own' END,
                s.paused_since, s.paused_reason, NULL::timestamptz, s.name, s.role,
                s.site, s.site_name, s.software, s.state, s.since, s.lost, s.last_contact, s.last_error, s.last_error_at,
                s.events_sent, s.bytes_sent, s.events_received, s.bytes_received, s.round_trip_ms, s.skew_ms, s.pid, NULL::text
           FROM ",
        invited_sessions!("gundb.peer_state")
    ),
};

/// Query for peers whose status is unknown, for example on a standby; $1 is the reason.
pub const PEERS_ALONE: Monitored = Monitored {
    tables: &["peer", "peer_grant"],
    statement: "
        SELECT p.name, NULL::name, p.url, p.push, p.pull, p.accept, p.paused_since, p.paused_reason, p.added, p.name, ''::text,
               NULL::uuid, NULL::text, NULL::text, NULL::text, NULL::timestamptz, NULL::timestamptz, NULL::timestamptz,
               NULL::text, NULL::timestamptz, NULL::bigint, NULL::bigint, NULL::bigint, NULL::bigint, NULL::double precision,
               NULL::bigint, NULL::integer, $1
          FROM gundb.peer p
         UNION ALL
        SELECT NULL, g.role, NULL, g.pull, g.push, g.accept, NULL, NULL, NULL, NULL, g.role::text,
               NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, $1
          FROM gundb.peer_grant g",
};

/// Returns the queries for pending work by kind. $1 is the role; $2 is true if it may see all entries, not only those
/// of its own views. $3 has the UUIDs of the streams whose keys and values it may see in them, as texts; NULL is all.
pub fn pending() -> Result<impl Iterator<Item = &'static Monitored>> {
    let staged = if Feature::StagedSqlstates.is_installed() { &STAGED } else { &STAGED_BEFORE_0_3_1 };
    Ok(PENDING
        .iter()
        .chain([staged])
        .chain(Feature::ViewNotes.is_installed().then_some(&FAILED_ROWS))
        .chain(Feature::SharedTables.is_installed().then_some(&DELAYED_ROWS))
        .chain(super::Feature::Forgetting.is_installed().then_some(&FORGET_DUE)))
}

/// Columns of those queries. The id is NULL for events that are stored in their streams.
pub const PENDING_COLUMNS: [&str; 9] = ["kind", "view", "key", "dot", "reason", "sqlstate", "since", "tries", "id"];

/// Expression for a reason that may quote values, and is shown only under a condition.
macro_rules! reason_if {
    ($is_shown:literal, $reason:literal) => {
        concat!(
            "CASE WHEN $3 IS NULL OR ",
            $is_shown,
            " THEN ",
            $reason,
            " ELSE 'not shown, since it may quote values: it needs SELECT on the stream' END"
        )
    };
}

/// Query for the parked events. Its parameters are those of [`pending`].
pub const PARKED: Monitored = Monitored {
    tables: &["consumer_state", "consumer_parked"],
    statement: concat!(
        "SELECT p.consumer, p.stream, p.id, ",
        reason_if!("is_owner OR p.reason IS NULL OR gundb.stream_id(p.stream)::text = ANY ($3)", "p.reason"),
        ", p.tries, p.since, p.retry_at, p.behind
          FROM gundb.consumer_parked p JOIN gundb.consumer_state c ON c.name = p.consumer,
               pg_catalog.pg_has_role($1, c.owner::oid, 'USAGE') AS is_owner
         WHERE NOT p.is_returned AND ($2 OR is_owner)"
    ),
};

/// Query for the entries `e` of one kind that concern a view or tracked table, whose owner sees them whole. The owner
/// is looked up for each entry: a join would read all of `pg_class` even if there is none.
macro_rules! entries_of_relations {
    ($kind:literal, $key:literal, $relation:literal, $from:literal) => {
        concat!(
            "SELECT '",
            $kind,
            "'::text, c.oid::regclass, CASE WHEN $3 IS NULL OR may.read THEN ",
            $key,
            " END, e.dot, ",
            reason_if!("may.read", "e.reason"),
            ", e.sqlstate, e.since, e.tries, NULL::uuid FROM ",
            $from,
            ", LATERAL (SELECT oid, relowner FROM pg_catalog.pg_class WHERE oid = ",
            $relation,
            " OFFSET 0) AS c, pg_catalog.pg_has_role($1, c.relowner, 'USAGE') AS is_owner,
               LATERAL (SELECT is_owner OR gundb.stream_of(e.dot)::text = ANY ($3)) AS may (read)
             WHERE $2 OR is_owner"
        )
    };
}

const DELAYED_ROWS: Monitored = Monitored {
    tables: &["table_late"],
    statement: entries_of_relations!("row", "e.key", "e.relation", "gundb.table_late e"),
};

const FAILED_ROWS: Monitored = Monitored {
    tables: &["view_definition", "view_failure"],
    statement: "
        SELECT 'result'::text, d.relation, CASE WHEN may_read THEN nullif(f.shown, '') END, NULL::gundb.dot,
               'cannot compute a row' || CASE WHEN may_read THEN ': ' || f.reason ELSE '' END, '22000'::text, f.since, 0, NULL::uuid
          FROM gundb.view_failure f JOIN gundb.view_definition d ON d.number = f.view,
               LATERAL (SELECT relowner FROM pg_catalog.pg_class WHERE oid = d.relation OFFSET 0) AS c,
               pg_catalog.pg_has_role($1, c.relowner, 'USAGE') AS is_owner,
               LATERAL (SELECT $3 IS NULL OR is_owner OR gundb.stream_id(d.stream)::text = ANY ($3)) AS m (may_read)
         WHERE $2 OR is_owner",
};

const FORGET_DUE: Monitored = Monitored {
    tables: &["forget_due"],
    statement: concat!(
        "SELECT 'forget'::text, NULL::regclass, NULL::text, d.dot, ",
        reason_if!(
            "d.stream::text = ANY ($3) OR d.reason IS NULL OR d.sqlstate = 'GD007'",
            "coalesce(d.reason, 'another transaction is forgetting in the stream, or building a view of it')"
        ),
        ", coalesce(d.sqlstate, '55P03'), d.since, d.tries, d.id
          FROM gundb.forget_due d
         WHERE $2 OR d.stream IN (SELECT gundb.stream_id(t.name) FROM gundb.stream_table t JOIN pg_catalog.pg_class c ON c.oid = t.relid
                                   WHERE pg_catalog.pg_has_role($1, c.relowner, 'USAGE'))"
    ),
};

const STAGED: Monitored = Monitored {
    tables: &["staged"],
    statement: concat!(
        "SELECT s.kind, NULL::regclass, NULL::text, s.dot, ",
        // Any of the transaction's streams may have rejected it. The document of a large one has no events.
        reason_if!(
            "s.kind <> 'table' OR (SELECT pg_catalog.bool_and(e->>'stream' = ANY ($3))
                                     FROM pg_catalog.jsonb_array_elements(s.document->'events') e)",
            "s.reason"
        ),
        ", CASE s.kind WHEN 'stream' THEN 'GD008' WHEN 'table' THEN coalesce(s.sqlstate, '55000') ELSE '55000' END,
               s.since, s.tries, (s.document #>> '{events,0,id}')::uuid
          FROM gundb.staged s WHERE $2 AND $1 IS NOT NULL"
    ),
};

/// The same query for extensions that ALTER EXTENSION UPDATE has not yet given the column.
const STAGED_BEFORE_0_3_1: Monitored = Monitored {
    tables: &["staged"],
    statement: concat!(
        "SELECT s.kind, NULL::regclass, NULL::text, s.dot, ",
        reason_if!("s.kind <> 'table'", "s.reason"),
        ", CASE s.kind WHEN 'stream' THEN 'GD008' ELSE '55000' END, s.since, s.tries
          FROM gundb.staged s WHERE $2 AND $1 IS NOT NULL"
    ),
};

const PENDING: [Monitored; 4] = [
    Monitored {
        tables: &["view_definition", "view_pending"],
        statement: entries_of_relations!(
            "event",
            "e.key",
            "d.relation",
            "gundb.view_pending e JOIN gundb.view_definition d ON d.number = e.view"
        ),
    },
    Monitored {
        tables: &["view_definition", "view_late"],
        statement: entries_of_relations!(
            "key",
            "nullif(e.shown, '')",
            "d.relation",
            "gundb.view_late e JOIN gundb.view_definition d ON d.number = e.view"
        ),
    },
    Monitored {
        tables: &["refused"],
        statement: "
            SELECT r.kind, NULL::regclass, NULL::text, r.dot, r.reason, CASE r.kind WHEN 'fork' THEN 'GD016' ELSE '22023' END,
                   r.since, r.tries,
                   (SELECT (e->>'id')::uuid FROM jsonb_array_elements(r.transaction->'events') e
                     WHERE e->>'chain' = r.chain::text LIMIT 1)
              FROM gundb.refused r WHERE $2 AND $1 IS NOT NULL",
    },
    Monitored {
        tables: &["inbox"],
        statement: "
            SELECT 'bundle'::text, NULL::regclass, NULL::text, NULL::gundb.dot,
                   CASE WHEN pg_catalog.max(i.part) < 0
                            THEN pg_catalog.format('a bundle of site %s: earlier events on which it builds have not arrived', i.site)
                        ELSE pg_catalog.format('a large transaction: only %s of its parts have arrived', pg_catalog.count(*)) END,
                   '55000'::text, pg_catalog.min(i.since), 0, NULL::uuid
              FROM gundb.inbox i WHERE $2 AND $1 IS NOT NULL AND i.peer IN ('', '/own') GROUP BY i.peer, i.site, i.run, i.number",
    },
];

/// Query for the number of events without a key in view $1, and of events that could not be folded.
pub const VIEW_COUNTS: Monitored = Monitored {
    tables: &["view_skipped", "view_pending"],
    statement: "
        SELECT coalesce((SELECT pg_catalog.sum(s.events) FROM gundb.view_skipped s WHERE s.view = $1), 0)::bigint,
               (SELECT pg_catalog.count(*) FROM gundb.view_pending p WHERE p.view = $1)",
};
