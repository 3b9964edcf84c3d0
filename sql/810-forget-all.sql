-- ====================================================================================================================
-- gundb: forgetting all that one key reaches, and the receipt
-- ====================================================================================================================

CREATE TABLE gundb.forget_reference (
    dot   bytea PRIMARY KEY,
    event bytea NOT NULL
);
COMMENT ON TABLE gundb.forget_reference IS
    'Values of forgotten rows in the unique columns that foreign keys refer to. They are destroyed with the other '
    'content, or later with the last row that refers to them. pg_dump leaves them out.';
-- Statistics would keep samples after the rows are gone.
ALTER TABLE gundb.forget_reference ALTER COLUMN event SET STATISTICS 0;

CREATE FUNCTION gundb.forget_preview(key text, streams text[] DEFAULT NULL)
    RETURNS TABLE (stream text, "table" regclass, row_key text, events bigint, action text, reason text)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 SET row_security = off AS 'MODULE_PATHNAME', 'gundb_forget_preview';
COMMENT ON FUNCTION gundb.forget_preview(text, text[]) IS
    'Lists what gundb.forget_all would do, and changes nothing: the streams and tracked tables that have the key, the '
    'former keys of its rows, and all rows that refer to those by foreign keys, also in untracked tables. action: '
    'forget, by an order for all sites; delete, at this site; unlink, for a foreign key with ON DELETE SET NULL or '
    'SET DEFAULT; or keep, for a declared reference. streams: look for the key only in these. The caller must own the '
    'tables of the streams.';

CREATE FUNCTION gundb.forget_all(
    key text, streams text[] DEFAULT NULL, keep json DEFAULT '{}', OUT id uuid, OUT events bigint, OUT rows bigint
)
    LANGUAGE c VOLATILE PARALLEL UNSAFE SET row_security = off AS 'MODULE_PATHNAME', 'gundb_forget_all';
COMMENT ON FUNCTION gundb.forget_all(text, text[], json) IS
    'Forgets all that gundb.forget_preview lists, up to 10,000 keys and rows. keep: the paths or columns that stay, by '
    'stream, such as {"visits": ["sku", "qty"]}. Returns an id that stands for all the orders, the number of events, '
    'and the number of rows that were deleted or unlinked, which cannot be undone. Without streams, error 22023 if no '
    'stream has the key, or if tracked tables have it that do not refer to each other.';

CREATE FUNCTION gundb.forget_receipt(id uuid)
    RETURNS TABLE (site text, state text, events bigint, destroyed timestamptz, reason text, restored timestamptz,
                   site_id uuid)
    LANGUAGE c STABLE STRICT PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_forget_receipt';
COMMENT ON FUNCTION gundb.forget_receipt(uuid) IS
    'Returns a row for each site about all orders that one call of gundb.forget or gundb.forget_all has caused: the '
    'state of the one that is furthest behind, and once all are destroyed, the number of their events at that site '
    'and the time of destruction by its clock. A site before 0.4.0 tells no number, and the time is that of its '
    'acknowledgement. If a site has restored any of the content, all rows have that time, and none has a time of '
    'destruction. The UUID tells sites of one name apart. For owners of the streams, and members of pg_monitor.';

CREATE FUNCTION gundb.forget_parts() RETURNS TABLE (id uuid, part_of uuid)
    LANGUAGE c STABLE PARALLEL UNSAFE ROWS 10 AS 'MODULE_PATHNAME', 'gundb_forget_parts';
COMMENT ON FUNCTION gundb.forget_parts() IS
    'Returns the orders of gundb.forgotten that one call has given besides its first, each with the id of the first. '
    'Only that id stands for all of them.';
