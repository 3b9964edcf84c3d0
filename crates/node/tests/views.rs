//! Views compared with core's specification: a row always equals what the definition makes of its key's events.

use crate::support;

use crate::support::{Random, create, event, every_fold, seed, something, specified};
use gundb_node::Kind;
use gundb_node::view::Definition;
use tempfile::tempdir;

#[test]
fn rows_match_the_specification() {
    let seed = seed();
    let mut random = Random(seed);
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    edge.create_view("v", every_fold("s")).unwrap();
    for _ in 0..60 {
        let count = random.below(4) + 1;
        edge.append((0..count).map(|_| something(&mut random, "s")).collect(), None).unwrap();
        assert_eq!(edge.view_rows("v", None).unwrap(), specified(&edge, "v"), "GUNDB_SEED={seed}");
    }
    // A view that is created later shows the same rows.
    edge.create_view("w", every_fold("s")).unwrap();
    assert_eq!(edge.view_digest("v").unwrap(), edge.view_digest("w").unwrap());
    assert_eq!(edge.check_view("v").unwrap(), Vec::new());
}

#[test]
fn unfoldable_event_is_skipped_with_a_reason_and_affects_nothing_else() {
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    let mut definition = every_fold("s");
    definition.columns = r#"{"n": {"fold": "sum", "value": "n", "type": "bigint"}}"#.to_owned();
    edge.create_view("v", definition).unwrap();
    edge.append_one(event("s", "A", "k", r#"{"n": 1}"#)).unwrap();
    let bad = edge.append_one(event("s", "A", "k", r#"{"n": "one"}"#)).unwrap();
    edge.append_one(event("s", "A", "k", r#"{"n": 9223372036854775800}"#)).unwrap();
    let over = edge.append_one(event("s", "A", "k", r#"{"n": 100}"#)).unwrap();
    edge.append_one(event("s", "A", "k", r#"{"n": 2}"#)).unwrap();
    let rows = edge.view_rows("v", Some("k")).unwrap();
    assert_eq!(rows[0].json(&edge.view("v").unwrap()), r#"{"key": "k", "n": 9223372036854775803}"#);
    let left_out: Vec<_> = edge.view_left_out("v").unwrap().into_iter().map(|(dot, _)| dot).collect();
    assert_eq!(left_out, [bad.dot, over.dot]);
    assert_eq!(edge.check_view("v").unwrap(), Vec::new());
}

#[test]
fn strict_view_rejects_unfoldable_local_events_but_not_remote_ones() {
    let directory = tempdir().unwrap();
    let [a, b] = ["a", "b"].map(|name| create(&directory.path().join(name), name));
    for edge in [&a, &b] {
        edge.create_stream("s", false).unwrap();
    }
    let columns = r#"{"n": {"fold": "sum", "value": "n", "type": "bigint"}}"#.to_owned();
    let definition = Definition { columns, strict: true, delete: Vec::new(), ..every_fold("s") };
    a.create_view("v", definition).unwrap();
    let n = |n: &str| event("s", "A", "k", &format!(r#"{{"n": {n}}}"#));
    a.append_one(n("9223372036854775800")).unwrap();
    let (clock, digest) = (a.clock(), a.digest(None).unwrap());
    for bad in [vec![n("\"one\"")], vec![n("100")], vec![n("1"), n("100")]] {
        let refused = a.append(bad, None).unwrap_err();
        assert_eq!(refused.kind, Kind::Invalid, "{refused}");
        assert!(refused.message.starts_with("view \"v\" cannot fold the event: "), "{refused}");
    }
    assert_eq!((a.clock(), a.digest(None).unwrap()), (clock, digest));
    // Concurrent appends are not affected.
    std::thread::scope(|scope| {
        for good in [true, false, true, false, true, false] {
            let a = &a;
            scope.spawn(move || {
                for _ in 0..20 {
                    let appended =
                        a.append_one(event("s", "A", "k", if good { r#"{"n": 0}"# } else { r#"{"n": {}}"# }));
                    assert_eq!(appended.is_ok(), good, "{appended:?}");
                }
            });
        }
    });
    // A strict view also leaves out events from other sites.
    let bad = b.append_one(n("\"two\"")).unwrap();
    support::carry(&b, &a);
    a.append_one(n("2")).unwrap();
    assert_eq!(a.view_left_out("v").unwrap().into_iter().map(|(dot, _)| dot).collect::<Vec<_>>(), [bad.dot]);
    let rows = a.view_rows("v", Some("k")).unwrap();
    assert_eq!(rows[0].json(&a.view("v").unwrap()), r#"{"key": "k", "n": 9223372036854775802}"#);
    assert_eq!((a.check_view("v").unwrap(), a.verify().unwrap()), (Vec::new(), Vec::new()));
    // The stored definition is still strict after a restart.
    a.close().unwrap();
    let a = support::open(&directory.path().join("a"));
    assert_eq!(a.append_one(n("[]")).unwrap_err().kind, Kind::Invalid);
}

#[test]
fn a_definition_is_checked_and_kept() {
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    assert!(edge.create_view("v", every_fold("s")).unwrap());
    assert!(!edge.create_view("v", every_fold("s")).unwrap());
    let other = Definition { filter: Some("@type = 'Moved'".into()), ..every_fold("s") };
    let kind = |outcome: gundb_node::Result<bool>| outcome.err().map(|error| error.kind);
    assert_eq!(kind(edge.create_view("v", other.clone())), Some(Kind::Conflict));
    let broken = Definition { columns: r#"{"a": {"fold": "summ"}}"#.into(), ..other.clone() };
    assert_eq!(kind(edge.create_view("w", broken)), Some(Kind::Invalid));
    let elsewhere = Definition { stream: "none".into(), ..other };
    assert_eq!(kind(edge.create_view("w", elsewhere)), Some(Kind::NotFound));
    edge.drop_view("v").unwrap();
    assert_eq!(edge.view_rows("v", None).unwrap_err().kind, Kind::NotFound);
}

#[test]
fn reverted_event_has_no_effect_until_it_is_restored() {
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", true).unwrap();
    edge.define_event("s", "Moved", None).unwrap();
    edge.create_view("v", every_fold("s")).unwrap();
    let moved = |qty: u64| event("s", "Moved", "k", &format!(r#"{{"qty": {qty}, "place": "p"}}"#));
    edge.append_one(moved(1)).unwrap();
    let before = edge.view_digest("v").unwrap();
    let second = edge.append_one(moved(5)).unwrap();
    let with = edge.view_digest("v").unwrap();
    let revert = edge.revert("s", &[second.id]).unwrap();
    assert_eq!(edge.view_digest("v").unwrap(), before);
    assert_eq!(edge.revert("s", &[second.id]).unwrap_err().kind, Kind::Conflict);
    edge.revert("s", &[revert[0].id]).unwrap();
    assert_eq!(edge.view_digest("v").unwrap(), with);
    assert_eq!(edge.view_history("v", "k").unwrap().len(), 4);
    assert_eq!(edge.revert("s", &[uuid::Uuid::from_u128(1)]).unwrap_err().kind, Kind::NotFound);
}

#[test]
fn delete_wins_over_a_concurrent_change_in_a_view_with_begin() {
    let directory = tempdir().unwrap();
    let [a, b] = ["a", "b"].map(|name| create(&directory.path().join(name), name));
    let columns = r#"{"name": {"fold": "lww", "value": "name"}, "code": {"fold": "lww", "value": "code"}}"#.to_owned();
    let definition = Definition { columns, begin: vec!["Inserted".into()], ..every_fold("s") };
    for edge in [&a, &b] {
        edge.create_stream("s", false).unwrap();
        edge.create_view("v", definition.clone()).unwrap();
    }
    let both = Definition { begin: definition.delete.clone(), ..definition };
    assert_eq!(a.create_view("w", both).unwrap_err().kind, Kind::Invalid);
    let insert = a.append_one(event("s", "Inserted", "k", r#"{"name": "Lamp", "code": "L"}"#)).unwrap();
    a.close().unwrap();
    let a = support::open(&directory.path().join("a"));
    let both_show = |expected: &[&str]| {
        for (from, to) in [(&a, &b), (&b, &a)] {
            support::carry(from, to);
            let (view, rows) = (to.view("v").unwrap(), to.view_rows("v", None).unwrap());
            assert_eq!(rows.iter().map(|row| row.json_of_columns(&view)).collect::<Vec<_>>(), expected);
            assert_eq!((rows, to.check_view("v").unwrap()), (specified(to, "v"), Vec::new()));
        }
    };
    both_show(&[r#"{"name": "Lamp", "code": "L"}"#]);
    let delete = a.append_one(event("s", "Gone", "k", "{}")).unwrap();
    b.append_one(event("s", "Updated", "k", r#"{"name": "Lantern"}"#)).unwrap();
    both_show(&[]);
    b.revert("s", &[delete.id]).unwrap();
    both_show(&[r#"{"name": "Lantern", "code": "L"}"#]);
    let clash = format!(r#"{{"of": "{}", "undone": [], "constraint": "c", "holder": "h"}}"#, insert.id);
    let mut yielded = event("s", "gundb.Yielded", "k", r#"{"name": "Lamp~1", "code": null}"#);
    yielded.meta = Some(format!(r#"{{"gundb.clash": {clash}}}"#));
    a.append_one(yielded).unwrap();
    both_show(&[r#"{"name": "Lantern", "code": null}"#]);
}

#[test]
fn all_conflicts_are_those_of_all_keys_whenever_events_arrive() {
    let (mut random, directory) = (support::Random(support::seed()), tempfile::tempdir().unwrap());
    let sites = ["a", "b", "c"].map(|name| support::create(&directory.path().join(name), name));
    for site in &sites {
        site.create_stream("s", false).unwrap();
        site.create_view("v", support::every_fold("s")).unwrap();
    }
    let (mut keys, mut found) = (std::collections::BTreeSet::new(), 0);
    for turn in 0..120 {
        let [site, other] = [0, 1].map(|_| &sites[random.below(3) as usize]);
        let event = support::something(&mut random, "s");
        keys.extend(event.key.clone());
        site.append_one(event).unwrap();
        if turn % 40 == 39 {
            // This drops the notes of settled keys.
            other.rebuild_view("v").unwrap();
        }
        if random.percent(60) && !std::ptr::eq(site, other) {
            support::carry(site, other);
        }
        let conflicts = |key: Option<&str>| other.view_conflicts("v", key, &|| Ok(())).unwrap();
        let of_keys: Vec<_> = keys.iter().flat_map(|key| conflicts(Some(key))).collect();
        assert_eq!(conflicts(None), of_keys, "in turn {turn}");
        found += of_keys.len();
    }
    assert!(found > 0);
}

#[test]
fn rows_of_arrays_match_the_specification_at_all_sites_with_reverts_and_repeated_ids() {
    let (mut random, directory) = (Random(seed()), tempdir().unwrap());
    let sites = ["a", "b", "c"].map(|name| create(&directory.path().join(name), name));
    let query = "SELECT line->>'sku' AS sku, sum((line->>'qty')::numeric / 3), gundb.last(n ORDER BY hlc),
                        jsonb_agg(line->'qty' ORDER BY (line->>'qty')::int)
                   FROM s, jsonb_array_elements(data) WITH ORDINALITY AS l (line, n) GROUP BY 1";
    sites.iter().for_each(|site| assert!(site.create_stream("s", false).unwrap()));
    assert!(sites[0].define_view("v", 1, Definition::of_query(query, false).unwrap()).unwrap());
    sites[1..].iter().for_each(|site| support::carry(&sites[0], site));
    for _ in 0..80 {
        let [site, other] = [0, 1].map(|_| &sites[random.below(3) as usize]);
        let id = uuid::Uuid::from_u128(1 + u128::from(random.below(60)));
        let lines =
            (0..random.below(4)).map(|_| format!(r#"{{"sku": {}, "qty": {}}}"#, random.below(4), random.below(3)));
        let ticket = event("s", "A", "k", &format!("[{}]", lines.collect::<Vec<_>>().join(", ")));
        if let Err(error) = site.append_one(gundb_node::New { id: Some(id), ..ticket }) {
            // The site has the id with other content.
            assert_eq!(error.kind, Kind::Conflict);
            assert!(site.revert("s", &[id]).err().is_none_or(|error| error.kind == Kind::Conflict));
        }
        if random.percent(30) && !std::ptr::eq(site, other) {
            support::carry(site, other);
        }
        assert_eq!(other.view_rows("v", None).unwrap(), specified(other, "v"));
    }
    [(0, 1), (1, 2), (2, 0), (2, 1)].into_iter().for_each(|(from, to)| support::carry(&sites[from], &sites[to]));
    sites[0].rebuild_view("v").unwrap();
    for site in &sites {
        assert_eq!(site.view_digest("v").unwrap(), sites[0].view_digest("v").unwrap());
        assert_eq!(site.check_view("v").unwrap(), []);
        assert_eq!(site.self_check().unwrap().pop().map(|one| (one.record.keys, one.record.differing)), Some((4, 0)));
    }
}

#[test]
fn a_shared_view_waits_for_its_name_and_health_says_so() {
    use gundb_node::site::SiteReader;
    let directory = tempdir().unwrap();
    let [a, b] = ["a", "b"].map(|name| create(&directory.path().join(name), name));
    [&a, &b].into_iter().for_each(|site| assert!(site.create_stream("s", false).unwrap()));
    let shared = Definition::of_query("SELECT key FROM s GROUP BY key", false).unwrap();
    b.create_view("v", every_fold("s")).unwrap();
    assert_eq!(b.define_view("v", 1, shared.clone()).unwrap_err().kind, Kind::Conflict);
    a.define_view("v", 1, shared.clone()).unwrap();
    support::carry(&a, &b);
    let warns = || b.health(&[]).unwrap().iter().any(|finding| finding.message.contains("has its name"));
    assert!(warns() && b.view("v").unwrap().definition == every_fold("s"));
    b.drop_view("v").unwrap();
    assert!(!warns() && b.view("v").unwrap().definition.is_same(&shared));
    assert_eq!(b.view("v").unwrap().definition, a.view("v").unwrap().definition);
}

#[test]
fn health_warns_of_skipped_events_until_all_are_reverted() {
    let directory = tempdir().unwrap();
    let edge = create(directory.path(), "a");
    edge.create_stream("s", false).unwrap();
    edge.define_event("s", "A", Some(r#"{"properties": {"lots": {}, "n": {}}}"#)).unwrap();
    let columns = r#"{"n": {"fold": "sum", "value": {"A": "n"}}}"#.to_owned();
    let before = edge.append_one(event("s", "A", "k", r#"{"n": 1}"#)).unwrap();
    edge.create_view("v", Definition { stream: "s".into(), key: "lot".into(), columns, ..Definition::default() })
        .unwrap();
    assert_eq!(edge.unlisted_paths(&edge.view("v").unwrap()).unwrap().len(), 1);
    let warns = || edge.check_health().unwrap().iter().any(|finding| finding.message.contains("lacks the view's key"));
    assert!(warns());
    let after = edge.append(vec![event("s", "A", "k", r#"{"n": 2}"#), event("s", "B", "k", "{}")], None).unwrap();
    assert_eq!(edge.views_not_updated(&after).unwrap().len(), 1);
    for id in [before.id, after[0].id] {
        assert!(warns());
        edge.revert("s", &[id]).unwrap();
    }
    assert!(!warns());
}
