//! The scopes that an edge node gives to other sites.

use std::collections::BTreeSet;
use std::path::Path;

use gundb_core::StreamId;
use gundb_core::tracked::scope::ScopeChange;
use gundb_site::scopes::{Groups, Remark};
use gundb_trust::rights::change_invited;
use gundb_trust::{Inviters, Terms};

use crate::error::{Error, Kind, Result};
use crate::peers::config::Config;
use crate::peers::edit::Edit;
use crate::peers::error::CommandError;
use crate::store::Edge;

fn held(edge: &Edge) -> BTreeSet<StreamId> {
    edge.clock().origins().map(|(_, stream)| stream).collect()
}

/// Gives a scope to an invited site or a peer, or withdraws it. Returns the warnings.
pub fn grant(edge: &Edge, configuration: &Path, name: &str, value: &str, withdraw: bool) -> Result<Vec<String>> {
    let groups = Groups::read(&edge.log()?)?;
    let value = groups.cast(&edge.log()?, value)??;
    let change = ScopeChange { value: &value, groups: &groups.names(), is_granted: !withdraw };
    let config = Config::read(configuration).map_err(CommandError::from)?;
    let invited = edge.decide(|keys| change_invited(keys, name, |it| change.apply(&mut it.push, &mut it.pull)))?;
    match config.peers.into_iter().find(|peer| peer.name == name) {
        Some(mut peer) => {
            change.apply(&mut peer.push, &mut peer.pull);
            let mut edit = Edit::open(configuration).map_err(CommandError::from)?;
            edit.set_filters(name, &peer.push, &peer.pull).and_then(|()| edit.save()).map_err(CommandError::from)?;
        }
        None if invited.is_some() => {}
        None => {
            return Err(Error::new(Kind::NotFound, format!("site \"{name}\" is neither invited nor a peer"))
                .hint("For a site with a token, change push and pull of its grant in the configuration file."));
        }
    }
    let warning = groups.warn_if_empty(&value, &held(edge));
    Ok(warning.into_iter().map(|(Remark::Notice(text) | Remark::Warning(text, _))| text).collect())
}

/// Says which scopes an invitation gives, and warns if the invited site's events would not get beyond this one.
pub fn describe(edge: &Edge, terms: &Terms, is_asked: bool) -> Result<Vec<Remark>> {
    let mut remarks = Groups::read(&edge.log()?)?.describe(terms, Some(&held(edge)), is_asked);
    remarks.extend(edge.peers()?.warn_of_dead_end(terms, &edge.read_keys(|keys| Inviters::read(keys))?));
    Ok(remarks)
}

/// Splits a list of scopes at its commas, except those after a backslash. A list that names one of the scopes among
/// `streams` as a whole is that scope.
pub fn split(list: &str, streams: impl FnOnce() -> Result<Vec<String>>) -> Result<Vec<String>> {
    let is_scope = |stream: &String| stream.split_once('/').is_some_and(|(_, value)| value == list);
    if list.contains(',') && streams()?.iter().any(is_scope) {
        return Ok(vec![list.to_owned()]);
    }
    // No argument has a zero byte.
    let values = Vec::from_iter(list.replace("\\,", "\0").split(',').map(|value| value.replace('\0', ",")));
    match values.iter().find(|value| !gundb_core::tracked::scope::is_value(value)) {
        // A pattern would grant more than it seems to.
        Some(value) => Err(Error::new(Kind::Usage, format!("invalid scope \"{value}\""))
            .hint("Give a value of the scope column, without / or *.")),
        None => Ok(values),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn list_is_split_unless_it_is_a_scope_or_its_comma_is_escaped() {
        let split = |list| split(list, || Ok(vec!["scope/Springfield, IL".to_owned()]));
        assert_eq!(split("north,south").unwrap(), ["north", "south"]);
        assert_eq!(split("Springfield, IL").unwrap(), ["Springfield, IL"]);
        assert_eq!(split("Salem\\, OR,north").unwrap(), ["Salem, OR", "north"]);
        assert!(["", "north,", "n*", "a/b"].into_iter().all(|list| split(list).is_err()));
    }
}
