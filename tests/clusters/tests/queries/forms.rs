//! Random aggregates, and the forms of `SELECT` around them.

use super::generator::{Generator, Kind};

/// A query for gundb, and the same for PostgreSQL: with ties broken, and `avg` as the manual defines it. The names of
/// its columns are `k` or `v`, and a number.
pub struct Query {
    pub text: String,
    pub oracle: String,
}

/// Aggregates with a last step. `#` stands for a filter. The floats add up exactly, in any order.
const COMPUTED: &[&str] = &[
    "sum(<N>)# / count(*)",
    "sum(<N>)::text",
    "sum(<I>)# / nullif(count(<T>), 0)",
    "avg(<N>)# / 7",
    "avg(<I>)#::text",
    "round(avg((data->>'a')::numeric % 1000)#, 2)",
    "max(<N>)# - min(<N>)",
    "coalesce(sum(<N>)#, 0) * 2",
    "round(100.0 * count(*)# / count(*), 1)",
    "CASE WHEN bool_or(<B>) THEN sum(<I>) END",
    "max(<Z>)# - min(<Z>)",
    "to_char(max(<Z>), 'YYYY-MM-DD HH24')",
    "max(<S>)#",
    "extract(epoch FROM max(<V>))",
    "min(<F>)#",
    "every(<B>)#",
    "sum(<V>)#",
    "avg(<V>)#",
    "sum((data->>'j')::float8 / 8)#",
    "avg((data->>'i')::float8 / 4)#",
    "round(stddev((data->>'i')::float8 / 4)#::numeric, 9)",
    "stddev(<N>)#",
    "stddev_pop(<I>)#",
    "variance(<N>)#::text",
    "var_pop(<N>)#",
    "count(DISTINCT <N>)#",
    "count(DISTINCT <T>)# + count(DISTINCT <D>)",
    "count(DISTINCT <F>)",
    "string_agg(DISTINCT <C>, ', ')#",
    "array_agg(DISTINCT <I>)#",
    "jsonb_agg(DISTINCT <D>)#",
    "jsonb_build_object('n', count(*), 'sum', sum(<N>)#)",
];
/// Aggregates with an order, for which `@` stands.
const ORDERED: &[&str] = &[
    "string_agg(<T>, '; ' @)#",
    "array_agg(<T> @)#",
    "array_agg(<D> @)#",
    "(array_agg(<N> @)#)[1]::text",
    "jsonb_agg(<Z> @)#",
    "jsonb_object_agg(coalesce(<T>, '-'), <N> @)#",
    "gundb.last(<S> @)#",
    "gundb.first(<J> @)#->>'a'",
    "jsonb_agg(<F> @)",
];

impl Generator {
    /// Returns the terms of an order without ties.
    fn order(&mut self) -> String {
        let value = self.pick(&["<N>", "<I>", "<C>", "<B>", "<D>", "<Z>", "<F>", "<V>", "hlc"]);
        let value = if value == "hlc" { value.to_owned() } else { format!("coalesce({})", self.filled(value, 1)) };
        let direction = self.pick(&["DESC", "DESC NULLS LAST", "NULLS FIRST", "ASC NULLS LAST"]);
        format!(
            "{value} {direction}, {}{}",
            self.pick(&["hlc", "hlc DESC"]),
            if self.has_ordinality { ", n" } else { "" }
        )
    }

    /// Returns an aggregate for gundb, and for PostgreSQL.
    fn aggregate(&mut self) -> (String, String) {
        let filter = if self.random.u8(..4) == 0 {
            format!(" FILTER (WHERE {})", self.term(Kind::Boolean, 2).0)
        } else {
            String::new()
        };
        let can_order = self.element.is_none() || self.has_ordinality;
        if self.random.bool() {
            let all = if can_order && self.random.u8(..3) == 0 { ORDERED } else { COMPUTED };
            let template = self.pick(all).replace('#', "«filter»").replace('@', "ORDER BY «order»");
            let call = self.filled(&template, 1).replace("«filter»", &filter).replace("«order»", &self.order());
            return (call.clone(), call);
        }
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
                let kind = Some(self.any_kind());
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
            (" JOIN LATERAL jsonb_each(jsonb_build_object('x', data, 'y', meta)) l (name, line) ON true", Some("line")),
            (", jsonb_to_recordset(data->'lines') l (o jsonb, i int)", Some("l.o")),
        ]);
        (self.element, self.has_ordinality) = (element, from.contains("ORDINALITY"));
        let (mut own, mut groups) = (Vec::new(), Vec::new());
        for number in 1..=self.random.u8(1..3) {
            let kind = self.key_kind();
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
        let condition =
            if self.random.u8(..3) == 0 { format!(" WHERE {}", self.term(Kind::Boolean, 3).0) } else { String::new() };
        let (with, table) = self.pick(&[
            ("", "events"),
            ("", "events"),
            ("", "events"),
            ("", "(SELECT * FROM events WHERE type <> 'C') events"),
            (
                "WITH e (meta, data) AS (SELECT data, meta, id, site, hlc, key, lower(type) AS type FROM events) ",
                "e events",
            ),
        ]);
        let (mut oracle, groups) = (own.clone(), groups.join(", "));
        let form = self.random.u8(..12);
        let (distinct, mut end) = match form {
            0 => ("DISTINCT ".to_owned(), String::new()),
            1 if element.is_none() || self.has_ordinality => {
                (format!("DISTINCT ON ({groups}) "), format!(" ORDER BY {groups}, {}", self.order()))
            }
            1..=3 => Default::default(),
            4 => (String::new(), format!(" GROUP BY {groups}, type ORDER BY 1")),
            _ => (String::new(), format!(" GROUP BY {groups}")),
        };
        if form == 3 {
            (own, oracle) = Default::default();
        }
        for number in 0..self.random.u8(u8::from(form == 3)..4) {
            let kind = if form == 0 { self.key_kind() } else { self.any_kind() };
            let value = self.term(kind, 3).0;
            let column = if form < 3 { (value.clone(), value) } else { self.aggregate() };
            own.push(format!("{} AS v{number}", column.0));
            oracle.push(format!("{} AS v{number}", column.1));
        }
        if form == 4 {
            [&mut own, &mut oracle].into_iter().for_each(|items| items.push("type || count(*) AS v9".to_owned()));
        } else if form >= 3 && self.random.u8(..3) == 0 {
            let having = self.pick(&[" HAVING count(*) > 1", " HAVING sum(<N>) > 9", " HAVING NOT bool_and(<B>)"]);
            end += &self.filled(having, 1);
        }
        let query = |items: Vec<String>| {
            format!("{with}SELECT {distinct}{} FROM {table}{from}{condition}{end}", items.join(", "))
        };
        Query { text: query(own), oracle: query(oracle) }
    }
}
