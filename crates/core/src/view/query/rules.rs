//! Facts that are fixed when a view is defined, and travel with its query.
//!
//! Invariant: no site looks at its own settings or time zone database to compute a row.

use std::collections::{BTreeMap, BTreeSet};

use data_encoding::BASE64;
use jiff::Timestamp;
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};

/// Maximum time zones of a query.
pub(super) const ZONES_MAX: usize = 16;
/// Maximum bytes of a zone's file. The largest of the IANA database has 4 kB.
const FILE_BYTES_MAX: usize = 16 << 10;
/// End of the years in which the rules of a zone are compared: 2100. Databases differ in what they keep before 1970.
const COMPARED_UNTIL_SECONDS: i64 = 4_102_444_800;

/// The time zones of a query by their names. The empty name is that of the defining session's zone.
pub(super) type Zones = BTreeMap<String, TimeZone>;

/// Returns the TZif file (RFC 9636) of a time zone, if the site has it.
pub type ZoneFile<'a> = &'a dyn Fn(&str) -> Option<Vec<u8>>;

/// The settings of the site at which a view is defined.
pub struct Settings<'a> {
    /// The stream whose table the query names, if that is not the stream's name.
    pub stream: Option<String>,
    /// The session's time zone.
    pub zone: &'a str,
    /// The site's time zone database.
    pub zone_file: ZoneFile<'a>,
}

/// The rules of a query. Those of gundb 0.4 are the default.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Rules {
    /// See [`Settings::stream`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stream: Option<String>,
    /// The columns of the key in which NULL is a group.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub nullable: BTreeSet<String>,
    /// The time zone that counts where the query names none, if it needs one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The file of each zone, in Base64.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub files: BTreeMap<String, String>,
}

pub(super) fn is_utc(zone: &str) -> bool {
    ["UTC", "GMT", "Etc/UTC", "Etc/GMT"].iter().any(|name| zone.eq_ignore_ascii_case(name))
}

impl Rules {
    /// Adds a zone of [`Zones`], if the site has it.
    pub(super) fn add_zone(&mut self, name: &str, settings: &Settings<'_>) {
        let name = if name.is_empty() { self.zone.insert(settings.zone.to_owned()) } else { name };
        let file = if is_utc(name) { None } else { (settings.zone_file)(name) };
        self.files.extend(file.map(|file| (name.to_owned(), BASE64.encode(&file))));
    }

    /// Returns a zone of [`Zones`]. That of a session can also be an offset with rules, as POSIX writes them.
    pub(super) fn time_zone(&self, wanted: &str) -> Option<TimeZone> {
        let name = if wanted.is_empty() { self.zone.as_deref()? } else { wanted };
        match self.files.get(name) {
            _ if is_utc(name) => Some(TimeZone::UTC),
            Some(file) => of_file(&BASE64.decode(file.as_bytes()).ok()?),
            None => TimeZone::posix(name).ok().filter(|_| wanted.is_empty()),
        }
    }

    /// Returns the zones to which a database gives other offsets than these rules.
    pub fn outdated_zones(&self, zone_file: ZoneFile<'_>) -> Vec<&str> {
        let differs = |name: &str| {
            let zones = [self.time_zone(name)?, of_file(&zone_file(name)?)?];
            let changes = zones.iter().flat_map(|zone| {
                let times = zone.following(Timestamp::UNIX_EPOCH).map(|change| change.timestamp());
                times.take_while(|time| time.as_second() < COMPARED_UNTIL_SECONDS).take(FILE_BYTES_MAX)
            });
            let [own, other] = &zones;
            Some(changes.chain([Timestamp::UNIX_EPOCH]).any(|time| own.to_offset(time) != other.to_offset(time)))
        };
        self.files.keys().map(String::as_str).filter(|name| differs(name) == Some(true)).collect()
    }
}

fn of_file(file: &[u8]) -> Option<TimeZone> {
    (file.len() <= FILE_BYTES_MAX).then(|| TimeZone::tzif("zone", file).ok())?
}
