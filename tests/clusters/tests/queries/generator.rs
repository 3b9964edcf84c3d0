//! Random events, and random queries of the subset. Parentheses stand only where PostgreSQL's precedence needs them.

use fastrand::Rng;

/// Levels of precedence, from the lowest.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Level {
    Or,
    And,
    Not,
    Is,
    Comparison,
    In,
    Other,
    Sum,
    Product,
    Zone,
    Collate,
    Sign,
    Atom,
}

struct Term(String, Level);

impl Term {
    /// The text as an operand that must bind at least as tightly as `level`.
    fn at(self, level: Level) -> String {
        if self.1 >= level { self.0 } else { format!("({})", self.0) }
    }
}

fn atom(text: impl Into<String>) -> Term {
    Term(text.into(), Level::Atom)
}

#[derive(Clone, Copy, PartialEq)]
enum Kind {
    Numeric,
    Integer,
    Text,
    Boolean,
    Date,
    Time,
    Json,
    Uuid,
}

/// A query for gundb, and the same for PostgreSQL: with ties broken, and `avg` as the manual defines it.
pub struct Query {
    pub text: String,
    pub oracle: String,
}

pub struct Generator {
    pub random: Rng,
    element: Option<&'static str>,
    has_ordinality: bool,
}

const TIMES: [&str; 8] = [
    "2026-03-01T23:30:00-05:00",
    "2026-03-29T02:30:00+01:00",
    "2025-12-31T23:59:59.999999Z",
    "2026-01-01 00:00:00+14:00",
    "2024-02-29T12:00:00.5+05:45",
    "2026-10-25T00:45:00Z",
    "1969-12-31T23:59:30Z",
    "2027-01-03T08:15:00-08:00",
];
const TEXTS: [&str; 8] = ["tea", "Tea", "cup", "ä", "Z", "", "a, b", "it's"];

impl Generator {
    pub fn new(random: Rng) -> Generator {
        Generator { random, element: None, has_ordinality: false }
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.random.usize(..all.len())]
    }

    fn decimal(&mut self) -> String {
        let whole = match self.random.u8(..10) {
            0 => 0,
            1 => self.random.i64(..1 << 50),
            2 => self.random.i64(9_990..10_010),
            _ => self.random.i64(-20..200),
        };
        let fraction: String = (0..self.pick(&[0, 1, 2, 2, 3, 9])).map(|_| self.random.digit(10)).collect();
        if fraction.is_empty() { whole.to_string() } else { format!("{whole}.{fraction}") }
    }

    /// Returns the members of an object. Some are missing, null, or of the wrong kind.
    fn members(&mut self) -> Vec<String> {
        let members = [
            ("a", self.decimal()),
            ("b", self.decimal()),
            ("c", format!("\"{}\"", self.decimal())),
            ("i", self.random.i32(-3..12).to_string()),
            ("j", self.random.i32(1..70_000).to_string()),
            ("s", format!("\"{}\"", self.pick(&TEXTS))),
            ("f", self.random.bool().to_string()),
            ("at", format!("\"{}\"", self.pick(&TIMES))),
            ("o", format!(r#"{{"a": {}, "s": [1.50, "x", null, {{"s": "deep"}}]}}"#, self.decimal())),
        ];
        let member = |(name, value): (&str, String)| match self.random.u16(..300) {
            0..15 => None,
            15..21 if ["c", "s", "at"].contains(&name) => Some(format!("\"{name}\": null")),
            21 => Some(format!("\"{name}\": \"x\"")),
            _ => Some(format!("\"{name}\": {value}")),
        };
        members.into_iter().filter_map(member).collect()
    }

    /// Returns a statement that appends an event.
    pub fn event(&mut self) -> String {
        let mut members = self.members();
        if self.random.u8(..8) > 0 {
            let lines: Vec<_> =
                (0..self.random.u8(..4)).map(|_| format!("{{{}}}", self.members().join(", "))).collect();
            members.push(format!("\"lines\": [{}]", lines.join(", ")));
        }
        let (kind, key) = (self.pick(&["A", "B", "C"]), self.pick(&["'k'", "'K'", "'l'", "'m'", "NULL"]));
        let (data, meta) = (members.join(", "), self.members().join(", "));
        format!(
            "INSERT INTO events (type, key, data, meta) VALUES ('{kind}', {key}, $j${{{data}}}$j$, $j${{{meta}}}$j$)"
        )
    }

    fn document(&mut self) -> &'static str {
        match self.element {
            Some(element) if self.random.bool() => element,
            _ => self.pick(&["data", "data", "events.data", "meta"]),
        }
    }

    fn cast(&mut self, term: Term, to: &str) -> Term {
        atom(if self.random.u8(..5) == 0 {
            format!("CAST({} AS {to})", term.0)
        } else {
            format!("{}::{to}", term.at(Level::Atom))
        })
    }

    fn property(&mut self, arrow: &str, names: &[&str]) -> Term {
        Term(format!("{}{arrow}'{}'", self.document(), self.pick(names)), Level::Other)
    }

    fn leaf(&mut self, kind: Kind) -> Term {
        let (term, to) = match (kind, self.random.u8(..8)) {
            (Kind::Numeric, 0) => {
                return Term(self.decimal() + self.pick(&["", "", "e2", "e-3"]), Level::Sign).widened();
            }
            (Kind::Numeric, 1) => (self.property("->", &["a", "i"]), "numeric"),
            (Kind::Numeric, 2) => (Term(format!("{}->'o'->>'a'", self.document()), Level::Other), "numeric"),
            (Kind::Numeric, _) => (self.property("->>", &["a", "b", "c", "i"]), "numeric"),
            (Kind::Integer, 0) => {
                return Term(self.pick(&["1", "2", "7", "-3", "100", "3000000000"]).into(), Level::Sign);
            }
            (Kind::Integer, 1) if self.has_ordinality => return atom("n"),
            (Kind::Integer, 2) => (self.property("->", &["i"]), "int"),
            (Kind::Integer, _) => (self.property("->>", &["i", "j"]), self.pick(&["int", "integer", "bigint"])),
            (Kind::Text, 0) => return atom(self.pick(&["type", "key", "KEY", "\"type\""])),
            (Kind::Text, 1) => (atom(format!("'{}'", self.pick(&TEXTS).replace('\'', "''"))), "text"),
            (Kind::Text, _) => return self.property("->>", &["s", "s", "s", "a", "o", "f"]),
            (Kind::Boolean, 0) => return atom(self.pick(&["true", "false"])),
            (Kind::Boolean, 1..4) => {
                return Term(format!("type {}", self.pick(&["= 'A'", "<> 'B'"])), Level::Comparison);
            }
            (Kind::Boolean, _) => {
                let arrow = self.pick(&["->", "->>"]);
                (self.property(arrow, &["f"]), "boolean")
            }
            (Kind::Date, 0) => return atom("DATE '2026-03-01'"),
            (Kind::Date, _) => (self.property("->>", &["at"]), "date"),
            (Kind::Time, 0) => (atom("hlc"), "timestamptz"),
            (Kind::Time, 1) => (atom(format!("'{}'", self.pick(&TIMES))), "timestamp with time zone"),
            (Kind::Time, _) => (self.property("->>", &["at"]), "timestamptz"),
            (Kind::Json, 0) => return atom(self.document()),
            (Kind::Json, 1) => return Term(format!("{}->'o'->'s'", self.document()), Level::Other),
            (Kind::Json, _) => return self.property("->", &["o", "a", "s", "lines", "none"]),
            (Kind::Uuid, _) => return atom(self.pick(&["id", "site"])),
        };
        self.cast(term, to)
    }

    fn any_kind(&mut self) -> Kind {
        use Kind::*;
        self.pick(&[Numeric, Numeric, Integer, Text, Text, Boolean, Date, Time, Uuid])
    }

    fn number(&mut self, depth: u8) -> Term {
        let kind = self.pick(&[Kind::Numeric, Kind::Numeric, Kind::Integer]);
        self.term(kind, depth)
    }

    fn term(&mut self, kind: Kind, depth: u8) -> Term {
        let Some(depth) = depth.checked_sub(1).filter(|_| self.random.u8(..4) > 0) else { return self.leaf(kind) };
        let same = |this: &mut Generator| this.term(kind, depth);
        match self.random.u8(..16) {
            0 => atom(format!("coalesce({}, NULL, {})", same(self).0, same(self).0)),
            1 if kind != Kind::Json => atom(format!("nullif({}, {})", same(self).0, same(self).0)),
            2 => {
                let otherwise = if self.random.bool() { format!("ELSE {} ", same(self).0) } else { String::new() };
                atom(format!("CASE WHEN {} THEN {} {otherwise}END", self.term(Kind::Boolean, depth).0, same(self).0))
            }
            3 => atom(format!("CASE type WHEN 'A' THEN {} WHEN 'B' THEN {} END", same(self).0, same(self).0)),
            _ => match kind {
                Kind::Numeric | Kind::Integer => self.arithmetic(kind, depth),
                Kind::Text => self.text(depth),
                Kind::Boolean => self.condition(depth),
                Kind::Date | Kind::Time => self.time(kind, depth),
                Kind::Json => {
                    let step = self.pick(&["0", "1", "(-1)", "3", "'s'", "'a'", "(data->>'i')::int", "key"]);
                    Term(format!("{} -> {step}", same(self).at(Level::Other)), Level::Other)
                }
                Kind::Uuid => self.leaf(kind),
            },
        }
    }

    fn arithmetic(&mut self, kind: Kind, depth: u8) -> Term {
        let own = self.term(kind, depth);
        let other = if kind == Kind::Integer { self.term(kind, depth) } else { self.number(depth) };
        match self.random.u8(..12) {
            0..3 => Term(
                format!("{} {} {}", own.at(Level::Sum), self.pick(&["+", "-"]), other.at(Level::Product)),
                Level::Sum,
            ),
            3..5 => Term(format!("{} * {}", other.at(Level::Product), own.at(Level::Zone)), Level::Product),
            5 | 6 => Term(format!("{} / nullif({}, 0)", own.at(Level::Product), other.0), Level::Product),
            7 => Term(format!("{} / {}", own.at(Level::Product), other.at(Level::Zone)), Level::Product),
            8 => Term(format!("- {}", own.at(Level::Sign)), Level::Sign),
            9 => atom(format!("abs({})", own.0)),
            10 if kind == Kind::Numeric => atom(format!("round({}{})", own.0, self.pick(&["", ", 2", ", -1", ", 5"]))),
            _ if kind == Kind::Numeric => {
                let to = self.pick(&["numeric", "numeric(30, 2)", "numeric(20)", "decimal(24, 7)"]);
                self.cast(other, to)
            }
            _ if self.random.bool() => {
                let number = self.term(Kind::Numeric, depth);
                self.cast(number, "bigint")
            }
            _ => {
                let truth = self.term(Kind::Boolean, depth);
                self.cast(truth, "int")
            }
        }
    }

    fn text(&mut self, depth: u8) -> Term {
        let kind = self.pick(&[Kind::Text, Kind::Numeric, Kind::Numeric, Kind::Integer, Kind::Boolean, Kind::Uuid]);
        let other = self.term(kind, depth);
        match self.random.u8(..5) {
            0 | 1 => Term(
                format!("{} || {}", self.term(Kind::Text, depth).at(Level::Other), other.at(Level::Sum)),
                Level::Other,
            ),
            2 => self.cast(other, "text"),
            3 => {
                let json = self.term(Kind::Json, depth);
                self.cast(json, "text")
            }
            _ => Term(
                format!("{} ->> {}", self.term(Kind::Json, depth).at(Level::Other), self.pick(&["0", "'s'", "2"])),
                Level::Other,
            ),
        }
    }

    /// Returns an operand that can be ordered.
    fn ordered(&mut self, kind: Kind, depth: u8) -> Term {
        let term = self.term(kind, depth);
        if kind == Kind::Text {
            Term(format!("{} COLLATE \"C\"", term.at(Level::Collate)), Level::Collate)
        } else {
            term
        }
    }

    fn condition(&mut self, depth: u8) -> Term {
        let (kind, not) = (self.any_kind(), self.pick(&["", "", "NOT "]));
        let first = self.ordered(kind, depth);
        let other = |this: &mut Generator| match kind {
            Kind::Numeric | Kind::Integer => this.number(depth),
            Kind::Text if this.random.bool() => atom("'tea'"),
            Kind::Date if this.random.bool() => atom("'2026-01-01'"),
            _ => this.term(kind, depth),
        };
        let truth = |this: &mut Generator, level| this.term(Kind::Boolean, depth).at(level);
        match self.random.u8(..10) {
            0 => Term(format!("{} AND {}", truth(self, Level::And), truth(self, Level::Not)), Level::And),
            1 | 2 => Term(format!("{} OR {}", truth(self, Level::Or), truth(self, Level::And)), Level::Or),
            3 => Term(format!("NOT {}", truth(self, Level::Not)), Level::Not),
            4 => Term(format!("{} IS {not}NULL", first.at(Level::Comparison)), Level::Is),
            5 => Term(format!("{} {not}IN ({}, {})", first.at(Level::Other), other(self).0, other(self).0), Level::In),
            6 => {
                let (low, high) = (other(self).at(Level::Other), other(self).at(Level::Other));
                // PostgreSQL allows neither AT TIME ZONE nor COLLATE in a bare lower bound.
                Term(format!("{} {not}BETWEEN ({low}) AND {high}", first.at(Level::Other)), Level::In)
            }
            _ => {
                let operator = self.pick(&["=", "<>", "!=", "<", "<=", ">", ">="]);
                Term(format!("{} {operator} {}", first.at(Level::In), other(self).at(Level::In)), Level::Comparison)
            }
        }
    }

    fn time(&mut self, kind: Kind, depth: u8) -> Term {
        let unit = self.pick(&["day", "week", "month", "quarter", "year"]);
        let any_unit = self.pick(&[unit, "hour", "minute"]);
        let in_utc = format!("{} AT TIME ZONE 'UTC'", self.term(Kind::Time, depth).at(Level::Zone));
        match (kind, self.random.u8(..3)) {
            (Kind::Date, 0) => atom(format!("({in_utc})::date")),
            (Kind::Date, 1) => atom(format!("date_trunc('{any_unit}', {in_utc})::date")),
            (Kind::Date, _) => atom(format!("date_trunc('{unit}', {})::date", self.term(kind, depth).0)),
            (_, 0) => Term(format!("date_trunc('{any_unit}', {in_utc}) AT TIME ZONE 'UTC'"), Level::Zone),
            _ => atom(format!("date_trunc('{any_unit}', {}, 'UTC')", self.term(kind, depth).0)),
        }
    }

    /// Returns an aggregate for gundb, and for PostgreSQL.
    fn aggregate(&mut self) -> (String, String) {
        let filter = if self.random.u8(..4) == 0 {
            format!(" FILTER (WHERE {})", self.term(Kind::Boolean, 2).0)
        } else {
            String::new()
        };
        let can_order = self.element.is_none() || self.has_ordinality;
        let call = match self.random.u8(..if can_order { 12 } else { 8 }) {
            0 => "count(*)".to_owned(),
            1 => {
                let kind = self.pick(&[Kind::Json, Kind::Text, Kind::Numeric]);
                format!("count({})", self.term(kind, 2).0)
            }
            2..5 => format!("sum({})", self.number(3).0),
            5 => {
                let value = self.number(2).0;
                let oracle = format!("trim_scale(sum({value}){filter}) / nullif(count({value}){filter}, 0)");
                return (format!("avg({value}){filter}"), oracle);
            }
            6 => {
                let kind = self.pick(&[Kind::Numeric, Kind::Integer, Kind::Text, Kind::Date, Kind::Time]);
                format!("{}({})", self.pick(&["min", "max"]), self.ordered(kind, 2).0)
            }
            7 => format!("{}({})", self.pick(&["bool_and", "bool_or"]), self.term(Kind::Boolean, 3).0),
            _ => {
                let name = self.pick(&["gundb.first", "gundb.last", "jsonb_agg"]);
                let kind = Some(self.any_kind()).filter(|kind| *kind != Kind::Time || name != "jsonb_agg");
                let kind = kind.filter(|_| self.random.u8(..4) > 0).unwrap_or(Kind::Json);
                let value = self.term(kind, 3).0;
                let by = self.pick(&[
                    "hlc",
                    "hlc",
                    "coalesce((data->>'i')::int, 0)",
                    "coalesce((data->>'at')::date, '2020-01-01')",
                ]);
                let by = match self.element {
                    Some(element) if self.random.bool() => format!("coalesce(({element}->>'i')::numeric / 4, 0)"),
                    _ => by.to_owned(),
                };
                let ties = if self.has_ordinality { ", hlc, n" } else { ", hlc" };
                let call = |ties| format!("{name}({value} ORDER BY {by}{ties}){filter}");
                return (call(self.pick(&["", ties])), call(ties));
            }
        };
        (format!("{call}{filter}"), format!("{call}{filter}"))
    }

    pub fn query(&mut self) -> Query {
        let (from, element) = self.pick(&[
            ("", None),
            ("", None),
            ("", None),
            (", jsonb_array_elements(data->'lines') AS line", Some("line")),
            (" CROSS JOIN LATERAL jsonb_array_elements(data -> 'lines') l", Some("l.value")),
            (", jsonb_array_elements(data->'lines') WITH ORDINALITY AS l (line, n)", Some("line")),
            (", LATERAL jsonb_array_elements(events.data->'lines') WITH ORDINALITY l (line, n)", Some("l.line")),
        ]);
        (self.element, self.has_ordinality) = (element, from.contains("ORDINALITY"));
        let (mut own, mut groups) = (Vec::new(), Vec::new());
        for number in 1..=self.random.u8(1..3) {
            let kind = self.any_kind();
            let key = if self.random.bool() {
                self.term(kind, 2).0
            } else {
                self.pick(&["key", "type", "data->>'s'"]).into()
            };
            own.push(format!("{key} AS k{number}"));
            groups.push(match self.random.u8(..3) {
                0 if key.contains("data") => key,
                1 => format!("k{number}"),
                _ => number.to_string(),
            });
        }
        let mut oracle = own.clone();
        for number in 0..self.random.u8(..4) {
            let aggregates = self.aggregate();
            own.push(format!("{} AS v{number}", aggregates.0));
            oracle.push(format!("{} AS v{number}", aggregates.1));
        }
        let condition =
            if self.random.u8(..3) == 0 { format!(" WHERE {}", self.term(Kind::Boolean, 3).0) } else { String::new() };
        let query = |items: Vec<String>| {
            format!("SELECT {} FROM events{from}{condition} GROUP BY {}", items.join(", "), groups.join(", "))
        };
        Query { text: query(own), oracle: query(oracle) }
    }
}

impl Term {
    /// Makes a literal a numeric, even if it has no point.
    fn widened(self) -> Term {
        if self.0.contains(['.', 'e']) { self } else { Term(format!("{}.0", self.0), self.1) }
    }
}
