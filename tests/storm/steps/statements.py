"""The tables of these lives, their migrations, and the queries that judge them."""

from storm import partitions
from storm.application import MONTHS

EMPTY = "SELECT gundb.grant_admin('app'); GRANT ALL ON SCHEMA public TO app"
TABLES = """
CREATE TABLE item (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, sold int NOT NULL DEFAULT 0, code int UNIQUE);
CREATE TABLE tag (season date, label int, hits int NOT NULL, PRIMARY KEY (season, label)) {partitions};
CREATE TABLE runs (step int); CREATE TABLE schema_migrations (version int PRIMARY KEY);
INSERT INTO item VALUES (0)"""
TRACK = """SELECT FROM gundb.track_schema(skip => '{runs}', strict => true,
    options => '{"item": {"sum": ["sold"]}, "tag": {"sum": ["hits"]}}')"""
BY_MONTH = f"""PARTITION BY RANGE (season); CREATE TABLE tag_default PARTITION OF tag DEFAULT;
CREATE TABLE {partitions.name_of(MONTHS[0])} PARTITION OF tag FOR VALUES FROM ({MONTHS[0]}) TO ({MONTHS[1]})"""
BY_HASH = "PARTITION BY HASH (label); CREATE TABLE tag_0 PARTITION OF tag FOR VALUES WITH (MODULUS 1, REMAINDER 0)"
# {n} is the number of the step, and {column} one that an earlier step has added.
CHANGES = [
    "ALTER TABLE item ADD c{n} int DEFAULT {n}",
    "ALTER TABLE item ADD c{n} int; UPDATE item SET c{n} = id * {n} WHERE c{n} IS NULL",
    "CREATE INDEX i{n} ON item (n)",
    """CREATE TABLE t{n} (id uuid PRIMARY KEY);
       SELECT gundb.once('{n}', 'INSERT INTO t{n} VALUES (gen_random_uuid())'); SELECT FROM gundb.track_schema()""",
    "CREATE INDEX i{n} ON item (sold); SELECT gundb.once('{n}', 'UPDATE item SET sold = sold + 1 WHERE id = 0')",
    "ALTER TABLE item RENAME {column} TO c{n}",
    "ALTER TABLE item ALTER {column} TYPE bigint, ADD CONSTRAINT k{n} CHECK (n >= 0)",
    "ALTER TABLE item DROP {column}",
    "ALTER TABLE tag ADD c{n} int DEFAULT {n}",
]
COLUMNS = "SELECT attname FROM pg_attribute WHERE attrelid = 'item'::regclass AND attname ~ '^c[0-9]' ORDER BY attnum"
OBJECTS = """SELECT concat_ws(' ', relname, attname, atttypid) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
              WHERE relnamespace = 'public'::regnamespace AND attnum > 0 AND NOT attisdropped
                AND NOT relispartition"""
OWN = "SELECT concat_ws(' ', state, problem) FROM gundb.schema_status WHERE is_local"
UNWRITTEN = """SELECT concat_ws(' ', current_database(), key, problem)
    FROM gundb.tracked_table, gundb.check_view("table")
    UNION ALL SELECT concat_ws(' ', current_database(), key, reason) FROM gundb.pending"""
TOTALS = "SELECT unnest(ARRAY[count(*) - 1, sum(sold), (SELECT coalesce(sum(hits), 0) FROM tag)]) FROM item"
KILL = """SELECT pg_terminate_backend(pid) FROM pg_stat_activity
           WHERE datname = current_database() AND backend_type = 'gundb migration' AND wait_event = 'advisory'"""
