//! A script of commands that must give the same output over both kinds of store.

use super::{Store, masked};
use gundb_clusters::proxy::until;
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};
use gundb_core::health::Check;
use std::collections::BTreeMap;
use std::time::Duration;

/// Expected result of a command.
enum Must {
    Say(&'static str),
    /// The same output as with the other kind of store.
    SayTheSame,
    /// An output that has this text.
    Show(&'static str),
    Succeed,
    Fail(i32, &'static str),
}
use Must::{Fail, Say, SayTheSame, Show, Succeed};

/// Columns with every fold, and with every type that PostgreSQL prints in its own format.
const COLUMNS: &str = r#"{
    "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}},
    "events": {"fold": "count"},
    "mean": {"fold": "avg", "value": "qty"},
    "least": {"fold": "min", "value": "at", "type": "timestamptz"},
    "most": {"fold": "max", "value": "day", "type": "date"},
    "last": {"fold": "lww", "value": "place"},
    "first": {"fold": "fww", "value": "document", "type": "jsonb"},
    "places": {"fold": "mv", "value": "place"},
    "times": {"fold": "mv", "value": "at", "type": "timestamptz"},
    "labels": {"fold": "set", "add": "label"},
    "numbers": {"fold": "set", "add": "qty", "type": "numeric"},
    "is_on": {"fold": "flag", "value": "on"},
    "notes": {"fold": "map", "key": "name", "value": "note"},
    "visits": {"fold": "merge", "value": "visits", "type": "gcounter"}
}"#;

const MOVED: &str = r#"{"qty": 3.50, "place": "dock, \"2\"", "at": "2013-01-01T05:00:00.5+02:00", "day": "2013-02-11",
    "document": {"b": [1e2, null], "a": "x"}, "label": "é, {x}", "on": true, "name": "n\"1", "note": {"z": 1.10, "a": []},
    "visits": {"gcounter": {"0d9f7a5c-6d1e-4f9b-8f0e-2f6f3a7a9b10/00000001000000aa": 3}}}"#;

const ID: &str = "00000000-0000-0000-0000-000000000001";
const LINES: &str = concat!(
    r#"{"type": "Moved", "key": "B", "data": {"qty": 12345678901234567890.25}, "id": "00000000-0000-0000-0000-000000000002"}"#,
    "\n\n",
    r#"{"key": "B", "data": {"qty": 1, "place": null}, "meta": {"who": "é"}, "id": "00000000-0000-0000-0000-000000000003"}"#,
    "\n"
);
const CSV: &str = "origin,hour,temp\nEWR,1,39.02\nJFK,2,\n";

/// Returns the commands with their arguments, input and expected result.
#[rustfmt::skip]
fn script() -> Vec<(Vec<&'static str>, &'static str, Must)> {
    let schema = r#"{"type": "object", "required": ["qty"]}"#;
    let looser = r#"{"type": "object"}"#;
    vec![
        (vec!["stream", "create", "moves"], "", Say("stream moves declared\n")),
        (vec!["stream", "create", "moves"], "", Say("stream moves already exists\n")),
        (vec!["--json", "stream", "create", "weather"], "", Say("{\"new\":true,\"stream\":\"weather\"}\n")),
        (vec!["stream", "create", "shut", "--closed"], "", Say("stream shut declared\n")),
        (vec!["event", "define", "moves", "Taken", "--schema", schema], "", Say("Taken, version 1\n")),
        (vec!["event", "define", "moves", "Taken", "--schema", schema], "", Say("Taken, version 1\n")),
        (vec!["--json", "event", "define", "moves", "Taken", "--schema-file", "-"], looser,
            Say("{\"stream\":\"moves\",\"type\":\"Taken\",\"version\":2}\n")),
        (vec!["event", "define", "moves", "Any"], "", Say("Any, version 1\n")),
        (vec!["--json", "event", "show", "moves"], "", Say(concat!(
            "{\"schema\":null,\"type\":\"Any\",\"version\":1}\n",
            "{\"schema\":{\"type\":\"object\"},\"type\":\"Taken\",\"version\":2}\n"))),
        (vec!["event", "show", "moves", "Taken"], "", Say("type   version  schema\nTaken  2        {\"type\":\"object\"}\n")),
        (vec!["event", "show", "moves", "None"], "", Fail(3, "has no event type")),
        (vec!["event", "show", "nowhere"], "", Fail(3, "nowhere")),
        (vec!["event", "define", "moves", "Bad", "--schema", "{"], "", Fail(4, "--schema is not JSON")),
        (vec!["event", "define", "moves", "Bad", "--schema", "@bad.json"], "", Fail(4, "use --schema-file bad.json")),
        (vec!["event", "define", "moves", "Bad", "--schema", "{\"type\": 1}"], "", Fail(4, "")),

        (vec!["view", "create", "state", "moves", COLUMNS, "--delete", "Gone"], "", Say("view state made\n")),
        (vec!["view", "create", "state", "moves", COLUMNS, "--delete", "Gone"], "", Say("view state already exists\n")),
        (vec!["view", "create", "other", "moves", "{\"n\": {\"fold\": \"none\"}}"], "", Fail(4, "")),
        (vec!["view", "create", "other", "nowhere", "{}"], "", Fail(3, "nowhere")),

        (vec!["--json", "append", "moves", "Moved", "--key", "A", "--data", MOVED, "--id", ID], "",
            Say("{\"dot\":\"DOT\",\"duplicate\":false,\"hlc\":\"HLC\",\"id\":\"00000000-0000-0000-0000-000000000001\",\"version\":null}\n")),
        (vec!["--json", "append", "moves", "Moved", "--key", "A", "--data", MOVED, "--id", ID], "",
            Say("{\"dot\":\"DOT\",\"duplicate\":true,\"hlc\":\"HLC\",\"id\":\"00000000-0000-0000-0000-000000000001\",\"version\":null}\n")),
        (vec!["append", "moves", "Taken", "--lines", "-"], LINES, Say("2 events appended, 0 already stored\n")),
        (vec!["append", "moves", "Taken", "--lines", "-", "--batch", "1"], LINES, Say("0 events appended, 2 already stored\n")),
        (vec!["--json", "append", "moves", "Taken", "--key", "A", "--data", "{\"qty\": 1}", "--expected-version", "1"], "",
            Say("{\"dot\":\"DOT\",\"duplicate\":false,\"hlc\":\"HLC\",\"id\":\"UUID\",\"version\":2}\n")),
        (vec!["append", "weather", "Read", "--csv", "-", "--columns", "temp:number, hour=hour:text", "--key-columns", "origin,hour"],
            CSV, Say("2 events appended, 0 already stored\n")),

        (vec!["append", "shut", "--data", "-5", "--key", "--x"], "", Fail(2, "the event needs a type")),
        (vec!["append", "moves", "Any", "--key", "--data", "-5"], "", Fail(2, "a value is required for '--key")),
        (vec!["read", "moves", "--key", "-5"], "", Say("")),
        (vec!["append", "nowhere", "A"], "", Fail(3, "nowhere")),
        (vec!["append", "move", "A"], "", Fail(3, "Did you mean \"moves\"?")),
        (vec!["append", "moves"], "", Fail(2, "the event needs a type")),
        (vec!["append", "moves", "A", "--data", "{"], "", Fail(4, "--data is not JSON")),
        (vec!["append", "moves", "A", "moves.csv"], "", Fail(2, "Did you mean --csv 'moves.csv'?")),
        (vec!["append", "moves", "--csv", "moves.csv"], "", Fail(2, "the events need a type")),
        (vec!["append", "moves", "A", "--csv", "moves.csv", "--key", "sku"], "", Fail(2, "--key-columns")),
        (vec!["append", "moves", "A", "--data", "\"\\u0000\""], "", Fail(4, "jsonb")),
        (vec!["append", "moves", "A", "--data", "1}, {\"type\": \"B\""], "", Fail(4, "--data is not JSON")),
        (vec!["append", "moves", "Taken", "--data", "1"], "", Fail(4, "does not fit")),
        (vec!["append", "moves", "A", "--id", ID], "", Fail(5, "")),
        (vec!["append", "moves", "A", "--key", "A", "--expected-version", "7"], "", Fail(5, "")),
        (vec!["append", "moves", "A", "--expected-version", "7"], "", Fail(4, "key")),
        (vec!["append", "shut", "A"], "", Fail(4, "")),
        (vec!["append", "moves", "--lines", "-"], "{\"type\": \"A\"}\n{\"type\":", Fail(4, "line 2")),
        (vec!["append", "moves", "--lines", "-"], "{\"type\": \"A\"}\n{\"data\": 1}", Fail(4, "line 2: the event has no type")),

        (vec!["--json", "read", "moves", "--key", "B"], "", Say(concat!(
            "{\"dot\":\"DOT\",\"id\":\"00000000-0000-0000-0000-000000000002\",\"hlc\":\"HLC\",\"type\":\"Moved\",\"key\":\"B\",",
            "\"data\":{\"qty\": 12345678901234567890.25},\"meta\":{}}\n",
            "{\"dot\":\"DOT\",\"id\":\"00000000-0000-0000-0000-000000000003\",\"hlc\":\"HLC\",\"type\":\"Taken\",\"key\":\"B\",",
            "\"data\":{\"qty\": 1, \"place\": null},\"meta\":{\"who\": \"é\"}}\n"))),
        (vec!["read", "moves", "--type", "Taken"], "", Say(concat!(
            "HLC  boat  Taken  B  {\"qty\": 1, \"place\": null}\n",
            "HLC  boat  Taken  A  {\"qty\": 1}\n"))),
        (vec!["read", "moves", "--limit", "1", "--type", "Taken"], "", Say("HLC  boat  Taken  B  {\"qty\": 1, \"place\": null}\n")),
        (vec!["tail", "weather", "-n", "1"], "", Say("HLC  boat  Read  JFK/2  {\"hour\": \"2\"}\n")),
        (vec!["tail", "weather", "-n", "0"], "", Say("")),
        (vec!["tail", "moves", "-n", "2"], "", Say("HLC  boat  Taken  B  {\"qty\": 1, \"place\": null}\nHLC  boat  Taken  A  {\"qty\": 1}\n")),
        (vec!["read", "nowhere"], "", Fail(3, "nowhere")),
        (vec!["read", "moves", "--limit", "few"], "", Fail(2, "expected a whole number")),
        (vec!["tail", "nowhere"], "", Fail(3, "nowhere")),

        (vec!["consume", "weather", "reader", "--peek"], "", Say("HLC  boat  Read  EWR/1  {\"hour\": \"1\", \"temp\": 39.02}\nHLC  boat  Read  JFK/2  {\"hour\": \"2\"}\n")),
        (vec!["consume", "weather", "reader"], "", Say("HLC  boat  Read  EWR/1  {\"hour\": \"1\", \"temp\": 39.02}\nHLC  boat  Read  JFK/2  {\"hour\": \"2\"}\n")),
        (vec!["consume", "weather", "reader"], "", Say("")),
        (vec!["consume", "moves", "reader"], "", Fail(5, "consumer \"reader\" reads stream \"weather\"")),
        (vec!["consume", "nowhere", "another"], "", Fail(3, "nowhere")),

        (vec!["--json", "view", "show", "state"], "", Say(concat!(
            r#"{"key": "A", "total": 2.5, "events": 2, "mean": 2.25, "least": "2013-01-01T03:00:00.5Z", "most": "2013-02-11", "#,
            r#""last": "dock, \"2\"", "first": {"a": "x", "b": [100, null]}, "places": ["dock, \"2\""], "times": ["2013-01-01T03:00:00.5Z"], "#,
            r#""labels": ["é, {x}"], "numbers": [1, 3.5], "is_on": true, "notes": {"n\"1": {"a": [], "z": 1.10}}, "#,
            r#""visits": {"gcounter": {"0d9f7a5c-6d1e-4f9b-8f0e-2f6f3a7a9b10/00000001000000aa": 3}}}"#, "\n",
            r#"{"key": "B", "total": 12345678901234567889.25, "events": 2, "mean": 6172839450617283945.63, "least": null, "most": null, "#,
            r#""last": null, "first": null, "places": [null], "times": [], "#,
            r#""labels": [], "numbers": [1, 12345678901234567890.25], "is_on": false, "notes": {}, "visits": null}"#, "\n"))),
        (vec!["view", "create", "few", "moves", "{\"n\": {\"fold\": \"count\"}, \"places\": {\"fold\": \"mv\", \"value\": \"place\"}}"], "", Say("view few made\n")),
        (vec!["view", "show", "few"], "", Say("key  n  places\nA    2  {\"dock, \\\"2\\\"\"}\nB    2  {NULL}\n")),
        (vec!["view", "show", "few", "--key", "B"], "", Say("key  n  places\nB    2  {NULL}\n")),
        (vec!["view", "show", "few", "--key", "none"], "", Say("key  n  places\n")),
        (vec!["view", "show", "fewer"], "", Fail(3, "view \"fewer\" does not exist")),
        (vec!["--json", "view", "at", "few", "--time", "2001-01-01"], "", Say("")),
        (vec!["--json", "view", "at", "few", "--time", "9000-01-01", "--key", "B"], "", Say("{\"key\": \"B\", \"n\": 2, \"places\": [null]}\n")),
        (vec!["view", "at", "few", "--time", "soon"], "", Fail(4, "invalid timestamp")),
        (vec!["--json", "view", "history", "few", "B"], "", Say(concat!(
            "{\"dot\":\"DOT\",\"hlc\":\"HLC\",\"id\":\"00000000-0000-0000-0000-000000000002\",\"row\":{\"n\":1,\"places\":[]},\"type\":\"Moved\"}\n",
            "{\"dot\":\"DOT\",\"hlc\":\"HLC\",\"id\":\"00000000-0000-0000-0000-000000000003\",\"row\":{\"n\":2,\"places\":[null]},\"type\":\"Taken\"}\n"))),
        (vec!["view", "at", "few", "--time", "2001-01-01 12:00:00+01:00", "--key", "B"], "", Say("key  n  places\n")),
        (vec!["view", "at", "few", "--time", "2001-01-01 12:00", "--key", "B"], "", Say("key  n  places\n")),
        (vec!["clock", "--at", "2001-01-01 12:00"], "", Say("{}\n")),
        (vec!["view", "history", "few", "none"], "", Say("hlc  type  id  dot  row\n")),
        (vec!["view", "show", "state"], "", SayTheSame),
        (vec!["view", "digest", "state"], "", SayTheSame),
        (vec!["view", "history", "state", "A"], "", SayTheSame),
        (vec!["--json", "view", "history", "state", "A"], "", SayTheSame),
        (vec!["--json", "view", "at", "state", "--time", "9000-01-01"], "", SayTheSame),
        (vec!["view", "check", "state"], "", Say("view state matches its events\n")),
        (vec!["view", "rebuild", "state"], "", Say("view state has 2 rows\n")),
        (vec!["view", "create", "hours", "weather", "{\"n\": {\"fold\": \"count\"}}", "--key", "hour::bigint as hour, @type as kind"], "", Say("view hours made\n")),
        (vec!["--json", "view", "show", "hours"], "", Say("{\"hour\": 1, \"kind\": \"Read\", \"n\": 1}\n{\"hour\": 2, \"kind\": \"Read\", \"n\": 1}\n")),
        (vec!["--json", "view", "show", "hours", "--key", "2, Read"], "", Say("{\"hour\": 2, \"kind\": \"Read\", \"n\": 1}\n")),
        (vec!["--json", "view", "at", "hours", "--time", "9000-01-01", "--key", "2, Read"], "", Say("{\"hour\": 2, \"kind\": \"Read\", \"n\": 1}\n")),
        (vec!["view", "show", "hours", "--key", "two, Read"], "", Fail(4, "invalid key of the view")),
        (vec!["view", "show", "hours", "--key", "2"], "", Fail(4, "does not have 2 values")),
        (vec!["append", "weather", "Odd", "--data", "{\"hour\": \"noon\"}", "--id", "00000000-0000-0000-0000-000000000004"], "", Say("DOT\n")),
        (vec!["--json", "view", "left-out", "hours"], "", Say("{\"dot\":\"DOT\",\"reason\":\"key \\\"hour\\\", path hour: \\\"noon\\\" is not an integer of 64 bits\"}\n")),
        (vec!["--json", "pending"], "", Say("{\"dot\":\"DOT\",\"id\":\"00000000-0000-0000-0000-000000000004\",\"key\":null,\"kind\":\"event\",\"reason\":\"key \\\"hour\\\", path hour: \\\"noon\\\" is not an integer of 64 bits\",\"site\":\"boat\",\"view\":\"hours\"}\n")),
        (vec!["view", "drop", "few"], "", Say("view few dropped\n")),
        (vec!["view", "drop", "few"], "", Fail(3, "does not exist")),
        (vec!["view", "drop", "state"], "", Say("view state dropped\n")),
        (vec!["view", "list"], "", Say(concat!(
            "view   stream   key                                  columns                   strict\n",
            "hours  weather  hour::bigint as hour, @type as kind  {\"n\": {\"fold\": \"count\"}}  false\n"))),
        (vec!["view", "create", "exact", "weather", "{\"n\": {\"fold\": \"sum\", \"value\": \"exact\"}}", "--strict"], "", Say("view exact made\n")),
        (vec!["--json", "view", "list"], "", Say(concat!(
            "{\"columns\":\"{\\\"n\\\": {\\\"fold\\\": \\\"sum\\\", \\\"value\\\": \\\"exact\\\"}}\",\"key\":\"@key\",\"stream\":\"weather\",\"strict\":true,\"view\":\"exact\"}\n",
            "{\"columns\":\"{\\\"n\\\": {\\\"fold\\\": \\\"count\\\"}}\",\"key\":\"hour::bigint as hour, @type as kind\",\"stream\":\"weather\",\"strict\":false,\"view\":\"hours\"}\n"))),
        (vec!["append", "weather", "Read", "--key", "k", "--data", "{\"hour\": 1, \"exact\": \"no\"}"], "", Fail(4, "cannot fold")),
        (vec!["view", "drop", "exact"], "", Say("view exact dropped\n")),
        (vec!["view", "create", "begun", "moves", "{}", "--begin", "Gone", "--delete", "Gone"], "", Fail(4, "in both begin and delete")),
        (vec!["view", "create", "begun", "moves", "{}", "--begin", "Never"], "", Say("view begun made\n")),
        (vec!["view", "create", "begun", "moves", "{}", "--begin", "Never"], "", Say("view begun already exists\n")),
        (vec!["view", "create", "begun", "moves", "{}"], "", Fail(5, "different definition")),
        (vec!["view", "show", "begun"], "", Say("key\n")),
        (vec!["view", "drop", "begun"], "", Say("view begun dropped\n")),

        (vec!["--json", "revert", "moves", "00000000-0000-0000-0000-000000000003"], "", Say("{\"dot\":\"DOT\",\"id\":\"UUID\"}\n")),
        (vec!["revert", "moves", "00000000-0000-0000-0000-000000000003"], "", Fail(5, "reverted")),
        (vec!["revert", "moves", "00000000-0000-0000-0000-000000000009"], "", Fail(3, "")),

        (vec!["stream", "list"], "", Say(concat!(
            "stream   events  lanes  types  closed\n",
            "gundb    7       1      0      false\n",
            "moves    5       1      2      false\n",
            "shut     0       0      0      true\n",
            "weather  3       1      0      false\n"))),
        (vec!["verify"], "", Say("no damage found\n")),
        (vec!["--json", "clock", "--at", "2001-01-01T00:00:00.000Z"], "", Say("{\"clock\":\"{}\"}\n")),
        (vec!["digest", "nowhere"], "", Fail(3, "nowhere")),
        (vec!["pending", "--retry"], "", Say("0 transactions applied\n")),
        (vec!["bundle", "import", "/dev/null"], "", Fail(8, "")),
        (vec!["bundle", "import", "-"], "this is no bundle", Fail(8, "")),
    ]
}

/// Returns the commands for retention, forgetting, inviting and revoking. `stick` is the URL of a directory.
#[rustfmt::skip]
fn administration(stick: &str) -> Vec<(Vec<&str>, &'static str, Must)> {
    vec![
        (vec!["stream", "retain", "moves", "7d"], "", Say("stream moves drops events after 7d; they may be gone for good\n")),
        (vec!["stream", "retain", "later", "90min"], "", Say("stream later drops events after 90min; they may be gone for good\n")),
        (vec!["stream", "retain", "moves", "0s"], "", Fail(4, "between one second and a hundred years")),
        (vec!["stream", "retain", "gundb", "7d"], "", Fail(4, "keeps all its events")),
        (vec!["stream", "retain", "", "7d"], "", Fail(4, "")),
        (vec!["stream", "retain", "weather", "7d"], "", Fail(5, "would show only the events that are kept")),
        (vec!["stream", "retain", "weather", "7d", "--shrink-views"], "", SayTheSame),
        (vec!["stream", "retain", "moves", "7d", "--kept-by", "boat"], "", Fail(4, "its own keeper")),
        (vec!["stream", "retain", "moves", "7d", "--kept-by", "nobody"], "", Fail(3, "nobody")),
        (vec!["peer", "add", "shore", stick, "--push", "moves", "--pull", "moves"], "", Succeed),
        (vec!["stream", "retain", "shut", "7d", "--kept-by", "shore"], "", Fail(5, "does not exchange the stream")),
        (vec!["stream", "retain", "moves", "7d", "--kept-by", "shore"], "", Say("stream moves drops events after 7d, once shore has them\n")),
        (vec!["stream", "retain", "later", "all"], "", Say("stream later drops no more events\n")),
        (vec!["--json", "stream", "retention"], "", Show("\"keep\":\"7d\",\"kept_by\":\"shore\"")),
        (vec!["stream", "approve-deletion", "unknown"], "", Fail(5, "has no retention")),
        (vec!["stream", "accept-gap", "moves"], "", Fail(5, "no peer has reported dropped events")),
        (vec!["peer", "drop", "shore"], "", Succeed),

        (vec!["forget", "moves", "--key", "A", "--keep", "qty"], "", Say("2 events forgotten by order UUID\n")),
        (vec!["forget", "moves", "--ids", "00000000-0000-0000-0000-000000000002"], "", Say("1 event forgotten by order UUID\n")),
        (vec!["forget", "moves", "--ids", "00000000-0000-0000-0000-000000000009"], "", Fail(3, "")),
        (vec!["forget", "moves", "--key", "B", "--keep", "a["], "", Fail(4, "")),
        (vec!["forget", "gundb", "--key", "moves"], "", Fail(4, "")),
        (vec!["forget", "nowhere", "--key", "A"], "", Fail(3, "nowhere")),
        (vec!["read", "moves", "--key", "A", "--type", "Moved"], "", Say("")),
        (vec!["--json", "forgotten"], "", SayTheSame),
        (vec!["forgotten", "stop", ID], "", Fail(3, "")),
        (vec!["forgotten", "restore", ID], "", Fail(3, "")),
        (vec!["forgotten", "receipt", ID], "", Fail(3, "")),
        (vec!["acknowledge"], "", Say("")),
        (vec!["retire", "boat"], "", Fail(4, "")),
        (vec!["retire", "nobody"], "", Fail(4, "nobody")),

        (vec!["--json", "invite", "buoy", "--address", stick], "", Show("\"name\":\"buoy\"")),
        (vec!["--json", "invite", "boat", "--address", stick], "", Show("\"name\":\"boat\"")),
        (vec!["invite", "a/b", "--address", stick], "", Fail(4, "")),
        (vec!["invite", "raft", "--address", stick, "--push", "!"], "", Fail(4, "")),
        (vec!["revoke", "buoy"], "", SayTheSame),
        (vec!["revoke", "buoy"], "", Fail(3, "buoy")),
        (vec!["revoke", "boat"], "", Fail(4, "cannot revoke itself")),
        (vec!["revoke", "boat", "--undo"], "", Fail(5, "has not revoked")),
        (vec!["revoked", "boat"], "", Fail(5, "is not revoked")),
        (vec!["revoked"], "", SayTheSame),
    ]
}

/// Returns commands that import times, and that select rows and events.
#[rustfmt::skip]
fn selections() -> Vec<(Vec<&'static str>, &'static str, Must)> {
    let words = |line: &'static str| Vec::from_iter(line.split(' '));
    let import = words("append sales Sold --csv - --columns at:time,shop --id-columns receipt");
    vec![
        (words("stream create sales"), "", Succeed),
        (import.clone(), "receipt,shop,at\n1,a,2027-06-01T01:30Z\n", Succeed),
        (import, "receipt,shop,at\n1,a,2027-05-31T20:30-05\n2,a,2027-05-31T21:00-05\n3,B,2027-06-02T09:00-05\n",
            Say("2 events appended, 1 already stored\n")),

        (vec!["view", "create", "days", "sales", "{}", "--key", "shop, at::date as day"], "", Succeed),
        (words("view show days --desc"), "", Say("shop  day\na     2027-06-01\na     2027-05-31\nB     2027-06-02\n")),
        (words("view show days --from day=2027-06-01"), "", Say("shop  day\nB     2027-06-02\na     2027-06-01\n")),
        (words("view show days --before shop=a"), "", Say("shop  day\nB     2027-06-02\n")),
        (words("view show days --where shop=a --before day=2027-06-01"), "", Say("shop  day\na     2027-05-31\n")),
        (words("view show days --limit 2"), "", Say("shop  day\nB     2027-06-02\na     2027-05-31\n")),
        (words("--json view show days --limit 2"), "", Fail(0, r#"{"next":"WyJhIiwiMjAyNy0wNS0zMSJd"}"#)),
        (words("view show days --cursor WyJhIiwiMjAyNy0wNS0zMSJd"), "", Say("shop  day\na     2027-06-01\n")),
        (words("view show days --desc --cursor WyJhIiwiMjAyNy0wNS0zMSJd"), "", Say("shop  day\nB     2027-06-02\n")),
        // After ["B", null].
        (words("view show days --cursor WyJCIixudWxsXQ"), "", Say("shop  day\na     2027-05-31\na     2027-06-01\n")),
        (words("view show days --desc --cursor WyJCIixudWxsXQ"), "", Say("shop  day\nB     2027-06-02\n")),
        (words("view at days --time 9000-01-01 --where shop=a --desc --limit 1"), "", Say("shop  day\na     2027-06-01\n")),
        (words("view show days --cursor x"), "", Fail(4, "invalid cursor")),
        (words("view show days --from day=soon"), "", Fail(4, "is not a day")),
        (words("view show days --from 2027-06-01"), "", Fail(2, "expected COLUMN=VALUE")),

        (words("append sales Lost"), "", Succeed),
        (words("read sales --since now"), "", Say("")),
        (words("read sales --since 2001-01-01 --type Lost --follow --limit 1"), "", Say("HLC  boat  Lost  -  {}\n")),
        (words("read nowhere --since now"), "", Fail(3, "nowhere")),
        (words("consume sales losses --type Lost --type Stolen --limit 1"), "", Say("HLC  boat  Lost  -  {}\n")),
        (words("consume sales losses --type Stolen --type Lost"), "", Say("")),
    ]
}

/// Runs the script and returns the differences. `same` contains the output of the other kind of store.
fn wrong(store: &Store, stick: &str, same: &mut BTreeMap<usize, String>) -> Vec<String> {
    let mut wrong = Vec::new();
    for (at, (arguments, input, must)) in
        script().into_iter().chain(administration(stick)).chain(selections()).enumerate()
    {
        let output = store.run(&arguments, input);
        let (said, complaint) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        let (said, code) = (masked(&said), output.status.code());
        let is_right = match must {
            Say(expected) => code == Some(0) && said == expected,
            SayTheSame => code == Some(0) && *same.entry(at).or_insert_with(|| said.clone()) == said,
            Show(part) => code == Some(0) && said.contains(part),
            Succeed => code == Some(0),
            Fail(expected, what) => code == Some(expected) && complaint.contains(what),
        };
        if !is_right {
            let expected = match must {
                Say(expected) | Show(expected) => format!("{expected:?}"),
                Succeed => "code 0".to_owned(),
                SayTheSame => format!("{:?}", same.get(&at)),
                Fail(expected, what) => format!("code {expected}, {what:?}"),
            };
            wrong.push(format!("{arguments:?}\n  code {code:?}, said {said:?}\n  expected {expected}\n  {complaint}"));
        }
    }
    wrong
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_print_the_same_output_for_a_file_and_postgresql() {
    let directory = tempfile::tempdir().expect("a directory");
    let (mut told, mut same) = (String::new(), BTreeMap::new());
    let stick = format!("file://{}", directory.path().display());
    for postgres in Postgres::repeated() {
        let cluster = Cluster::start(&postgres, &[]);
        cluster.connect("postgres").await.run("CREATE DATABASE shop").await;
        let file = directory.path().join(format!("boat-{}", postgres.version())).display().to_string();
        for store in [Store { at: file }, Store { at: url(cluster.home(), "postgres", "shop") }] {
            store.says(&["init", "--name", "boat"]);
            for wrong in wrong(&store, &stick, &mut same) {
                told.push_str(&format!("{}: {wrong}\n", store.at));
            }
            let events = store.says(&["--json", "read", "sales"]);
            let third: serde_json::Value = serde_json::from_str(events.lines().nth(2).expect("events")).expect("JSON");
            let since = store.says(&["--json", "read", "sales", "--since", third["hlc"].as_str().expect("a stamp")]);
            assert!(since.lines().eq(events.lines().skip(2)), "{since}");
        }
    }
    assert!(told.is_empty(), "{told}");
}

#[tokio::test(flavor = "multi_thread")]
async fn health_finds_the_same_problems_in_a_file_and_in_postgresql() {
    let (directory, cluster) = (tempfile::tempdir().expect("a directory"), Cluster::start(&Postgres::fifteen(), &[]));
    cluster.connect("postgres").await.run("CREATE DATABASE shop").await;
    let file = directory.path().join("boat").display().to_string();
    let stores = [file, url(cluster.home(), "postgres", "shop")].map(|at| Store { at });
    for store in &stores {
        store.says(&["init", "--name", "boat"]);
        store.says(&["stream", "create", "moves"]);
        store.says(&["view", "create", "stock", "moves", r#"{"on_hand": {"fold": "sum", "value": "qty"}}"#]);
        store.says(&["append", "moves", "Received", "--key", "A", "--data", r#"{"qty": 1}"#]);
        store.says(&["forget", "moves", "--key", "misspelt"]);
        // In PostgreSQL the worker carries out the order, after the call has returned.
        let orders = || store.says(&["forgotten"]);
        until(Duration::from_secs(60), async || orders().contains("unmatched"), orders).await;
    }
    let [at_edge, at_database] = stores.map(|store| {
        let lines = String::from_utf8(store.run(&["--json", "health"], "").stdout).expect("text");
        let rows = lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
        let codes = |row: serde_json::Value| {
            let problems = row["problems"].as_array().expect("problems").iter();
            let codes = Vec::from_iter(problems.map(|one| format!("{} {}", one["code"], one["status"])));
            (row["check"].as_str().expect("a name").to_owned(), codes)
        };
        BTreeMap::from_iter(rows.map(codes))
    });
    let shared = Check::ALL.iter().filter(|check| check.is_at_edge());
    assert_eq!((at_edge.len(), at_database.len()), (shared.clone().count(), Check::ALL.len()));
    // The worker of a new database may still be starting.
    for name in shared.filter(|check| **check != Check::Worker).map(|check| check.name()) {
        assert_eq!(at_edge[name], at_database[name], "{name}");
    }
    assert_eq!(at_edge["self_check"], [r#""self_check_pending" "UNKNOWN""#]);
}
