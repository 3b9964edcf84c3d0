-- ====================================================================================================================
-- gundb: the list of sites
-- ====================================================================================================================

CREATE VIEW gundb.site AS
    WITH own AS (
        SELECT r.site, pg_catalog.count(*) AS runs, pg_catalog.min(r.started) AS since, pg_catalog.max(r.started) AS latest
          FROM gundb.runs() r GROUP BY r.site
    )
    SELECT site,
           coalesce(known.name, pg_catalog.substr(pg_catalog.replace(site::text, '-', ''), 1, 8)) AS name,
           coalesce(own.latest = (SELECT pg_catalog.max(o.latest) FROM own o), false) AS own,
           coalesce(own.runs, 0) AS runs,
           own.since::timestamptz AS since,
           known.fingerprint
      FROM own FULL JOIN gundb.known_sites() known USING (site);
COMMENT ON VIEW gundb.site IS 'Sites that are known here, including this one.';

COMMENT ON COLUMN gundb.site.site IS 'UUID of the site.';
COMMENT ON COLUMN gundb.site.name IS 'Name of the site, or the first eight digits of its UUID if it has none.';
COMMENT ON COLUMN gundb.site.own IS 'Whether it is this site.';
COMMENT ON COLUMN gundb.site.runs IS
    'Number of server starts after which this database has appended as this site; 0 for other sites.';
COMMENT ON COLUMN gundb.site.since IS 'When this database first appended as this site; NULL for other sites.';
COMMENT ON COLUMN gundb.site.fingerprint IS
    'Hash of the site''s public key; NULL if it was neither met nor admitted, or if its release has no keys.';
