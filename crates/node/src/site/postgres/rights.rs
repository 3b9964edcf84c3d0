//! The right that a role lacks when PostgreSQL denies it an object.

use crate::site::postgres::connection::quoted;

/// The functions that `gundb.grant_admin` allows.
const OF_ADMIN: &str = "create_stream drop_stream detach_stream define_event set_site_name create_view \
    create_reducer_view set_retention accept_gap approve_deletion close_history track_table untrack_table \
    track_table_with once track_schema";
/// The views and functions for members of `pg_monitor`.
const OF_MONITOR: &str = "expected_contact health lag peer_status problem revocation scope site_status adoptions \
    check_health clock_figures disk_free health_checks health_finding ignored_events judge_health judge_keys \
    judge_members judge_retention judge_self_check judge_sites known_peers lag_figures name_if_known peer_lag \
    peer_states revocations scope_states site_states standing status suspect_views table_problems";

/// Returns the hint for a message such as `permission denied for view health`.
pub fn hint(message: &str, role: &str) -> String {
    let object = message.strip_prefix("permission denied for ").and_then(|object| object.rsplit_once(' '));
    let is_among = |names: &str, name: &str| names.split(' ').any(|other| other == name);
    match object {
        Some(("function", name)) if is_among(OF_ADMIN, name) => {
            format!("A superuser can allow it: SELECT gundb.grant_admin('{}');", role.replace('\'', "''"))
        }
        Some(("function" | "view", name)) if is_among(OF_MONITOR, name) => {
            format!("A superuser can allow it: GRANT pg_monitor TO {};", quoted(role))
        }
        Some(("function", name)) => format!(
            "Only a superuser, or the extension's owner, may call gundb.{name}. gundb.grant_admin does not allow it."
        ),
        _ => "Run the command as the object's owner, or ask that role for a GRANT.".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn names(text: &str) -> BTreeSet<&str> {
        text.split([' ', ',', '\n']).filter(|name| !name.is_empty()).collect()
    }

    #[test]
    fn lists_are_those_of_the_extension() {
        let between = |text: &'static str, start, end| text.split_once(start).unwrap().1.split_once(end).unwrap().0;
        let granted = between(include_str!("../../../../../sql/900-administration.sql"), "'GRANT EXECUTE", "TO %I");
        let functions = granted.split("gundb.").skip(1).map(|call| call.split_once('(').unwrap().0);
        assert_eq!(names(OF_ADMIN), functions.collect());
        let privileges = include_str!("../../../../../sql/995-privileges.sql");
        let lists = ["monitor_relations CONSTANT name[] := '{", "monitor_functions CONSTANT name[] := '{"];
        assert_eq!(
            names(OF_MONITOR),
            lists.into_iter().flat_map(|start| names(between(privileges, start, "}"))).collect()
        );
    }
}
