//! Orders to forget that are undone at a device, or in a table with scopes.

use super::delivery::{device, tells};
use super::gaining::SHARE;
use super::scopes::{Firm, SALES, SCOPES, cut, heal};
use super::world::has;
use crate::scripted::until;
use crate::trust::until_says;
use tempfile::TempDir;

const WARNINGS: &str = r#"SELECT concat('[', string_agg(message, ' '), ']') FROM gundb.problem
                           WHERE "check" = 'forgotten' AND status IN ('WARNING', 'CRITICAL')"#;

#[tokio::test(flavor = "multi_thread")]
async fn device_does_not_restore_a_late_change_without_the_past_of_its_row() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let (hub, north) = (&firm.hub, firm.shop("north", "north").await);
    hub.run("INSERT INTO sale VALUES ('ann', 'north', 'early')").await;
    until_says(&north, SALES, "ann").await;
    let till = device(&directory, "till", &firm.invite("till", "north"));
    till.says(&["forgotten", "after", "0s"]);
    till.says(&["sync", "--once"]);
    cut(&north).await;
    north.run("UPDATE sale SET code = 'late' WHERE id = 'ann'").await;
    let order = hub.value("SELECT id FROM gundb.forget('sale', 'ann')").await;
    till.says(&["sync", "--once"]);
    has(till.says(&["forgotten"]), "destroyed");
    till.says(&["forgotten", "after", "7d"]);
    heal(&north).await;
    until(hub, r#"SELECT count(*) = 2 FROM tracked."scope/north" WHERE type = 'gundb.Forgotten'"#).await;
    till.says(&["sync", "--once"]);
    let (_, said) = tells(&till, &["forgotten", "restore", &order]);
    assert!(said.contains("this site has destroyed its past") && said.contains("0 events"), "{said}");
    hub.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    assert_eq!(hub.value("SELECT code FROM sale WHERE id = 'ann'").await, "late");
}

#[tokio::test(flavor = "multi_thread")]
async fn undoing_warns_of_a_replaced_row_and_of_a_scope_that_the_device_lacks() {
    let (firm, directory) = (Firm::new(SCOPES).await, TempDir::new().unwrap());
    let hub = &firm.hub;
    let till = device(&directory, "till", &firm.invite("till", "north"));
    let undo = |order: &str| {
        till.says(&["sync", "--once"]);
        let (_, said) = tells(&till, &["forgotten", "restore", order]);
        till.says(&["sync", "--once"]);
        said
    };
    hub.run("INSERT INTO sale VALUES ('cy', 'north')").await;
    let order = hub.value("SELECT id FROM gundb.forget('sale', 'cy')").await;
    hub.run("INSERT INTO sale VALUES ('cy', 'north', 'new')").await;
    has(undo(&order), "the restored one has replaced it");
    assert!(!undo(&order).contains("replaced"));

    hub.run("UPDATE sale SET shop = 'south' WHERE id = 'n'").await;
    let order = hub.value("SELECT id FROM gundb.forget_all('n', '{sale}')").await;
    assert!(!undo(&order).contains("replaced"));
    until_says(hub, WARNINGS, "was undone at till, which lacked some of its parts").await;
    hub.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    has(hub.value(SALES).await, "n:south:1");
    assert_eq!(hub.value(WARNINGS).await, "[]");
}

#[tokio::test(flavor = "multi_thread")]
async fn undoing_leaves_no_warning_about_the_past_before_scopes() {
    let firm = Firm::new(SHARE).await;
    let hub = &firm.hub;
    hub.run(SCOPES).await;
    until(hub, r#"SELECT count(*) = 2 FROM tracked."scope/north""#).await;
    hub.run("UPDATE sale SET shop = 'south' WHERE id = 'n'").await;
    let order = hub.value("SELECT id FROM gundb.forget_all('n', '{sale}')").await;
    hub.run(&format!("SELECT gundb.restore_forgotten('{order}')")).await;
    has(hub.value(SALES).await, "n:south:1");
    assert_eq!(hub.value(WARNINGS).await, "[]");
}
