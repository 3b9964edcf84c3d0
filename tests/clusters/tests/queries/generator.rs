//! Random events, and random expressions. Parentheses stand only where PostgreSQL's precedence needs them.

use fastrand::Rng;

/// Levels of precedence, from the lowest.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub enum Level {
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

pub struct Term(pub String, pub Level);

impl Term {
    /// The text as an operand that must bind at least as tightly as `level`.
    pub fn at(self, level: Level) -> String {
        if self.1 >= level { self.0 } else { format!("({})", self.0) }
    }
}

fn atom(text: impl Into<String>) -> Term {
    Term(text.into(), Level::Atom)
}

#[derive(Clone, Copy, PartialEq)]
pub enum Kind {
    Numeric,
    Integer,
    Text,
    Boolean,
    Date,
    Time,
    Json,
    Uuid,
    Float,
    Timestamp,
    Interval,
}

pub struct Generator {
    pub random: Rng,
    pub element: Option<&'static str>,
    pub has_ordinality: bool,
}

const TIMES: [&str; 16] = [
    // Around changes of summer time, as moments and as local times.
    "2026-10-25T01:00:00Z",
    "2026-10-25T02:30:00+01:00",
    "2026-03-08T02:30:00-08:00",
    "2026-11-01T01:30:00-07:00",
    "2018-11-04T00:10:00-03:00",
    "2018-02-17T23:30:00-03:00",
    "2026-04-05T01:45:00+10:30",
    "2051-03-25T02:30:00+01:00",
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

    pub fn pick<T: Copy>(&mut self, all: &[T]) -> T {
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
            (Kind::Float, 0) => (self.property("->", &["a"]), "float"),
            (Kind::Float, _) => (self.property("->>", &["a", "b", "c", "i"]), "double precision"),
            (Kind::Timestamp, _) => (self.property("->>", &["at"]), "timestamp"),
            (Kind::Interval, _) => return atom(self.filled("<interval>", 0)),
            (Kind::Uuid, _) => return atom(self.pick(&["id", "site"])),
        };
        self.cast(term, to)
    }

    pub fn any_kind(&mut self) -> Kind {
        if self.random.u8(..12) == 0 { Kind::Interval } else { self.key_kind() }
    }

    pub fn key_kind(&mut self) -> Kind {
        use Kind::*;
        self.pick(&[Numeric, Numeric, Integer, Text, Text, Boolean, Date, Time, Uuid, Float, Timestamp])
    }

    pub fn number(&mut self, depth: u8) -> Term {
        let kind = self.pick(&[Kind::Numeric, Kind::Numeric, Kind::Integer]);
        self.term(kind, depth)
    }

    pub fn term(&mut self, kind: Kind, depth: u8) -> Term {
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
            4..10 => self.of_template(kind, depth),
            _ => match kind {
                Kind::Numeric | Kind::Integer => self.arithmetic(kind, depth),
                Kind::Text => self.text(depth),
                Kind::Boolean => self.condition(depth),
                Kind::Date | Kind::Time => self.time(kind, depth),
                Kind::Json => {
                    let step = self.pick(&["0", "1", "(-1)", "3", "'s'", "'a'", "(data->>'i')::int", "key"]);
                    Term(format!("{} -> {step}", same(self).at(Level::Other)), Level::Other)
                }
                _ => self.of_template(kind, depth),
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
    pub fn ordered(&mut self, kind: Kind, depth: u8) -> Term {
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
}

impl Term {
    /// Makes a literal a numeric, even if it has no point.
    fn widened(self) -> Term {
        if self.0.contains(['.', 'e']) { self } else { Term(format!("{}.0", self.0), self.1) }
    }
}
