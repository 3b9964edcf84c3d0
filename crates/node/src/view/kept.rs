//! The rows that dropped events have left to a view. [`gundb_site::kept`] has the procedures.

use gundb_core::fold::KeptRow;
use gundb_core::health::Tool;
use gundb_site::kept::{Kept, KeptError, LocalView, Page, Unfolded};

use crate::error::{Error, Kind, Result};
use crate::store::reader::{Reader, kept_entries};
use crate::view::View;

impl From<KeptError> for Error {
    fn from(error: KeptError) -> Error {
        let kind = match error {
            KeptError::Damaged(_) => return Error::damaged(error),
            KeptError::Unfit(..) => Kind::Invalid,
            KeptError::NoRow(_) | KeptError::NoProblem(..) => Kind::NotFound,
            _ => Kind::Conflict,
        };
        Error::new(kind, error.to_string()).hint(error.hint(Tool::Shell))
    }
}

/// Returns the events that a view has left out. No row is refused or deferred here.
pub(crate) fn unfolded(reader: &impl Reader, view: &View) -> Result<Unfolded> {
    let mut unfolded = Unfolded::default();
    for (place, _) in reader.all_left_out(view.group)? {
        unfolded.left_out.extend(reader.event(place)?.map(|event| event.dot));
    }
    Ok(unfolded)
}

impl View {
    pub(crate) fn kept(&self) -> Option<Kept<'_>> {
        Kept::of(&self.parsed, &self.input)
    }

    /// Returns what dropped events gave to an encoded key.
    pub(super) fn kept_row(&self, reader: &impl Reader, key: &[u8]) -> Result<Option<KeptRow>> {
        self.kept().map_or(Ok(None), |kept| kept.row(kept_entries(reader), key))
    }

    /// Returns the next encoded keys that have a kept row; none after the last.
    pub(super) fn kept_keys(&self, reader: &impl Reader, page: &mut Page) -> Result<Vec<Vec<u8>>> {
        self.kept().map_or(Ok(Vec::new()), |kept| kept.keys(kept_entries(reader), page))
    }

    /// Fails if the view has kept state that does not fit another definition, or being dropped.
    pub(super) fn refuse_kept(&self, wanted: Option<&super::Definition>) -> Result<()> {
        let fits = self.kept().is_none() || wanted.is_some_and(|wanted| wanted.is_same(&self.definition));
        if fits { Ok(()) } else { Err(KeptError::InUse(self.name.clone()).into()) }
    }

    /// Returns the view as the shared procedures take it.
    pub(crate) fn local(&self) -> LocalView {
        LocalView {
            name: self.name.clone(),
            stream: self.definition.stream.clone(),
            view: self.parsed.clone(),
            rules: self.definition.filter.clone(),
            input: self.input.clone(),
        }
    }
}
