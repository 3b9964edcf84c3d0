-- Which of fifty ordinary queries become views as they are written, and that each has the rows of its query.
\pset format unaligned
\i include/attempt.sql
\i include/fifty-queries.sql
SET client_min_messages = error;
SET TimeZone = 'America/New_York';

CREATE TABLE offered AS
    SELECT w.*, a.state, a.answer
      FROM wanted w, pg_temp.attempt(format('SELECT gundb.define_view(%L, %L, shared => false)', 'v' || number, query)) a;
SELECT number, answer FROM offered WHERE state <> '00000' ORDER BY 1;

CREATE FUNCTION differing(view text, query text, OUT rows bigint) LANGUAGE plpgsql AS $$
BEGIN
    EXECUTE 'CREATE TEMP TABLE expected AS ' || query;
    EXECUTE format('WITH own AS (SELECT %s FROM %s)
                    SELECT count(*) FROM ((TABLE own EXCEPT ALL TABLE expected) UNION ALL (TABLE expected EXCEPT ALL TABLE own)) d',
                   (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute
                     WHERE attrelid = to_regclass('expected') AND attnum > 0), view) INTO rows;
    DROP TABLE expected;
END $$;
SELECT count(*) AS accepted, array_agg(number) FILTER (WHERE differing(answer, query) > 0) AS differing FROM offered WHERE state = '00000';
SELECT count(*) FROM gundb.pending;
