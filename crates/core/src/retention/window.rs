//! The holes that a site takes from its peers. Its hello names them.
//!
//! Invariant: a site takes a hole only if its owner has given the events up, or if they are older than the site keeps
//! them and no consumer or kept view
//! would read them. Only its keeper makes holes for it, and only if that has no keeper itself.

use super::group::{covers, group_of, is_group};
use super::setting::{stamp, window_at};
use super::{RetainedLog, Setting, Settings};
use crate::Hlc;
use crate::hole::Cause;
use crate::sync::message::Hello;

/// Maximum bytes of the windows that are read. A site with more is sent no holes.
const WINDOWS_BYTES_MAX: usize = 1 << 20;

/// A site's setting as far as it allows holes.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Window(pub Setting);

/// The holes that one site may send another in a stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HoleLimits {
    /// The receiver takes a hole whose anchor is older than this.
    pub taken_before: Hlc,
    /// The sender leaves out the events before this stamp, although it holds them.
    pub skipped_before: Option<Hlc>,
}

impl Window {
    /// Returns the windows of this site.
    pub fn all<L: RetainedLog>(log: &L) -> Result<Vec<Window>, L::Error> {
        let mut windows = Vec::new();
        let settings = Settings::read(log)?;
        let has_groups = settings.stated_here().any(|one| is_group(&one.stream));
        // The first events of a scope may follow a hole.
        let declared = if has_groups { log.declared_streams()? } else { Vec::new() };
        let kept = if settings.own().next().is_none() { Vec::new() } else { log.kept_states()? };
        for mut setting in settings.stated_here().cloned().chain(settings.inherited_by(&declared)) {
            let is_kept = kept.iter().any(|kept| kept.stream == setting.stream);
            if is_kept || !log.consumers(&setting.stream)?.is_empty() {
                setting.keep_ms = None;
            }
            let matters = setting.keep_ms.is_some() || setting.keeper.is_some() || setting.gaps_before.is_some();
            let is_exception = group_of(&setting.stream).is_some_and(|group| settings.of(&group).keep_ms.is_some());
            windows.extend((matters || is_exception).then_some(Window(setting)));
        }
        Ok(windows)
    }

    /// Returns the bytes for a hello. The window of a group stands for the equal ones of its scopes.
    pub fn encode(windows: &[Window]) -> Vec<u8> {
        let groups = Vec::from_iter(windows.iter().filter(|Window(one)| is_group(&one.stream)));
        let is_implied =
            |window: &Window| groups.iter().any(|group| group.of_scope(&window.0.stream).as_ref() == Some(window));
        let windows = Vec::from_iter(windows.iter().filter(|window| !is_implied(window)));
        if windows.is_empty() { Vec::new() } else { serde_json::to_vec(&windows).unwrap_or_default() }
    }

    /// Returns the window of a stream, if this is the window of its group.
    pub fn of_scope(&self, stream: &str) -> Option<Window> {
        let Window(group) = self;
        (group.stream != stream && covers(&group.stream, stream))
            .then(|| Window(Setting { stream: stream.to_owned(), ..group.clone() }))
    }

    /// Returns the windows that a hello names.
    pub fn of_hello(hello: &Hello) -> Vec<Window> {
        match hello.windows.len() {
            1..=WINDOWS_BYTES_MAX => serde_json::from_slice(&hello.windows).unwrap_or_default(),
            _ => Vec::new(),
        }
    }

    /// Returns the cause under which this site notes a peer's hole, given the stamp of its anchor.
    pub fn cause(&self, anchor: Hlc, now_ms: u64) -> Cause {
        match anchor {
            _ if Some(anchor) < self.old_before(now_ms) => Cause::Retention,
            _ if Some(anchor) < self.0.gaps_before => Cause::Accepted,
            _ => Cause::Missing,
        }
    }

    /// Returns the limits for the sender with the hello `mine`, if this window is in the hello `theirs`. Ages count by
    /// the clock that is behind.
    pub fn limits(&self, mine: &Hello, theirs: &Hello) -> HoleLimits {
        let (Window(setting), now_ms) = (self, mine.now_ms.min(theirs.now_ms));
        let keeper = setting.keeper.as_ref();
        let is_keeper =
            keeper.is_some_and(|keeper| keeper.site.map_or(keeper.name == mine.name, |site| site == mine.site));
        // The hole could reach the sender's own keeper, which would then acknowledge events that only the sender holds.
        let overlaps = |name: &str| covers(name, &setting.stream) || covers(&setting.stream, name);
        let has_keeper = Window::of_hello(mine).iter().any(|Window(own)| overlaps(&own.stream) && own.keeper.is_some());
        HoleLimits {
            taken_before: self.old_before(now_ms).max(setting.gaps_before).unwrap_or(Hlc::MIN),
            skipped_before: setting
                .keep_ms
                .filter(|_| is_keeper && !has_keeper)
                .map(|keep_ms| window_at(now_ms, keep_ms)),
        }
    }

    fn old_before(&self, now_ms: u64) -> Option<Hlc> {
        self.0.keep_ms.map(|keep_ms| stamp(now_ms.saturating_sub(keep_ms)))
    }
}
