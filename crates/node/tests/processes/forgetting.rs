//! Orders to forget that meet an upcast which their site did not know.

use super::site::Site;
use tempfile::TempDir;

const WARNING: &str = "drops values that it was meant to keep";

fn carry(from: &Site, to: &Site) {
    let bundles = TempDir::new().unwrap();
    from.says(&["bundle", "export", bundles.path().to_str().unwrap()]);
    for bundle in std::fs::read_dir(bundles.path()).unwrap() {
        to.says(&["bundle", "import", bundle.unwrap().path().to_str().unwrap()]);
    }
}

fn health(site: &Site) -> String {
    String::from_utf8(site.run(&["health"]).stdout).unwrap()
}

#[test]
fn order_that_drops_a_moved_value_is_reported_until_it_is_restored() {
    for (rule, old, new, keep, warns) in [
        (r#"[{"rename": "qty", "to": "n"}]"#, r#"{"qty": 1}"#, r#"{"n": 77}"#, "qty", true),
        (r#"[{"move": "sale.qty", "to": "n"}]"#, r#"{"sale": {"qty": 1}}"#, r#"{"n": 77}"#, "sale", true),
        (r#"[{"rename": "who", "to": "name"}]"#, r#"{"qty": 1}"#, r#"{"qty": 77, "name": "Ann"}"#, "qty", false),
    ] {
        let root = TempDir::new().unwrap();
        let [van, till] = ["van", "till"].map(|name| Site::new(root.path(), name, &["moves"]));
        van.says(&["event", "upcast", "moves", "Sold", "2", rule]);
        van.says(&["append", "moves", "Sold", "--key", "c7", "--data", new]);
        till.says(&["append", "moves", "Sold", "--key", "c7", "--data", old]);
        let ordered = till.says(&["forget", "moves", "--key", "c7", "--keep", keep]);
        let order = ordered.split_whitespace().last().unwrap();
        carry(&till, &van);
        let found = health(&van);
        assert_eq!(found.contains(WARNING), warns, "{rule}: {found}");
        assert_eq!(found.contains(&format!("gundb forgotten restore {order}")), warns, "{rule}: {found}");
        van.says(&["forgotten", "restore", order]);
        assert!(!health(&van).contains(WARNING) && van.says(&["read", "moves"]).contains("77"), "{rule}");
    }
}

#[test]
fn restored_order_is_not_listed_as_destroyed() {
    let root = TempDir::new().unwrap();
    let van = Site::new(root.path(), "van", &["moves"]);
    van.says(&["append", "moves", "Sold", "--key", "c7", "--data", r#"{"name": "Ann"}"#]);
    let forget = || van.says(&["forget", "moves", "--key", "c7"]).split_whitespace().last().unwrap().to_owned();
    let states = |command: &[&str]| -> Vec<serde_json::Value> {
        let lines = van.says(&[&["--json", "forgotten"], command].concat());
        lines.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["state"].clone()).collect()
    };
    let wrong = forget();
    van.says(&["forgotten", "restore", &wrong]);
    van.says(&["forgotten", "after", "0s"]);
    assert_eq!(states(&["receipt", &wrong]), ["restored"]);
    forget();
    assert_eq!(states(&[]), ["restored", "destroyed"]);
}
