//! The definition that ends a site's membership.

use std::collections::BTreeSet;

use serde::Deserialize;
use uuid::Uuid;

use super::Members;
use crate::definitions::{DefinitionType, SITE_RETIRED};
use crate::log::{Log, NewEvent};
use crate::stream_name::system_stream;
use crate::{SiteId, as_text};

/// The data of [`SITE_RETIRED`].
#[derive(Deserialize)]
pub struct Retirement {
    /// The site that is retired.
    #[serde(with = "as_text")]
    pub site: SiteId,
}

impl Retirement {
    /// Key of all these definitions, so that an index finds them.
    pub const KEY: &str = DefinitionType::SiteRetired.key_prefix();
}

/// Returns the sites that were retired here, or by a site whose definitions count.
pub fn retired<L: Log>(
    log: &L,
    is_definer: impl Fn(&SiteId) -> Result<bool, L::Error>,
) -> Result<BTreeSet<SiteId>, L::Error> {
    let mut retired = BTreeSet::new();
    for event in log.events_of_key(system_stream(), Retirement::KEY, usize::MAX)? {
        if event.kind == SITE_RETIRED && (event.dot.site == log.site() || is_definer(&event.dot.site)?) {
            retired.extend(serde_json::from_str(&event.data).map(|Retirement { site }| site));
        }
    }
    Ok(retired)
}

impl Members {
    /// Returns the definition that retires a site, or the reason why there is none. The site is given by its UUID, or
    /// by a name that the sites `named` have.
    pub fn retirement(&self, name: &str, named: &[SiteId], id: Uuid) -> Result<NewEvent, String> {
        let found: Vec<SiteId> =
            self.sites().filter(|site| named.contains(site) || name.parse() == Ok(*site)).collect();
        let site = match found.as_slice() {
            [] => return Err(format!("site \"{name}\" is not known here")),
            [site] if *site == self.own => return Err("a site cannot retire itself".to_owned()),
            [site] => site,
            several => {
                let ids = several.iter().map(SiteId::to_string).collect::<Vec<_>>().join(", ");
                return Err(format!("several sites are named \"{name}\"; give one of their UUIDs: {ids}"));
            }
        };
        let (kind, data) = (SITE_RETIRED.to_owned(), format!(r#"{{"site": "{site}"}}"#));
        Ok(NewEvent { id, kind, key: Some(Retirement::KEY.to_owned()), data, meta: "{}".to_owned() })
    }
}
