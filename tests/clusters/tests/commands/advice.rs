//! `gundb table advise` and `share`, for an application with each habit that goes wrong at two sites.

use super::Store;
use super::world::has;
use crate::retention::site;
use crate::scripted::{agree, carry, meet, until};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres, Session};
use serde_json::{Value, json};

const SCHEMA: &str = "
    CREATE SEQUENCE numbering_7;
    CREATE TABLE version (id serial PRIMARY KEY, version int);
    CREATE TABLE outbox (id serial PRIMARY KEY);
    CREATE TABLE project (id serial PRIMARY KEY, parent_id int, lft int, rgt int, num_issues int DEFAULT 0);
    CREATE TABLE issue_index (project int PRIMARY KEY, max_index int);
    CREATE TABLE issues (id serial PRIMARY KEY, index int UNIQUE, label text, priority int, state text, reason text);
    CREATE TABLE note (id serial PRIMARY KEY, issue_id smallint, version int, UNIQUE (issue_id, version));
    CREATE TABLE team_user (id serial PRIMARY KEY, team_id int, uid int, UNIQUE (team_id, uid));
    CREATE TABLE numbering (id int PRIMARY KEY, number_next int);
    CREATE TABLE invoice (id serial PRIMARY KEY, no text);
    CREATE TABLE invoice_line (id serial PRIMARY KEY, invoice int REFERENCES invoice);
    CREATE TABLE booking (id serial PRIMARY KEY, amount int)";
const SEED: &str = "INSERT INTO version (version) VALUES (1); INSERT INTO project (lft, rgt) VALUES (1, 2);
                    INSERT INTO numbering VALUES (1, 40)";
const SAVE: &str = "DELETE FROM invoice_line WHERE invoice = $1; INSERT INTO invoice_line (invoice) VALUES ($1)";
const POST: &str = "UPDATE invoice SET no = 'INV/' || number_next FROM numbering WHERE invoice.id = $1;
                    UPDATE numbering SET number_next = number_next + 1; INSERT INTO booking (amount) VALUES (500)";
const WORK: [&str; 10] = [
    "WITH n AS (INSERT INTO issue_index AS i VALUES (1, 1) ON CONFLICT (project) DO UPDATE SET max_index = i.max_index + 1 RETURNING *)
     INSERT INTO issues (index, label, priority, state) SELECT max_index, nextval('numbering_7') || ' A', 1, 'open' FROM n;
     UPDATE project SET num_issues = num_issues + 1; INSERT INTO outbox DEFAULT VALUES",
    "UPDATE issues SET priority = 2 WHERE id = currval('issues_id_seq')",
    "UPDATE issues SET state = 'refused', reason = 'late' WHERE id = currval('issues_id_seq')",
    "INSERT INTO note (issue_id, version) SELECT 1, coalesce(max(version), 0) + 1 FROM note WHERE issue_id = 1",
    "INSERT INTO note (issue_id) VALUES (currval('issues_id_seq'))",
    "DELETE FROM outbox",
    "INSERT INTO invoice DEFAULT VALUES",
    SAVE,
    SAVE,
    POST,
];

async fn work(site: &Session, times: usize) {
    for transaction in WORK.repeat(times) {
        site.run(&transaction.replace("$1", "currval('invoice_id_seq')")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn advised_options_end_the_harm_at_two_sites() {
    let (server, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().unwrap());
    let (a, b) = (site(&server, "a").await, site(&server, "b").await);
    let [at_a, at_b] = ["a", "b"].map(|name| Store { at: url(server.home(), "postgres", name) });
    a.run(&format!("{SCHEMA}; {SEED}")).await;
    b.run(SCHEMA).await;
    has(at_a.fails(&["table", "advise", "public"]).1, "has no tracked table");
    has(at_a.fails(&["table", "share", "public", "--profile", "gitea"]).1, "for another schema");
    has(at_a.fails(&["table", "share", "public", "--profile", "gittea"]).1, "one of: gitea");
    at_a.says(&["table", "share", "public"]);
    work(&a, 5).await;

    let mut profile: Value = serde_json::from_str(&at_a.says(&["table", "advise", "public"])).unwrap();
    let options = json!({
        "*": {"keys": "interleaved", "sites": 8, "sequences": ["numbering_*"]},
        "issue_index": {"series": ["max_index"], "references": {"project": "project"}},
        "issues": {"tied": [["state", "reason"]]},
        "note": {"clash": "renumber", "references": {"issue_id": "issues"}},
        "numbering": {"series": ["number_next"]},
        "project": {"sum": ["num_issues"], "home": "a", "home_columns": ["lft", "rgt", "parent_id"]},
        "team_user": {"clash": "delete"},
    });
    assert_eq!(profile["options"], options, "{profile:#}");
    assert_eq!((&profile["skip"], &profile["unknown"]), (&json!(["outbox", "version"]), &json!(["team_user"])));
    // Notes offer these options, since only a person can weigh them.
    for (name, part, option) in [
        ("invoice", "invoice:", json!({"home": {"by": "id"}})),
        ("invoice_line", "invoice_line:", json!({"home": {"by": "invoice"}})),
        ("*", "*:", json!({"history": "%_events"})),
    ] {
        let mut notes = profile["notes"].as_array().unwrap().iter().filter_map(Value::as_str);
        assert!(
            notes.any(|it| it.starts_with(part) && it.replace(": ", ":").contains(&option.to_string())),
            "{profile:#}"
        );
        let (key, value) = option.as_object().unwrap().iter().next().unwrap();
        profile["options"][name][key] = value.clone();
    }
    let file = directory.path().join("mine.json");
    std::fs::write(&file, format!("\u{feff}{profile:#}").replace('\n', "\r\n")).unwrap();
    let share = ["table", "share", "public", "--profile", file.to_str().unwrap()];
    at_a.says(&share);
    carry(&a, &b).await;
    at_b.says(&share);
    agree(&[&a, &b]).await;

    for (site, times) in [(&a, 3), (&b, 1)] {
        until(site, "SELECT count(first_count) = 2 FROM gundb.table_rule").await;
        work(site, times).await;
        site.run("INSERT INTO team_user (team_id, uid) VALUES (1, 7)").await;
    }
    for refused in [SAVE, POST, "INSERT INTO project (lft, rgt) VALUES (3, 4)"] {
        assert_eq!(b.refusal(&refused.replace("$1", "1")).await, "42501");
    }
    a.run("CREATE SEQUENCE numbering_8; UPDATE version SET version = 2; INSERT INTO outbox DEFAULT VALUES").await;
    meet(&[&a, &b]).await;
    assert_eq!(b.number("SELECT (SELECT count(*) FROM outbox) + count(*) FROM version").await, 0);
    work(&b, 1).await;
    until(&b, "SELECT nextval(to_regclass('numbering_8')) IS NOT DISTINCT FROM 1000001").await;
    for (question, answer) in [
        ("SELECT least(count(DISTINCT index), count(DISTINCT label)) FROM issues", 10),
        ("SELECT num_issues FROM project", 10),
        ("SELECT count(DISTINCT no) FROM invoice", 10),
        ("SELECT count(DISTINCT version) FROM note", 10),
        ("SELECT max(id) - currval('note_id_seq') FROM note", 0),
        ("SELECT sum(coalesce(uid + team_id, 99)) FROM team_user", 8),
        ("SELECT count(*) FROM information_schema.tables WHERE table_name = 'issues'", 1),
        ("SELECT count(*) FROM gundb.conflict WHERE kind = 'overlap'", 0),
    ] {
        assert_eq!(b.number(question).await, answer, "{question}");
    }
    a.run("DELETE FROM note WHERE issue_id = 1; DELETE FROM issues WHERE id = 1").await;
    meet(&[&a, &b]).await;
    until(&a, "SELECT count(*) = 1 FROM gundb.problem WHERE \"check\" = 'conflicts' AND code = 'rule_broken'").await;

    let posted_at_b = POST.replace("$1", &b.value("SELECT currval('invoice_id_seq')").await);
    assert_eq!(a.refusal(&posted_at_b).await, "42501");
    a.run(&format!("SELECT gundb.retire_site('b'); {posted_at_b}")).await;
}

/// The habits of Trac and Roundup, which have no foreign keys.
#[tokio::test(flavor = "multi_thread")]
async fn advice_takes_no_person_for_a_sum_and_no_data_for_a_version() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (a, store) = (site(&server, "a").await, Store { at: url(server.home(), "postgres", "a") });
    a.run(
        "CREATE TABLE _user (id int PRIMARY KEY); INSERT INTO _user SELECT generate_series(1, 9);
         CREATE TABLE version (name text PRIMARY KEY); INSERT INTO version VALUES ('one'), ('two');
         CREATE TABLE schema (schema text PRIMARY KEY); INSERT INTO schema VALUES ('layout');
         CREATE TABLE ticket (id serial PRIMARY KEY, _actor int, version text, colour int, linkid int);
         CREATE TABLE choice (id serial PRIMARY KEY, list text, value text);
         CREATE TABLE permit (id serial PRIMARY KEY, what text NOT NULL, forum_id int, UNIQUE (what, forum_id))",
    )
    .await;
    store.says(&["table", "share", "public"]);
    a.run("INSERT INTO ticket (_actor, version, colour) VALUES (1, 'one', 1), (1, '', 1)").await;
    for (n, colour) in (1..).zip([4, 2, 7, 1]) {
        a.run(&format!("UPDATE ticket SET _actor = {n} + 1, colour = {colour}")).await;
        a.run(&format!("INSERT INTO choice (list, value) VALUES ('x', {n}), ('y', {n})")).await;
    }
    let profile: Value = serde_json::from_str(&store.says(&["table", "advise", "public"])).unwrap();
    let options = json!({
        "*": {"keys": "interleaved", "sites": 8},
        "choice": {"unique": [["list", "value"]]},
        "permit": {"clash": "delete"},
        "ticket": {"quiet": ["_actor"], "references": {"_actor": "_user", "version": "version"}},
    });
    assert_eq!((&profile["options"], &profile["skip"]), (&options, &json!(["schema"])), "{profile:#}");
    has(profile["notes"].to_string(), "linkid may refer to other rows");
    has(profile["notes"].to_string(), "is added to, make it a sum");
    a.run(&format!("SELECT gundb.track_schema('public', options => '{options}')")).await;
    until(&a, "SELECT count(*) = 3 FROM gundb.table_rule WHERE first_count = 0").await;
}
