//! Queries of each form at a hub, a peer and an edge node, while all three append and revert.

use super::travel::{assert_same, until};
use crate::nodes::{start, stop, until_same};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, seed};
use gundb_node::New;
use gundb_node::view::Definition;

/// Each has the column `n`.
const QUERIES: [&str; 9] = [
    "SELECT count(*) AS n, count(DISTINCT data->>'lot') AS lots, sum((data->>'qty')::numeric)::text AS qty FROM doses WHERE type = 'Given'",
    "SELECT count(DISTINCT data->>'qty') AS n, key, data->>'lot' AS lot FROM doses WHERE type = 'Given' GROUP BY 2, 3",
    "SELECT key, max((data->>'qty')::float8) AS n FROM doses WHERE type = 'Given' GROUP BY 1 HAVING count(*) % 2 = 0",
    "SELECT date_trunc('day', (data->>'at')::timestamptz) AS day, sum((data->>'qty')::numeric) / count(*) AS n
       FROM doses WHERE type = 'Given' GROUP BY 1",
    "SELECT date_trunc('hour', (data->>'at')::timestamptz AT TIME ZONE 'Asia/Kathmandu') AS hour,
            max((data->>'at')::timestamptz) - min((data->>'at')::timestamptz) AS n FROM doses WHERE type = 'Given' GROUP BY 1",
    "SELECT DISTINCT ON (key) key, data->>'lot' AS n FROM doses WHERE type = 'Given' ORDER BY key, hlc DESC, site",
    "SELECT DISTINCT (data->>'qty')::numeric AS n, (data->>'qty')::float8 / 3 AS third FROM doses WHERE type = 'Given'",
    "SELECT id, data->'qty' AS n FROM doses WHERE data ? 'lot'",
    "SELECT key, array_agg(data->>'lot' ORDER BY hlc, site) AS n, jsonb_object_agg(site, data->'qty' ORDER BY hlc) AS latest
       FROM doses WHERE type = 'Given' GROUP BY 1",
];
const COUNTING: &str = "WITH doses AS (SELECT * FROM public.doses d
                                        WHERE NOT EXISTS (SELECT FROM public.doses r WHERE r.meta->'reverts' ? d.id::text))";

#[tokio::test(flavor = "multi_thread")]
async fn each_kind_of_site_has_the_rows_of_the_query() {
    let (cluster, mut random) = (Cluster::start(&Postgres::fifteen(), &[]), seed::generator());
    let (hub, clinic) = (cluster.database("hub").await, cluster.database("clinic").await);
    hub.run("SELECT gundb.set_site_name('hub'), gundb.create_stream('doses'); SET TimeZone = 'Europe/Paris'").await;
    for (number, query) in QUERIES.iter().enumerate() {
        hub.run(&format!("SELECT gundb.define_view('v{number}', $${query}$$)")).await;
    }
    for peer in ["boat", "clinic"] {
        hub.run(&format!("CREATE ROLE {peer} LOGIN; SELECT gundb.grant_peer('{peer}', accept => 'any')")).await;
    }
    clinic.run(&format!("SELECT gundb.add_peer('hub', '{}')", url(cluster.home(), "clinic", "hub"))).await;
    until(&clinic, "SELECT count(*) FROM gundb.view", &QUERIES.len().to_string()).await;
    // With an index, rows are written by statements.
    for number in 0..QUERIES.len() {
        clinic.run(&format!("CREATE INDEX ON v{number} (n)")).await;
    }
    clinic.run("SET TimeZone = 'America/Lima'; SET IntervalStyle = sql_standard; SET extra_float_digits = -3").await;
    let directory = tempfile::tempdir().expect("a directory");
    let peer = format!("[[peer]]\nname = \"hub\"\nurl = \"{}\"\n", url(cluster.home(), "boat", "hub"));
    let boat = start(directory.path(), "boat", peer).await;
    for round in 0..5 {
        for _ in 0..[0, 15, 15, 3, 0][round] {
            let key = random.choice([Some("ward"), Some("NULL"), None]).unwrap();
            let lot = random.choice([r#""lot": "a", "#, r#""lot": "B", "#, ""]).unwrap();
            let qty = random.choice(["2", "2.50", "10", "null"]).unwrap();
            let data =
                format!(r#"{{{lot}"qty": {qty}, "at": "2026-10-2{}T22:{}:00Z"}}"#, random.u8(4..6), random.u8(10..30));
            let literal = key.map_or("NULL".to_owned(), |key| format!("'{key}'"));
            let new = New {
                stream: "doses".into(),
                kind: "Given".into(),
                data: data.clone(),
                key: key.map(Into::into),
                ..New::default()
            };
            match [&hub, &clinic].get(random.usize(..3)) {
                Some(site) => site.run(&format!("SELECT gundb.append('doses', 'Given', '{data}', {literal})")).await,
                None => drop(boat.edge.append_one(new).expect("an append")),
            }
        }
        let reverted = format!(
            "{COUNTING} SELECT id FROM doses WHERE type = 'Given' ORDER BY hlc LIMIT {}",
            [0, 0, 4, 4, 99][round]
        );
        hub.run(&format!("SELECT gundb.revert('doses', ARRAY[id]) FROM ({reverted}) r")).await;
        clinic.run("SELECT gundb.sync_now('hub')").await;
        until_same(&hub, &[&boat], "a round").await;
        until_same(&clinic, &[&boat], "a round").await;
        for site in [&hub, &clinic] {
            until(site, "SELECT (count(*) = 0)::text FROM gundb.pending", "true").await;
            assert_eq!(site.number("SELECT sum(differing) FROM gundb.self_check()").await, 0);
            for number in 0..QUERIES.len() {
                assert_same(site, &boat.edge, &format!("v{number}")).await;
            }
        }
        for (number, query) in QUERIES.iter().enumerate() {
            let differing = format!(
                "{COUNTING} (TABLE v{number} EXCEPT ALL ({query})) UNION ALL (({query}) EXCEPT ALL TABLE v{number})"
            );
            assert_eq!(hub.rows(&differing).await, Vec::<Vec<String>>::new(), "round {round} of {query}");
        }
    }
    assert_eq!(hub.number("SELECT count(*) FROM gundb.view_member").await, 0);

    let share =
        Definition::of_query("SELECT 10 / count(*) AS n FROM public.doses WHERE type = 'Given'", false).unwrap();
    boat.edge.define_view("share", 1, share).expect("a view");
    until(&hub, "SELECT string_agg(reason, '') FROM gundb.pending", "division by zero").await;
    assert_eq!(boat.edge.view_failures("share").unwrap().len(), 1);
    hub.run("SELECT gundb.append('doses', 'Given', '{}')").await;
    until_same(&hub, &[&boat], "the first event that counts").await;
    assert_eq!(boat.edge.view_failures("share").unwrap(), []);
    assert_same(&hub, &boat.edge, "share").await;
    assert_eq!(boat.edge.view_history("share", "").unwrap().last().unwrap().kind, "Given");
    stop([boat]).await;
}
