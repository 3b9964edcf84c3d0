//! The console shows nothing as done or equal that may not be.

use super::Store;
use super::browser::button;
use super::console::{log_in, log_in_at};
use gundb_clusters::sites::url;
use gundb_clusters::{Cluster, Postgres};

#[tokio::test(flavor = "multi_thread")]
async fn restoring_a_later_order_of_a_call_marks_the_whole_call() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let shop = cluster.database("shop").await;
    shop.run("SELECT gundb.create_stream('visits'), gundb.create_stream('bills')").await;
    shop.run("SELECT gundb.append(s, 'Noted', '{}', 'k') FROM unnest('{visits, bills}'::text[]) s").await;
    let id = shop.value("SELECT id FROM gundb.forget_all('k')").await;
    shop.run("SELECT gundb.restore_forgotten(id) FROM gundb.forget_parts()").await;
    // This role may not read the streams.
    shop.run("CREATE ROLE watcher LOGIN IN ROLE pg_monitor").await;
    let (_web, browser, cookie) = log_in(&cluster, "watcher");
    assert!(browser.page("/forgetting", &cookie).contains("Restored"));
    assert!(browser.page(&format!("/receipt?id={id}"), &cookie).contains("this order is no proof"));
}

#[tokio::test(flavor = "multi_thread")]
async fn receipt_tells_a_replaced_device_from_its_successor() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let shop = cluster.database("shop").await;
    shop.run("CREATE ROLE device LOGIN; SELECT gundb.grant_peer('device'), gundb.create_stream('visits')").await;
    let invite = format!("SELECT gundb.invite('till', '{}')", url(cluster.home(), "device", "shop"));
    let [old, new] = ["old", "new"].map(|name| Store { at: directory.path().join(name).display().to_string() });
    old.says(&["join", &shop.value(&invite).await]);
    shop.run("SELECT gundb.retire_site('till'), gundb.revoke_site('till')").await;
    new.says(&["join", &shop.value(&invite).await]);
    shop.run("SELECT gundb.append('visits', 'Noted', '{}', 'k')").await;
    let id = shop.value("SELECT id FROM gundb.forget('visits', 'k')").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let receipt = browser.page(&format!("/receipt?id={id}"), &cookie);
    for (state, words) in [("retired", "Earlier device"), ("open", "Newest device")] {
        let end = format!("SELECT right(site_id::text, 8) FROM gundb.forget_receipt('{id}') WHERE state = '{state}'");
        assert!(receipt.contains(&format!("{words}, …{}", shop.value(&end).await)), "{receipt}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn order_of_a_device_that_may_not_send_the_stream_is_shown_as_staying_there() {
    let (cluster, directory) = (Cluster::start(&Postgres::fifteen(), &[]), tempfile::tempdir().expect("a directory"));
    let shop = cluster.database("shop").await;
    shop.run("SELECT gundb.create_stream('visits'), gundb.create_stream('bills')").await;
    shop.run("SELECT gundb.append(s, 'Noted', '{}', 'k') FROM unnest('{visits, bills}'::text[]) s").await;
    // Without a role in the address, the code alone gives the device its rights.
    let address = url(cluster.home(), "", "shop").replace("//@", "//");
    let invite = format!("SELECT gundb.invite('till', '{address}', push => '{{bills}}')");
    let till = Store { at: directory.path().join("till").display().to_string() };
    till.says(&["join", &shop.value(&invite).await]);
    till.says(&["sync", "--once"]);
    let (_web, browser, cookie) = log_in_at(&till);
    for (stream, stays) in [("bills", false), ("visits", true)] {
        let dry_run = browser.page(&format!("/forget?key=k&stream%3A{stream}=on"), &cookie);
        assert_eq!(dry_run.contains("only at this device"), stays, "{dry_run}");
        let forget = format!("/action?do=forget&key=k&stream%3A{stream}=on");
        let (question, done) = (browser.page(&forget, &cookie), browser.run(&forget, &cookie).body);
        let order = browser.page(&button(&done, "Continue"), &cookie);
        for page in [browser.page(&button(&order, "Show receipt"), &cookie), question, done, order] {
            assert_eq!(page.contains("order stays at this device"), stays, "{page}");
        }
        assert_eq!(browser.page("/forgetting", &cookie).contains("Only at this device"), stays);
        till.says(&["sync", "--once"]);
        assert_eq!(shop.number(&format!("SELECT count(key) FROM {stream}")).await == 1, stays);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn page_of_a_row_says_when_differences_cannot_be_read() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let shop = cluster.database("shop").await;
    shop.run("CREATE TABLE bed (id int PRIMARY KEY); INSERT INTO bed VALUES (1); SELECT gundb.track_schema()").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let is_unknown = || browser.page("/row?table=bed&key=1", &cookie).contains("It is not known whether the row");
    assert!(!is_unknown());
    shop.run("BEGIN; LOCK gundb.difference").await;
    assert!(is_unknown());
}

#[tokio::test(flavor = "multi_thread")]
async fn navigation_says_when_its_counts_cannot_be_read() {
    let cluster = Cluster::start(&Postgres::fifteen(), &[]);
    let shop = cluster.database("shop").await;
    shop.run("BEGIN; LOCK gundb.health").await;
    let (_web, browser, cookie) = log_in(&cluster, "postgres");
    let has_marks = |marks| (0..10).any(|_| browser.page("/streams", &cookie).matches(">?</span>").count() == marks);
    assert!(has_marks(4));
    shop.run("COMMIT").await;
    browser.page("/streams?refresh=1", &cookie);
    assert!(has_marks(0));
}
