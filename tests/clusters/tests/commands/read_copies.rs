//! Views at a device that show the rows of a tracked table.

use super::world::{World, has};

#[tokio::test(flavor = "multi_thread")]
async fn device_warns_of_views_that_miss_changes_or_the_default_of_a_later_column() {
    let world = World::new().await;
    world.hub.run("CREATE TABLE product (id int PRIMARY KEY); INSERT INTO product VALUES (1)").await;
    world.hub.run("SELECT gundb.track_table('product')").await;
    let kiosk = world.enrol("kiosk").await;
    world.sync(&kiosk);
    let create = |name, key| {
        let columns = r#"{"vat": {"fold": "lww", "value": "vat"}}"#;
        world.device(&kiosk, &["view", "create", name, "product", "--key", key, "--delete", "Deleted", columns])
    };
    has(create("by_id", "id"), "misses updates and deletes");
    assert!(!create("price_list", "@key").contains("misses"));
    let health = || world.device(&kiosk, &["--json", "health"]);
    assert!(!health().contains("lacks the default"));

    world.hub.run("ALTER TABLE product ADD vat int NOT NULL DEFAULT 19").await;
    world.sync(&kiosk);
    has(health(), "Column vat of view price_list lacks the default");
    world.hub.run("UPDATE product SET vat = 7").await;
    world.sync(&kiosk);
    assert!(!health().contains("lacks the default"));
}
