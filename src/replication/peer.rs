//! SQL functions that add, alter, drop and pause peers, and that grant roles access as peers.

use crate::catalog::{self, Grant, Peer};
use crate::error::{Error, Result, state};
use crate::log::consumer::interval_ms;
use crate::log::stamp;
use crate::pg::boundary;
use crate::pg::call::Call;
use crate::replication::keyring;
use crate::replication::rights;
use crate::replication::url;
use crate::sql_function;
use crate::state::transaction;
use gundb_core::limits::is_name;
use gundb_core::report::EXPECTED_MS;
use gundb_core::sync::filter::Filter;
use gundb_trust::Expected;

/// Maximum bytes of a peer's options as text.
const OPTIONS_BYTES_MAX: usize = 64 * 1024;

/// Maximum bundle size in bytes before compression. Larger ones are sent in parts, so a higher limit would only buffer
/// more.
const BUNDLE_BYTES: u64 = 1024 * 1024;

/// Maximum of options in seconds: a year.
const SECONDS: i64 = 366 * 24 * 3_600;

/// Options of a peer with their ranges. The last three are for `gundb run`, for peers that are reached by courier.
const OPTIONS: [(&str, i64, i64); 6] = [
    ("bundle_bytes", 64 * 1024, BUNDLE_BYTES as i64),
    ("compression", 0, 19),
    ("gather", 0, gundb_replication::session::GATHER_SECONDS_MAX as i64),
    ("interval", 1, SECONDS),
    ("timeout", 1, SECONDS),
    ("resend", 1, SECONDS),
];

/// The option with the key that a peer must have.
const KEY: &str = "key";

/// Options of a peer that the server uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Options {
    /// Maximum bytes of events in a bundle, before compression.
    pub bundle_bytes: u64,
    /// Compression level of zstd; 0 disables compression.
    pub compression: i32,
    /// Pause after a small bundle.
    pub gather_ms: u64,
    pub key: Option<Expected>,
}

impl Default for Options {
    fn default() -> Options {
        Options { bundle_bytes: BUNDLE_BYTES, compression: 1, gather_ms: 0, key: None }
    }
}

impl Options {
    /// Parses the stored options of a peer.
    pub fn parse(text: &str) -> Result<Options> {
        let malformed = |why: String| Error::new(state::INVALID_PARAMETER, why);
        let document: serde_json::Value =
            serde_json::from_str(text).map_err(|why| malformed(format!("cannot parse the peer's options: {why}")))?;
        let Some(object) = document.as_object() else {
            return Err(malformed("a peer's options must be a JSON object".to_owned()).into());
        };
        let mut options = Options::default();
        for (name, value) in object {
            if name == KEY {
                options.key = (!value.is_null()).then(|| value.as_str().unwrap_or_default().parse()).transpose()?;
                continue;
            }
            let Some((_, least, greatest)) = OPTIONS.iter().find(|(known, ..)| known == name) else {
                let shown: String = name.chars().take(60).collect();
                let error = malformed(format!("unknown peer option \"{shown}\""));
                let names = [&OPTIONS.map(|(name, ..)| name)[..], &[KEY]].concat();
                return Err(match gundb_core::suggest::similar(name, names.iter().copied()) {
                    Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
                    None => error.hint(format!("Valid options are {}.", names.join(", "))),
                }
                .into());
            };
            let number = value.as_i64().filter(|number| (least..=greatest).contains(&number));
            let number = number.ok_or_else(|| {
                malformed(format!("option \"{name}\" must be a whole number from {least} to {greatest}"))
            })?;
            match name.as_str() {
                "bundle_bytes" => options.bundle_bytes = number as u64,
                "compression" => options.compression = number as i32,
                "gather" => options.gather_ms = number as u64 * 1_000,
                _ => {}
            }
        }
        Ok(options)
    }
}

pub fn check_name(name: &str) -> Result<()> {
    if is_name(name) {
        return Ok(());
    }
    let shown: String = name.chars().take(100).collect();
    Err(Error::new(state::INVALID_NAME, format!("invalid peer name \"{shown}\""))
        .hint("A peer's name has 1 to 63 bytes, contains no control characters and no /, and is not a uuid.")
        .into())
}

/// Reads an argument with stream patterns.
pub fn patterns(call: Call, i: usize, name: &str) -> Result<Option<Vec<String>>> {
    let Some(patterns) = call.text_array(i)? else { return Ok(None) };
    Filter::parse(&patterns).map_err(|why| {
        Error::new(state::INVALID_PARAMETER, format!("invalid stream patterns in \"{name}\"")).because(why).hint(
            "For example '{*, !audit*}': * stands for any text, a leading ! excludes streams, and the last matching \
             pattern decides.",
        )
    })?;
    Ok(Some(patterns))
}

pub fn accepts_any(call: Call, i: usize) -> Result<Option<bool>> {
    match call.text(i) {
        None => Ok(None),
        Some("any") => Ok(Some(true)),
        Some("own") => Ok(Some(false)),
        Some(other) => {
            let shown: String = other.chars().take(60).collect();
            Err(Error::new(state::INVALID_PARAMETER, format!("invalid value for \"accept\": \"{shown}\""))
                .hint(
                    "Use 'any' to accept all events that the peer sends, or 'own' to accept only events that it wrote \
                     itself.",
                )
                .into())
        }
    }
}

fn options(call: Call, i: usize) -> Result<Option<String>> {
    let Some(bytes) = call.bytes(i) else { return Ok(None) };
    let text = stamp::canonical(bytes, OPTIONS_BYTES_MAX)?;
    Options::parse(&text)?;
    Ok(Some(text))
}

/// Returns a peer's options, or none, with this key.
pub fn with_key(peer: Option<&Peer>, key: Expected) -> String {
    let mut options = object(peer.map_or("{}", |peer| &peer.options));
    options.insert(KEY.to_owned(), key.to_string().into());
    serde_json::Value::from(options).to_string()
}

/// Returns new options with the key of the old ones, unless they have a key, or null for it. Without its key, the
/// parcels of a peer might go in clear.
fn keeping_key(new: &str, old: &str) -> String {
    let mut options = object(new);
    if let Some(key) = object(old).remove(KEY) {
        options.entry(KEY).or_insert(key);
    }
    options.retain(|_, value| !value.is_null());
    serde_json::Value::from(options).to_string()
}

fn object(options: &str) -> serde_json::Map<String, serde_json::Value> {
    serde_json::from_str(options).unwrap_or_default()
}

/// Adds a peer, or replaces its configuration.
pub fn put(peer: &Peer) -> Result<()> {
    let before = catalog::find_peer(&peer.name)?;
    if !catalog::insert_peer(peer)? {
        catalog::update_peer(peer)?;
    }
    rights::record_peer(before.as_ref(), peer)
}

/// Prepares for other sites. The first events are definitions, which need their table.
pub fn begin_peering() -> Result<()> {
    catalog::begin_peering()?;
    catalog::ensure_system_table()?;
    transaction::with(|t| (t.peers_changed, t.needs_key) = (true, true));
    Ok(())
}

/// Returns the peer of this name, or an error with a hint at the probable mistake.
pub fn named(name: &str) -> Result<Peer> {
    if let Some(peer) = catalog::find_peer(name)? {
        return Ok(peer);
    }
    if let Some(site) = catalog::inbound_peers(name)?.first() {
        let what =
            format!("this site does not connect to peer \"{name}\", which connects to it as role \"{}\"", site.role);
        return Err(Error::new(state::UNDEFINED_OBJECT, what)
            .hint(
                "Run the command at that site, which exchanges events in both directions. gundb.peer_status lists both \
                 kinds of peers.",
            )
            .into());
    }
    let known = catalog::peers()?;
    let shown: String = name.chars().take(100).collect();
    let error = Error::new(state::UNDEFINED_OBJECT, format!("peer \"{shown}\" does not exist"));
    Err(match gundb_core::suggest::similar(name, known.iter().map(|peer| peer.name.as_str())) {
        Some(similar) => error.hint(format!("Did you mean \"{similar}\"?")),
        None => error.hint(
            "Add it with SELECT gundb.add_peer('name', 'postgres://user@host/database'); A site that connects to \
             this one appears here once it has connected.",
        ),
    }
    .into())
}

/// Error for an action that requires a peer that is not paused.
pub fn is_paused(name: &str) -> Error {
    Error::new(state::WRONG_STATE, format!("peer \"{name}\" is paused"))
        .hint("To resume it: SELECT gundb.resume_peer('name');")
}

/// Makes the worker and all sessions reload the peers after this transaction commits.
fn changed() {
    transaction::with(|t| t.peers_changed = true);
}

/// Pauses a peer and records the reason.
pub fn pause(name: &str, reason: &str) -> Result<()> {
    catalog::set_paused(name, Some(reason))?;
    changed();
    Ok(())
}

sql_function! {
    /// `add_peer(name, url, push, pull, accept, options)`
    fn gundb_add_peer(call) {
        let name = call.required(call.text(0), "name")?;
        check_name(name)?;
        let url = call.required(call.text(1), "url")?;
        url::check(url)?;
        let peer = Peer {
            name: name.to_owned(),
            url: url.to_owned(),
            push: call.required(patterns(call, 2, "push")?, "push")?,
            pull: call.required(patterns(call, 3, "pull")?, "pull")?,
            accepts_any: call.required(accepts_any(call, 4)?, "accept")?,
            options: call.required(options(call, 5)?, "options")?,
            is_paused: false,
        };
        if !catalog::insert_peer(&peer)? {
            return Err(Error::new(state::DUPLICATE_OBJECT, format!("peer \"{name}\" already exists"))
                .hint("To change it: SELECT gundb.alter_peer('name', ...);")
                .into());
        }
        // A row that was deleted from gundb.peer by hand leaves its password behind.
        catalog::set_peer_secret(name, None)?;
        begin_peering()?;
        rights::record_peer(None, &peer)?;
        if let Some(terms) = terms_of(name)? {
            rights::warn_if_widened(name, &terms.pull, &peer.push)?;
        }
        Ok(call.void())
    }
}

sql_function! {
    /// `alter_peer(name, url, push, pull, accept, options)`
    fn gundb_alter_peer(call) {
        let before = named(call.required(call.text(0), "name")?)?;
        if let Some(url) = call.text(1) {
            url::check(url)?;
        }
        let peer = Peer {
            url: call.text(1).map_or(before.url, str::to_owned),
            push: patterns(call, 2, "push")?.unwrap_or(before.push),
            pull: patterns(call, 3, "pull")?.unwrap_or(before.pull),
            accepts_any: accepts_any(call, 4)?.unwrap_or(before.accepts_any),
            options: options(call, 5)?.map(|new| keeping_key(&new, &before.options)).unwrap_or(before.options),
            ..before
        };
        put(&peer)?;
        changed();
        Ok(call.void())
    }
}

sql_function! {
    /// `drop_peer(name)`
    fn gundb_drop_peer(call) {
        let name = call.required(call.text(0), "name")?;
        let was_expected = catalog::delete_expected_contact(name)?;
        if catalog::find_peer(name)?.is_none() {
            // A peer that connects to this site has no row in gundb.peer, only a recorded status.
            let sites = catalog::inbound_peers(name)?;
            let mut forgotten = was_expected && sites.is_empty();
            for site in sites {
                forgotten |= catalog::delete_state_if_disconnected(&site)?;
            }
            if forgotten {
                return Ok(call.void());
            }
        }
        let peer = named(name)?;
        catalog::delete_peer(&peer.name)?;
        if catalog::Feature::Keys.is_installed() {
            keyring::apply(vec![gundb_trust::reset_peer(&peer.name)])?;
        }
        changed();
        Ok(call.void())
    }
}

sql_function! {
    /// `pause_peer(name, reason)`
    fn gundb_pause_peer(call) {
        let peer = named(call.required(call.text(0), "name")?)?;
        pause(&peer.name, call.text(1).unwrap_or("paused manually"))?;
        Ok(call.void())
    }
}

sql_function! {
    /// `resume_peer(name)`
    fn gundb_resume_peer(call) {
        let name = call.required(call.text(0), "name")?;
        if catalog::find_peer(name)?.is_none() {
            let mut resumed = false;
            for site in catalog::inbound_peers(name)? {
                resumed |= catalog::resume_inbound_peer(&site)?;
            }
            if resumed {
                return Ok(call.void());
            }
        }
        let peer = named(name)?;
        catalog::set_paused(&peer.name, None)?;
        changed();
        Ok(call.void())
    }
}

sql_function! {
    /// `expect_contact(name, within)`
    fn gundb_expect_contact(call) {
        let name = call.required(call.text(0), "name")?;
        let within_ms = call.arg(1).map(|within| interval_ms(Some(within), "within")).transpose()?.map(i64::unsigned_abs);
        if within_ms.is_some_and(|ms| !EXPECTED_MS.contains(&ms)) {
            return Err(Error::new(state::INVALID_PARAMETER, "within must be from 1 second to 100 years").into());
        }
        let was_expected = within_ms.is_none() && catalog::delete_expected_contact(name)?;
        // A site that connects is also found by its UUID, but intervals go by names.
        let connects = is_name(name) && !catalog::inbound_peers(name)?.is_empty();
        if !was_expected && !connects && !catalog::is_invited(name)? {
            check_name(name)?;
            named(name)?;
        }
        within_ms.map(|ms| catalog::set_expected_contact(name, ms)).transpose()?;
        changed();
        Ok(call.void())
    }
}

sql_function! {
    /// `set_peer_secret(name, secret)`
    fn gundb_set_peer_secret(call) {
        catalog::conceal_statement(c"SELECT gundb.set_peer_secret(...)");
        let peer = named(call.required(call.text(0), "name")?)?;
        let secret = call.text(1);
        if secret == Some("") {
            return Err(Error::new(state::INVALID_PARAMETER, "the password cannot be empty")
                .hint("Pass NULL to remove the stored password.")
                .into());
        }
        catalog::set_peer_secret(&peer.name, secret)?;
        changed();
        Ok(call.void())
    }
}

sql_function! {
    /// `encrypt_secrets()`, which exists only during the update to 0.4.0.
    fn gundb_encrypt_secrets(call) { catalog::encrypt_secrets().map(|()| call.void()) }
}

sql_function! {
    /// `grant_peer(role, push, pull, accept)`
    fn gundb_grant_peer(call) {
        let role = call.required(call.c_string(0), "role")?;
        let former = catalog::grant_of(catalog::role_of(role)?)?;
        let grant = Grant {
            push: call.required(patterns(call, 1, "push")?, "push")?,
            pull: call.required(patterns(call, 2, "pull")?, "pull")?,
            accepts_any: call.required(accepts_any(call, 3)?, "accept")?,
        };
        refuse_accidental_scopes(role, former.as_ref(), &grant)?;
        warn_of_lost_relay(role, former.as_ref(), &grant)?;
        warn_if_wider(role, former.clone(), &grant)?;
        catalog::set_grant(role, &grant)?;
        begin_peering()?;
        rights::record_grant(role, former.as_ref(), Some(&grant))?;
        Ok(call.void())
    }
}

/// Returns the present terms of the site for which an invitation has made a role.
fn invited_terms(role: &str) -> Result<Option<gundb_trust::Terms>> {
    let Some(name) = role.strip_prefix("gundb_") else { return Ok(None) };
    if !catalog::Feature::Keys.is_installed() || catalog::invitation_for(name)?.is_some_and(|code| code.role.is_none())
    {
        return Ok(None);
    }
    terms_of(name)
}

/// Returns the present terms of an invited site.
fn terms_of(name: &str) -> Result<Option<gundb_trust::Terms>> {
    if !catalog::Feature::Keys.is_installed() {
        return Ok(None);
    }
    keyring::read(|keys| gundb_trust::rights::change_invited(keys, name, |_| ())).map(|(terms, _)| terms)
}

/// Raises an error if a grant makes a site a relay, and by the defaults of `push` and `pull` gives it all scopes.
fn refuse_accidental_scopes(role: &str, former: Option<&Grant>, new: &Grant) -> Result<()> {
    let Some(old) = former.cloned().or(invited_terms(role)?.map(|terms| terms.rights())) else { return Ok(()) };
    let (tables, pull) = (catalog::scoped_tables(None)?, Filter::parse(&old.pull).unwrap_or_default());
    let is_default = new.push == ["*"] && new.pull == ["*"];
    if !is_default || !new.accepts_any || old.accepts_any || tables.iter().all(|(_, group)| pull.matches_group(group)) {
        return Ok(());
    }
    let array = |patterns: &[String]| Vec::from_iter(patterns.iter().map(|it| catalog::quote_literal(it))).join(", ");
    let hint = format!(
        "To keep its scopes: SELECT gundb.grant_peer({}, ARRAY[{}]::text[], ARRAY[{}]::text[], 'any'); After that, this \
         call gives it all.",
        catalog::quote_literal(role),
        array(&old.push),
        array(&old.pull)
    );
    let message = format!("role \"{role}\" would get all scopes, since push and pull default to all streams");
    Err(Error::new(state::WRONG_STATE, message).hint(hint).into())
}

/// Warns if a grant changes the streams of a relay, and by the default of `accept` also stops its relaying.
fn warn_of_lost_relay(role: &str, former: Option<&Grant>, new: &Grant) -> Result<()> {
    let code = invited_terms(role)?.map(|terms| terms.rights());
    let is_lost = |old: &Grant| old.accepts_any && !new.accepts_any && (&old.push, &old.pull) != (&new.push, &new.pull);
    if !former.or(code.as_ref()).is_some_and(is_lost) {
        return Ok(());
    }
    let message = format!("role \"{role}\" can no longer send the events of other sites");
    boundary::warning_with_hint(message, "If it is a relay, call gundb.grant_peer again with accept => 'any'.")
}

/// Warns of each right that a grant gives to the role of an invitation beyond those that the role has now.
fn warn_if_wider(role: &str, former: Option<Grant>, new: &Grant) -> Result<()> {
    let Some(code) = invited_terms(role)? else { return Ok(()) };
    let former = former.unwrap_or(code.rights());
    let wider = |verb: &str, old: &[String], new: &[String]| {
        let only_loses = old.iter().filter(|pattern| pattern.starts_with('!') || new.contains(pattern)).eq(new);
        let is_within = only_loses || Filter::parse(new).ok()?.is_within(&Filter::parse(old).ok()?);
        (!is_within).then(|| format!("{verb} {{{}}}, not only {{{}}}", new.join(","), old.join(",")))
    };
    let relays = (new.accepts_any && !former.accepts_any).then(|| "send the events of other sites".to_owned());
    for right in
        [wider("push", &former.push, &new.push), wider("pull", &former.pull, &new.pull), relays].iter().flatten()
    {
        let hint =
            "A grant replaces all terms of the invitation. To keep a limit, call gundb.grant_peer again with it.";
        boundary::warning_with_hint(format!("site \"{}\" may now {right}", code.name), hint)?;
    }
    Ok(())
}

const INVITED: &str = "An invited site needs no grant. To shut it out: SELECT gundb.revoke_site('name');";

sql_function! {
    /// `revoke_peer(role)`
    fn gundb_revoke_peer(call) {
        let name = call.required(call.c_string(0), "role")?;
        let former = catalog::grants()?.into_iter().find_map(|(role, grant)| (role == name).then_some(grant));
        if !catalog::delete_grant(name)? {
            catalog::role_of(name)?;
            let error = Error::new(state::UNDEFINED_OBJECT, format!("role \"{name}\" is not allowed to connect as a peer"));
            return Err(if catalog::has_invited()? { error.hint(INVITED) } else { error }.into());
        }
        rights::record_grant(name, former.as_ref(), None)?;
        if let Some((terms, former)) = invited_terms(name)?.zip(former) {
            rights::warn_if_widened(&terms.name, &former.pull, &terms.pull)?;
        }
        if catalog::has_invited()? {
            boundary::notice_with_hint("invited sites can still connect as this role, on the terms of their invitations", INVITED)?;
        }
        changed();
        Ok(call.void())
    }
}
