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

fn advice(store: &Store) -> Value {
    serde_json::from_str(&store.says(&["table", "advise", "public"])).unwrap()
}

/// Returns each subject of the questions, with the effect of a yes.
fn effects(profile: &Value) -> Vec<String> {
    let choices = profile["questions"].as_array().unwrap().iter().flat_map(|it| it["if_yes"].as_object().unwrap());
    choices.map(|(subject, choice)| format!("{subject}: {}", choice["effect"].as_str().unwrap())).collect()
}

fn subjects(profile: &Value) -> Vec<String> {
    effects(profile).iter().map(|line| line.split_once(": ").unwrap().0.to_owned()).collect()
}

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

    let mut profile = advice(&at_a);
    let options = json!({
        "*": {"keys": "interleaved", "sites": 8},
        "issue_index": {"references": {"project": "project"}},
        "note": {"references": {"issue_id": "issues"}},
    });
    assert_eq!((&profile["options"], &profile["skip"]), (&options, &json!([])), "{profile:#}");
    assert_eq!(profile["unknown"], json!(["team_user", "version"]));
    assert_eq!(
        effects(&profile),
        [
            "project: only a could add rows to project, delete them, or change parent_id, lft, rgt",
            "issue_index.max_index: at a second site, max_index would be 1000001 in its only row",
            "numbering.number_next: at a second site, number_next would be 1000001 in its only row",
            "sequence numbering_*: at a second site, it would give 1000001 next, so forms need room for that",
            "outbox: 0 rows of outbox would not travel, nor would later ones",
            "version: 1 row of version would not travel, nor would later ones",
            "project.num_issues: if two sites each changed it from 4 to 5, it would be 6, also if both meant one act, as one person's vote",
            "invoice: a second site could not change or delete the 5 rows that exist now",
            "invoice_line: at a second site, every action would fail that adds, changes or deletes one of its rows for a row of invoice that exists now",
            "team_user: of two rows that agree in team_id, uid, the later would be deleted",
            "note.version: a row could get another number after it was printed or sent",
            "issues.state+reason: if one site changed state and another reason, only the later change would count",
        ]
    );
    assert!(profile["questions"].as_array().unwrap().len() <= 10);
    profile["questions"].as_array_mut().unwrap().iter_mut().for_each(|question| question["answer"] = json!(true));
    profile["options"]["*"]["history"] = json!("%_events");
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
    let profile = advice(&store);
    let options = json!({
        "*": {"keys": "interleaved", "sites": 8},
        "choice": {"unique": [["list", "value"]]},
        "ticket": {"references": {"_actor": "_user", "version": "version"}},
    });
    assert_eq!(profile["options"], options, "{profile:#}");
    assert_eq!(subjects(&profile), ["schema", "ticket.colour", "permit", "ticket._actor"]);
    assert!(!profile["notes"].to_string().contains("linkid"));
    has(store.says(&["table", "advise", "public", "--notes"]), "linkid may refer to other rows");
    a.run(&format!("SELECT gundb.track_schema('public', options => '{options}')")).await;
    until(&a, "SELECT count(*) = 3 FROM gundb.table_rule WHERE first_count = 0").await;
}

/// An application whose numbers and tables only look like series, sums and queues. `$` begins a further word of a name.
const MISLEADING: [&str; 2] = [
    r#"CREATE TABLE dose (id serial PRIMARY KEY, repeats int DEFAULT 0, stopped int DEFAULT 0, tablets int DEFAULT 1);
       CREATE TABLE visit (id serial PRIMARY KEY, nurse int DEFAULT 1, "order$status" int DEFAULT 1, "view$count" int DEFAULT 0);
       CREATE TABLE handover (id serial PRIMARY KEY, taker int);
       CREATE TABLE allergy (id serial PRIMARY KEY); INSERT INTO allergy SELECT FROM generate_series(1, 500);
       CREATE TABLE request (id serial PRIMARY KEY); CREATE TABLE detail (id serial PRIMARY KEY, request int REFERENCES request);
       CREATE TABLE queue (id serial PRIMARY KEY); CREATE TABLE ticket (id serial PRIMARY KEY, queue int REFERENCES queue);
       CREATE TABLE "background$jobs" (id serial PRIMARY KEY);
       CREATE TABLE page (id serial PRIMARY KEY, path text, "num$child" int, address text);
       CREATE TABLE person (id serial PRIMARY KEY, email text UNIQUE); INSERT INTO person (email) SELECT generate_series(1, 30);
       CREATE TABLE membership (id serial PRIMARY KEY, "list$id" int, "person$id" int);
       CREATE TABLE access (id serial PRIMARY KEY, room text, via int); INSERT INTO access (room) VALUES ('a'), ('b'), ('c');
       INSERT INTO page (path, address) VALUES ('1', '/')"#,
    r#"INSERT INTO dose DEFAULT VALUES; INSERT INTO visit DEFAULT VALUES; INSERT INTO allergy DEFAULT VALUES
    -- UPDATE dose SET stopped = 1 WHERE id = lastval() - 500; INSERT INTO handover (taker) VALUES (0)
    -- UPDATE dose SET tablets = tablets + 1 WHERE id = 1
    -- UPDATE visit SET nurse = 10 + # * # WHERE id = #; INSERT INTO handover (taker) VALUES (10 + # * #)
    -- UPDATE visit SET "order$status" = "order$status" + 1, "view$count" = "view$count" + 70 * # WHERE id = 1
    -- INSERT INTO request DEFAULT VALUES; INSERT INTO detail (request) VALUES (lastval())
    -- DELETE FROM detail; DELETE FROM request; DELETE FROM allergy WHERE id > 500
    -- INSERT INTO page (path, address) VALUES ('p#', '/page#/')
    -- INSERT INTO membership ("list$id", "person$id") SELECT #, unnest('{2, 7, 4, 8}'::int[])
    -- INSERT INTO access (room, via) SELECT room, id FROM access WHERE via IS NULL"#,
];

#[tokio::test(flavor = "multi_thread")]
async fn owner_gets_the_same_harmless_advice_for_each_spelling() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    server.connect("postgres").await.run("CREATE ROLE app LOGIN").await;
    for (name, between) in [("snake", "_"), ("pascal", "")] {
        let spelt = |text: &str| {
            let mut parts = text.split('$');
            let first = parts.next().unwrap().to_owned();
            let capital =
                |part: &str| if between.is_empty() { part[..1].to_uppercase() + &part[1..] } else { part.to_owned() };
            parts.fold(first, |all, part| all + between + &capital(part))
        };
        let (site, store) = (site(&server, name).await, Store { at: url(server.home(), "app", name) });
        site.run("GRANT ALL ON SCHEMA public TO app; SELECT gundb.grant_admin('app'); SET ROLE app").await;
        site.run(&spelt(MISLEADING[0])).await;
        has(
            String::from_utf8(store.run(&["table", "share", "public", "--dry-run"], "").stderr).unwrap(),
            "hint: If the application orders by key",
        );
        store.says(&["table", "share", "public"]);
        for round in ["1", "2", "3", "4"] {
            for transaction in spelt(MISLEADING[1]).split("--") {
                site.run(&transaction.replace('#', round)).await;
            }
        }
        let mut profile = advice(&store);
        has(profile["options"]["access"]["check"]["no circle by via"].take().to_string(), "IN (b.");
        let options = r#"{
            "*": {"keys": "interleaved", "sites": 8},
            "access": {"references": {"via": "access"}, "check": {"no circle by via": null}},
            "membership": {"references": {"person$id": "person"}, "unique": [["list$id", "person$id"]]}}"#;
        assert_eq!(profile["options"], serde_json::from_str::<Value>(&spelt(options)).unwrap(), "{profile:#}");
        let asked = [
            "page",
            "allergy",
            "background$jobs",
            "detail with request",
            "visit.view$count",
            "dose.tablets",
            "dose",
            "visit",
        ];
        assert_eq!(subjects(&profile), asked.map(spelt), "{profile:#}");
        has(
            effects(&profile)[..2].join("\n"),
            &spelt("path, num$child, address\nallergy: 500 rows of allergy would not travel"),
        );
        has(profile["notes"].to_string(), "the same value in person.email, the later row gets NULL");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn lasting_options_are_announced_and_can_be_taken_back_until_a_site_joins() {
    let (server, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().unwrap());
    let (a, b) = (site(&server, "a").await, site(&server, "b").await);
    let schema = "CREATE SEQUENCE receipt; CREATE TABLE dose (id serial PRIMARY KEY, stopped int NOT NULL DEFAULT 0)";
    let file = directory.path().join("mine.json");
    let share = |name: &str, profile: Value| {
        std::fs::write(&file, profile.to_string()).unwrap();
        let store = Store { at: url(server.home(), "postgres", name) };
        let output = store.run(&["table", "share", "public", "--profile", file.to_str().unwrap()], "");
        (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let insert = "INSERT INTO dose DEFAULT VALUES RETURNING id";
    for site in [&a, &b] {
        site.run(schema).await;
    }
    let open = json!([{"ask": "Is it a queue?", "if_yes": {"dose": {"skip": ["dose"]}}}]);
    let all =
        json!({"*": {"keys": "interleaved", "sites": 4, "sequences": ["receipt"]}, "dose": {"series": ["stopped"]}});
    let (_, said) = share("a", json!({"questions": open, "options": all}));
    for part in
        ["left off, since it has no answer: Is it a queue?", "\"series\" of dose cannot be taken back", "\"keys\" of *"]
    {
        has(said.clone(), part);
    }
    assert_eq!([a.number(insert).await, a.number(insert).await], [1, 5]);
    for (options, keys) in [
        (json!({"*": {"keys": "blocks", "sequences": []}, "dose": {"series": []}}), [6, 7]),
        (json!({"*": {"keys": "interleaved", "sites": 10}}), [10, 20]),
        (json!({"*": {"sites": 3}}), [21, 24]),
    ] {
        let (is_done, said) = share("a", json!({ "options": options }));
        assert!(is_done, "{said}");
        assert_eq!([a.number(insert).await, a.number(insert).await], keys);
    }
    assert_eq!(a.number("SELECT setval('receipt', 5000000)").await, 5_000_000);
    carry(&a, &b).await;
    assert!(share("b", json!({})).0);
    agree(&[&a, &b]).await;
    until(&b, "SELECT bool_and(keys_left > 0) FROM gundb.key_block").await;
    assert_eq!([b.number("SELECT max(stopped) FROM dose").await, b.number(insert).await], [0, 25]);
    let (is_done, said) = share("a", json!({"options": {"*": {"sites": 4}}}));
    assert!(!is_done && said.contains("cannot be taken back"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_refuses_the_options_that_the_call_refuses() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let a = site(&server, "a").await;
    a.run("CREATE TABLE t (id serial PRIMARY KEY, name text NOT NULL, n int); INSERT INTO t VALUES (1, '', 900000)")
        .await;
    a.run("CREATE TABLE other (id int PRIMARY KEY); SELECT gundb.track_table('other')").await;
    for _is_tracked in [false, true] {
        for options in [
            json!({"exclude": ["nam"]}),
            json!({"exclude": ["name"]}),
            json!({"sum": ["name"]}),
            json!({"sum": ["n"], "exclude": ["n"]}),
            json!({"sum": ["n"], "quiet": ["nam"]}),
            json!({"sum": ["n"], "series": ["n"], "range": 9_000_000}),
            json!({"series": ["n"]}),
            json!({"sequence": "none"}),
            json!({"history": "other"}),
        ] {
            let call = |is_dry: bool| {
                format!(
                    "SELECT result || why FROM gundb.track_schema(dry_run => {is_dry}, options => '{}') WHERE \"table\"::text = 't'",
                    json!({ "t": options })
                )
            };
            let foretold = a.value(&call(true)).await;
            assert!(foretold.starts_with("refused"), "{options}: {foretold}");
            assert_eq!(foretold, a.value(&call(false)).await);
        }
        a.run("SELECT gundb.track_schema()").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_work_for_the_roles_of_the_manual_and_refusals_name_the_missing_right() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let a = site(&server, "a").await;
    a.run("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app; CREATE ROLE watcher LOGIN").await;
    a.run(r#"CREATE TABLE sale (id serial PRIMARY KEY, shop text); INSERT INTO sale (shop) VALUES ('north'); ALTER TABLE sale OWNER TO app"#).await;
    let [app, watcher] = ["app", "watcher"].map(|role| Store { at: url(server.home(), role, "a") });
    for (role, command) in [(&app, "table share public --dry-run"), (&watcher, "health")] {
        let (_, said) = role.fails(&Vec::from_iter(command.split(' ')));
        a.run(said.split_once("A superuser can allow it: ").unwrap_or_else(|| panic!("{said}")).1).await;
    }
    a.run(r#"SET ROLE app; SELECT gundb.track_schema(options => '{"sale": {"scope": "shop"}}'); RESET ROLE"#).await;
    let of_app = "table advise public, table share public, stream create moves, append moves Sold, read moves, stream retain moves 7d";
    let of_watcher = "peer list, sites --status, pending, status, schema status, stream list";
    for (role, commands) in [(&app, of_app), (&watcher, of_watcher)] {
        commands.split(", ").for_each(|command| drop(role.says(&Vec::from_iter(command.split(' ')))));
    }
    has(String::from_utf8(watcher.run(&["health"], "").stdout).unwrap(), "durability");
    has(app.fails(&["invite", "b", "--address", "postgres://a.example/a"]).1, "gundb.grant_admin does not allow it");
}

#[tokio::test(flavor = "multi_thread")]
async fn circles_warn_and_an_answer_that_is_taken_back_is_not_passed_over() {
    const TABLES: &str = "
        CREATE TABLE queue (id serial PRIMARY KEY);
        CREATE TABLE ticket (id serial PRIMARY KEY, merged_to int REFERENCES ticket);
        CREATE TABLE reply_queues (id serial PRIMARY KEY, ticket_id int REFERENCES ticket,
                                   queue_id int REFERENCES queue, UNIQUE (ticket_id, queue_id))";
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("mine.json");
    let (a, b) = (site(&server, "a").await, site(&server, "b").await);
    let [at_a, at_b] = ["a", "b"].map(|name| Store { at: url(server.home(), "postgres", name) });
    let share = |store: &Store, profile: &Value| {
        std::fs::write(&file, profile.to_string()).unwrap();
        let output = store.run(&["table", "share", "public", "--profile", file.to_str().unwrap()], "");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };
    a.run(&format!("{TABLES}; INSERT INTO ticket VALUES (DEFAULT), (DEFAULT)")).await;
    b.run(TABLES).await;
    at_a.says(&["table", "share", "public"]);
    let mut profile = advice(&at_a);
    assert_eq!(
        effects(&profile),
        ["reply_queues: of two rows that agree in ticket_id, queue_id, the later would be deleted"]
    );

    const STAYS: &str = "the option for reply_queues stays in force";
    for (answer, stays) in [(json!(false), false), (json!(true), false), (json!(false), true), (json!(null), true)] {
        profile["questions"][0]["answer"] = answer;
        let said = share(&at_a, &profile);
        assert_eq!((said.contains(STAYS), said.contains("left off")), (stays, false), "{said}");
    }
    profile["options"]["reply_queues"] = json!({"clash": "mildest"});
    has(share(&at_a, &profile), "left off");
    assert_eq!(a.value("SELECT gundb.table_options('reply_queues') ? 'clash'").await, "f");

    carry(&a, &b).await;
    share(&at_b, &profile);
    agree(&[&a, &b]).await;
    until(&a, "SELECT count(first_count) = 1 FROM gundb.table_rule").await;
    a.run("UPDATE ticket SET merged_to = 2 WHERE id = 1").await;
    b.run("UPDATE ticket SET merged_to = 1 WHERE id = 2").await;
    meet(&[&a, &b]).await;
    until(&a, "SELECT count(*) = 1 FROM gundb.problem WHERE code = 'rule_broken' AND message LIKE '%no circle%'").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_get_the_home_of_their_document_and_a_row_for_a_pair_may_go() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let (site, store) = (site(&server, "a").await, Store { at: url(server.home(), "postgres", "a") });
    site.run(
        "CREATE TABLE bills (id serial PRIMARY KEY, state text);
         CREATE TABLE bill_lines (id serial PRIMARY KEY, bill int NOT NULL REFERENCES bills, text text);
         CREATE TABLE bill_remarks (id serial PRIMARY KEY, bill int NOT NULL REFERENCES bills, text text);
         CREATE TABLE journal (id serial PRIMARY KEY);
         CREATE TABLE season (id serial PRIMARY KEY);
         CREATE TABLE opening (id serial PRIMARY KEY, journal int NOT NULL REFERENCES journal,
                               season int NOT NULL REFERENCES season, state text, UNIQUE (journal, season))",
    )
    .await;
    store.says(&["table", "share", "public"]);
    for bill in 1..=4 {
        site.run("INSERT INTO bills (state) VALUES ('draft')").await;
        site.run(&format!("UPDATE bills SET state = 'posted' WHERE id = {bill}; INSERT INTO journal DEFAULT VALUES"))
            .await;
    }
    let profile = advice(&store);
    assert_eq!(subjects(&profile), ["bill_lines", "bills", "opening"], "{profile:#}");
    assert_eq!(
        profile["questions"][0]["if_yes"]["bill_lines"]["options"],
        json!({"bill_lines": {"home": {"by": "bill"}}})
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn table_is_skipped_without_its_history_and_never_without_its_parts() {
    let (server, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().unwrap());
    let (a, store) = (site(&server, "a").await, Store { at: url(server.home(), "postgres", "a") });
    a.run(
        "CREATE TABLE mail_queue (id serial PRIMARY KEY); CREATE TABLE session (sid text PRIMARY KEY);
         CREATE TABLE session_attribute (sid text, name text, value text, PRIMARY KEY (sid, name))",
    )
    .await;
    store.says(&["table", "share", "public"]);
    a.run("INSERT INTO mail_queue DEFAULT VALUES").await;
    assert_eq!(subjects(&advice(&store)), ["mail_queue"]);
    let profile = directory.path().join("profile.json");
    std::fs::write(&profile, json!({"skip": ["mail_queue"]}).to_string()).unwrap();
    let said = store.run(&["table", "share", "public", "--profile", profile.to_str().unwrap()], "").stderr;
    let said = String::from_utf8(said).unwrap();
    a.run(said.split_once("until you run ").and_then(|(_, rest)| rest.lines().next()).expect(&said)).await;
    assert_eq!(a.number("SELECT count(*) FROM gundb.stream WHERE name = 'mail_queue'").await, 0);
    until(&a, "SELECT status = 'OK' FROM gundb.check_health('tables')").await;
}
