//! Keys, which group the events of a view: `path ['::' type] ['as' name]`, separated by commas.
//!
//! Invariant: each part has a different name; an event that lacks one of the parts has no key.

use std::str::FromStr;

use crate::bytes::{DecodeError, Reader};
use crate::datum::{CastError, Datum, DatumType};
use crate::json::Json;
use crate::lexer::{Cursor, LanguageError, LanguageProblem};
use crate::path::{EventView, Path, Root};

/// A view's key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Key(pub Vec<KeyPart>);

/// One column of a key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyPart {
    /// Path to the value; None if a query computes it.
    pub path: Option<Path>,
    /// Type of the value; text by default.
    pub datum_type: DatumType,
    /// Name of the column; by default the last name in the path.
    pub name: String,
    /// True if NULL is a group. Otherwise an event that lacks the value has no key.
    pub is_nullable: bool,
}

/// Encoding of the key without parts. No key is empty, so that each has bytes before it.
const TOTAL: &[u8] = &[0x7e];

impl KeyPart {
    /// Returns the text by which users name a value. Where `NULL` is a group, the text NULL gets a backslash.
    pub fn text(&self, value: &Datum) -> String {
        match value {
            Datum::Text(text) if self.is_null_or_escaped(text) => format!("\\{text}"),
            value => value.to_string(),
        }
    }

    /// Reads the result of [`KeyPart::text`], or a value in another form that events can have.
    pub fn read(&self, text: &str) -> Result<Datum, CastError> {
        let text = if self.is_null_or_escaped(text) { text.strip_prefix('\\') } else { Some(text) };
        self.of_sql(text)
    }

    /// Reads the text of a value in the view's table.
    pub fn of_sql(&self, text: Option<&str>) -> Result<Datum, CastError> {
        let json = text.map_or(Json::Null, |text| Json::String(text.to_owned()));
        Ok(self.datum_type.cast(&json)?.unwrap_or(Datum::Null))
    }

    fn is_null_or_escaped(&self, text: &str) -> bool {
        self.is_nullable && text.trim_start_matches('\\') == "NULL"
    }
}

/// Maximum bytes of a name; PostgreSQL truncates longer ones.
pub(super) const NAME_BYTES_MAX: usize = 63;

impl Key {
    /// Returns the text by which users name a row.
    pub fn text(&self, values: &[Datum]) -> String {
        Vec::from_iter(self.0.iter().zip(values).map(|(part, value)| part.text(value))).join(", ")
    }

    /// Returns true if a part can be NULL.
    pub fn is_nullable(&self) -> bool {
        self.0.iter().any(|part| part.is_nullable)
    }

    /// Returns the encoded key of a view without `GROUP BY`, whose one row exists without events.
    pub fn total(&self) -> Option<Vec<u8>> {
        self.0.is_empty().then(|| encode_key(&[]))
    }

    /// Returns the position of the part that is the event's own key.
    pub fn event_key(&self) -> Option<usize> {
        let is_it = |path: &Path| path.root == Root::Key;
        self.0.iter().position(|part| part.datum_type == DatumType::Text && part.path.as_ref().is_some_and(is_it))
    }

    /// Returns the key of an event, or None if a part is missing or null. An error comes with the part that could not
    /// be cast.
    pub fn of(&self, event: &EventView<'_>) -> Result<Option<Vec<Datum>>, (&KeyPart, CastError)> {
        let mut values = Vec::with_capacity(self.0.len());
        for part in &self.0 {
            let Some(json) = part.path.as_ref().and_then(|path| path.find(event)) else {
                return Ok(None);
            };
            match part.datum_type.cast(&json).map_err(|error| (part, error))? {
                Some(value) => values.push(value),
                None => return Ok(None),
            }
        }
        Ok(Some(values))
    }
}

impl FromStr for Key {
    type Err = LanguageError;

    fn from_str(text: &str) -> Result<Key, LanguageError> {
        let mut cursor = Cursor::new(text)?;
        let mut parts: Vec<KeyPart> = Vec::new();
        loop {
            cursor.skip_spaces();
            let offset = cursor.offset();
            let part = part(&mut cursor)?;
            let at_part = |problem| LanguageError { offset, problem };
            if part.path.as_ref().is_some_and(|path| path.negated) {
                return Err(at_part(LanguageProblem::Negative));
            }
            if part.datum_type == DatumType::Jsonb {
                return Err(at_part(LanguageProblem::JsonbKey));
            }
            if part.name.is_empty() || part.name.len() > NAME_BYTES_MAX {
                return Err(at_part(LanguageProblem::NameLength));
            }
            if parts.iter().any(|other| other.name == part.name) {
                return Err(at_part(LanguageProblem::Twice { name: part.name }));
            }
            parts.push(part);
            if !cursor.take_spaced(",") {
                break;
            }
        }
        cursor.end("'::', 'as', ',' or the end of the key")?;
        Ok(Key(parts))
    }
}

/// Encodes the values of a key. These bytes identify the state of the row. Equal values have equal bytes.
pub fn encode_key(values: &[Datum]) -> Vec<u8> {
    let mut bytes = if values.is_empty() { TOTAL.to_vec() } else { Vec::new() };
    values.iter().for_each(|value| value.encode(&mut bytes));
    bytes
}

/// Decodes the output of [`encode_key`].
pub fn decode_key(bytes: &[u8]) -> Result<Vec<Datum>, DecodeError> {
    let mut reader = Reader::new(bytes)?;
    let mut values = Vec::new();
    while bytes != TOTAL && reader.end().is_err() {
        values.push(Datum::decode(&mut reader)?);
    }
    Ok(values)
}

fn part(cursor: &mut Cursor<'_>) -> Result<KeyPart, LanguageError> {
    let path = Path::read(cursor)?;
    let mut datum_type = DatumType::Text;
    if cursor.take_spaced("::") {
        cursor.skip_spaces();
        let offset = cursor.offset();
        let name = cursor.name("a type")?;
        datum_type = name
            .parse()
            .map_err(|unknown: crate::datum::UnknownType| LanguageError { offset, problem: unknown.into() })?;
    }
    let name = if cursor.take_word("as") {
        cursor.skip_spaces();
        cursor.name("a name")?
    } else {
        let name = path.default_name().map(str::to_owned);
        name.ok_or_else(|| cursor.expected("'as' and a name"))?
    };
    Ok(KeyPart { path: Some(path), datum_type, name, is_nullable: false })
}
