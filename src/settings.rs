//! The settings `gundb.*`, documented in `docs/settings.md`.

use gundb_core::forget::FORGET_AFTER_MS;
use gundb_core::limits::CLOCK_LEAD_MAX_MS;
use gundb_core::tracked::scope::SCOPES_PLANNED_MAX;
use gundb_core::{Json, Limits, self_check};
use pgrx::guc::{GucContext, GucFlags, GucRegistry, GucSetting};
use pgrx::pg_sys;
use std::ffi::{CStr, CString, c_char, c_void};
use std::time::Duration;

static MAX_DATABASES: GucSetting<i32> = GucSetting::<i32>::new(64);
static MAX_EVENT_SIZE: GucSetting<i32> = GucSetting::<i32>::new(64 * 1024);
static MAX_TIME_DRIFT: GucSetting<i32> = GucSetting::<i32>::new((CLOCK_LEAD_MAX_MS / 1_000) as i32);
static FORGET_AFTER: GucSetting<i32> = GucSetting::<i32>::new((FORGET_AFTER_MS / 1_000) as i32);
static SELF_CHECK_INTERVAL: GucSetting<i32> = GucSetting::<i32>::new((self_check::INTERVAL_MS / 1_000) as i32);
static STAMP_ACTOR: GucSetting<bool> = GucSetting::<bool>::new(false);
static DIAL_PEERS: GucSetting<bool> = GucSetting::<bool>::new(true);
static REQUIRE_SIGNATURES: GucSetting<Switch> = GucSetting::<Switch>::new(Switch::Auto);
static RECONNECT_MAX: GucSetting<i32> = GucSetting::<i32>::new(60);
static AWAY: GucSetting<bool> = GucSetting::<bool>::new(false);
static SHARE_DDL: GucSetting<Switch> = GucSetting::<Switch>::new(Switch::Auto);
static RULE_TIMEOUT: GucSetting<i32> = GucSetting::<i32>::new(60_000);
static ROW_WAIT: GucSetting<i32> = GucSetting::<i32>::new(2_000);
static SCOPES_MAX: GucSetting<i32> = GucSetting::<i32>::new(SCOPES_PLANNED_MAX as i32);
static KEEP_ALIVE: GucSetting<i32> = GucSetting::<i32>::new(60);
static STREAM_SCHEMA: GucSetting<Option<CString>> = GucSetting::<Option<CString>>::new(Some(c"public"));

static STREAM_OWNER: GucSetting<Option<CString>> = GucSetting::<Option<CString>>::new(None);
static STANDBY_SLOTS: GucSetting<Option<CString>> = GucSetting::<Option<CString>>::new(None);
static ADDRESS: GucSetting<Option<CString>> = GucSetting::<Option<CString>>::new(None);
static CONTEXT: GucSetting<Option<CString>> = GucSetting::<Option<CString>>::new(None);

/// Values of a setting that is on, off or auto. Like PostgreSQL's settings of this kind, it takes true and false too.
#[derive(Clone, Copy, pgrx::PostgresGucEnum)]
enum Switch {
    #[name = c"auto"]
    Auto,
    #[name = c"on"]
    On,
    #[name = c"off"]
    Off,
    #[name = c"true"]
    #[hidden = true]
    True,
    #[name = c"false"]
    #[hidden = true]
    False,
}

impl Switch {
    fn chosen(self) -> Option<bool> {
        match self {
            Switch::Auto => None,
            Switch::On | Switch::True => Some(true),
            Switch::Off | Switch::False => Some(false),
        }
    }
}

/// Returns whether events of sites that sign need their signatures; None leaves that to the database.
pub fn require_signatures() -> Option<bool> {
    REQUIRE_SIGNATURES.get().chosen()
}

/// Returns whether DDL is recorded or local; with None it is local, and a follower refuses it.
pub fn share_ddl() -> Option<bool> {
    SHARE_DDL.get().chosen()
}

/// Maximum databases of the cluster that may use gundb.
pub fn max_databases() -> usize {
    MAX_DATABASES.get().max(1) as usize
}

/// Maximum bytes of an event's canonical text.
pub fn max_event_bytes() -> usize {
    MAX_EVENT_SIZE.get() as usize * 1024
}

/// Maximum time that a stamp may be ahead of the wall clock.
pub fn max_time_drift_ms() -> u64 {
    MAX_TIME_DRIFT.get() as u64 * 1_000
}

/// Time between the arrival of an order to forget and the destruction of the content.
pub fn forget_after_ms() -> u64 {
    FORGET_AFTER.get() as u64 * 1_000
}

/// Time between two walks of the self-check through a table or view.
pub fn self_check_interval_ms() -> u64 {
    SELF_CHECK_INTERVAL.get() as u64 * 1_000
}

/// Returns whether the session user is stored in `meta.actor`.
pub fn stamp_actor() -> bool {
    STAMP_ACTOR.get()
}

/// Schema for the tables of streams that come from peers.
pub fn stream_schema() -> String {
    STREAM_SCHEMA.get().map_or_else(|| "public".to_owned(), |schema| schema.to_string_lossy().into_owned())
}

/// URL by which devices reach this site, if one is set.
pub fn address() -> Option<String> {
    ADDRESS.get().map(|address| address.to_string_lossy().into_owned()).filter(|address| !address.is_empty())
}

/// Returns the replication slots of which one must have this site's events before they are sent. The list is empty for
/// `none`, and None if the setting is empty.
pub fn standby_slots() -> Option<Vec<CString>> {
    let text = STANDBY_SLOTS.get()?.to_string_lossy().to_lowercase();
    let names = Vec::from_iter(text.split(',').map(str::trim).filter(|name| !name.is_empty()));
    let slots = names.iter().filter(|name| **name != "none").filter_map(|name| CString::new(*name).ok());
    (!names.is_empty()).then(|| slots.collect())
}

/// Calls `f` with the JSON object that is added to the events of tracked tables, if one is set.
pub fn with_context<T>(f: impl FnOnce(Option<&str>) -> T) -> T {
    let context = CONTEXT.get();
    f(context.as_ref().and_then(|context| context.to_str().ok()).filter(|context| !context.is_empty()))
}

/// Returns whether the worker connects to peers.
pub fn dials_peers() -> bool {
    DIAL_PEERS.get()
}

/// Maximum pause between attempts to connect to a peer.
pub fn reconnect_max() -> Duration {
    Duration::from_secs(RECONNECT_MAX.get().max(1) as u64)
}

/// Time for which arriving changes wait for a lock on a tracked table or its rows.
pub fn row_wait() -> Duration {
    Duration::from_millis(ROW_WAIT.get().max(0) as u64)
}

/// Number of scopes in a group above which gundb warns.
pub fn scopes_max() -> u64 {
    SCOPES_MAX.get().unsigned_abs().into()
}

/// Returns whether rows may be changed away from their home.
pub fn is_away() -> bool {
    AWAY.get()
}

/// Maximum time for the query of a declared rule.
pub fn rule_timeout_ms() -> i32 {
    RULE_TIMEOUT.get()
}

/// Silence after which a session asks the peer for a sign of life; None disables this.
pub fn keep_alive() -> Option<Duration> {
    u64::try_from(KEEP_ALIVE.get()).ok().filter(|seconds| *seconds > 0).map(Duration::from_secs)
}

/// Accepts only a JSON object, or nothing.
unsafe extern "C-unwind" fn check_context(
    value: *mut *mut c_char,
    _extra: *mut *mut c_void,
    _source: pg_sys::GucSource::Type,
) -> bool {
    // SAFETY: PostgreSQL passes a NUL-terminated string or null, and frees the detail.
    unsafe {
        if (*value).is_null() || **value == 0 {
            return true;
        }
        let text = CStr::from_ptr(*value).to_str();
        let is_object = text.is_ok_and(|text| matches!(Json::parse(text, Limits::default()), Ok(Json::Object(_))));
        if !is_object {
            pg_sys::GUC_check_errdetail_string = pg_sys::pstrdup(c"It must be a JSON object.".as_ptr());
        }
        is_object
    }
}

/// Defines the settings.
pub fn register() {
    GucRegistry::define_int_guc(
        c"gundb.max_databases",
        c"Sets the maximum number of databases of this cluster that can use gundb.",
        c"Each database takes about a kilobyte of shared memory. A change takes effect at the next restart.",
        &MAX_DATABASES,
        1,
        10_000,
        GucContext::Postmaster,
        GucFlags::default(),
    );
    GucRegistry::define_int_guc(
        c"gundb.max_event_size",
        c"Sets the maximum size of an event: its key, data and meta as printed text.",
        c"A small jsonb value can have a long text. Larger events are refused with GD010.",
        &MAX_EVENT_SIZE,
        1,
        256 * 1024,
        GucContext::Suset,
        GucFlags::UNIT_KB,
    );
    GucRegistry::define_int_guc(
        c"gundb.forget_after",
        c"Sets the time between the arrival of an order to forget and the destruction of the content.",
        c"Until then the content is hidden, and gundb.restore_forgotten() can append it anew.",
        &FORGET_AFTER,
        0,
        i32::MAX,
        GucContext::Sighup,
        GucFlags::UNIT_S,
    );
    GucRegistry::define_int_guc(
        c"gundb.max_time_drift",
        c"Sets how far the time of another site's event may be ahead of this server's clock.",
        c"Events from further ahead wait in gundb.pending. gundb.health warns if this site's own events are further \
          ahead.",
        &MAX_TIME_DRIFT,
        1,
        365 * 24 * 3600,
        GucContext::Sighup,
        GucFlags::UNIT_S,
    );
    GucRegistry::define_int_guc(
        c"gundb.self_check_interval",
        c"Sets how often the worker compares the rows of each tracked table and view with their events.",
        c"gundb.health shows the result. gundb.self_check() does it at once.",
        &SELF_CHECK_INTERVAL,
        1,
        365 * 24 * 3600,
        GucContext::Sighup,
        GucFlags::UNIT_S,
    );
    GucRegistry::define_bool_guc(
        c"gundb.stamp_actor",
        c"Writes the session user into meta.actor of each event appended here.",
        c"A supplied meta.actor is replaced, so that it cannot be forged.",
        &STAMP_ACTOR,
        GucContext::Suset,
        GucFlags::default(),
    );
    GucRegistry::define_string_guc(
        c"gundb.stream_schema",
        c"Sets the schema in which tables are created for streams that come from peers.",
        c"The tables belong to gundb.stream_owner.",
        &STREAM_SCHEMA,
        GucContext::Suset,
        GucFlags::default(),
    );
    GucRegistry::define_string_guc(
        c"gundb.stream_owner",
        c"Sets the role that owns the tables of streams that come from peers, and so their shared views.",
        c"If it is not set, they belong to the extension's owner.",
        &STREAM_OWNER,
        GucContext::Suset,
        GucFlags::default(),
    );
    GucRegistry::define_string_guc(
        c"gundb.address",
        c"Sets the URL by which invited devices reach this site.",
        c"gundb.invite() puts it into codes, unless it is given another.",
        &ADDRESS,
        GucContext::Suset,
        GucFlags::default(),
    );
    // SAFETY: the hook has the signature that PostgreSQL expects.
    unsafe {
        GucRegistry::define_string_guc_with_hooks(
            c"gundb.context",
            c"Sets the meta of the events that changes to tracked tables become: a JSON object.",
            c"For example who made a change and why: SET LOCAL gundb.context = '{\"user\": \"alice\"}'.",
            &CONTEXT,
            GucContext::Userset,
            GucFlags::default(),
            Some(check_context),
            None,
            None,
        );
    }
    GucRegistry::define_bool_guc(
        c"gundb.dial_peers",
        c"Enables connections from this site to its peers.",
        c"If off, all sessions that this site started are ended. Peers can still connect to this site.",
        &DIAL_PEERS,
        GucContext::Sighup,
        GucFlags::default(),
    );
    GucRegistry::define_enum_guc(
        c"gundb.require_signatures",
        c"Refuses events of sites that sign if they come without their signatures.",
        c"auto follows the site that invited this one. Without one it is on, unless the database is older than 0.4.0.",
        &REQUIRE_SIGNATURES,
        GucContext::Sighup,
        GucFlags::default(),
    );
    GucRegistry::define_int_guc(
        c"gundb.reconnect_max",
        c"Sets the maximum delay before this site tries again to connect to a peer.",
        c"The delay begins at one second and doubles with each failure. Each delay is shortened at random, by at most \
          half.",
        &RECONNECT_MAX,
        1,
        24 * 3600,
        GucContext::Sighup,
        GucFlags::UNIT_S,
    );
    GucRegistry::define_int_guc(
        c"gundb.row_wait",
        c"Sets how long changes of other sites wait for a locked row of a tracked table.",
        c"After that the row is late: the rest of its transaction shows first. 0 waits for no row.",
        &ROW_WAIT,
        0,
        30_000,
        GucContext::Suset,
        GucFlags::UNIT_MS,
    );
    GucRegistry::define_int_guc(
        c"gundb.scopes_max",
        c"Sets the number of scopes in a group above which gundb warns.",
        c"No write is refused for it.",
        &SCOPES_MAX,
        1,
        i32::MAX,
        GucContext::Sighup,
        GucFlags::default(),
    );
    GucRegistry::define_int_guc(
        c"gundb.keep_alive",
        c"Sets how long a session with a peer may be idle before this site checks the connection; 0 disables the \
          check.",
        c"Applies to new sessions. A peer that has vanished is detected within 25 seconds of the check, or of any other \
          message.",
        &KEEP_ALIVE,
        0,
        24 * 3600,
        GucContext::Sighup,
        GucFlags::UNIT_S,
    );
    GucRegistry::define_string_guc(
        c"gundb.standby_slots",
        c"Lists the replication slots of the standbys that may be promoted.",
        c"This site's own events leave it only when one of these standbys has them. none says that no standby will be promoted.",
        &STANDBY_SLOTS,
        GucContext::Sighup,
        GucFlags::default(),
    );
    GucRegistry::define_bool_guc(
        c"gundb.away",
        c"Allows changes to rows of tracked tables whose home is another site.",
        c"Migrations of data need it, since no site is the home of all rows.",
        &AWAY,
        GucContext::Userset,
        GucFlags::default(),
    );
    GucRegistry::define_enum_guc(
        c"gundb.share_ddl",
        c"Records the DDL of clients, so that it runs at the sites that follow this one.",
        c"With off, DDL stays at this site. With auto it does too, but a follower refuses it.",
        &SHARE_DDL,
        GucContext::Userset,
        GucFlags::default(),
    );
    GucRegistry::define_int_guc(
        c"gundb.rule_timeout",
        c"Sets the maximum time for the query of a rule that is declared for a tracked table.",
        c"gundb.health names a rule that takes longer.",
        &RULE_TIMEOUT,
        1,
        24 * 3_600_000,
        GucContext::Sighup,
        GucFlags::UNIT_MS,
    );
    // Makes a misspelt gundb.… setting an error.
    // SAFETY: called from _PG_init, after all settings are defined.
    unsafe { pg_sys::MarkGUCPrefixReserved(c"gundb".as_ptr()) };
}
