"""The application: a small shop's tables, the values of their columns, and what a site may add around them."""

from collections.abc import Mapping
from dataclasses import dataclass

KEYS = {"product": "id", "line": "id", "tag": "season, label"}
TABLES = tuple(KEYS)
SERIAL_TABLES = ("product", "line")

CREATE_TABLES = """
CREATE TABLE product (
    id serial PRIMARY KEY, code varchar(12) NOT NULL UNIQUE, name text, day date, lo int, hi int, CHECK (lo <= hi),
    price numeric(8,2) DEFAULT 1 CHECK (price >= 0), stock int NOT NULL DEFAULT 0, edits int NOT NULL DEFAULT 0,
    seen int DEFAULT 0, fee money);
CREATE TABLE line (
    id serial PRIMARY KEY, product int REFERENCES product ON DELETE CASCADE ON UPDATE CASCADE, pos int NOT NULL,
    UNIQUE (product, pos) DEFERRABLE, qty int NOT NULL DEFAULT 1 CHECK (qty > 0), note text, weight real,
    took interval(0), sizes numeric(8,1)[]);
CREATE TABLE tag (
    season text, label text, PRIMARY KEY (season, label), rank int UNIQUE, hits int NOT NULL DEFAULT 0, doc jsonb,
    due timestamp, ratio numeric(8,3))"""

FIRST_ROWS = """
INSERT INTO product (code, stock, day, name) VALUES ('c1', 10, '2026-01-01', 'lamp'), ('c2', 20, NULL, NULL);
INSERT INTO line (product, pos, note) VALUES (1, 1, 'first'), (2, 1, NULL);
INSERT INTO tag (season, label, rank, hits, due, ratio) VALUES ('s', 'l1', 1, 5, '2026-01-01 12:00', 1.234)"""
FIRST_KEYS = [(table, key) for table in SERIAL_TABLES for key in "12"]

BEGIN_TRACKING = """SELECT gundb.track_table_with('product', sum => '{stock}', exclude => '{seen}'),
    gundb.track_table('line'), gundb.track_table_with('tag', sum => '{hits}')"""

MONTHS = ("'2026-01-01'", "'2026-02-01'", "'2026-03-01'")

# Literals for each kind of column. Most kinds are named as their type. A wider type has values that do not fit the
# narrower one; -1 breaks a CHECK.
VALUES = {
    "int": ("1", "2", "3", "4", "5", "NULL"),
    "bigint": ("1", "2", "3", "5000000000", "NULL"),
    "sum": ("1", "2", "7"),
    "nullable sum": ("1", "2", "7", "NULL"),
    "text": ("'x'", "'y'", "'z'", "''", "NULL"),
    "numeric(8,2)": ("1.50", "2", "19.99", "0", "3", "-1", "NULL"),
    "numeric(8,3)": ("1.234", "1.5", "NULL"),
    "numeric(10,3)": ("1.234", "2"),
    "numeric(8,1)[]": ("'{1.5,2}'", "'{}'", "NULL"),
    "numeric(8,3)[]": ("'{1.234}'", "'{2,NULL}'"),
    "real": ("0.5", "2", "NULL"),
    "float8": ("16777217", "0.25"),
    "interval(0)": ("'1 day'", "'90 s'", "NULL"),
    "interval": ("'1.7 s'", "'1 mon'"),
    "date": ("'2026-01-02'", "'2026-03-04'", "NULL"),
    "timestamp": ("'2026-01-02 10:30'", "'2026-07-01 00:00'", "NULL"),
    "timestamptz": ("'2026-01-02 10:30+02'", "'2026-07-01 00:00+00'", "NULL"),
    "money": ("1234.5::numeric::money", "2::numeric::money", "NULL"),
    "uuid": tuple(f"'00000000-0000-0000-0000-00000000000{number}'" for number in range(3)),
    "jsonb": ("""'{"a":1.0}'""", "'[]'", "'null'", """'"x"'""", "NULL"),
    "code": tuple(f"'c{number}'" for number in range(16)),
    "position": tuple(str(number) for number in range(1, 7)),
    "season": ("'s'",),
    "month": MONTHS,
    "label": tuple(f"'l{number}'" for number in range(8)),
}


@dataclass(frozen=True)
class Column:
    table: str
    name: str
    # A key of VALUES, or "product" for a reference to one.
    kind: str
    # Each INSERT gives it a value other than NULL.
    is_required: bool = False
    # Migrations leave it alone, since statements name it.
    is_fixed: bool = False
    # A migration has added or changed it.
    is_migrated: bool = False

    @property
    def is_amount(self) -> bool:
        """True if updates add to it, so that it can be summed."""
        return self.kind in ("sum", "nullable sum")


# The columns that statements write, each under the name that it had first.
Columns = Mapping[str, Column]

COLUMNS: Columns = {
    column.name: column
    for column in (
        Column("product", "code", "code", is_required=True, is_fixed=True),
        Column("product", "name", "text"),
        Column("product", "day", "date"),
        Column("product", "lo", "int"),
        Column("product", "hi", "int"),
        Column("product", "price", "numeric(8,2)"),
        Column("product", "stock", "sum", is_fixed=True),
        Column("product", "seen", "int", is_fixed=True),
        Column("product", "fee", "money"),
        Column("line", "product", "product", is_required=True, is_fixed=True),
        Column("line", "pos", "position", is_required=True, is_fixed=True),
        Column("line", "qty", "int"),
        Column("line", "note", "text"),
        Column("line", "weight", "real"),
        Column("line", "took", "interval(0)"),
        Column("line", "sizes", "numeric(8,1)[]"),
        Column("tag", "season", "season", is_required=True, is_fixed=True),
        Column("tag", "label", "label", is_required=True, is_fixed=True),
        Column("tag", "rank", "int"),
        Column("tag", "hits", "sum", is_fixed=True),
        Column("tag", "doc", "jsonb"),
        Column("tag", "due", "timestamp"),
        Column("tag", "ratio", "numeric(8,3)"),
    )
}

TRIGGERS = """
CREATE FUNCTION edit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.edits = OLD.edits + 1; RETURN NEW; END';
CREATE FUNCTION sell() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN UPDATE product SET stock = stock - 1 WHERE id = NEW.product; RETURN NULL; END';
CREATE TRIGGER edit BEFORE UPDATE ON product FOR EACH ROW EXECUTE FUNCTION edit();
CREATE CONSTRAINT TRIGGER sell AFTER INSERT ON line INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION sell()"""

# A trigger for histories that leaves its cursor to the end of the transaction, as PL/pgSQL allows.
LEAVE_CURSOR = """
CREATE OR REPLACE FUNCTION leave_cursor() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE tables refcursor; first oid;
BEGIN OPEN tables FOR SELECT oid FROM pg_class; FETCH tables INTO first; RETURN NULL; END $$"""

# A trigger for histories that writes to a foreign table.
COPY_ABROAD = """
CREATE EXTENSION IF NOT EXISTS postgres_fdw;
CREATE SERVER IF NOT EXISTS abroad FOREIGN DATA WRAPPER postgres_fdw
    OPTIONS (host '127.0.0.1', port '{port}', dbname 'postgres');
CREATE USER MAPPING IF NOT EXISTS FOR PUBLIC SERVER abroad OPTIONS (user 'postgres', password_required 'false');
CREATE FOREIGN TABLE IF NOT EXISTS audit (key text) SERVER abroad;
GRANT INSERT ON audit TO PUBLIC;
CREATE OR REPLACE FUNCTION copy_abroad() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO public.audit VALUES (NEW.key); RETURN NULL; END'"""

# An event trigger that finds its table by the search path.
LOG_DDL = """
DROP EVENT TRIGGER IF EXISTS log_ddl;
CREATE TABLE IF NOT EXISTS ddl_log (tag text);
GRANT INSERT ON ddl_log TO PUBLIC;
CREATE OR REPLACE FUNCTION log_ddl() RETURNS event_trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO ddl_log VALUES (tg_tag); END';
CREATE EVENT TRIGGER log_ddl ON ddl_command_end EXECUTE FUNCTION log_ddl()"""
