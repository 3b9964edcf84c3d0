//! The entries of the navigation. Each page belongs to one.

use gundb_core::health::Check;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Section {
    Sites,
    Pending,
    Streams,
    Tables,
    Conflicts,
    Consumers,
    Forgetting,
    Devices,
}

impl Section {
    pub const ALL: [Section; 8] = {
        use Section::{Conflicts, Consumers, Devices, Forgetting, Pending, Sites, Streams, Tables};
        [Sites, Pending, Streams, Tables, Conflicts, Consumers, Forgetting, Devices]
    };

    /// Returns the section whose page has the details of a health check.
    pub fn of_check(check: &str) -> Section {
        match Check::named(check) {
            Some(
                Check::Tables | Check::Migrations | Check::Conflicts | Check::SelfCheck | Check::Rebuild | Check::Views,
            ) => Section::Tables,
            Some(Check::Consumers) => Section::Consumers,
            Some(Check::Forgotten) => Section::Forgetting,
            Some(Check::Keys) => Section::Devices,
            Some(Check::Retention | Check::Disk) => Section::Streams,
            Some(Check::Pending) => Section::Pending,
            _ => Section::Sites,
        }
    }

    pub fn title(self) -> &'static str {
        ["Sites", "Pending", "Streams", "Tables", "Conflicts", "Consumers", "Forgetting", "Devices"][self as usize]
    }

    pub fn path(self) -> &'static str {
        ["/", "/pending", "/streams", "/tables", "/conflicts", "/consumers", "/forgetting", "/devices"][self as usize]
    }

    /// Returns the outline of its icon, as an SVG path in a square of 16.
    pub fn icon(self) -> &'static str {
        match self {
            Section::Sites => "M6 2h4v4H6zM1.5 10h4v4h-4zM10.5 10h4v4h-4zM8 6v2M3.5 10V8h9v2",
            Section::Pending => "M8 2a6 6 0 1 0 0 12A6 6 0 0 0 8 2zM8 5v3l2 1.5",
            Section::Streams => "M2 4h1M6 4h8M2 8h1M6 8h8M2 12h1M6 12h8",
            Section::Tables => "M2 3h12v10H2zM2 6.5h12M6.5 6.5V13",
            Section::Conflicts => "M8 14V9L3 3M8 9l5-6M3 6V3h3M13 6V3h-3",
            Section::Consumers => "M8 2v7M5 6l3 3 3-3M2 10v3h12v-3",
            Section::Forgetting => "M2.5 4h11M6 4V2h4v2M4 4l.5 10h7L12 4M7 7v4M9 7v4",
            Section::Devices => "M4 1.5h8v13H4zM7 12h2",
        }
    }
}
