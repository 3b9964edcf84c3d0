-- Retention at a site that is alone: bad input, privileges, and what changes once events are dropped.
SELECT gundb.set_site_name('alone'), gundb.create_stream('readings');
SELECT gundb.define_view('totals', $$SELECT key, count(*) AS n FROM readings GROUP BY key$$);
INSERT INTO readings (type, key) SELECT 'Read', 'old' FROM generate_series(1, 5);
CREATE TABLE stock (id int PRIMARY KEY);
SELECT FROM gundb.track_table('stock');

SELECT gundb.set_retention(NULL, '1 day');
SELECT gundb.set_retention('', '1 day');
SELECT gundb.set_retention('gundb', '1 day');
SELECT gundb.set_retention('stock', '1 day');
SELECT gundb.set_retention('readings', '0');
SELECT gundb.set_retention('readings', '-1 day');
SELECT gundb.set_retention('readings', '1000 years');
SELECT gundb.set_retention('readings', '1 day', 'nobody');
SELECT gundb.set_retention('readings', '1 day', 'alone');
SELECT gundb.set_retention('readings', '1 day');
SELECT gundb.accept_gap('readings');
SELECT gundb.approve_deletion('readings');
SELECT gundb.close_history(NULL, '1 day');
SELECT gundb.close_history('readings', '1 day');
SELECT gundb.close_history('stock', '0');
INSERT INTO tracked.stock (type, key) VALUES ('gundb.Carried', '1');
BEGIN;
SELECT gundb.add_peer('hub', 'file:///media/stick', push => '{other}', pull => '{other}');
SELECT gundb.set_retention('readings', '1 day', 'hub', true);
ROLLBACK;

CREATE ROLE regress_retainer;
SET ROLE regress_retainer;
SELECT gundb.set_retention('readings', '1 day');
RESET ROLE;
SELECT gundb.grant_admin('regress_retainer');
\set VERBOSITY terse
SET ROLE regress_retainer;
SELECT gundb.set_retention('readings', '1 day');
SELECT gundb.set_retention('later', '1 day');
SELECT gundb.close_history('stock', '1 day');
RESET ROLE;
\set VERBOSITY default
SELECT count(*) FROM gundb.retention;

SELECT gundb.set_retention('later', '7 days');
SELECT clock_timestamp() AS earlier, gundb.site_clock() AS clock \gset
INSERT INTO readings (type, key) VALUES ('Read', 'last');
CREATE PROCEDURE wait_for_dropping() LANGUAGE plpgsql AS $$ BEGIN
    FOR i IN 1 .. 1200 LOOP
        EXIT WHEN NOT EXISTS (SELECT FROM readings WHERE key = 'old');
        COMMIT;
        PERFORM pg_sleep(0.05);
    END LOOP;
END $$;
SELECT gundb.set_retention('readings', '1 s', shrink_views => true);
CALL wait_for_dropping();
SELECT gundb.set_retention('readings', '1 day');
INSERT INTO readings (type, key) VALUES ('Read', 'new');
SELECT stream, keep, kept_by, since IS NOT NULL AS has_window, held_up_by FROM gundb.retention;
SELECT key FROM gundb.read('readings');
SELECT gundb.stream_rows('readings');
SELECT * FROM totals;
SELECT * FROM gundb.check_view('totals');
SELECT * FROM gundb.verify();
SELECT * FROM gundb.check_health('retention');
SELECT gundb.define_view('again', $$SELECT key, count(*) AS n FROM readings GROUP BY key$$);
SELECT * FROM again;
SELECT * FROM gundb.view_at(NULL::totals, clock => gundb.site_clock());
SELECT FROM gundb.append('readings', 'Read', key => 'old', expected_version => 0);
SELECT key, gundb.version('readings', key) FROM unnest('{old, last, new, newer}'::text[]) key;
SELECT FROM gundb.append('readings', 'Read', key => 'old', expected_version => gundb.version('readings', 'old'));
SELECT FROM gundb.append('readings', 'Read', key => 'newer', expected_version => 0);
SELECT view, partial_before <= now() AS is_partial FROM gundb.view ORDER BY view::text;
SELECT gundb.approve_deletion('readings');
SELECT gundb.digest('readings', :'clock');
\set VERBOSITY terse
SELECT * FROM gundb.view_at(NULL::totals, :'earlier'::timestamptz);
SET ROLE regress_retainer;
SELECT count(*) FROM gundb.retention;
RESET ROLE;
DROP OWNED BY regress_retainer;
DROP ROLE regress_retainer;

-- A second round of dropping adds to the counts of the first, so no version goes back.
INSERT INTO readings (type, key) VALUES ('Read', 'last');
SELECT gundb.set_retention('readings', '1 s', shrink_views => true);
CALL wait_for_dropping();
SELECT count(*), gundb.version('readings', 'old') FROM readings WHERE key = 'old';
