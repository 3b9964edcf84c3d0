//! Events from the rows of a CSV file.

use crate::command::append::import::Source;
use crate::command::append::mapping::Mapping;
use crate::command::append::records::{Record, Records};
use crate::error::{Error, Result};
use crate::store::New;
use std::io::BufRead;
use uuid::Uuid;

/// The events of a table's rows.
pub struct Rows {
    pub rows: Records<Box<dyn BufRead + Send>>,
    pub mapping: Mapping,
    pub notes: Vec<String>,
    pub row: Record,
}

impl Source for Rows {
    fn next(&mut self) -> Result<Option<(u64, New)>> {
        while self.rows.read(&mut self.row)? {
            // Skip empty rows, which spreadsheets save as bare separators, and repeated headers, which joined files
            // have.
            if self.row.is_empty() || self.mapping.is_header(&self.row) {
                continue;
            }
            let line = self.row.line;
            let event = self.mapping.event(&self.row);
            let event = event.map_err(|why| Error { message: format!("line {line}: {}", why.message), ..why })?;
            return Ok(Some((line, event)));
        }
        Ok(None)
    }

    fn notes(&mut self) -> Vec<String> {
        let mut notes = std::mem::take(&mut self.notes);
        notes.extend(self.mapping.notes());
        notes
    }

    fn respelt_ids(&mut self) -> Vec<(u64, Uuid)> {
        std::mem::take(&mut self.mapping.respelt_ids)
    }

    fn warnings(&mut self) -> Vec<(String, String)> {
        self.mapping.warnings()
    }
}
