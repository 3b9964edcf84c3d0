//! Objects that a dump leaves out: those of one site, and those that the user names.

use std::collections::BTreeSet;

use crate::error::Result;
use crate::site::postgres::connection::{Connection, Value};

/// The catalogs and OIDs of the objects whose qualified name ends with the text $1, or with parts that match the
/// regular expressions $2. If $3 is true, only relations and schemas count.
const NAMED: &str = "
    SELECT o.classid::text, o.objid::text
      FROM (SELECT classid, objid FROM pg_catalog.pg_depend WHERE objid >= 16384::oid
            UNION SELECT tableoid, oid FROM pg_catalog.pg_namespace WHERE nspname !~ '^pg_'
            UNION SELECT tableoid, oid FROM pg_catalog.pg_extension) o
      LEFT JOIN pg_catalog.pg_class c ON (c.tableoid, c.oid) = (o.classid, o.objid) AND c.relkind NOT IN ('i', 'I')
      LEFT JOIN pg_catalog.pg_type t ON (t.tableoid, t.oid) = (o.classid, o.objid)
      LEFT JOIN pg_catalog.pg_namespace n ON n.oid = coalesce(c.relnamespace, t.typnamespace),
           pg_catalog.pg_identify_object_as_address(o.classid, o.objid, 0) a,
           coalesce(CASE WHEN n.oid IS NOT NULL
                         THEN ARRAY[pg_catalog.current_database(), n.nspname, coalesce(c.relname, t.typname)]::text[]
                    END, a.object_names) path,
           pg_catalog.cardinality(path) length
     WHERE a.type <> 'default value'
       AND coalesce(n.nspname::text, path[1]) NOT IN ('gundb', 'tracked')
       AND (NOT $3::boolean OR c.oid IS NOT NULL OR a.type = 'schema')
       AND CASE WHEN $2 IS NULL
                THEN $1 IN (SELECT pg_catalog.array_to_string(path[i:], '.') FROM pg_catalog.generate_series(1, length) i)
                ELSE (pg_catalog.cardinality($2) > 1 OR pg_catalog.pg_table_is_visible(c.oid) IS NOT FALSE
                                                        AND (t.typrelid = 0::oid) IS NOT FALSE)
                     AND (SELECT pg_catalog.bool_and((path[length - pg_catalog.cardinality($2) + i] ~ $2[i]) IS TRUE)
                            FROM pg_catalog.generate_subscripts($2, 1) i)
           END";

/// Characters with a meaning in the patterns of pg_dump, outside of quotes.
const WILDCARDS: &str = "*?+|()[]{}^\\";

#[derive(Debug, Default)]
pub struct LeftOut {
    /// The catalog and OID of each object, as in the contents of an archive.
    pub objects: BTreeSet<(String, String)>,
    /// Options of pg_dump that exclude relations and schemas.
    pub options: BTreeSet<String>,
    /// Beginnings of the archive's entries with grants in excluded schemas.
    pub grants: Vec<String>,
    /// The given names that no object has.
    pub unknown: Vec<String>,
}

impl LeftOut {
    /// Resolves names in the catalog. A name that no object has as it is written is read as a pattern of pg_dump.
    pub fn resolve(connection: &Connection, names: &[String]) -> Result<LeftOut> {
        let mut left_out = LeftOut::default();
        let mut catalogs = Vec::new();
        let mut oids = Vec::new();
        for name in names {
            let mut found = connection.rows(NAMED, &[Value::Text(name), Value::Texts(None), Value::Text("false")])?;
            if found.is_empty() {
                let (parts, has_wildcard) = parse_pattern(name);
                let values = [Value::Text(name), Value::Texts(Some(&parts)), Value::Text(&has_wildcard.to_string())];
                found = connection.rows(NAMED, &values)?;
            }
            if found.is_empty() {
                left_out.unknown.push(name.clone());
            }
            for row in found {
                catalogs.push(row.parsed(0)?);
                oids.push(row.parsed(1)?);
            }
        }
        let values = [Value::Texts(Some(&catalogs)), Value::Texts(Some(&oids))];
        for row in connection.rows(include_str!("left_out.sql"), &values)? {
            left_out.objects.insert((row.parsed(0)?, row.parsed(1)?));
            left_out.options.extend(row.owned(2)?);
            left_out.grants.extend(row.owned(3)?);
        }
        Ok(left_out)
    }
}

/// Returns a regular expression for each part of a pattern of pg_dump, and true if the pattern has a wildcard.
fn parse_pattern(pattern: &str) -> (Vec<String>, bool) {
    let mut parts = Vec::new();
    let mut part = String::new();
    let mut is_quoted = false;
    let mut has_wildcard = false;
    let mut characters = pattern.chars().peekable();
    while let Some(character) = characters.next() {
        has_wildcard |= !is_quoted && WILDCARDS.contains(character);
        match character {
            '"' if is_quoted && characters.next_if_eq(&'"').is_some() => part.push('"'),
            '"' => is_quoted = !is_quoted,
            _ if character == '$' || is_quoted && character.is_ascii_punctuation() => part.extend(['\\', character]),
            _ if is_quoted => part.push(character),
            '.' => parts.push(std::mem::take(&mut part)),
            '*' => part.push_str(".*"),
            '?' => part.push('.'),
            _ => part.push(character.to_ascii_lowercase()),
        }
    }
    parts.push(part);
    (parts.iter().map(|part| format!("^({part})$")).collect(), has_wildcard)
}
