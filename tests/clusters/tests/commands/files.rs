//! Files as written by people and spreadsheets, appended to a store in a file and to a PostgreSQL site.

use super::Store;
use super::world::has;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use gundb_node::New;
use gundb_node::site::Site;
use gundb_node::site::postgres::Database;
use serde_json::Value;

/// Expected result of a file.
enum Must {
    /// These events, as type, key and data.
    Give(&'static [&'static str]),
    /// These events, and a message with these words on standard error.
    Tell(&'static [&'static str], &'static str),
    /// No event, and an error with these words.
    Fail(&'static str),
}
use Must::{Fail, Give, Tell};

const PLANTS: &[&str] = &[r#"Sown fern {"pots": 3}"#, r#"Sown moss {"pots": 12}"#];
const PRICES: &[&str] = &[r#"Sown fern {"price": 3.50}"#, r#"Sown moss {"price": 1234.00}"#];

/// Returns files, options and expected results.
#[rustfmt::skip]
fn files() -> Vec<(Vec<u8>, &'static str, Must)> {
    let text = |text: &str| text.as_bytes().to_vec();
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let plants = "--csv FILE --key-columns plant --columns pots";
    let prices = "--csv FILE --key-columns plant --columns price";
    vec![
        // Encodings and line ends.
        (text("plant,pots\nfern,3\nmoss,12\n"), plants, Give(PLANTS)),
        (text("\u{feff}plant,pots\r\nfern,3\r\nmoss,12"), plants, Give(PLANTS)),
        (text("plant,pots\rfern,3\rmoss,12\r"), plants, Give(PLANTS)),
        (utf16("\u{feff}plant\tpots\r\nfern\t3\r\nmoss\t12\r\n"), plants, Tell(PLANTS, "separated by tabs")),
        (b"plant,place\nfern,Caf\xe9\n".to_vec(), "--csv FILE", Fail("line 2 is not UTF-8")),
        (b"plant,place\nfern,Caf\xe9\n".to_vec(), "--csv FILE --encoding windows-1252", Give(&[r#"Sown - {"place": "Café", "plant": "fern"}"#])),
        // Separators.
        (text("plant;pots\r\nfern;3\r\nmoss;12\r\n"), plants, Tell(PLANTS, "separated by semicolons")),
        (text("sep=;\nplant;pots\nfern;3\nmoss;12\n"), plants, Give(PLANTS)),
        (text("plant|pots\nfern|3\nmoss|12\n"), "--csv FILE --key-columns plant --columns pots --separator |", Give(PLANTS)),
        (text("plant;tall, wide\nfern;3,50\n"), "--csv FILE", Fail("may be separated by commas or by semicolons")),
        // Headers.
        (text("plant,pots,place,pots\nfern,3,sill,30\n"), "--csv FILE", Fail("line 1: columns 2 and 4 are both named \"pots\"")),
        (text("Greenhouse,,\n,,\nPlant ,POTS,place\nfern,3,sill\nmoss,12,\n"), plants, Tell(PLANTS, "the column names are in line 3")),
        (text("Greenhouse,,\n,,\nplant,pots,place\nfern,3,sill\n"), "--csv FILE", Fail("--header-line 3")),
        (text("Greenhouse,\nplant,pots\nfern,3\nmoss,12\n"), "--csv FILE --header-line 2 --key-columns plant --columns pots", Give(PLANTS)),
        (text("fern,3\nmoss,12\n"), "--csv FILE", Fail("line 1 looks like data")),
        (text(""), "--csv FILE", Fail("the file has no rows")),
        (text(",plant,pots\n0,fern,3\n"), "--csv FILE", Fail("line 1 has no name for column 1")),
        (text("plant,pots,\nfern,3,x\n"), "--csv FILE --header-line 1", Fail("line 2: column 3 has no name in the header, but \"x\" in this row")),
        (text("plant,pots\nfern,3\n\u{feff}plant,pots\nmoss,12\n"), plants, Give(PLANTS)),
        (b"PK\x03\x04\x14\0".to_vec(), "--csv FILE", Fail("this is a workbook or a ZIP archive, not text")),
        (text("<html><table><tr><td>plant</td></tr></table>"), "--csv FILE", Fail("the file is a web page or XML, not CSV")),
        // Rows.
        (text("plant,pots,\nfern,3,\n,,\n  \n\nmoss,12,\n,,\n"), plants, Give(PLANTS)),
        (text("plant,pots,note\nfern,3,dry\nmoss,12\n"), plants, Give(PLANTS)),
        (text("plant,pots,note\nfern,3,dry\nmoss,12"), plants, Fail("line 3: the row has only 2 of 3 cells")),
        (text("plant,pots\nfern,3\n2 rows\n"), plants, Fail("line 3: the row has only 1 of 2 cells")),
        (text("plant,pots\nfern, potted,3\n"), plants, Fail("line 2: the row has 3 cells, but the header has 2")),
        (text("plant,pots\nfern,3\n,5\n,7\n"), plants, Fail("line 3: column \"plant\" is empty, but needed for the event's key")),
        (text("plant,pots\nfern,3\nmoss,12\nTotal,15\n"), "--csv FILE", Fail("line 4: the row looks like a total")),
        (text("plant,note\nfern,\"dry\0\0\"\n"), "--csv FILE", Give(&[r#"Sown - {"note": "dry", "plant": "fern"}"#])),
        (text("plant,note\nfern,\"two\nlines\"\nmoss,\"open\n"), "--csv FILE", Fail("line 4: a quote opens a cell and is never closed")),
        // Values.
        (text("pots,price,lot,code,dry,on\n5,-1.50,007,12E5,TRUE,01/02/2026\n"), "--csv FILE", Give(&[
            r#"Sown - {"on": "01/02/2026", "dry": true, "lot": "007", "code": "12E5", "pots": 5, "price": -1.50}"#])),
        (text("lot\n12\n6e10032\n"), "--csv FILE", Tell(&[r#"Sown - {"lot": 12}"#, r#"Sown - {"lot": "6e10032"}"#], "column \"lot\" has the text")),
        (text("lot\n12\n6e10032\n"), "--csv FILE --text-columns lot", Give(&[r#"Sown - {"lot": "12"}"#, r#"Sown - {"lot": "6e10032"}"#])),
        (text("lot,code\n=\"12\",\"=\"\"007\"\"\"\n"), "--csv FILE", Give(&[r#"Sown - {"lot": "12", "code": "007"}"#])),
        (text("plant;price\nfern;3,50\nmoss;1.234,00\n"), prices, Fail("line 2: column \"price\": \"3,50\" has a decimal sign or thousands separator that depends on the country")),
        (text("plant;price\nfern;3,50\nmoss;1.234,00\n"), "--csv FILE --key-columns plant --columns price --decimal comma", Give(PRICES)),
        (text("plant,price\nfern,3.50\nmoss,\"1,234.00\"\n"), "--csv FILE --key-columns plant --columns price --decimal point", Give(PRICES)),
        (text("ean\n4.00638E+12\n"), "--csv FILE", Fail("has lost digits")),
        (text("pots\n#REF!\n"), "--csv FILE", Fail("is an error of the spreadsheet")),
        (text("on\n2026-01-05\n"), "--csv FILE --columns on:date", Give(&[r#"Sown - {"on": "2026-01-05"}"#])),
        (text("on\n05.01.2026\n"), "--csv FILE --columns on:date", Give(&[r#"Sown - {"on": "2026-01-05"}"#])),
        (text("price\n$3.50\n"), "--csv FILE", Tell(&[r#"Sown - {"price": "$3.50"}"#], "and no numbers")),
        (text("on\n05/01/2026\n"), "--csv FILE --columns on:date", Fail("invalid date \"05/01/2026\": day and month may be swapped")),
        (text("on\n05/01/2026\n"), "--csv FILE --columns on:date --date-order mdy", Give(&[r#"Sown - {"on": "2026-05-01"}"#])),
        (text("at\n31.12.2026 9:30\n"), "--csv FILE --columns at:time", Tell(&[r#"Sown - {"at": "2026-12-31T09:30:00+01:00"}"#], "local time zone")),
        (text("at\n31.12.2026 9:30 +02:00\n"), "--csv FILE --columns at:time", Give(&[r#"Sown - {"at": "2026-12-31T09:30:00+02:00"}"#])),
        (text("dry\nWAHR\nFALSCH\n"), "--csv FILE", Give(&[r#"Sown - {"dry": true}"#, r#"Sown - {"dry": false}"#])),
        (text("dry\nja\nfaux\n"), "--csv FILE --columns dry:boolean", Give(&[r#"Sown - {"dry": true}"#, r#"Sown - {"dry": false}"#])),
        (text("pots\nmany\n"), "--csv FILE --columns pots:number", Fail("line 2: column \"pots\": invalid number \"many\"")),
        // JSON lines.
        (utf16("\u{feff}{\"key\": \"fern\", \"data\": {\"pots\": 3}}\r\n"), "--lines FILE", Give(&PLANTS[..1])),
        (text("{\"data\": {}}\n{\"data\": {\"pots\": NaN}}\n"), "--lines FILE", Fail("line 2, column 19: NaN is not JSON")),
        (text("[{\"data\": {}}]\n"), "--lines FILE", Fail("line 1, column 1: this is an array")),
        (text("{\"data\": {}},\n"), "--lines FILE", Fail("line 1, column 13: a comma follows the event")),
    ]
}

/// Returns the type, key and data of a stream's events.
fn events(store: &Store, stream: &str) -> Vec<String> {
    let read = store.says(&["read", stream]);
    let event = |line: &str| line.splitn(3, "  ").nth(2).expect("an event").replace("  ", " ");
    read.lines().map(event).collect()
}

fn both(directory: &std::path::Path, cluster: &Cluster) -> [Store; 2] {
    let stores = [directory.join("boat").display().to_string(), url(cluster.home(), "postgres", "shop")];
    stores.map(|at| {
        let store = Store { at };
        store.says(&["init", "--name", "boat"]);
        store
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn files_import_correctly_or_fail_with_line_and_reason() {
    let directory = tempfile::tempdir().expect("a directory");
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    cluster.connect("postgres").await.run("CREATE DATABASE shop").await;
    let path = directory.path().join("file").display().to_string();
    let mut wrong = String::new();
    for store in both(directory.path(), &cluster) {
        for (at, (bytes, options, must)) in files().into_iter().enumerate() {
            std::fs::write(&path, &bytes).expect("a file");
            let stream = format!("s{at}");
            store.says(&["stream", "create", &stream]);
            let options = options.split(' ').map(|word| if word == "FILE" { path.as_str() } else { word });
            let output = store.run(&["append", &stream, "Sown"].into_iter().chain(options).collect::<Vec<_>>(), "");
            let said = String::from_utf8(output.stderr).expect("text");
            let found = events(&store, &stream);
            let is_right = match must {
                Give(expected) => output.status.success() && found == expected && !said.contains("warning"),
                Tell(expected, words) => output.status.success() && found == expected && said.contains(words),
                Fail(words) => output.status.code() == Some(4) && found.is_empty() && said.contains(words),
            };
            if !is_right {
                wrong += &format!("{}: {:?}\n  {found:?}\n  {said}\n", store.at, String::from_utf8_lossy(&bytes));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[tokio::test(flavor = "multi_thread")]
async fn reimporting_a_file_with_ids_is_idempotent() {
    let directory = tempfile::tempdir().expect("a directory");
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    cluster.connect("postgres").await.run("CREATE DATABASE shop").await;
    let file = directory.path().join("sales.csv").display().to_string();
    // The site refuses line 14. Without receipts, all rows are equal.
    let sales = |has_receipts: bool, bad: &str| {
        let pots = |line: usize| if line == 14 { bad } else { "1" };
        let row = |line: usize| match has_receipts {
            true => format!("{line},{}\n", pots(line)),
            false => format!("fern,{}\n", pots(line)),
        };
        let header = if has_receipts { "receipt,pots\n" } else { "plant,pots\n" };
        header.to_owned() + &(2..20).map(row).collect::<String>()
    };
    for store in both(directory.path(), &cluster) {
        for (stream, ids) in [("a", &["--id-columns", "receipt"][..]), ("b", &["--id-by-content"]), ("c", &[])] {
            store.says(&["stream", "create", stream]);
            store.says(&[
                "event",
                "define",
                stream,
                "Sold",
                "--schema",
                r#"{"properties": {"pots": {"type": "number"}}}"#,
            ]);
            let has_receipts = stream != "b";
            let append = ["append", stream, "Sold", "--csv", &file, "--batch", "5"];
            let append = [append.as_slice(), ids].concat();
            std::fs::write(&file, sales(has_receipts, "none")).expect("a file");
            let (code, complaint) = store.fails(&append);
            assert!(code == 4 && complaint.contains("gundb: line 14: "), "{complaint}");
            let hint = if ids.is_empty() {
                "up to line 11 were appended. Correct the file, and continue with --from-line 12."
            } else {
                "up to line 11 were appended. Correct the file, and run the same command again"
            };
            assert!(complaint.contains(hint), "{complaint}");
            std::fs::write(&file, sales(has_receipts, "2")).expect("a file");
            let rest = if ids.is_empty() { &["--from-line", "12"][..] } else { &[] };
            let said = store.says(&[append.as_slice(), rest].concat());
            let expected = if ids.is_empty() { "8 events appended, 0" } else { "8 events appended, 10" };
            assert!(said.starts_with(expected), "{}: {stream}: {said}", store.at);
            assert_eq!(events(&store, stream).len(), 18, "{}: {stream}", store.at);
        }
        // Rows with the id of an earlier row are reported.
        std::fs::write(&file, "plant,pots\nfern,1\nfern,1\n").expect("a file");
        store.says(&["stream", "create", "d"]);
        let append = ["append", "d", "Sold", "--csv", &file, "--id-columns", "plant"];
        let said = String::from_utf8(store.run(&append, "").stderr).expect("text");
        assert!(said.contains("1 row skipped, because an earlier row of the file has the same id"), "{said}");
        // Every site derives the same ids.
        let first: Value =
            serde_json::from_str(store.says(&["--json", "read", "a", "--limit", "1"]).trim()).expect("an event");
        let id = uuid::Uuid::new_v5(&gundb_core::StreamId::of_name("a").0, br#"["Sold","2"]"#);
        assert_eq!(first["id"], id.to_string(), "{}", store.at);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_events_are_bulk_inserted_and_others_fall_back_to_append() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let session = cluster.database("shop").await;
    session.run("SELECT gundb.create_stream('s')").await;
    let url = url(cluster.home(), "postgres", "shop");
    let outcomes = tokio::task::spawn_blocking(move || {
        let site = Database::open(&url).expect("a site");
        let event = |id: u128, data: &str| New {
            stream: "s".to_owned(),
            kind: "Sown".to_owned(),
            data: data.to_owned(),
            id: (id > 0).then(|| uuid::Uuid::from_u128(id)),
            ..New::default()
        };
        let insert = |events: &[New]| site.insert(events).expect("an outcome");
        [
            insert(&[event(0, "{}").key("fern"), event(0, r#"{"pots": 3}"#)]),
            insert(&[event(1, "{}"), event(2, "{}")]),
            // A known id, invalid JSON, and an expected version.
            insert(&[event(3, "{}"), event(2, "{}")]),
            insert(&[event(0, "{}"), event(0, "{")]),
            insert(&[event(0, "{}").key("fern").expected_version(1)]),
        ]
    });
    assert_eq!(outcomes.await.expect("outcomes"), [true, true, false, false, false]);
    assert_eq!(session.value("SELECT count(*) FROM s").await, "4");
}

#[tokio::test(flavor = "multi_thread")]
async fn import_tells_beforehand_and_of_rows_that_are_reverted_or_respelt() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    cluster.database("shop").await;
    let file = directory.path().join("slips.csv");
    for store in both(directory.path(), &cluster) {
        let import = |text: &str, more: &[&str]| {
            std::fs::write(&file, text).expect("a file");
            let arguments = ["append", "slips", "Fined", "--csv", file.to_str().unwrap(), "--id-columns", "slip"];
            let output = store.run(&[&arguments, more].concat(), "");
            String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
        };
        store.says(&["stream", "create", "slips"]);
        store.says(&[
            "view",
            "define",
            "fines",
            "SELECT data->>'member' AS member, sum((data->>'fine')::int) AS total FROM slips GROUP BY 1",
        ]);
        let good = "slip,member,fine\n1,A,2\n2,B,3\n";
        has(import(&good.replace("member", "Member"), &["--dry-run"]), "Member");
        has(import(&good.replace('3', "three"), &["--dry-run"]), "three");
        assert_eq!(import(good, &["--dry-run"]), "2 events would be appended, 0 already stored\n");
        assert_eq!(import(good, &[]), "2 events appended, 0 already stored\n");
        assert_eq!(import(good, &[]), "0 events appended, 2 already stored\n");
        for more in [&["--dry-run"][..], &[]] {
            has(import(&good.replace('3', "4"), more), "Events cannot be changed");
        }
        has(import("slip,member,fine\n1.0,A,2\n", &["--dry-run"]), "rows count twice: line 2");
        let first: Value =
            serde_json::from_str(store.says(&["--json", "read", "slips"]).lines().next().unwrap()).unwrap();
        store.says(&["revert", "slips", first["id"].as_str().unwrap()]);
        has(import(good, &[]), "1 event of the file, already stored but reverted");
        assert_eq!(store.says(&["read", "slips", "--type", "gundb.Reverted"]).lines().count(), 1);
        assert_eq!(import("slip,member,fine\n7.0,A,2\n", &[]), "1 event appended, 0 already stored\n");
        has(import("slip,member,fine\n7,A,2\n", &[]), "rows count twice");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dry_run_of_an_import_needs_the_rights_that_the_import_needs() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let shop = cluster.database("shop").await;
    shop.run("SELECT gundb.create_stream('slips'); CREATE TABLE t (k int PRIMARY KEY); SELECT gundb.track_table('t')")
        .await;
    shop.run("CREATE ROLE reader LOGIN; GRANT SELECT ON slips TO reader").await;
    shop.run("CREATE ROLE writer LOGIN; GRANT INSERT ON slips TO writer").await;
    let file = directory.path().join("slips.csv");
    std::fs::write(&file, "k\n1\n").expect("a file");
    for (role, stream, works) in [("postgres", "t", false), ("reader", "slips", false), ("writer", "slips", true)] {
        let store = Store { at: url(cluster.home(), role, "shop") };
        let import = ["append", stream, "Fined", "--csv", file.to_str().unwrap(), "--id-columns", "k"];
        for more in [&["--dry-run"][..], &[]] {
            let output = store.run(&[&import, more].concat(), "");
            assert_eq!(output.status.success(), works, "{role} {more:?}: {output:?}");
        }
    }
}
