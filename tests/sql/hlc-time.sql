-- hlc compares with timestamptz as hlc::timestamptz does.
CREATE TABLE stamps (h gundb.hlc);
INSERT INTO stamps VALUES ('1970-01-01T00:00:00.000Z'), ('2026-01-01T00:00:00.000Z-ffff'), ('2026-01-01T00:00:00.001Z'), ('2026-01-01T00:00:00.001Z-0007'),
    ('2026-01-01T00:00:00.002Z'), ('9999-12-31T23:59:59.999Z-ffff'), (NULL);
CREATE TABLE times (t timestamptz);
INSERT INTO times VALUES ('-infinity'), ('1969-12-31 23:59:59.999999Z'), ('1970-01-01Z'), ('2026-01-01 00:00:00.000999Z'), ('2026-01-01 00:00:00.001Z'),
    ('2026-01-01 00:00:00.001001Z'), ('9999-12-31 23:59:59.999Z'), ('9999-12-31 23:59:59.9995Z'), ('200000-01-01Z'), ('infinity'), (NULL);
SELECT count(*) AS pairs,
       count(*) FILTER (WHERE (h = t, h <> t, h < t, h <= t, h > t, h >= t) IS DISTINCT FROM (p = t, p <> t, p < t, p <= t, p > t, p >= t)) AS differ,
       count(*) FILTER (WHERE (t = h, t <> h, t < h, t <= h, t > h, t >= h) IS DISTINCT FROM (t = p, t <> p, t < p, t <= p, t > p, t >= p)) AS mirrored_differ
  FROM stamps, times, CAST(h AS timestamptz) AS p;

-- The index is used, whatever the search path.
SELECT gundb.create_stream('moves');
INSERT INTO moves (type) VALUES ('Moved');
SET search_path = '';
SET enable_seqscan = off;
SET enable_bitmapscan = off;
EXPLAIN (COSTS OFF) SELECT id FROM public.moves WHERE hlc > now() - interval '1 hour' AND timestamptz '2100-01-01Z' >= hlc;
SELECT count(*) FROM public.moves WHERE hlc BETWEEN current_date - 1 AND clock_timestamp() + interval '1 hour';

-- A time with an offset is read as the first hlc of its millisecond. Without one it would depend on the session.
SELECT '2026-01-01 01:00:00.1239+01'::gundb.hlc, '2026-01-01T00:00:00-03:30'::gundb.hlc, '2026-01-01T00:00:00Z'::gundb.hlc;
SELECT '2026-01-01 00:00:00'::gundb.hlc;
SELECT '1970-01-01 00:00:00+01'::gundb.hlc;
