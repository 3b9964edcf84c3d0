//! Reads text files as people and programs save them: with a byte order mark, in UTF-16 or Windows-1252, with any line
//! ends.
//!
//! Invariant: bytes that are invalid in the file's encoding are an error, and never replaced.

use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use crate::error::{Error, Kind, Result};
use crate::store::DATA_BYTES_MAX;

/// Maximum bytes of a line or a table's row: more than an event may have.
pub const LINE_BYTES_MAX: usize = 2 * DATA_BYTES_MAX;
const CHUNK_BYTES: usize = 1 << 16;

/// The encoding of a file without a byte order mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Encoding {
    #[value(name = "utf-8")]
    Utf8,
    #[value(name = "windows-1252", aliases = ["cp1252", "windows1252", "ansi", "latin1", "latin-1", "iso-8859-1"])]
    Windows1252,
}

/// First bytes, name and hint of formats that are not text.
const OTHER_FORMATS: [(&[u8], &str, &str); 6] = [
    (b"PK\x03\x04", "a workbook or a ZIP archive", "In the spreadsheet, save it as \"CSV UTF-8\"."),
    (b"\xd0\xcf\x11\xe0", "an old or protected Excel workbook", "In the spreadsheet, save it as \"CSV UTF-8\"."),
    (b"%PDF", "a PDF document", "Ask for the table as CSV."),
    (b"\x1f\x8b", "compressed by gzip", "gzip -dc FILE | gundb … -"),
    (b"\x28\xb5\x2f\xfd", "compressed by zstd", "zstd -dc FILE | gundb … -"),
    (b"BZh", "compressed by bzip2", "bzip2 -dc FILE | gundb … -"),
];

/// Returns a file's text as UTF-8 without its byte order mark. Recognises UTF-16 with and without one. Does not check
/// UTF-8. Errors name the file.
pub fn decoded(
    file: &Path,
    mut input: Box<dyn Read + Send>,
    encoding: Option<Encoding>,
) -> Result<Box<dyn BufRead + Send>> {
    let mut first = Vec::with_capacity(4);
    input.by_ref().take(4).read_to_end(&mut first).map_err(|why| at_file(file, &why))?;
    if let Some((_, format, hint)) = OTHER_FORMATS.iter().find(|(start, _, _)| first.starts_with(start)) {
        return Err(Error::new(Kind::Invalid, format!("{}: this is {format}, not text", file.display())).hint(*hint));
    }
    let (from, mark_bytes) = match first.as_slice() {
        [0xef, 0xbb, 0xbf, ..] => (None, 3),
        [0xff, 0xfe, ..] => (Some(From::Utf16(u16::from_le_bytes)), 2),
        [0xfe, 0xff, ..] => (Some(From::Utf16(u16::from_be_bytes)), 2),
        // All supported formats begin with an ASCII character.
        [1..=255, 0, ..] => (Some(From::Utf16(u16::from_le_bytes)), 0),
        [0, 1..=255, ..] => (Some(From::Utf16(u16::from_be_bytes)), 0),
        _ => (encoding.filter(|encoding| *encoding == Encoding::Windows1252).map(|_| From::Windows1252), 0),
    };
    let rest = io::Cursor::new(first.split_off(mark_bytes)).chain(input);
    Ok(match from {
        None => Box::new(BufReader::with_capacity(CHUNK_BYTES, rest)),
        Some(from) => {
            let decoder = Decoder { input: rest, from, bytes: Vec::new(), text: io::Cursor::default() };
            Box::new(BufReader::with_capacity(CHUNK_BYTES, decoder))
        }
    })
}

/// Returns the text of a file, or of standard input if it is `-`.
pub fn text_of(file: &Path) -> Result<String> {
    text_within(file, DATA_BYTES_MAX)
}

/// Like [`text_of`], but fails as soon as the text has more than this many bytes in UTF-8.
pub fn text_within(file: &Path, bytes_max: usize) -> Result<String> {
    let input: Box<dyn Read + Send> =
        if file == Path::new("-") { Box::new(io::stdin()) } else { Box::new(open(file)?) };
    let mut bytes = Vec::new();
    decoded(file, input, None)?
        .take(bytes_max as u64 + 1)
        .read_to_end(&mut bytes)
        .map_err(|why| at_file(file, &why))?;
    let invalid = |why: &str| Error::new(Kind::Invalid, format!("{}: the text is {why}", file.display()));
    if bytes.len() > bytes_max {
        return Err(invalid(&format!("longer than {bytes_max} bytes")));
    }
    String::from_utf8(bytes).map_err(|_| invalid("not UTF-8").hint("Save the file as UTF-8."))
}

/// Checks that a JSON argument has survived the shell. `for_file` names the option that reads a file instead, if there
/// is one.
pub fn check_json(argument: &str, text: &str, for_file: Option<&str>) -> Result<()> {
    let Err(why) = serde_json::from_str::<serde::de::IgnoredAny>(text) else { return Ok(()) };
    let cause = why.to_string();
    let cause = cause.split(" at line ").next().unwrap_or(&cause);
    let hint = match for_file {
        Some(option) if Path::new(text.trim_start_matches('@')).extension().is_some_and(|end| end == "json") => {
            format!("For a file, use {option} {}", text.trim_start_matches('@'))
        }
        _ => "Put JSON in single quotes, and texts within it in double quotes: '{\"qty\": 1}'".to_owned(),
    };
    Err(Error::new(Kind::Invalid, format!("{argument} is not JSON: {cause}: {text}")).hint(hint))
}

/// Opens a file to read it.
pub fn open(file: &Path) -> Result<std::fs::File> {
    std::fs::File::open(file).map_err(|why| at_file(file, &why))
}

fn at_file(file: &Path, why: &io::Error) -> Error {
    let kind = match why.kind() {
        io::ErrorKind::NotFound => Kind::NotFound,
        io::ErrorKind::InvalidData => Kind::Invalid,
        _ => Kind::Storage,
    };
    Error::new(kind, format!("{}: {why}", file.display()))
}

/// The error of a line that is not UTF-8.
pub fn not_utf8(line: u64) -> Error {
    Error::new(Kind::Invalid, format!("line {line} is not UTF-8")).hint(
        "Save the file as UTF-8, in Excel as \"CSV UTF-8\". For a file of Excel on Windows in Western Europe or America, add --encoding windows-1252.",
    )
}

#[derive(Clone, Copy)]
enum From {
    Utf16(fn([u8; 2]) -> u16),
    Windows1252,
}

/// Reads another encoding as UTF-8.
struct Decoder<R> {
    input: R,
    from: From,
    /// Bytes of an incomplete character.
    bytes: Vec<u8>,
    text: io::Cursor<Vec<u8>>,
}

impl<R: Read> Read for Decoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.text.read(buffer)?;
            if read > 0 || buffer.is_empty() {
                return Ok(read);
            }
            let more = self.input.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut self.bytes)?;
            if more == 0 && self.bytes.is_empty() {
                return Ok(0);
            }
            let text = self.from.decode(&mut self.bytes, more == 0)?;
            self.text = io::Cursor::new(text.into_bytes());
        }
    }
}

impl From {
    /// Decodes all whole characters, and leaves the rest.
    fn decode(self, bytes: &mut Vec<u8>, is_end: bool) -> io::Result<String> {
        let invalid = |why: String| io::Error::new(io::ErrorKind::InvalidData, why);
        match self {
            From::Windows1252 => {
                let text = bytes.iter().map(|byte| {
                    windows_1252(*byte)
                        .ok_or_else(|| invalid(format!("byte 0x{byte:02x} is not valid in Windows-1252")))
                });
                let text = text.collect::<io::Result<String>>()?;
                bytes.clear();
                Ok(text)
            }
            From::Utf16(unit) => {
                let mut units: Vec<u16> = bytes.as_chunks::<2>().0.iter().map(|pair| unit(*pair)).collect();
                // Keep the first half of a surrogate pair until the second arrives.
                if !is_end && units.last().is_some_and(|last| (0xd800..0xdc00).contains(last)) {
                    units.pop();
                }
                if is_end && bytes.len() % 2 == 1 {
                    return Err(invalid("the text is UTF-16 and ends within a character".to_owned()));
                }
                bytes.drain(..units.len() * 2);
                let text = char::decode_utf16(units).collect::<Result<String, _>>();
                text.map_err(|why| invalid(format!("the text is not UTF-16: {why}")))
            }
        }
    }
}

fn windows_1252(byte: u8) -> Option<char> {
    /// The characters of 0x80 to 0x9f. All others are the same as in Unicode.
    const HIGH: [char; 32] = [
        '€', '\0', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', '\0', 'Ž', '\0', '\0', '‘', '’', '“', '”',
        '•', '–', '—', '˜', '™', 'š', '›', 'œ', '\0', 'ž', 'Ÿ',
    ];
    match byte {
        0x80..=0x9f => HIGH.get(usize::from(byte - 0x80)).copied().filter(|character| *character != '\0'),
        _ => Some(char::from(byte)),
    }
}

/// The lines of a text, counted from 1. They end with a line feed, a carriage return, or both.
pub struct Lines<R> {
    input: R,
    line: Vec<u8>,
    number: u64,
    /// True if the last line ended with a carriage return, so that a line feed belongs to it.
    is_after_return: bool,
}

impl<R: BufRead> Lines<R> {
    pub fn new(input: R) -> Lines<R> {
        Lines { input, line: Vec::new(), number: 0, is_after_return: false }
    }

    /// The next line with its number, or None at the end.
    pub fn next(&mut self) -> Result<Option<(u64, &str)>> {
        self.line.clear();
        let mut is_ended = false;
        while !is_ended {
            let at_line = |why: io::Error| at_line(self.number + 1, &why);
            let mut bytes = self.input.fill_buf().map_err(at_line)?;
            if bytes.is_empty() {
                break;
            }
            let mut used = 0;
            if std::mem::take(&mut self.is_after_return) && bytes.first() == Some(&b'\n') {
                (used, bytes) = (1, &bytes[1..]);
            }
            let end = bytes.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            is_ended = end.is_some();
            self.is_after_return = end.is_some_and(|end| bytes.get(end) == Some(&b'\r'));
            self.line.extend_from_slice(&bytes[..end.unwrap_or(bytes.len())]);
            used += end.map_or(bytes.len(), |end| end + 1);
            self.input.consume(used);
            if self.line.len() > LINE_BYTES_MAX {
                return Err(too_long(self.number + 1));
            }
        }
        if !is_ended && self.line.is_empty() {
            return Ok(None);
        }
        self.number += 1;
        match std::str::from_utf8(&self.line) {
            Ok(line) => Ok(Some((self.number, line))),
            Err(_) => Err(not_utf8(self.number)),
        }
    }
}

/// The error of a line that cannot be read.
pub fn at_line(line: u64, why: &io::Error) -> Error {
    let kind = if why.kind() == io::ErrorKind::InvalidData { Kind::Invalid } else { Kind::Storage };
    Error::new(kind, format!("line {line}: {why}"))
}

/// The error of a line that is longer than any event.
pub fn too_long(line: u64) -> Error {
    Error::new(Kind::Invalid, format!("line {line} has more than {} MiB", LINE_BYTES_MAX >> 20))
        .hint("Each event has a line of its own.")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(bytes: &[u8], encoding: Option<Encoding>) -> io::Result<String> {
        let mut text = String::new();
        let input = decoded("file".as_ref(), Box::new(io::Cursor::new(bytes.to_vec())), encoding);
        input.map_err(io::Error::other)?.read_to_string(&mut text)?;
        Ok(text)
    }

    #[test]
    fn every_encoding_that_spreadsheets_save_is_read_as_utf8() {
        let sample = "sku,place\nA-1,Café €5 🚲\n";
        let utf16 = |unit: fn(u16) -> [u8; 2], mark: &str| {
            format!("{mark}{sample}").encode_utf16().flat_map(unit).collect::<Vec<u8>>()
        };
        for bytes in [
            sample.as_bytes().to_vec(),
            format!("\u{feff}{sample}").into_bytes(),
            utf16(u16::to_le_bytes, "\u{feff}"),
            utf16(u16::to_be_bytes, "\u{feff}"),
            utf16(u16::to_le_bytes, ""),
            utf16(u16::to_be_bytes, ""),
        ] {
            assert_eq!(text(&bytes, None).unwrap(), sample, "{bytes:?}");
        }
        assert_eq!(text(b"Caf\xe9 \x805", Some(Encoding::Windows1252)).unwrap(), "Café €5");
        assert!(text(b"\x81", Some(Encoding::Windows1252)).unwrap_err().to_string().contains("0x81"));
        assert!(text(b"\xff\xfea\0\x3d\xd8", None).unwrap_err().to_string().contains("UTF-16"));
        assert!(text(b"\xff\xfea\0b", None).is_err());
        assert_eq!(text(b"", None).unwrap(), "");
    }

    #[test]
    fn binary_file_is_identified_in_the_error() {
        let error = text(b"PK\x03\x04\x14\0", None).unwrap_err().to_string();
        assert_eq!(error, "file: this is a workbook or a ZIP archive, not text");
    }

    #[test]
    fn characters_survive_chunk_boundaries() {
        let sample = "🚲é".repeat(CHUNK_BYTES);
        for shift in ["", "a", "ab", "abc"] {
            let sample = format!("{shift}{sample}");
            let bytes: Vec<u8> = format!("\u{feff}{sample}").encode_utf16().flat_map(u16::to_le_bytes).collect();
            assert!(text(&bytes, None).unwrap() == sample, "{shift:?}");
        }
    }

    #[test]
    fn lines_are_counted_with_any_line_ending() {
        let mut lines = Lines::new(io::BufReader::with_capacity(2, &b"a\r\nb\rc\n\n\r\nd"[..]));
        let mut found = Vec::new();
        while let Some((number, line)) = lines.next().unwrap() {
            found.push((number, line.to_owned()));
        }
        let expected = [(1, "a"), (2, "b"), (3, "c"), (4, ""), (5, ""), (6, "d")];
        assert_eq!(found, expected.map(|(number, line)| (number, line.to_owned())));
    }
}
