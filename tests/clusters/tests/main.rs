//! All tests on real servers, as one program, since linking one takes seconds. `nodes` and `scripted` serve the others.

mod anomalies;
mod bad_bundles;
mod bad_input;
mod binary_input;
mod chaos;
mod commands;
mod comparing;
mod copies;
mod couriers;
mod cuts;
mod dialling;
mod drops;
mod dump;
mod edge;
mod edge_peers;
mod exchange;
mod filters;
mod forget;
mod forks;
mod growth;
mod history;
mod history_model;
mod informed_updates;
mod kills;
mod large;
mod large_clocks;
mod live_links;
mod loading;
mod lost_events;
mod mixed;
mod monitoring;
mod nodes;
mod order;
mod owners;
mod peering;
mod queries;
mod reducers;
mod replication;
mod restores;
mod retention;
mod schemas;
mod scripted;
mod secrets;
mod served;
mod served_couriers;
mod server;
mod signatures;
mod tables;
mod transport;
mod trust;
mod upcasts;
mod versions;
mod views_fuzz;
mod views_online;
mod weather;
mod wrong_clock;

#[test]
fn every_file_of_tests_is_a_module() {
    for entry in std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests")).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        assert!(name == "main" || include_str!("main.rs").contains(&format!("\nmod {name};")), "main.rs lacks {name}");
    }
}
