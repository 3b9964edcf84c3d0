//! First values, and the columns of a table that joins.

use std::collections::{BTreeMap, BTreeSet};

use gundb_core::SiteId;
use gundb_core::tracked::{ADD, FirstValues, INSERTED, Joiner, Layout, Layouts, Patch, UPDATED, UniqueConstraint};
use serde_json::json;

use super::network::{LIMA, Network, PARIS, TOKYO, site_id, to_json};

/// Reads columns such as `id:int - title=name:text`, in which `-` is a dropped one, and `=` gives the property.
fn columns(text: &str) -> impl Iterator<Item = (usize, &str, &str, &str)> {
    text.split(' ').enumerate().filter_map(|(place, column)| {
        let (names, kind) = column.split_once(':')?;
        let (name, property) = names.split_once('=').unwrap_or((names, names));
        Some((place, name, property, kind))
    })
}

fn layout(text: &str) -> Layout {
    Layout {
        columns: columns(text).map(|(_, name, property, _)| (name.into(), property.into())).collect(),
        types: columns(text).map(|(_, _, property, kind)| (property.into(), kind.into())).collect(),
        places: columns(text).map(|(place, _, property, _)| (property.into(), place)).collect(),
        ..Layout::default()
    }
}

fn proposing(text: &str, value: Option<&str>) -> Layout {
    Layout { first: BTreeMap::from([("x".to_owned(), value.map(str::to_owned))]), ..layout(text) }
}

fn of_sites(layouts: &[(usize, Layout)]) -> Layouts<'_> {
    Layouts(layouts.iter().map(|(site, layout)| (site_id(*site), layout)).collect())
}

/// Returns the properties that a table gets, and those that its new columns cannot get; or the doubt.
fn join(table: &str, stages: &[&str]) -> String {
    let joiner = Joiner {
        columns: columns(table).map(|(place, name, _, kind)| (place, (name.into(), kind.into()))).collect(),
        dropped: table.split(' ').enumerate().filter(|(_, column)| *column == "-").map(|(place, _)| place).collect(),
    };
    let layouts: Vec<_> = stages.iter().map(|text| (PARIS, layout(text))).collect();
    let stage = joiner.stage(&of_sites(&layouts));
    let taken: Vec<_> = stage.properties.into_values().collect();
    let gone: Vec<_> = stage.used.into_iter().filter(|property| !taken.contains(property)).collect();
    stage.doubt.map_or(format!("{} / {}", taken.join(" "), gone.join(" ")), |(here, there)| format!("{here}? {there}?"))
}

#[test]
fn joiner_takes_the_columns_of_the_stage_that_is_most_like_it() {
    let renamed = ["k:int name:text", "k:int title=name:text"];
    assert_eq!(join("k:int name:text", &renamed), "k name / ");
    assert_eq!(join("k:int title:text", &renamed), "k name / ");
    let retyped = ["k:int x:int", "k:int - x=x~2:text"];
    assert_eq!(join("k:int x:int", &retyped), "k x / ");
    assert_eq!(join("k:int x:text", &retyped), "k x~2 / x");
    let moved = ["k:int x:int y:int", "k:int - y:int x=x~2:int"];
    assert_eq!(join("k:int x:int y:int", &moved), "k x y / ");
    assert_eq!(join("k:int y:int x:int", &moved), "k x~2 y / x");
    assert_eq!(join("x:int y:int k:int", &moved), "k x~2 y / x", "the latest, if nothing tells");
}

#[test]
fn joiner_may_add_a_column_that_it_lacks_unless_it_has_dropped_it() {
    assert_eq!(join("k:int", &["k:int x:int"]), "k / ");
    assert_eq!(join("k:int -", &["k:int x:int"]), "k / x");
    assert_eq!(join("k:int y:int", &["k:int x:int y:int"]), "k y / x");
    assert_eq!(join("k:int new:int", &["k:int"]), "k / ");
}

#[test]
fn joiner_that_may_be_ahead_of_a_rename_or_a_drop_is_in_doubt() {
    assert_eq!(join("k:int title:text", &["k:int name:text"]), "title? name?");
    assert_eq!(join("k:int y:int", &["k:int", "k:int x:int"]), "y? x?");
    assert_eq!(join("k:int title:text name:text", &["k:int name:text"]), "title? name?");
    assert_eq!(join("k:int - x:text", &["k:int x:int"]), "x? x?");
    assert_eq!(join("k:int - y:int x:int", &["k:int x:int y:int"]), "x? x?");
    assert_eq!(join("k:int - x:int", &["k:int x:int"]), "k x / ", "it has dropped another column long ago");
}

#[test]
fn earliest_first_value_holds() {
    let all = [
        (LIMA, proposing("x:int", None)),
        (PARIS, proposing("x:int", Some("19"))),
        (TOKYO, proposing("x:int", Some("21"))),
    ];
    assert_eq!(of_sites(&all).first_values(&sites(&[PARIS, TOKYO, LIMA]))["x"].to_string(), "19");
    assert!(of_sites(&all[..1]).first_values(&sites(&[PARIS, TOKYO, LIMA])).is_empty());
}

#[test]
fn site_that_has_added_a_column_decides_its_first_value() {
    let who = |layouts: &[(usize, Layout)], was_excluded| -> Option<SiteId> {
        of_sites(layouts).who_decides("x", was_excluded)
    };
    let (without, with) = (|| layout("k:int"), || layout("k:int x:int"));
    assert_eq!(who(&[(PARIS, without()), (TOKYO, with()), (PARIS, with())], false), Some(site_id(PARIS)));
    assert_eq!(who(&[(PARIS, with()), (TOKYO, with()), (LIMA, without())], false), Some(site_id(PARIS)));
    assert_eq!(who(&[(PARIS, with()), (TOKYO, with())], true), Some(site_id(PARIS)));
    assert_eq!(who(&[(PARIS, with()), (TOKYO, with()), (TOKYO, without())], false), None, "all rows have it");
    assert_eq!(who(&[(PARIS, without()), (TOKYO, with())], false), None, "one site cannot differ");
    assert_eq!(who(&[(PARIS, without()), (PARIS, proposing("k:int x:int", None))], false), None);
}

#[test]
fn row_shows_the_first_value_until_an_event_speaks_and_sums_count_from_it() {
    let first = FirstValues::from([("n".to_owned(), to_json(&json!(10)))]);
    let shown = |network: &Network| match &network.history().with_first_values(&first).patches(|_| true).unwrap()["n"] {
        Patch::Set(value) => value.to_string(),
        other => format!("{other:?}"),
    };
    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({}));
    assert_eq!(shown(&network), "10");
    let update = network.write(PARIS, UPDATED, json!({ADD: {"n": -1}}));
    assert_eq!(shown(&network), "9");
    network.revert(PARIS, update);
    assert_eq!(shown(&network), "10");

    let mut network = Network::default();
    network.write(PARIS, INSERTED, json!({ADD: {"n": 3}}));
    assert_eq!(shown(&network), "3");
}

fn sites(numbers: &[usize]) -> BTreeSet<SiteId> {
    numbers.iter().map(|number| site_id(*number)).collect()
}

#[test]
fn first_value_of_a_site_that_may_not_define_gives_way_everywhere() {
    let (hub, shop) = (sites(&[PARIS]), sites(&[PARIS, TOKYO]));
    let value = |all: &[_], definers| of_sites(all).first_values(definers).get("x").map(ToString::to_string);
    let mut all = vec![(PARIS, layout("id:int")), (TOKYO, proposing("id:int x:int", Some("0")))];
    assert_eq!(value(&all, &hub).unwrap(), "0", "for a table that joins with the column");
    all.push((PARIS, proposing("id:int x:int", Some("19"))));
    assert_eq!([value(&all, &hub).unwrap(), value(&all, &shop).unwrap()], ["19", "0"]);
    assert_eq!(of_sites(&all).disputants("x", &hub), sites(&[TOKYO]));

    all.push((PARIS, Layout { overrules: of_sites(&all).to_overrule(&hub), ..layout("id:int x:int") }));
    assert_eq!([value(&all, &hub).unwrap(), value(&all, &shop).unwrap()], ["19", "19"]);
    assert!(of_sites(&all).disputants("x", &hub).is_empty() && of_sites(&all).to_overrule(&hub).is_empty());

    // A shop that does not follow the hub either keeps its value, and both know.
    let alone = sites(&[TOKYO]);
    all.push((TOKYO, Layout { overrules: of_sites(&all).to_overrule(&alone), ..layout("id:int x:int") }));
    assert_eq!([value(&all, &hub).unwrap(), value(&all, &alone).unwrap()], ["19", "0"]);
    assert_eq!([&hub, &alone].map(|definers| of_sites(&all).disputants("x", definers).len()), [1, 1]);

    let for_old_column = [(PARIS, layout("id:int x:int")), (TOKYO, proposing("id:int x:int", Some("0")))];
    assert_eq!(value(&for_old_column, &hub), None);
}

#[test]
fn site_is_free_of_a_constraint_that_it_has_dropped_but_not_of_a_new_one() {
    let plain = UniqueConstraint { columns: ["x".to_owned()].into(), form: String::new() };
    let partial = UniqueConstraint { form: "1f".to_owned(), ..plain.clone() };
    let declared = |kind| match kind {
        'u' => Some([plain.clone()].into()),
        'p' => Some([partial.clone()].into()),
        '-' => Some([].into()),
        _ => None,
    };
    for (here, author, is_free) in [
        ("u", "u", false),
        ("u", "u-", true),
        ("-u", "-u-", true),
        ("u", "u-u", false),
        ("u", "up", true),
        ("u", "p", false),
        ("-u", "-", false),
        ("u", "-", false),
        ("u-", "-", true),
        ("?", "?u-", true),
        ("u", "?", false),
    ] {
        let kinds = here.chars().map(|kind| (PARIS, kind)).chain(author.chars().map(|kind| (TOKYO, kind)));
        let all: Vec<_> =
            kinds.map(|(site, kind)| (site, Layout { unique: declared(kind), ..layout("id:int x:int") })).collect();
        assert_eq!(of_sites(&all).is_free_of(site_id(TOKYO), &plain), is_free, "{here} here, {author} there");
    }
}
