//! Splits a CSV file into rows and cells (RFC 4180, with any separator and any line ends).
//!
//! Invariant: a quote that is never closed, or that closes in the middle of a text, is an error that names its line.
//! The `csv` crate would put all following rows into one cell, and it counts only line feeds.

use std::io::BufRead;

use unicode_normalization::UnicodeNormalization;

use crate::command::text::{LINE_BYTES_MAX, at_line, not_utf8, too_long};
use crate::error::{Error, Kind, Result};

/// A row of a file.
#[derive(Debug, Default, Clone)]
pub struct Record {
    /// The line on which the row begins, counted from 1.
    pub line: u64,
    /// True if the file ends within the row's last line.
    pub is_last: bool,
    text: String,
    cells: Vec<Cell>,
}

#[derive(Debug, Clone, Copy)]
struct Cell {
    end: usize,
    is_quoted: bool,
}

impl Record {
    /// Returns the number of cells.
    pub fn len(&self) -> usize {
        self.cells.len()
    }

    /// Returns the text of a cell, or an empty one if the row is shorter. Spaces around a text are kept only within
    /// quotes.
    pub fn cell(&self, at: usize) -> &str {
        self.formula(at).unwrap_or_else(|| self.written(at))
    }

    /// Returns `007` for the formula `="007"`, which exports write to keep spreadsheets from showing a number.
    pub fn formula(&self, at: usize) -> Option<&str> {
        let text = self.written(at).strip_circumfix("=\"", '"')?;
        (!text.contains('"')).then_some(text)
    }

    fn written(&self, at: usize) -> &str {
        let Some(cell) = self.cells.get(at) else { return "" };
        let start = at.checked_sub(1).and_then(|before| self.cells.get(before)).map_or(0, |before| before.end);
        let text = self.text.get(start..cell.end).unwrap_or_default();
        // Exports with fixed widths fill cells up with zero bytes, also within quotes.
        if cell.is_quoted { text.trim_end_matches('\0') } else { trimmed(text) }
    }

    /// Returns the texts of all cells.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = &str> + ExactSizeIterator {
        (0..self.len()).map(|at| self.cell(at))
    }

    /// Returns true if no cell has a text.
    pub fn is_empty(&self) -> bool {
        self.iter().all(|cell| trimmed(cell).is_empty())
    }

    /// Returns the number of cells without the empty ones at the end.
    pub fn width(&self) -> usize {
        self.iter().rposition(|cell| !trimmed(cell).is_empty()).map_or(0, |last| last + 1)
    }

    /// Composes accents that are separate characters, as macOS saves them, so that the same word makes the same key.
    fn compose(&mut self) {
        // Latin, Greek and Cyrillic accents, Korean letters, Japanese voicing marks.
        let stands_beside = |character: char| matches!(character, '\u{300}'..='\u{36f}' | '\u{1100}'..='\u{11ff}' | '\u{3099}' | '\u{309a}');
        if self.text.is_ascii() || !self.text.contains(stands_beside) {
            return;
        }
        let (mut text, mut start) = (String::with_capacity(self.text.len()), 0);
        for cell in &mut self.cells {
            text.extend(self.text.get(start..cell.end).unwrap_or_default().nfc());
            (start, cell.end) = (cell.end, text.len());
        }
        self.text = text;
    }

    fn end_cell(&mut self, bytes: &[u8], is_quoted: bool) {
        self.cells.push(Cell { end: bytes.len(), is_quoted });
    }
}

/// Removes spaces, no-break spaces, zero bytes (exports with fixed widths) and byte order marks (joined files) around a
/// text.
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|character: char| character.is_whitespace() || matches!(character, '\0' | '\u{feff}'))
}

/// Quotes a cell in a message, on one line and shortened.
pub fn quoted(text: &str) -> String {
    const CHARACTERS_MAX: usize = 60;
    let line = text.split(['\r', '\n']).next().unwrap_or_default();
    match line.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("\"{}…\"", &line[..end]),
        None if line.len() < text.len() => format!("\"{line}…\""),
        None => format!("\"{line}\""),
    }
}

/// Position of the parser in a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CellState {
    /// Before the text of the cell.
    Start,
    Bare,
    /// Between quotes.
    Quoted,
    /// After a quote that closes the cell, or that is the first of a doubled quote.
    Closed,
}

/// Reads rows.
pub struct Records<R> {
    input: R,
    separator: u8,
    /// The line that is being read.
    line: u64,
    /// True if the last byte was a carriage return, so that a line feed belongs to it.
    is_after_return: bool,
}

impl<R: BufRead> Records<R> {
    pub fn new(input: R, separator: u8) -> Records<R> {
        Records { input, separator, line: 1, is_after_return: false }
    }

    /// Reads the next row into a record. Returns false at the end. Skips empty lines.
    pub fn read(&mut self, record: &mut Record) -> Result<bool> {
        let mut text = std::mem::take(&mut record.text).into_bytes();
        text.clear();
        record.cells.clear();
        record.is_last = false;
        let mut state = CellState::Start;
        let mut quoted_line = self.line;
        let mut is_begun = false;
        loop {
            let bytes = self.input.fill_buf().map_err(|why| at_line(self.line, &why))?;
            if bytes.is_empty() {
                if state == CellState::Quoted {
                    return Err(Error::new(
                        Kind::Invalid,
                        format!("line {quoted_line}: a quote opens a cell and is never closed"),
                    )
                    .hint("Put the cell in quotes, and write a quote within it twice: \"3\"\" pipe\""));
                }
                if !is_begun {
                    return Ok(false);
                }
                record.is_last = true;
                record.end_cell(&text, state == CellState::Closed);
                break;
            }
            let mut used = 0;
            let mut is_done = false;
            while let Some(&byte) = bytes.get(used) {
                let is_rest_of_line_end = byte == b'\n' && self.is_after_return;
                self.is_after_return = byte == b'\r';
                let is_line_end = matches!(byte, b'\n' | b'\r');
                if is_line_end && !is_rest_of_line_end {
                    self.line += 1;
                }
                used += 1;
                match state {
                    CellState::Quoted if byte == b'"' => state = CellState::Closed,
                    CellState::Quoted => {
                        text.push(byte);
                        let rest = &bytes[used..];
                        let plain = rest.iter().position(|byte| matches!(byte, b'"' | b'\n' | b'\r'));
                        let plain = plain.unwrap_or(rest.len());
                        text.extend_from_slice(&rest[..plain]);
                        used += plain;
                        self.is_after_return &= plain == 0;
                    }
                    // Skip empty lines between rows.
                    CellState::Start if !is_begun && is_line_end => {}
                    _ if is_line_end => {
                        record.end_cell(&text, state == CellState::Closed);
                        is_done = true;
                        break;
                    }
                    _ if byte == self.separator => {
                        is_begun = begin(is_begun, record, self.line);
                        record.end_cell(&text, state == CellState::Closed);
                        state = CellState::Start;
                    }
                    CellState::Closed if byte == b'"' => {
                        text.push(byte);
                        state = CellState::Quoted;
                    }
                    CellState::Closed if byte == b' ' => {}
                    CellState::Closed => {
                        let opened = if quoted_line == self.line {
                            String::new()
                        } else {
                            format!(", opened in line {quoted_line},")
                        };
                        return Err(Error::new(
                            Kind::Invalid,
                            format!("line {}: a text follows the quote{opened} that closes a cell", self.line),
                        )
                        .hint("Put the cell in quotes, and write a quote within it twice: \"3\"\" pipe\""));
                    }
                    CellState::Start if byte == b'"' => {
                        is_begun = begin(is_begun, record, self.line);
                        quoted_line = self.line;
                        state = CellState::Quoted;
                    }
                    CellState::Start if byte == b' ' => is_begun = begin(is_begun, record, self.line),
                    CellState::Start | CellState::Bare => {
                        is_begun = begin(is_begun, record, self.line);
                        state = CellState::Bare;
                        text.push(byte);
                        let rest = &bytes[used..];
                        let end = |byte: &u8| *byte == self.separator || matches!(byte, b'\n' | b'\r');
                        let plain = rest.iter().position(end).unwrap_or(rest.len());
                        text.extend_from_slice(&rest[..plain]);
                        used += plain;
                    }
                }
            }
            self.input.consume(used);
            if is_done {
                break;
            }
            if text.len() > LINE_BYTES_MAX {
                return Err(too_long(record.line));
            }
        }
        record.text = String::from_utf8(text).map_err(|_| not_utf8(record.line))?;
        record.compose();
        Ok(true)
    }
}

/// Records the line on which a row begins, at its first character.
fn begin(is_begun: bool, record: &mut Record, line: u64) -> bool {
    if !is_begun {
        record.line = line;
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the rows of a text with their line numbers. Reads it in pieces of every size.
    fn rows(text: &str, separator: u8) -> Result<Vec<(u64, Vec<String>)>> {
        let read = |capacity| {
            let mut records = Records::new(std::io::BufReader::with_capacity(capacity, text.as_bytes()), separator);
            let (mut record, mut rows) = (Record::default(), Vec::new());
            while records.read(&mut record)? {
                rows.push((record.line, record.iter().map(str::to_owned).collect()));
            }
            Ok(rows)
        };
        let whole = read(1_000);
        for capacity in 1..8 {
            assert_eq!(read(capacity), whole, "{text:?} in pieces of {capacity}");
        }
        whole
    }

    #[test]
    fn rows_are_split_and_counted_by_lines() {
        let text = "a,b\r\n\r\n1,\"two\r\nlines\"\n x , \"y, z\" \r\"3\"\" pipe\",3\" pipe\n,\n\"\"";
        let expected = [
            (1, vec!["a", "b"]),
            (3, vec!["1", "two\r\nlines"]),
            (5, vec!["x", "y, z"]),
            (6, vec!["3\" pipe", "3\" pipe"]),
            (7, vec!["", ""]),
            (8, vec![""]),
        ];
        let expected = expected.map(|(line, cells)| (line, cells.into_iter().map(str::to_owned).collect()));
        assert_eq!(rows(text, b',').unwrap(), expected);
        assert_eq!(rows("a;b\n1,5;2", b';').unwrap()[1].1, ["1,5", "2"]);
        assert_eq!(rows("\n\n", b',').unwrap(), []);
    }

    #[test]
    fn a_message_quotes_one_line_of_a_cell() {
        assert_eq!(quoted("1\u{a0}200 €"), "\"1\u{a0}200 €\"");
        assert_eq!(quoted("two\nlines"), "\"two…\"");
        assert_eq!(quoted(&"é".repeat(100)), format!("\"{}…\"", "é".repeat(60)));
    }

    #[test]
    fn accents_are_part_of_their_letters() {
        let rows = rows("Cafe\u{301},Го\u{438}\u{306},Cafe\u{301}\n", b',').unwrap();
        assert_eq!(rows[0].1, ["Caf\u{e9}", "Го\u{439}", "Caf\u{e9}"]);
    }

    #[test]
    fn a_stray_quote_is_an_error_with_its_line() {
        for (text, said) in [
            ("a,b\n1,\"3 inch\n2,4\n", "line 2: a quote opens a cell and is never closed"),
            ("a,b\n1,\"3 inch\n2,\"x\"\n", "line 3: a text follows the quote, opened in line 2, that closes a cell"),
            ("a\n\"A\" grade\n", "line 2: a text follows the quote that closes a cell"),
        ] {
            assert_eq!(rows(text, b',').unwrap_err().message, said);
        }
    }

    #[test]
    fn invalid_utf8_error_names_the_line() {
        let mut records = Records::new(&b"a\nb\nCaf\xe9\n"[..], b',');
        let mut record = Record::default();
        assert!(records.read(&mut record).unwrap() && records.read(&mut record).unwrap());
        assert_eq!(records.read(&mut record).unwrap_err().message, "line 3 is not UTF-8");
    }

    proptest::proptest! {
        /// Holds for any cells, and for pieces of any size.
        #[test]
        fn rows_round_trip(table in proptest::collection::vec(proptest::collection::vec("[a-c,;\"\r\n é]{0,6}", 2..4), 0..5)) {
            let quoted = |cell: &String| format!("\"{}\"", cell.replace('"', "\"\""));
            let line = |row: &Vec<String>| row.iter().map(quoted).collect::<Vec<_>>().join(",") + "\r\n";
            let found = rows(&table.iter().map(line).collect::<String>(), b',').unwrap();
            proptest::prop_assert_eq!(found.into_iter().map(|(_, cells)| cells).collect::<Vec<_>>(), table);
        }

        #[test]
        fn no_text_stops_the_reader(text in "[a,;\"\r\n 0é]{0,40}") {
            if let Ok(rows) = rows(&text, b',') {
                let lines = rows.iter().map(|(line, _)| *line);
                proptest::prop_assert!(lines.is_sorted_by(|before, after| before < after) && rows.len() <= text.len());
            }
        }
    }
}
