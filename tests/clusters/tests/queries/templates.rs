//! Random calls of functions and operators. `<N>` and the like stand for an expression of a kind, or for a choice.

use super::generator::{Generator, Kind, Level, Term};

pub const ZONES: &[&str] = &[
    "UTC",
    "Pacific/Kiritimati",
    "America/Los_Angeles",
    "Asia/Kathmandu",
    "Europe/Paris",
    "America/Sao_Paulo",
    "Australia/Lord_Howe",
];

/// Returns the templates of a kind, separated by semicolons.
fn templates(kind: Kind) -> &'static str {
    match kind {
        Kind::Numeric => {
            "floor(<N>); ceil(<N>); ceiling(<N>); trunc(<N>); trunc(<N>, <small>); round(<N>, <small>); sign(<N>); <N> % 7.5;
             mod(<I>, nullif(<N>, 0)); div(<N>, 0.3); sqrt(abs(<N>)); greatest(<N>, <I>); least(<N>, NULL, <N>); <F>::numeric;
             trim_scale(<N>); extract(<field> FROM <Z>); extract(<field> FROM <S>); extract(<dayfield> FROM <D>);
             extract(<spanfield> FROM <V>); extract(epoch FROM <S>::time)"
        }
        Kind::Integer => {
            "length(<T>); octet_length(<T>); position('a' IN <T>); strpos(<T>, <T>); <I> % 7; <D> - <D>; scale(<N>);
             jsonb_array_length(data->'lines'); width_bucket(<N>, 0, 100, 7); width_bucket(<I>::numeric, 9.5, -1, 3);
             greatest(<I>, 3); (<F> / 2)::bigint"
        }
        Kind::Text => {
            r#"lower(<C>); upper(<C>); initcap(type || 'B c-d'); left(<T>, <small>); right(<T>, <small>); substr(<T>, <small>);
             substring(<T> FROM <small> FOR 2); substring(<T>, <small>, 3); trim(<T> || ' '); trim(LEADING 'te' FROM <T>);
             btrim(<T>, 'at'); rtrim(<T>, <T>); lpad(<T>, <small>, 'äb'); rpad(<T>, <small>); replace(<T>, <T>, 'x');
             translate(<T>, 'aeät', 'ö1'); split_part(<T>, 'a', 2); split_part(<T>, <T>, -1); concat(<T>, <N>, <B>, <D>, <J>);
             concat_ws(<T>, <I>, <T>, <Z>); jsonb_typeof(<J>); <J> #>> '{s,0}'; data #>> ARRAY['o', 's', '-1', 's'];
             jsonb_extract_path_text(data, 'o', 'a'); to_char(<Z>, '<format>'); to_char(<S>, '<format>');
             to_char(<D>, '<format>'); <Z>::text; <S>::varchar; <V>::text; <Z>::time::text; 'on ' || <D>; (<F> + 0)::text;
             least(<C>, <T>); hlc::text; data #>> '{o,s,0}'::text[]; data #>> ARRAY['o', 's', <small>]::text[];
             <T> || E'\n'"#
        }
        Kind::Boolean => {
            r#"<T> LIKE '%e_'; <T> NOT LIKE '_'; <C> ILIKE 'T%'; <T> || '%' LIKE '%a!%' ESCAPE '!'; <T> ~ '^-?\d+(\.\d{1,2})?$';
             <T> !~ '[^a-z,\s]'; <T> ~* '^(tea|z)'; starts_with(<T>, <T>); <B> IS TRUE; <B> IS NOT FALSE AND <B>;
             <N> IS DISTINCT FROM <I> OR <B>; <T> IS NOT DISTINCT FROM <T>; <J> ? 's'; <J> ? 'tea'; <J> ?| ARRAY['x', 'a'];
             data ?& '{a,s}'; data @> '{"f": true}'; <J> @> '1.5'; <J> <@ <J>; <J> = <J>; data @> '{"o": {"s": [1.5, {}]}}';
             <T> = ANY ('{tea,"cup"}'); <I> <> ALL (ARRAY[1, 2]); <Z> >= '2026-03-29 02:30'; <D> < <Z>; <S> <= <Z>; <D> = <S>;
             <T> = ANY ((ARRAY['tea'::varchar, <T>])::text[]); <I> <> ALL ('{1,2}'::int[]); data ?| '{a,x}'::text[];
             <Z>::time BETWEEN '01:00' AND '12:30'; <V> > '1 day'; <F> < <N>; date_trunc('month', <D>) = '2026-03-01'"#
        }
        Kind::Date => {
            "<Z>::date; date(<Z>); <S>::date; (<Z> AT TIME ZONE '<zone>')::date; <D> + <small>; 30 + <D> - 1; least(<D>, <D>);
             make_date(2024, 2, 17 + <small>)"
        }
        Kind::Time => {
            "date_trunc('<unit>', <Z>); date_trunc('<unit>', <Z>, '<zone>'); date_trunc('<unit>', <D>); <S> AT TIME ZONE '<zone>';
             <S>::timestamptz; <D>::timestamptz; <Z> + <V>; <Z> - <V>; <V> + <Z>; <Z> + '1 day'; coalesce(<D>, <Z>);
             date_bin('15 minutes', <Z>, '2001-01-01'); date_bin('2 days 1 hour', <Z>, <Z>);
             to_timestamp(1774740000 + <N> % 100000); to_timestamp((data->>'j')::bigint * 26000123 / 1000.0)"
        }
        Kind::Timestamp => {
            "<Z> AT TIME ZONE '<zone>'; timezone('<zone>', <Z>); <Z>::timestamp; <D> AT TIME ZONE '<zone>'; <D> + <V>; <S> - <V>;
             date_trunc('<unit>', <S>); date_bin('7 min', <S>, TIMESTAMP '2030-01-01')"
        }
        Kind::Interval => "<Z> - <Z>; <S> - <D>; <V> + <V>; <V> - <V>; - <V>; <small> * <interval> / 7; <V> * 0.37; <V> / 3",
        Kind::Float => {
            "<F> + <N>; <I> - <F>; <F> * <F>; <F> / nullif(<F>, 0); - <F>; abs(<F>); round(<F>); round(<I>); floor(<F>); ceil(<I>);
             trunc(<F>); sign(<F>); sqrt(abs(<F>)); <N>::float8; date_part('<field>', <Z>); date_part('<field>', <D>);
             date_part('<spanfield>', <V>); greatest(<F>, 1)"
        }
        Kind::Json => {
            "<J> #> '{s,3}'; data['o']['s'][<small>]; events.data['a']; to_jsonb(<Z>); to_jsonb(<N>); to_jsonb(<F>);
             jsonb_build_array(<S>, <V>, <J>, 'x', NULL); jsonb_build_object('s', <T>, type, <D>, 1, <B>); nullif(<J>, 'null')"
        }
        Kind::Uuid => "least(id, site)",
    }
}

fn choices(name: &str) -> Option<&'static str> {
    Some(match name {
        "small" => "0; 1; 2; (-1); 5; (data->>'i')::int",
        "unit" => "second; minute; hour; day; DAY; week; months; quarter; year",
        "field" => "<dayfield>; <spanfield>",
        "dayfield" => "epoch; year; isoyear; quarter; month; week; day; doy; dow; isodow",
        "spanfield" => "epoch; year; month; day; hour; minute; second",
        "interval" => {
            "INTERVAL '1 day'; INTERVAL '90' MINUTE; '1 mon -2 days +03:04:05.5'::interval; INTERVAL 'P1Y2DT30M';
             INTERVAL '-1.5 hours'; INTERVAL '2w 15min'; (data->>'i' || ' days')::interval; (data->>'j')::interval"
        }
        "format" => {
            r#"YYYY-MM; yyyy-mm-dd"T"hh24:mi:ss.ms; IYYY-"W"IW-ID IDDD; Month MON month Day DY dy; FMDay, FMDD. FMMonth YY;
             HH12:MI am HH PM US; "Q"Q W WW DDD D SSSS; YYYYMMDDHH24MISS; FMHH24 ä FMYY"#
        }
        _ => return None,
    })
}

impl Generator {
    fn one_of(&mut self, templates: &'static str, depth: u8) -> String {
        let template = self.pick(&Vec::from_iter(templates.split(';')));
        self.filled(template.trim(), depth)
    }

    pub fn of_template(&mut self, kind: Kind, depth: u8) -> Term {
        Term(self.one_of(templates(kind), depth), Level::Or)
    }

    pub fn filled(&mut self, template: &str, depth: u8) -> String {
        let mut parts = template.split('<');
        let mut text = parts.next().unwrap().to_owned();
        for part in parts {
            let filled = part.split_once('>').and_then(|(name, rest)| Some(self.filling(name, depth)? + rest));
            text += &filled.unwrap_or_else(|| format!("<{part}"));
        }
        text
    }

    fn filling(&mut self, name: &str, depth: u8) -> Option<String> {
        let kind = match name {
            "N" => Kind::Numeric,
            "I" => Kind::Integer,
            "F" => Kind::Float,
            "T" => Kind::Text,
            "B" => Kind::Boolean,
            "D" => Kind::Date,
            "Z" => Kind::Time,
            "S" => Kind::Timestamp,
            "V" => Kind::Interval,
            "J" => Kind::Json,
            "C" => return Some(self.ordered(Kind::Text, depth).0),
            "zone" => return Some(self.pick(ZONES).to_owned()),
            _ => return Some(self.one_of(choices(name)?, depth)),
        };
        Some(self.term(kind, depth).at(Level::Atom))
    }
}
