//! The role of this site: the author of the schema, a follower, or neither.

use crate::catalog::{self, Following, SchemaNote};
use crate::error::{Error, Result, state};
use crate::pg::{advisory, spi};
use crate::replication::keyring;
use crate::tracking::declare::schema::rules::Rules;
use gundb_core::SiteId;
use gundb_core::definitions::SCHEMA_TRACKED;
use uuid::Uuid;

/// Waits for all other transactions that change this site's position, or whom it follows.
pub fn lock() -> Result<()> {
    advisory::lock_name("gundb steps", "")
}

pub struct Role {
    /// This site; nil if it has never appended.
    pub own: SiteId,
    /// None also if this site has taken the place of its author.
    pub following: Option<Following>,
    schemas: Vec<(String, Rules)>,
}

impl Role {
    pub fn read() -> Result<Role> {
        let own = spi::with_latest_snapshot(catalog::site_if_any)?.unwrap_or(SiteId(Uuid::nil()));
        let schemas = catalog::defined_keys(SCHEMA_TRACKED)?.into_iter();
        let schemas = schemas.map(|schema| Rules::read(&schema).map(|rules| (schema, rules))).collect::<Result<_>>()?;
        let mut role = Role { own, following: Following::read()?, schemas };
        if let Some(following) = role.following.as_mut().filter(|following| following.author.is_none()) {
            following.author =
                keyring::read(|keys| gundb_trust::site_of_peer(keys, &following.name))?.map(|site| site.0);
        }
        // A site that joins behind a district names the district, but needs the dump and the steps of the hub.
        if let Some(named) = role.following.as_ref().and(role.followed())
            && let Some(hub) = role.beginner_instead_of(named).filter(|hub| *hub != own)
            && catalog::SchemaProgress::read()?.is_none()
            && keyring::read(gundb_trust::Inviters::read)?.above(named).any(|inviter| inviter == hub)
            && let Some(following) = &mut role.following
        {
            (following.name, following.author) = (catalog::name_of_site(&hub)?, Some(hub.0));
        }
        if role.followed().is_some_and(|author| role.has_succeeded(author)) {
            role.following = None;
        }
        Ok(role)
    }

    /// Returns true if this site begins tables, and another one does not.
    pub fn has_succeeded(&self, other: SiteId) -> bool {
        self.beginner_instead_of(other).is_some() && self.beginner_instead_of(self.own).is_none()
    }

    /// Returns the site whose steps run here. Without following, these are its own, which a restore may have lost.
    pub fn followed(&self) -> Option<SiteId> {
        self.following.as_ref().map_or(Some(self.own), |following| following.author.map(SiteId))
    }

    /// Returns the author as far as it is known here.
    pub fn author(&self) -> Option<SiteId> {
        self.beginner_instead_of(self.own).filter(|_| self.following.is_none()).or(self.followed())
    }

    /// Returns a site that begins tables, unless the given one does.
    pub fn beginner_instead_of(&self, site: SiteId) -> Option<SiteId> {
        let beginners = || self.schemas.iter().filter_map(|(_, rules)| rules.beginner());
        beginners().next().filter(|_| beginners().all(|beginner| beginner != site))
    }

    /// Returns the schemas of this database that the author shares whole, each with true if this site does too.
    pub fn shared_schemas(&self) -> Result<Vec<(&str, bool)>> {
        let mut shared = Vec::new();
        for (schema, rules) in &self.schemas {
            if rules.beginner() == self.followed()
                && rules.is_whole_at_beginner()
                && catalog::may_manage_schema(schema)?.is_some()
            {
                shared.push((schema.as_str(), rules.is_whole()));
            }
        }
        Ok(shared)
    }

    /// Raises an error unless the caller may make steps here. At followers, these can do all that the owner may.
    pub fn require_author(&self, what: &str, otherwise: &str) -> Result<()> {
        if self.author() != Some(self.own) {
            let name = match &self.following {
                Some(following) => following.name.clone(),
                None => catalog::name_of_site(&self.author().unwrap_or(self.own))?,
            };
            let message = format!("cannot {what} here, because site \"{name}\" is the author of the schema");
            return Err(Error::new(state::WRONG_STATE, message).hint(format!("Do it at that site.{otherwise}")).into());
        }
        if catalog::owns_schema()? {
            return Ok(());
        }
        let hint = format!("Use a role with the rights of {}.{otherwise}", catalog::schema_owners()?.join(" and "));
        Err(Error::new(state::PRIVILEGE, format!("must be owner of all tracked tables to {what}")).hint(hint).into())
    }
}
