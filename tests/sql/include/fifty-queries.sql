\set ECHO none
-- Fifty queries in the shapes of common projections and dashboards, written without knowledge of the subset.
SELECT gundb.create_stream('orders');
SELECT gundb.create_stream('hits');
SELECT gundb.create_stream('readings');
INSERT INTO orders (type, key, data) SELECT (ARRAY['placed','paid','shipped','placed','refunded'])[i%5+1], CASE WHEN i%17>0 THEN 'order-'||i%23 END,
  jsonb_strip_nulls(jsonb_build_object('customer', CASE WHEN i%11>0 THEN (ARRAY['ann','Bob','çem','dee','Eve','fay','gus'])[i%7+1] END,
  'total', CASE WHEN i%13>0 THEN (i*37%250)+i%4*0.25 END, 'address', CASE WHEN i%6>0 THEN jsonb_build_object('country', (ARRAY['DE','FR','US'])[i%3+1]) END,
  'items', CASE WHEN i%9>0 THEN jsonb_build_array(jsonb_build_object('sku','s'||i%4,'qty',i%3+1), jsonb_build_object('sku','s'||i%6,'qty',1)) END,
  'at', CASE WHEN i%19>0 THEN to_char((ARRAY[timestamp '2024-03-30 12:00','2024-10-26 12:00'])[i%2+1]+i*interval '27 min','YYYY-MM-DD"T"HH24:MI:SS')||(ARRAY['Z','+01:00','+02:00'])[i%3+1] END))
  FROM generate_series(1,100) i;
INSERT INTO hits (type, key, data) SELECT (ARRAY['pageview','pageview','click','pageview','signup'])[i%5+1], CASE WHEN i%12>0 THEN 'u'||i%14 END,
  jsonb_strip_nulls(jsonb_build_object('path', CASE WHEN i%13>0 THEN (ARRAY['/','/blog/a','/blog/ü','/Pricing'])[i%4+1] END, 'session', CASE WHEN i%21>0 THEN 's'||i%31 END,
  'utm', (ARRAY['Google','google','','ÉCOLE'])[i%6], 'referrer', (ARRAY['https://a.example/x','http://b.example','app'])[i%4], 'ms', CASE WHEN i%8>0 THEN i*53%900 END,
  'width', (ARRAY[375,800,1440])[i%7], 'status', (ARRAY[200,200,404,503,200])[i%6],
  'at', CASE WHEN i%23>0 THEN to_char((ARRAY[timestamp '2024-03-09 20:00','2024-11-02 20:00','2024-10-26 18:00'])[i%3+1]+i*interval '19 min','YYYY-MM-DD"T"HH24:MI:SS')||(ARRAY['Z','-05:00','-04:00','+05:30'])[i%4+1] END))
  FROM generate_series(1,100) i;
INSERT INTO readings (type, key, data) SELECT CASE WHEN i%10=0 THEN 'calibrated' ELSE 'measured' END, CASE WHEN i%15>0 THEN 'dev-'||i%7 END,
  jsonb_strip_nulls(jsonb_build_object('temp', CASE WHEN i%9>0 THEN 35+i*7%50*0.1 END, 'pulse', CASE WHEN i%8>0 THEN 55+i*11%60 END, 'ward', (ARRAY['A','b','ICU'])[i%4],
  'alarm', CASE WHEN i%5>0 THEN i%6=0 END, 'battery', CASE WHEN i%11>0 THEN 100-i END, 'date', CASE WHEN i%14>0 THEN to_char(timestamp '2024-03-20'+i%20*interval '1 day','YYYY-MM-DD') END,
  'at', CASE WHEN i%16>0 THEN to_char((ARRAY[timestamp '2024-03-30 23:30','2024-10-26 23:30'])[i%2+1]+i*interval '3 min','YYYY-MM-DD"T"HH24:MI:SS')||(ARRAY['Z','+01:00','+02:00'])[i%3+1] END))
  FROM generate_series(1,100) i;
CREATE TABLE wanted (number serial, query text);
INSERT INTO wanted (query) VALUES
    ($q$SELECT type, count(*) FROM orders GROUP BY type$q$),
    ($q$SELECT count(*) AS orders, sum((data->>'total')::numeric) AS revenue, avg((data->>'total')::numeric) AS aov FROM orders WHERE type = 'placed'$q$),
    ($q$SELECT data->>'customer' AS customer, count(*) AS n, sum((data->>'total')::numeric) AS spent FROM orders WHERE type = 'placed' GROUP BY 1$q$),
    ($q$SELECT DISTINCT ON (key) key, type AS status, hlc::timestamptz AS changed_at FROM orders ORDER BY key, hlc DESC$q$),
    ($q$SELECT date_trunc('day', hlc::timestamptz) AS day, count(*) AS n FROM orders GROUP BY 1 ORDER BY 1$q$),
    ($q$SELECT ((data->>'at')::timestamptz AT TIME ZONE 'Europe/Berlin')::date AS day, sum((data->>'total')::numeric) AS revenue FROM orders WHERE type = 'placed' GROUP BY 1 ORDER BY 1$q$),
    ($q$SELECT data->>'customer' AS customer, sum((data->>'total')::numeric) AS spent FROM orders GROUP BY 1 ORDER BY spent DESC NULLS LAST LIMIT 10$q$),
    ($q$SELECT data->>'customer' AS customer, count(*) AS n FROM orders WHERE type = 'placed' GROUP BY 1 HAVING count(*) > 3$q$),
    ($q$SELECT key, sum(CASE WHEN type = 'paid' THEN (data->>'total')::numeric WHEN type = 'refunded' THEN -(data->>'total')::numeric ELSE 0 END) AS balance FROM orders GROUP BY key$q$),
    ($q$SELECT item->>'sku' AS sku, sum((item->>'qty')::int) AS units FROM orders, jsonb_array_elements(data->'items') AS item WHERE type = 'placed' GROUP BY 1$q$),
    ($q$SELECT key, bool_or(type = 'paid') AS paid, bool_or(type = 'shipped') AS shipped, count(*) AS version FROM orders WHERE key IS NOT NULL GROUP BY key$q$),
    ($q$SELECT key, max((data->>'at')::timestamptz) FILTER (WHERE type = 'shipped') - min((data->>'at')::timestamptz) FILTER (WHERE type = 'placed') AS lead_time FROM orders GROUP BY key$q$),
    ($q$SELECT coalesce(data#>>'{address,country}', 'unknown') AS country, round(avg((data->>'total')::numeric), 2) AS aov FROM orders GROUP BY 1$q$),
    ($q$SELECT round(100.0 * count(*) FILTER (WHERE type = 'refunded') / nullif(count(*) FILTER (WHERE type = 'paid'), 0), 1) AS refund_pct FROM orders$q$),
    ($q$SELECT status, count(*) FROM (SELECT DISTINCT ON (key) key, type AS status FROM orders ORDER BY key, hlc DESC) s GROUP BY status$q$),
    ($q$SELECT key, array_agg(type ORDER BY hlc) AS history FROM orders GROUP BY key$q$),
    ($q$SELECT to_char((data->>'at')::timestamptz AT TIME ZONE 'UTC', 'YYYY-MM') AS month, count(DISTINCT data->>'customer') AS buyers FROM orders GROUP BY 1$q$),
    ($q$SELECT id, key, (data->>'total')::numeric(10,2) AS total FROM orders WHERE type = 'placed' AND (data->>'total')::numeric > 100$q$),
    ($q$SELECT p.key, p.data->>'customer' AS customer FROM orders p WHERE p.type = 'placed' AND NOT EXISTS (SELECT 1 FROM orders s WHERE s.key = p.key AND s.type = 'shipped')$q$),
    ($q$SELECT split_part(key, '-', 1) AS category, type, count(*) AS message_count FROM orders GROUP BY 1, 2 ORDER BY 1, 2$q$),
    ($q$SELECT key, (array_agg(data->>'customer' ORDER BY hlc DESC) FILTER (WHERE data ? 'customer'))[1] AS customer, min(hlc::timestamptz) AS created, max(hlc::timestamptz) AS modified FROM orders GROUP BY key$q$),
    ($q$SELECT floor((data->>'total')::numeric / 50) * 50 AS bin, count(*) AS count FROM orders GROUP BY 1 ORDER BY 1 ASC$q$),
    ($q$SELECT data->>'path' AS page, count(*) AS pageviews, count(DISTINCT key) AS visitors FROM hits WHERE type = 'pageview' GROUP BY page ORDER BY visitors DESC$q$),
    ($q$SELECT date_trunc('day', (data->>'at')::timestamptz, 'America/New_York') AS day, count(DISTINCT key) AS dau FROM hits GROUP BY 1$q$),
    ($q$SELECT count(DISTINCT key) AS current_visitors FROM hits WHERE hlc::timestamptz > now() - interval '5 minutes'$q$),
    ($q$SELECT coalesce(nullif(lower(data->>'utm'), ''), 'direct') AS source, count(*) AS visits FROM hits GROUP BY 1$q$),
    ($q$SELECT substring(data->>'referrer' from '://([^/]+)') AS domain, count(*) FROM hits WHERE data->>'referrer' IS NOT NULL GROUP BY 1$q$),
    ($q$SELECT count(DISTINCT key) FILTER (WHERE type = 'pageview') AS visited, count(DISTINCT key) FILTER (WHERE type = 'signup') AS signed_up FROM hits$q$),
    ($q$SELECT DISTINCT ON (data->>'session') data->>'session' AS session, data->>'path' AS entry_page FROM hits ORDER BY data->>'session', (data->>'at')::timestamptz$q$),
    ($q$SELECT data->>'session' AS session, count(*) = 1 AS bounced, extract(epoch FROM max((data->>'at')::timestamptz) - min((data->>'at')::timestamptz)) AS seconds FROM hits GROUP BY 1$q$),
    ($q$SELECT extract(dow FROM (data->>'at')::timestamptz AT TIME ZONE 'Europe/London') AS dow, extract(hour FROM (data->>'at')::timestamptz AT TIME ZONE 'Europe/London') AS hour, count(*) FROM hits GROUP BY 1, 2$q$),
    ($q$SELECT data->>'path' AS path, percentile_cont(0.95) WITHIN GROUP (ORDER BY (data->>'ms')::float) AS p95 FROM hits GROUP BY 1$q$),
    ($q$SELECT CASE WHEN (data->>'width')::int < 576 THEN 'Mobile' WHEN (data->>'width')::int < 992 THEN 'Tablet' ELSE 'Desktop' END AS device, count(*) AS n FROM hits GROUP BY device$q$),
    ($q$SELECT DISTINCT data->>'path' AS path FROM hits WHERE data->>'path' LIKE '/blog/%'$q$),
    ($q$SELECT data->>'utm' AS utm, count(*) * 100.0 / sum(count(*)) OVER () AS share FROM hits GROUP BY 1$q$),
    ($q$SELECT key, string_agg(DISTINCT data->>'path', ', ') AS pages FROM hits GROUP BY key$q$),
    ($q$SELECT data->>'path' AS path, avg(CASE WHEN (data->>'status')::int BETWEEN 500 AND 599 THEN 1 ELSE 0 END) AS error_rate FROM hits WHERE type IN ('pageview', 'click') GROUP BY 1 HAVING count(*) >= 5$q$),
    ($q$SELECT key AS device, date_bin('15 minutes', (data->>'at')::timestamptz, TIMESTAMPTZ '2000-01-01 00:00+00') AS bucket, avg((data->>'temp')::double precision) AS avg_temp FROM readings GROUP BY device, bucket$q$),
    ($q$SELECT key, min((data->>'temp')::numeric) AS lo, max((data->>'temp')::numeric) AS hi, max((data->>'temp')::numeric) - min((data->>'temp')::numeric) AS spread FROM readings GROUP BY key$q$),
    ($q$SELECT DISTINCT ON (key) key, data FROM readings WHERE type = 'measured' ORDER BY key, (data->>'at')::timestamptz DESC NULLS LAST, hlc DESC$q$),
    ($q$SELECT floor(extract(epoch FROM hlc::timestamptz) / 300) * 300 AS "time", key AS metric, avg((data->>'temp')::numeric) AS value FROM readings GROUP BY 1, 2 ORDER BY 1$q$),
    ($q$SELECT data->>'ward' AS ward, avg((data->'pulse')::int) AS mean, stddev((data->'pulse')::int) AS sd FROM readings GROUP BY 1$q$),
    ($q$SELECT site, count(*) AS events, max(hlc)::timestamptz AS last_seen FROM readings GROUP BY site$q$),
    ($q$SELECT key, count(*) AS alarms FROM readings WHERE data @> '{"alarm": true}' GROUP BY key$q$),
    ($q$SELECT id, key, (data->>'temp')::numeric - lag((data->>'temp')::numeric) OVER (PARTITION BY key ORDER BY hlc) AS delta FROM readings$q$),
    ($q$WITH v AS (SELECT data->>'ward' AS ward, key AS patient, (data->>'temp')::numeric AS temp FROM readings) SELECT ward, count(DISTINCT patient) AS febrile FROM v WHERE temp >= 38 GROUP BY ward$q$),
    ($q$SELECT date_trunc('week', (data->>'date')::date)::date AS week, data->>'ward' AS ward, count(*) AS visits FROM readings GROUP BY 1, 2$q$),
    ($q$SELECT key, battery FROM (SELECT key, (data->>'battery')::int AS battery, row_number() OVER (PARTITION BY key ORDER BY hlc DESC) AS rn FROM readings) r WHERE rn = 1$q$),
    ($q$SELECT data->>'ward' AS ward, type, count(*) AS n FROM readings GROUP BY ROLLUP (1, 2)$q$),
    ($q$SELECT r.key, date_trunc('hour', (r.data->>'at')::timestamptz AT TIME ZONE 'Europe/Berlin') AS hour, max((r.data->>'temp')::real) AS peak, bool_and(NOT (r.data->>'alarm')::boolean) AS calm FROM public.readings r GROUP BY 1, 2$q$);
\set ECHO all
