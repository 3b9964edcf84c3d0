//! Forgetting on real servers and edge nodes.

mod disks;
mod peers;
mod reach;
mod waiting;

use crate::scripted::Script;
use gundb_clusters::Postgres;

/// Each case has a stream, whose table is `s`, with two events of ann and one of bob. Its view `person` has the key of
/// the events, `stock` their sku.
const SCRIPT: Script = Script {
    directory: "forget",
    words: &[
        ("ADD ", "INSERT INTO s (type, key, data) VALUES "),
        ("FORGET(", "SELECT events FROM gundb.forget('$case', "),
        ("THE_ORDER", "(SELECT id FROM s WHERE type = 'gundb.Forgotten' ORDER BY hlc LIMIT 1)"),
        ("EVENTS", "SELECT key, data FROM s WHERE type NOT LIKE 'gundb.%' ORDER BY hlc"),
        (
            "STATE_OF ",
            "SELECT DISTINCT state FROM gundb.forgotten WHERE site = current_database() AND stream ^@ '$case.' AND ",
        ),
        ("PREVIEW(", "SELECT \"table\", row_key, events, action FROM gundb.forget_preview("),
        (
            "TAKEN",
            "SELECT DISTINCT key COLLATE \"C\" FROM gundb.forgotten JOIN gundb.problem ON subject = id::text
              WHERE code = 'order_drops_values' AND stream ^@ '$case.' ORDER BY 1",
        ),
        (
            "INCOMPLETE",
            "SELECT key FROM gundb.forgotten JOIN gundb.problem ON subject = id::text
              WHERE code = 'order_incomplete' AND stream ^@ '$case.'",
        ),
        ("SHOWING ", "SELECT count(*) FROM gundb.event e WHERE e::text ~ "),
        ("STATES", "SELECT site, state FROM gundb.forgotten WHERE stream = '$case' ORDER BY ordered, site"),
        ("STATE", "SELECT DISTINCT state FROM gundb.forgotten WHERE stream = '$case' AND site = current_database()"),
        ("HEALTH", "SELECT status FROM gundb.health WHERE \"check\" = 'forgotten'"),
        ("PENDING", "SELECT DISTINCT kind, sqlstate FROM gundb.pending ORDER BY 1"),
        ("WAIT ", "ALTER SYSTEM SET gundb.forget_after = "),
        ("RELOAD", "SELECT pg_reload_conf()"),
    ],
    begin: r#"PT: WAIT '7d'
PT: RELOAD; SELECT gundb.create_stream('$case', 's')
PT: SELECT gundb.create_view('person', '$case', '{"name": {"fold": "lww", "value": "name"}}', delete := '{Left}')
PT: SELECT gundb.create_view('stock', '$case', '{"n": {"fold": "sum", "value": "qty"}, "who": {"fold": "set", "add": "name"}}', 'sku')
P: ADD ('Got', 'ann', '{"name": "Ann", "sku": "a", "qty": 1}'), ('Got', 'ann', '{"sku": "a", "qty": 2}'), ('Got', 'bob', '{"name": "Bob", "sku": "a", "qty": 4}')
carry"#,
    end: "meet
PT: SELECT * FROM gundb.outdated_views() ~>
same SELECT id, key, data, meta FROM s WHERE type <> 'gundb.Forgotten' ORDER BY hlc, site
same SELECT view::text, gundb.view_digest(view) FROM gundb.view WHERE stream = '$case' ORDER BY 1
PT: SELECT c.* FROM gundb.view v, gundb.check_view(v.view) c WHERE v.stream = '$case' =>
PT: SELECT * FROM gundb.self_check() WHERE differing > 0 =>
PT: SELECT * FROM gundb.verify() =>
PT: PENDING ~>",
};

#[tokio::test]
async fn forgotten_events_say_what_all_orders_leave() {
    SCRIPT.run("hiding", &Postgres::all()).await;
}

#[tokio::test]
async fn forgotten_content_is_destroyed_and_acknowledged() {
    SCRIPT.run("destroying", &Postgres::all()).await;
}

#[tokio::test]
async fn forgotten_rows_leave_tracked_tables() {
    SCRIPT.run("tables", &Postgres::all()).await;
}

#[tokio::test]
async fn forgotten_persons_leave_former_keys_consumers_and_referring_rows() {
    SCRIPT.run("persons", &Postgres::all()).await;
}

#[tokio::test]
async fn forgotten_persons_leave_earlier_rows_untracked_tables_and_restricted_consumers() {
    SCRIPT.run("traces", &Postgres::all()).await;
}

#[tokio::test]
async fn forgotten_rows_that_have_got_another_parent_wait_for_a_decision() {
    SCRIPT.run("parents", &Postgres::all()).await;
}
