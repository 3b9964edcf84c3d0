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

#[tokio::test(flavor = "multi_thread")]
async fn device_that_looks_for_a_table_gets_the_command_of_its_read_copy() {
    let world = World::new().await;
    world.hub.run(r#"CREATE TABLE book (id int PRIMARY KEY, "It's" text, lent int, price numeric(5, 2))"#).await;
    world
        .hub
        .run("INSERT INTO book VALUES (1, 'Atlas', 2, 9.5); SELECT gundb.track_table_with('book', sum => '{lent}')")
        .await;
    world.hub.run("UPDATE book SET lent = lent + 1").await;
    let kiosk = world.enrol("kiosk").await;
    world.sync(&kiosk);
    let said = world.device(&kiosk, &["view", "show", "book"]);
    let (_, command) = said.split_once("read copy: gundb ").unwrap_or_else(|| panic!("{said}"));
    has(world.device(&kiosk, &["view", "define", "books", "SELECT * FROM book"]), command);
    let line = format!("{} --store {} {command}", env!("CARGO_BIN_EXE_command"), world.path(&kiosk));
    assert!(std::process::Command::new("sh").args(["-c", &line]).status().unwrap().success());
    has(world.device(&kiosk, &["view", "show", "book_rows"]), "1   Atlas  3     9.5");
}
