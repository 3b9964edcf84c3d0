//! The health checks of a database in its reports.

use super::{comes_to, dial, share, site, sync};
use gundb_clusters::{Cluster, Postgres};

#[tokio::test]
async fn hub_warns_of_a_branch_whose_table_is_critical_and_learns_no_value() {
    let server = Cluster::durable(&Postgres::fifteen());
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    let create = "CREATE TABLE item (id int PRIMARY KEY, price int); SELECT gundb.track_table('item')";
    branch.run(&format!("{create}; SELECT gundb.self_check()")).await;
    hub.run(&format!("{create}; INSERT INTO item VALUES (1, 40)")).await;
    dial(&branch, &server).await;
    let problem = "SELECT coalesce(min(subject || ': ' || split_part(message, 'Z: ', 2)), '') FROM gundb.problem
                    WHERE code = 'site_critical'";
    comes_to(&hub, problem, "branch: A table was begun separately at two sites: public.item.").await;
    let own = "SELECT min(status) FROM gundb.site_status WHERE state = 'here' AND problems ~ 'begun separately'";
    comes_to(&branch, own, "CRITICAL").await;
}

#[tokio::test]
async fn branch_is_well_at_its_hub_only_once_its_rows_were_compared() {
    let server = Cluster::durable(&Postgres::fifteen());
    let hub = site(&server, "hub").await;
    let branch = site(&server, "branch").await;
    dial(&branch, &server).await;
    share(&hub, &branch).await;
    let verdict = "SELECT concat_ws(' ', status, problems) FROM gundb.site_status WHERE name = 'branch'";
    comes_to(&hub, verdict, "UNKNOWN Rows have not been compared with their events yet: public.item.").await;
    branch.run("SELECT gundb.self_check()").await;
    sync(&branch).await;
    comes_to(&hub, verdict, "OK").await;
}
