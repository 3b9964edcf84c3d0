-- Conflicts: values that won over concurrent ones, and ids with two contents. The other sites' events are inserted as
-- by a restore.
\i include/attempt.sql

CREATE TABLE moves () INHERITS (gundb.event);
ALTER TABLE moves ADD PRIMARY KEY (site, lane, seq);
CREATE UNIQUE INDEX ON moves (id, site, ((lane::bigint) >> 16));
CREATE INDEX ON moves (key, hlc) WHERE key IS NOT NULL;
CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON moves FOR EACH ROW EXECUTE FUNCTION gundb.stamp('moves');
ALTER TABLE moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;

-- Paris and Tokyo write concurrently. Then Oslo, which has received both, writes one of the keys, and Lima, which has
-- received only Paris's events, writes another.
SELECT gundb.begin_restore();
CREATE TEMP TABLE site AS SELECT name, n, (repeat(n::text, 8) || '-1111-1111-1111-111111111111')::uuid AS site FROM (VALUES ('paris', 1), ('tokyo', 2), ('oslo', 3), ('lima', 4), ('rio', 5)) AS v (name, n);
CREATE FUNCTION pg_temp.named(dot gundb.dot) RETURNS text LANGUAGE sql AS $$ SELECT name || '/' || gundb.seq_of(dot) FROM site WHERE site = gundb.site_of(dot) $$;
INSERT INTO moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data)
SELECT site, ('00000000000' || n || '-0')::gundb.lane, seq, hlc::gundb.hlc, hlc::gundb.hlc, 0, coalesce(id, md5(name || seq))::uuid, md5(name || seq)::gundb.chain, gen_random_uuid(), 'Placed', key, data::jsonb
FROM (VALUES ('paris', 1, '2020-01-01T01:00:00.000Z', 'open', '{"place": "Paris", "qty": 1}', NULL), ('paris', 2, '2020-01-01T02:00:00.000Z', 'closed', '{"place": "Paris"}', NULL),
             ('paris', 3, '2020-01-01T03:00:00.000Z', 'half', '{"place": "Paris"}', NULL), ('paris', 4, '2020-01-01T04:00:00.000Z', 'agreed', '{"place": "Rome"}', NULL),
             ('paris', 5, '2020-01-01T05:00:00.000Z', 'twice', '{"place": "Paris"}', '00000000-0000-0000-0000-000000000001'), ('paris', 6, '2020-01-01T06:00:00.000Z', 'same', '{"place": "Paris"}', '00000000-0000-0000-0000-000000000002'),
             ('tokyo', 1, '2020-01-01T01:00:00.001Z', 'open', '{"place": "Tokyo", "qty": 2}', NULL), ('tokyo', 2, '2020-01-01T02:00:00.001Z', 'closed', '{"place": "Tokyo"}', NULL),
             ('tokyo', 3, '2020-01-01T03:00:00.001Z', 'half', '{"place": "Tokyo"}', NULL), ('tokyo', 4, '2020-01-01T04:00:00.001Z', 'agreed', '{"place": "Rome"}', NULL),
             ('tokyo', 5, '2020-01-01T05:00:00.001Z', 'twice', '{"place": "Tokyo"}', '00000000-0000-0000-0000-000000000001'), ('tokyo', 6, '2020-01-01T06:00:00.001Z', 'same', '{"place": "Paris"}', '00000000-0000-0000-0000-000000000002'),
             ('oslo', 1, '2020-01-02T00:00:00.000Z', 'closed', '{"place": "Oslo"}', NULL), ('lima', 1, '2020-01-02T00:00:00.000Z', 'half', '{"place": null}', NULL)) AS v (name, seq, hlc, key, data, id) JOIN site USING (name);
-- Lima removes something that Paris had placed, and Rio counts it again without having received the remove.
INSERT INTO moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data)
SELECT site, ('00000000000' || n || '-0')::gundb.lane, seq, hlc::gundb.hlc, hlc::gundb.hlc, 0, md5(name || seq)::uuid, md5(name || seq)::gundb.chain, gen_random_uuid(), type, 'lost', data::jsonb
FROM (VALUES ('paris', 7, '2020-01-01T07:00:00.000Z', 'Placed', '{"place": "Paris", "qty": 3}'), ('lima', 2, '2020-01-02T01:00:00.000Z', 'Removed', '{}'),
             ('rio', 1, '2020-01-02T02:00:00.000Z', 'Counted', '{"qty": 4}')) AS v (name, seq, hlc, type, data) JOIN site USING (name);
INSERT INTO gundb.epoch (site, run, number, clock) SELECT site, n, 0, coalesce((SELECT gundb.clock_of(gundb.dot(m.site, gundb.stream_id('moves'), lane, seq)) FROM moves m JOIN site s USING (site)
    WHERE s.name = 'paris' AND site.name IN ('oslo', 'lima', 'rio') OR s.name = 'tokyo' AND site.name = 'oslo'), '{}') FROM site;
SELECT gundb.end_restore();
SELECT gundb.create_view('stock', 'moves', '{"qty": {"fold": "sum", "value": "qty"}, "place": {"fold": "lww", "value": "place"}, "size": {"fold": "lww", "value": "qty", "type": "numeric"}}');
SELECT gundb.create_view('counts', 'moves', '{"n": {"fold": "count"}}');
SELECT key, place, size FROM stock ORDER BY key;

SELECT key, "column", pg_temp.named(winner) AS winner, winner_value, pg_temp.named(other) AS other, other_value FROM gundb.conflicts('stock') ORDER BY key, "column";
SELECT "column", winner_value, other_value FROM gundb.conflicts('stock', key => 'open') ORDER BY "column";
SELECT count(*) FROM gundb.conflicts(view => 'stock', key => 'closed');
SELECT count(*) FROM gundb.conflicts('counts');
SELECT id, (SELECT string_agg(pg_temp.named(dot), ' ') FROM unnest(dots) AS dot) AS dots FROM gundb.id_conflicts('moves');
SELECT kind, stream, view, key, "column", winner_value, other_value, id FROM gundb.conflict ORDER BY kind, key, "column";
SELECT winner_id = md5('tokyo1')::uuid AS winner, winner_site, other_id = md5('paris1')::uuid AS other, other_site FROM gundb.conflict WHERE key = 'open' AND "column" = 'place';
-- Ids are hidden from roles that may not read the stream.
SELECT winner AS hidden FROM gundb.conflict WHERE key = 'open' LIMIT 1 \gset
SET ROLE pg_read_all_settings;
SELECT gundb.id_of(:'hidden'), gundb.author_of(:'hidden');
RESET ROLE;
-- An event appended here depends on all events of this site, and resolves open conflicts.
INSERT INTO moves (type, key, data) VALUES ('Placed', 'open', '{"place": "here"}');
SELECT "column", winner_value, other_value FROM gundb.conflicts('stock', 'open');
INSERT INTO moves (type, key, data) VALUES ('Placed', 'open', '{"qty": 2}');
SELECT count(*) FROM gundb.conflicts('stock', 'open');
-- A row that was removed and concurrently counted consists of the count only, until an event depends on both.
SELECT gundb.create_view('shelf', 'moves', '{"qty": {"fold": "lww", "value": "qty"}, "place": {"fold": "lww", "value": "place"}}', delete => '{Removed}');
SELECT * FROM shelf WHERE key = 'lost';
SELECT key, pg_temp.named(event) AS event, pg_temp.named(delete) AS delete FROM gundb.delete_conflicts('shelf');
SELECT stream, view, key, pg_temp.named(winner) AS winner, pg_temp.named(other) AS other FROM gundb.conflict WHERE kind = 'delete';
SELECT count(*) FROM gundb.delete_conflicts('stock');
INSERT INTO moves (type, key, data) VALUES ('Placed', 'lost', '{"place": "here", "qty": 4}');
SELECT count(*) FROM gundb.delete_conflicts('shelf', key => 'lost');
-- A stream without repeated ids, and an empty one.
SELECT gundb.create_stream('other');
INSERT INTO other (type) VALUES ('A');
SELECT count(*) FROM gundb.id_conflicts('other');

-- Only visible to roles that may read the whole stream.
CREATE ROLE gundb_looker;
SET ROLE gundb_looker;
SELECT count(*) FROM gundb.conflict;
SELECT statement, a.state, a.answer FROM unnest(ARRAY[$$SELECT count(*) FROM gundb.conflicts('stock')$$, $$SELECT count(*) FROM gundb.id_conflicts('moves')$$]) AS statement, pg_temp.attempt(statement) AS a;
RESET ROLE;
GRANT SELECT ON moves TO gundb_looker;
SET ROLE gundb_looker;
SELECT kind, count(*) FROM gundb.conflict GROUP BY kind;
RESET ROLE;
GRANT SELECT ON stock TO gundb_looker;
SET ROLE gundb_looker;
SELECT kind, count(*) FROM gundb.conflict GROUP BY kind ORDER BY kind;
RESET ROLE;
ALTER TABLE moves ENABLE ROW LEVEL SECURITY;
SET ROLE gundb_looker;
SELECT count(*) FROM gundb.conflict;
SELECT statement, a.state, a.answer FROM unnest(ARRAY[$$SELECT count(*) FROM gundb.conflicts('stock')$$, $$SELECT count(*) FROM gundb.id_conflicts('moves')$$]) AS statement, pg_temp.attempt(statement) AS a;
RESET ROLE;
SELECT a.state, a.answer FROM unnest(ARRAY[$$SELECT gundb.conflicts('moves')$$, $$SELECT gundb.conflicts(NULL)$$, $$SELECT gundb.delete_conflicts('moves')$$, $$SELECT gundb.delete_conflicts(NULL)$$, $$SELECT gundb.id_conflicts('nothing')$$, $$SELECT gundb.id_conflicts(NULL)$$]) AS statement, pg_temp.attempt(statement) AS a;
DROP OWNED BY gundb_looker;
DROP ROLE gundb_looker;

-- After a review only the noted keys are read. It changes no result.
CREATE TEMP TABLE listed AS SELECT * FROM gundb.conflict;
SELECT gundb.review_conflicts();
SELECT relation::regclass, key FROM gundb.contested ORDER BY 1, 2;
SELECT count(*) > 0 AS some, count(*) = (SELECT count(*) FROM gundb.conflict) AS same FROM (TABLE listed INTERSECT ALL TABLE gundb.conflict) both_;
-- A settled key loses its note with the next review. A revert brings both back.
INSERT INTO moves (type, key, data) VALUES ('Placed', 'half', '{"place": "here"}') RETURNING id AS settling \gset
SELECT gundb.review_conflicts();
SELECT count(*) FROM gundb.contested WHERE key = 'half';
SELECT count(*) FROM gundb.revert('moves', ARRAY[:'settling'::uuid]);
SELECT key, winner_value, other_value FROM gundb.conflicts('stock') WHERE key = 'half';
-- Without its note a conflict is not listed, until the view is rebuilt.
DELETE FROM gundb.contested WHERE key = 'half';
SELECT count(*) FROM gundb.conflicts('stock') WHERE key = 'half';
SELECT gundb.rebuild_view('stock');
SELECT count(*) FROM gundb.conflicts('stock') WHERE key = 'half';
-- Keys are reviewed in steps, and a dropped view leaves no notes.
INSERT INTO moves (type, key, data) SELECT 'Placed', 'a' || n, '{"place": "here"}' FROM generate_series(1, 450) n;
SELECT gundb.review_conflicts();
SELECT count(*) FROM gundb.conflicts('stock') WHERE key = 'half';
SELECT gundb.drop_view('stock'), gundb.drop_view('shelf');
SELECT count(*) FROM gundb.contested;
