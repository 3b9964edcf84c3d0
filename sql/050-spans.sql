-- ====================================================================================================================
-- gundb: transactions over several streams
-- ====================================================================================================================

-- A transaction whose streams arrive by different ways has a row for each arrival.
CREATE TABLE gundb.packed_span (
    site    uuid      NOT NULL,
    xact    gundb.hlc NOT NULL,
    hlc     gundb.hlc NOT NULL,
    streams bytea     NOT NULL
);
COMMENT ON TABLE gundb.packed_span IS
    'Like gundb.span, with one row for a transaction. streams has 20 bytes for each: its id, and the number of events. '
    'To read it, query gundb.transaction_span.';
-- Few sites share a stamp, and entries without the site take half the room.
CREATE INDEX packed_span_xact ON gundb.packed_span (xact);
ALTER TABLE gundb.packed_span REPLICA IDENTITY FULL;
SELECT pg_catalog.pg_extension_config_dump('gundb.packed_span', '');

COMMENT ON TABLE gundb.span IS 'The rows of gundb.transaction_span that releases before 0.5.0 have written.';

CREATE VIEW gundb.transaction_span AS
    SELECT s.site, s.xact, s.hlc, s.stream, s.events FROM gundb.span s
     UNION
    SELECT p.site, p.xact, p.hlc, pg_catalog.encode(pg_catalog.substr(p.streams, at, 16), 'hex')::uuid,
           ('x' || pg_catalog.encode(pg_catalog.substr(p.streams, at + 16, 4), 'hex'))::bit(32)::bigint
      FROM gundb.packed_span p, pg_catalog.generate_series(1, pg_catalog.length(p.streams), 20) AS at;
COMMENT ON VIEW gundb.transaction_span IS
    'Transactions that wrote to more than one stream, here or at another site: their last hlc, and the number of '
    'their events in each stream.';
COMMENT ON COLUMN gundb.transaction_span.site IS 'The site that wrote the transaction.';
COMMENT ON COLUMN gundb.transaction_span.xact IS 'Its first stamp.';
COMMENT ON COLUMN gundb.transaction_span.hlc IS 'Its last stamp.';
COMMENT ON COLUMN gundb.transaction_span.stream IS 'Id of one of its streams.';
COMMENT ON COLUMN gundb.transaction_span.events IS 'Number of its events in that stream.';
