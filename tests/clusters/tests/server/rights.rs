//! Roles and sites that may do less than others.

use super::{comes_to, dial, messages, share, site, sync};
use gundb_clusters::postgres::run;
use gundb_clusters::{Cluster, Postgres};

#[tokio::test]
async fn setval_follows_the_right_to_postgresqls_own_function() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    hub.run("CREATE ROLE app; CREATE SEQUENCE ticket; GRANT ALL ON ticket TO app; REVOKE ALL ON FUNCTION gundb.setval FROM PUBLIC").await;
    hub.run("PREPARE set_it AS SELECT setval('ticket', 5); EXECUTE set_it; SET ROLE app; EXECUTE set_it; RESET ROLE")
        .await;
    hub.run(
        "GRANT ALL ON FUNCTION gundb.setval TO PUBLIC; REVOKE ALL ON FUNCTION setval(regclass, bigint) FROM PUBLIC",
    )
    .await;
    assert_eq!(hub.try_run("SET ROLE app; SELECT setval('ticket', 5)").await.unwrap_err().sqlstate(), "42501");
}

#[tokio::test]
async fn site_that_may_only_read_sets_no_first_value_and_is_warned_of_its_writes() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    hub.run("SELECT gundb.grant_peer('postgres', push => '{}', accept => 'own')").await;
    let shop = site(&server, "shop").await;
    dial(&shop, &server).await;
    share(&hub, &shop).await;
    shop.run("ALTER TABLE item ADD vat int DEFAULT 0").await;
    sync(&shop).await;
    hub.run("ALTER TABLE item ADD vat int DEFAULT 19").await;
    let health = "SELECT message FROM gundb.check_health('tables')";
    for site in [&shop, &hub] {
        comes_to(site, "SELECT vat FROM item", "19").await;
        comes_to(site, health, "No tracked table has a problem.").await;
    }

    assert_eq!(messages(&server, "hub", "UPDATE item SET price = 41"), "");
    sync(&shop).await;
    assert!(
        messages(&server, "shop", "UPDATE item SET price = 4")
            .contains("no peer takes this change of table public.item")
    );
    comes_to(&shop, health, "Table public.item has 1 change that no peer takes.").await;
    shop.run("SELECT gundb.revert('item', (SELECT array_agg(id) FROM tracked.item WHERE data->>'price' = '4'))").await;
    comes_to(&shop, health, "No tracked table has a problem.").await;
}

#[tokio::test]
async fn restored_history_has_the_grants_of_its_dump_and_no_default_privileges() {
    let server = Cluster::start(&Postgres::fifteen(), &[]);
    let hub = site(&server, "hub").await;
    hub.run("CREATE ROLE reports; CREATE ROLE auditor; CREATE TABLE salary (name text PRIMARY KEY)").await;
    hub.run("SELECT gundb.track_table('salary'); GRANT SELECT ON tracked.salary TO auditor").await;
    hub.run("CREATE DATABASE restored").await;
    let restored = server.connect("restored").await;
    restored.run("ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reports, auditor").await;
    let dump = server.home().join("hub.dump");
    run(server.client("pg_dump").args(["-Fc", "-f"]).arg(&dump).arg("hub"));
    run(server.client("pg_restore").args(["-d", "restored"]).arg(&dump));
    for (role, reads) in [("reports", "f"), ("auditor", "t")] {
        let query = format!("SELECT has_table_privilege('{role}', 'tracked.salary', 'SELECT')");
        assert_eq!(restored.value(&query).await, reads, "{role}");
    }
}
