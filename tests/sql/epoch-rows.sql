-- A delivery writes gundb.epoch without statements, unless maintenance has given the table an index or a trigger.
\i include/apply.sql
SELECT gundb.create_stream('moves');
SET enable_seqscan = off;
SET jit = off;

CREATE FUNCTION deliver(site integer) RETURNS bigint LANGUAGE sql AS $$
    SELECT count(*) FROM test_apply(delivery(jsonb_build_array(jsonb_build_object('site', site, 'ms', site, 'stream', 'moves', 'type', 'Moved'))));
$$;
-- Of the earlier epochs, only the last of a minute stays.
CREATE VIEW own AS
SELECT (SELECT number FROM gundb.epoch WHERE since IS NOT NULL ORDER BY since DESC, number DESC LIMIT 1) AS by_since,
       max(number) AS by_number, count(DISTINCT number) <= 5 AS is_thinned
  FROM gundb.epoch WHERE site = gundb.site_id();

DO $$ BEGIN FOR site IN 2 .. 7 LOOP PERFORM deliver(site); COMMIT; END LOOP; END $$;
TABLE own;

CREATE INDEX for_a_while ON gundb.epoch (number);
SELECT deliver(8);
SELECT number FROM gundb.epoch ORDER BY number DESC LIMIT 1;
DROP INDEX gundb.for_a_while;

CREATE TABLE seen (number bigint);
CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.seen VALUES (NEW.number); RETURN NULL; END $$;
CREATE TRIGGER for_a_while AFTER INSERT ON gundb.epoch FOR EACH ROW EXECUTE FUNCTION see();
SELECT deliver(9);
TABLE seen;
TABLE own;
