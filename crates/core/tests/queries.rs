//! Queries: their reading, which must not change with the parser's version, and their limits.
//!
//! `golden/queries.txt` has a query on each line that begins with `SELECT` or `>`, and below it the rows that it makes
//! of one event, or its refusal. `UPDATE_GOLDEN=1` writes the results. That of an accepted query must never change.

use std::path::Path;
use std::process::Command;

use gundb_core::fold::{Contexts, EventPosition, FoldEvent, FoldValue};
use gundb_core::path::EventView;
use gundb_core::view::shared::{Content, SharedView, SharedViews, Verdict};
use gundb_core::view::{Definition, Folder, Reading, Settings, View};
use gundb_core::{Json, Limits, SiteId, StreamId};
use uuid::Uuid;

const DATA: &str = r#"{"at": "2026-03-31T23:30:00-05:00", "a": 1.50, "b": "7", "s": "tea", "f": true, "none": null,
    "lines": [{"sku": "tea", "qty": 2}, {"sku": "cup", "qty": 1}, {"sku": "tea", "qty": 0}, {"qty": 5}]}"#;

fn fixed(query: &str) -> Result<Definition, gundb_core::view::DefinitionError> {
    Definition::of_query(query, false)?.fixed(&Settings {
        stream: None,
        zone: "CET-1CEST,M3.5.0,M10.5.0/3",
        zone_file: &|_| None,
    })
}

/// Returns the rows that a query makes of an event, or why there are none. The query has rules only if it needs them.
fn result(query: &str, data: &str) -> String {
    let view = match View::of_query(query).or_else(|_| fixed(query)?.parse()) {
        Ok(view) => view,
        Err(error) => {
            return format!("refused: {}\n  {}", error.message.replace("invalid query of the view: ", ""), error.hint);
        }
    };
    let data = Json::parse(data, Limits::default()).unwrap();
    let (hlc, site) = ("2026-11-23T00:41:07.123Z-0005".parse().unwrap(), SiteId(Uuid::from_u128(1)));
    let event = EventView { key: Some("k"), kind: "A", id: Uuid::from_u128(2), site, hlc, data: &data, meta: &data };
    let mark = EventPosition { hlc, site, lane: "9f3c01ab77e2-3".parse().unwrap(), seq: 1, epoch: 0 };
    let folder = Folder { view: &view, shape: &view.shape(), causality: &Contexts::new(StreamId::of_name("s")) };
    let rows = match view.read(&event) {
        Reading::Event { rows, .. } => rows,
        Reading::LeftOut { error, .. } => return format!("left out: {error}"),
        other => return format!("{other:?}"),
    };
    let names = || view.key.0.iter().map(|part| &part.name).chain(view.columns.0.iter().map(|column| &column.name));
    let rows = rows.into_iter().map(|row| {
        let folded = folder.fold(vec![FoldEvent::new(mark, row.effect)]);
        let Some(values) = folded.values else { return view.failure(&folded.state).unwrap_or("hidden".to_owned()) };
        let texts = row.key.iter().map(|datum| datum.json_text()).chain(values.iter().map(FoldValue::json_text));
        names().zip(texts).map(|(name, text)| format!("{name}={text}")).collect::<Vec<_>>().join(" ")
    });
    rows.collect::<Vec<_>>().join("\n  ")
}

#[test]
fn stored_queries_keep_their_meaning_and_others_are_refused_with_a_remedy() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/queries.txt");
    let expected = std::fs::read_to_string(&path).unwrap();
    let queries = expected.lines().filter(|line| !line.starts_with(' '));
    let found: String =
        queries.map(|line| format!("{line}\n  {}\n", result(line.trim_start_matches("> "), DATA))).collect();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(&path, &found).unwrap();
    }
    found.lines().zip(expected.lines()).for_each(|(found, expected)| assert_eq!(found, expected));
    assert_eq!(found.len(), expected.len());
}

#[test]
fn deep_and_long_queries_are_refused_without_exhausting_stack_or_time() {
    // Half of what the threads of an edge node have.
    let stack_bytes = 1 << 20;
    std::thread::Builder::new().stack_size(stack_bytes).spawn(refuse_deep_and_long_queries).unwrap().join().unwrap();
}

#[test]
fn deep_and_long_queries_need_less_than_256_mb() {
    let capped = "ulimit -d 262144 && exec \"$0\" without_exhausting_stack_or_time";
    let output = Command::new("sh").args(["-c", capped]).arg(std::env::current_exe().unwrap()).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
}

fn refuse_deep_and_long_queries() {
    let nestings =
        [("(", ")"), ("abs(", ")"), ("CAST(", " AS int)"), ("CASE WHEN true THEN ", " END"), ("NOT ", ""), ("- ", "")];
    let others =
        [("(SELECT ", ")"), ("ARRAY[", "]"), ("1 IN (", ")"), ("CASE ", ""), ("INTERVAL ", ""), ("POSITION(", ")")];
    for (open, close) in nestings.into_iter().chain(others).chain([("", " + 1"), ("", "::int"), ("", " IS NULL")]) {
        for (count, middle) in [(30, "?? ,"), (60, ","), (70, "1"), (600, "1"), (1_900, "1"), (9_000, "1")] {
            let query = format!("SELECT {}{middle}{} AS k FROM s GROUP BY 1", open.repeat(count), close.repeat(count));
            assert!(result(&query, DATA).starts_with("refused"), "{count} times {open}{close}");
        }
    }
    let joins = format!("SELECT key FROM s{}", " JOIN s".repeat(990));
    assert!(result(&joins, DATA).starts_with("refused: a view cannot use joins"));
    let columns = format!("SELECT 1::{}", "TABLE(a ".repeat(660));
    assert!(result(&columns, DATA).starts_with("refused: the query has more than 64 levels"));
    let deepest = format!("SELECT {}1{} AS k FROM s GROUP BY 1", "abs(".repeat(63), ")".repeat(63));
    assert_eq!(result(&deepest, DATA), "k=1");

    // Subqueries add up their levels, and multiply their sizes.
    let through = |times, column: &str| {
        let query = (0..times)
            .fold("SELECT key AS k FROM s".to_owned(), |inner, _| format!("SELECT {column} AS k FROM ({inner}) s"));
        result(&format!("{query} GROUP BY 1"), DATA)
    };
    let deep = format!("{}k{}", "upper(".repeat(47), ")".repeat(47));
    assert_eq!(through(4, &deep), r#"k="K""#);
    assert!(through(5, &deep).starts_with("refused: the query has more than 64 levels"));
    assert!(through(7, &format!("concat(k{})", ", k".repeat(200))).starts_with("refused: the query repeats too many"));
    for column in ["lpad(k, 2000000000)", "replace(lpad(k, 99999), ' ', lpad(k, 99999))"] {
        assert!(through(1, column).ends_with("exceeds 16777216 bytes"), "{column}");
    }
    assert!(through(1, "k ~ '((.{200}){200}){200}'").starts_with("refused: a view cannot use this pattern"));
}

#[test]
fn definition_has_a_later_language_exactly_if_it_needs_rules() {
    for (query, language) in [
        ("SELECT type, count(*) FROM s GROUP BY 1", 1),
        ("SELECT key, count(*) FROM s WHERE key IS NOT NULL GROUP BY 1", 1),
        ("SELECT coalesce(key, ' ') AS s, (data->>'a')::int AS a FROM s WHERE (data->>'a')::int > 0 GROUP BY 1, 2", 1),
        ("SELECT key, count(*) FROM s GROUP BY 1", 2),
        ("SELECT key FROM s WHERE key = 'a' OR type = 'A' GROUP BY 1", 2),
        ("SELECT hlc::timestamptz::date AS day FROM s GROUP BY 1", 2),
    ] {
        let shared = SharedView::new("v", 1, fixed(query).unwrap()).unwrap();
        assert!(shared.data.contains(&format!("\"language\":{language}")), "{query}");
        assert_eq!(SharedViews::of([("s", shared.data.as_str())]).current("v"), Some(&shared));
    }
    let query = "SELECT key, count(*) FROM s GROUP BY 1";
    let released = format!(r#"{{"name": "v", "version": 1, "language": 1, "query": "{query}", "strict": false}}"#);
    let again = SharedView::new("v", 1, fixed(query).unwrap()).unwrap();
    assert_eq!(SharedViews::of([("s", released.as_str())]).judge(&again), Verdict::Current);
}

#[test]
fn an_event_that_would_multiply_into_too_many_bytes_is_left_out() {
    let data = format!(r#"{{"note": "{}", "lines": [{}1]}}"#, "x".repeat(100_000), "1, ".repeat(9_999));
    for aggregate in ["jsonb_agg(data ORDER BY hlc)", "count(data->>'note')"] {
        let query = format!("SELECT key, {aggregate} AS v FROM s, jsonb_array_elements(data->'lines') GROUP BY 1");
        assert!(result(&query, &data).ends_with("exceed 16777216 bytes"), "{aggregate}");
    }
    assert_eq!(
        result("SELECT key, count(*) FROM s, jsonb_array_elements(data->'lines') GROUP BY 1", &data),
        r#"key="k" count=10000"#
    );
}

#[test]
fn the_highest_version_counts_then_a_withdrawal_then_the_last() {
    let version = |version, key: &str| {
        let definition = Definition::of_query(&format!("SELECT {key} FROM s GROUP BY 1"), false).unwrap();
        SharedView::new("v", version, definition).unwrap()
    };
    let all = |views: &[&SharedView]| SharedViews::of(views.iter().map(|view| ("s", view.data.as_str())));
    let (first, rival, second) = (version(1, "key"), version(1, "type"), version(2, "id"));
    assert_eq!(all(&[&first, &rival]).current("v"), Some(&rival));
    assert_eq!(all(&[&second, &first]).current("v"), Some(&second));
    assert_eq!(all(&[&first.withdrawal(), &rival]).current("v").unwrap().content, Content::Withdrawn);
    assert_eq!(all(&[&second, &first.withdrawal()]).current("v"), Some(&second));
    assert_eq!(all(&[&first]).judge(&version(1, "(s.KEY)")), Verdict::Current);
    assert!(matches!(all(&[&first]).judge(&rival), Verdict::Conflict(_)));
    assert!(matches!(all(&[&second]).judge(&first), Verdict::Outdated(_)));
}
