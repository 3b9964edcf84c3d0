//! The statements of sites about a tracked table, which travel in the system stream: who tracks it since whose
//! beginning, what events call its columns, and which columns are summed or excluded.

use crate::catalog;
pub use crate::catalog::own_sites;
use crate::error::Result;
use crate::pg::spi;
use crate::state::stream;
use crate::tracking::declare::options::definitions::{self, Confirmation, Declared};
use gundb_core::definitions::Authority;
use gundb_core::definitions::{
    TABLE_CONFIGURED, TABLE_OPTIONS_CONFIRMED, TABLE_OPTIONS_SET, TABLE_RENAMED, TABLE_SCOPED, TABLE_TRACKED,
};
use gundb_core::tracked::options::TableOptions;
use gundb_core::tracked::{FirstStep, Layout, Layouts, Lineage, Membership};
use gundb_core::{Clock, Hlc, SiteId, as_text};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use uuid::Uuid;

/// A column in the layouts of sites whose table has scopes. A site of 0.4.0 warns that it lacks it.
const SCOPES_MARK: &str = "update gundb";

/// Columns that do not show the last write, by their properties, and the way in which clashes end.
#[derive(Serialize, Deserialize, Clone, Default, PartialEq, Eq)]
pub struct Choices {
    pub sum: Vec<String>,
    pub exclude: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clash: Option<FirstStep>,
}

#[derive(Serialize, Deserialize)]
struct Configuration {
    origin: Uuid,
    #[serde(flatten)]
    choices: Choices,
}

/// The data of [`TABLE_SCOPED`].
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub struct Scoping {
    pub origin: Uuid,
    pub group: String,
    /// Property of the scope column.
    pub column: String,
    /// The own stream of a child's parent.
    pub parent: Option<String>,
    /// The child's properties that refer to it, each with the parent's.
    pub by: Vec<(String, String)>,
    /// Set if the table was tracked before it got its scopes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gained: Option<Gained>,
}

/// The moment at which a tracked table gained scopes.
#[derive(Serialize, Deserialize, Clone, PartialEq, Eq)]
pub struct Gained {
    /// The events of the old stream for which the first rows in the scopes stand.
    #[serde(with = "as_text")]
    pub covered: Clock,
    #[serde(with = "as_text")]
    pub at: Hlc,
}

/// All statements about one table.
pub struct Declarations {
    /// Layouts in total order, with their sites.
    layouts: Vec<(SiteId, Layout)>,
    /// Configurations in total order, and whether their sites may define here.
    configurations: Vec<(bool, Configuration)>,
    /// The sites among those of the layouts whose definitions count here.
    pub definers: BTreeSet<SiteId>,
    pub lineage: Lineage,
    /// The site that began this site's table. None if it was last tracked by a version before 0.3.2.
    pub origin: Option<SiteId>,
    /// The options that travel, as they hold here.
    pub options: TableOptions,
    /// The schema whose numbers they use, and this site's number if they need one.
    pub schema: Option<String>,
    pub number: Option<u32>,
    /// The last confirmation of each site.
    pub confirmations: BTreeMap<SiteId, Confirmation>,
    /// The scopes of the table that this site has, or would join.
    pub scoping: Option<Scoping>,
    /// The scopes that the table has gained, until this site has switched to them.
    pub gaining: Option<Scoping>,
    /// The sites whose tables have scopes.
    pub switched: BTreeSet<SiteId>,
    /// True if a site whose definitions count has given scopes to a table of this stream, whatever its origin.
    pub needs_scopes: bool,
}

impl Declarations {
    pub fn read(stream: &str) -> Result<Declarations> {
        let (mut layouts, mut configurations) = (Vec::<(SiteId, Layout)>::new(), Vec::new());
        let (mut definers, mut declared, mut confirmations) = (BTreeSet::new(), Vec::new(), BTreeMap::new());
        let kinds = [TABLE_TRACKED, TABLE_CONFIGURED, TABLE_OPTIONS_SET, TABLE_OPTIONS_CONFIRMED, TABLE_SCOPED];
        let (mut scopings, mut needs_scopes) = (Vec::new(), false);
        for definition in definitions::standing(stream, &kinds)? {
            definers.extend(definition.is_trusted.then_some(definition.site));
            match definition.kind.as_str() {
                TABLE_TRACKED => layouts.extend(definition.data().map(|layout| (definition.site, layout))),
                TABLE_OPTIONS_SET if definition.counts()? => declared.extend(definition.data::<Declared>()),
                TABLE_OPTIONS_SET => {}
                TABLE_SCOPED => {
                    // Below, only those of the origin that this site has joined, or would join, are kept.
                    let counts = |one: &Scoping| {
                        let other =
                            if one.origin == definition.site.0 { Authority::Origin } else { Authority::Stranger };
                        gundb_core::definitions::counts(
                            &definition.kind,
                            if definition.is_trusted { Authority::Trusted } else { other },
                        )
                    };
                    scopings.extend(definition.data().filter(counts));
                    needs_scopes |= definition.is_trusted;
                }
                TABLE_OPTIONS_CONFIRMED => confirmations.extend(definition.data().map(|data| (definition.site, data))),
                _ => configurations.extend(definition.data().map(|data| (definition.is_trusted, data))),
            }
        }
        let unmark = |(site, layout): &mut (SiteId, Layout)| layout.columns.remove(SCOPES_MARK).map(|_| *site);
        let switched = layouts.iter_mut().filter_map(unmark).collect();
        let lineage =
            Lineage::of(layouts.iter().map(|(site, layout)| Membership { site: *site, origin: SiteId(layout.origin) }));
        let mut origin = spi::with_latest_snapshot(catalog::site_if_any)?.and_then(|site| lineage.origin_of(&site));
        if origin.is_none() && !layouts.is_empty() {
            origin = own_sites()?.iter().find_map(|site| lineage.origin_of(site));
        }
        if layouts.iter().any(|(site, _)| !definers.contains(site)) {
            definers.extend(own_sites()?);
        }
        declared.retain(|one| Some(SiteId(one.origin)) == origin);
        let schema = declared.first().map(|first| first.schema.clone());
        let options =
            declared.into_iter().fold(TableOptions::default(), |all, one| one.options.travelling().after(&all));
        let number =
            schema.as_deref().filter(|_| options.needs_numbers()).map(definitions::own_number).transpose()?.flatten();
        let joined = origin.or_else(|| layouts.iter().find_map(|(site, _)| lineage.origin_of(site)));
        let joined = joined.or(scopings.first().map(|first| SiteId(first.origin)));
        let mut scoping = scopings.into_iter().find(|one| Some(SiteId(one.origin)) == joined);
        let has_gained = origin.is_some() && scoping.as_ref().is_some_and(|it| it.gained.is_some());
        let gaining = if has_gained && catalog::copied_events(stream)?.is_none() { scoping.take() } else { None };
        Ok(Declarations {
            layouts,
            configurations,
            definers,
            lineage,
            origin,
            options,
            schema,
            number,
            confirmations,
            scoping,
            needs_scopes: needs_scopes && gaining.is_none(),
            gaining,
            switched,
        })
    }

    /// Returns the scopes that the table has, or is about to switch to.
    pub fn declared_scoping(&self) -> Option<&Scoping> {
        self.scoping.as_ref().or(self.gaining.as_ref())
    }

    /// Returns None unless the table has gained scopes, and has switched to them.
    pub fn gained(&self) -> Option<&Gained> {
        self.scoping.as_ref()?.gained.as_ref()
    }

    /// Tells all sites of this site's table.
    pub fn declare_layout(&self, stream: &str, mut layout: Layout) -> Result<()> {
        layout.columns.extend(self.scoping.as_ref().map(|_| (SCOPES_MARK.to_owned(), SCOPES_MARK.to_owned())));
        catalog::define_for_table(TABLE_TRACKED, stream, &layout)
    }

    /// Returns the layouts of the sites that share an origin, in total order.
    pub fn layouts(&self, origin: Option<SiteId>) -> impl DoubleEndedIterator<Item = &(SiteId, Layout)> {
        self.layouts.iter().filter(move |(site, _)| self.lineage.origin_of(site) == origin)
    }

    /// Returns the layouts of the sites that share this site's origin.
    pub fn shared_layouts(&self) -> Layouts<'_> {
        self.layouts_of(self.origin)
    }

    pub fn layouts_of(&self, origin: Option<SiteId>) -> Layouts<'_> {
        Layouts(self.layouts(origin).map(|(site, layout)| (*site, layout)).collect())
    }

    /// Returns this site's last layout.
    pub fn own_layout(&self) -> Result<Option<&Layout>> {
        let own = own_sites()?;
        Ok(self.layouts(self.origin).rfind(|(site, _)| own.contains(site)).map(|(_, layout)| layout))
    }

    /// Returns the number of choices that have excluded a property.
    pub fn exclusions(&self, property: &str) -> usize {
        let own = self.configurations.iter().filter(|(counts, one)| *counts && Some(SiteId(one.origin)) == self.origin);
        own.filter(|(_, one)| one.choices.exclude.iter().any(|other| other == property)).count()
    }

    /// Returns the last layout of each other site that shares this origin.
    pub fn layouts_of_others(&self, origin: Option<SiteId>) -> Result<BTreeMap<SiteId, &Layout>> {
        let own = own_sites()?;
        Ok(self.layouts(origin).filter(|(site, _)| !own.contains(site)).map(|(site, layout)| (*site, layout)).collect())
    }

    /// Returns true if other sites have the table, or may have joined it unknown to this one.
    pub fn is_shared(&self) -> Result<bool> {
        Ok(self.origin.is_some() && (catalog::has_peered()? || !self.layouts_of_others(self.origin)?.is_empty()))
    }

    /// Returns the origins of all sites, the earliest first.
    pub fn origins(&self) -> impl Iterator<Item = SiteId> {
        self.layouts.iter().filter_map(|(site, _)| self.lineage.origin_of(site))
    }

    /// Returns the sites whose tables have another origin than this site's.
    pub fn sites_apart(&self) -> impl Iterator<Item = SiteId> {
        self.layouts.iter().map(|(site, _)| *site).filter(|site| self.is_apart(site))
    }

    /// Returns true if a site's table has another origin than this site's.
    pub fn is_apart(&self, site: &SiteId) -> bool {
        self.lineage.origin_of(site).is_some_and(|origin| Some(origin) != self.origin)
    }

    /// Returns true if some site has, or had, a column with this property.
    pub fn knows(&self, property: &str) -> bool {
        self.layouts.iter().any(|(_, layout)| layout.has(property))
    }

    /// Returns the choices that hold here.
    pub fn choices(&self) -> Choices {
        self.last_choices(self.origin, false)
    }

    /// Returns the last choices for a table of this origin; with `of_anybody` also of sites that may not define here.
    pub fn last_choices(&self, origin: Option<SiteId>, of_anybody: bool) -> Choices {
        let counts = |(is_trusted, one): &&(bool, Configuration)| {
            (*is_trusted || of_anybody) && Some(SiteId(one.origin)) == origin
        };
        self.configurations.iter().rfind(counts).map(|(_, one)| one.choices.clone()).unwrap_or_default()
    }

    /// Returns the properties that any site has ever summed.
    pub fn ever_summed(&self) -> Vec<String> {
        self.configurations.iter().flat_map(|(_, one)| one.choices.sum.clone()).collect()
    }
}

/// Sets the choices for all sites whose table has this origin.
pub fn declare_choices(stream: &str, origin: SiteId, choices: Choices) -> Result<()> {
    catalog::define_for_table(TABLE_CONFIGURED, stream, &Configuration { origin: origin.0, choices })
}

#[derive(Serialize, Deserialize)]
struct Renamed {
    stream: String,
}

/// Tells sites that join later which stream a table of this name has.
pub fn declare_name(stream: &str, name: &str) -> Result<()> {
    catalog::define_for_table(TABLE_RENAMED, name, &Renamed { stream: stream.to_owned() })
}

/// Returns the stream of the table that was last renamed to this name, unless a table here has it. Else the name.
pub fn stream_for(name: String) -> Result<String> {
    match catalog::table_definitions(&name, &[TABLE_RENAMED])?.last().and_then(|last| last.data()) {
        Some(Renamed { stream }) if catalog::table_tracked_by(&stream)?.is_none() => Ok(stream),
        _ => Ok(name),
    }
}

/// Returns true if this site has tracked a table only after the backup from which it was restored. Whatever table has
/// that name now has never had the rows of the history.
pub fn has_come_back(stream: &str) -> Result<bool> {
    // Tracking leaves notes and an index. Earlier versions have left only one of them, or declared no types.
    let history = stream::table_by_name(stream)?.map(stream::of_table).transpose()?.flatten();
    Ok(history.is_none_or(|history| history.by_key_but_updates.is_none())
        && Declarations::read(stream)?.own_layout()?.is_some_and(|layout| !layout.types.is_empty())
        && catalog::Feature::ColumnNotes.is_installed()
        && catalog::column_bases(stream)?.is_empty())
}
