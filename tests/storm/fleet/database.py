"""A PostgreSQL site of the fleet, with an application that copies what its consumers get."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from uuid import UUID

from storm.holdings import Dot, Unread, held, whole_lanes
from storm.judge import SELF_CHECK
from storm.server import TEMPLATE, Server, Session, wait_until

# The table of each stream.
STREAMS = {"visits": "visits", "prices": "prices", "patient": "tracked.patient"}

VIEW = '{"name": {"fold": "lww", "value": "name"}}'

# Versions of the shared view "doses": the second has another column, and the third another key. After that they repeat.
DOSES = """SELECT {key} line->>'drug' AS drug, sum((line->>'mg')::numeric * 2) AS mg {column}
  FROM visits, jsonb_array_elements(data->'lines') AS line GROUP BY {groups}"""
NAMES = ", jsonb_agg(data->'name' ORDER BY hlc) AS names, gundb.last(data->>'name' ORDER BY hlc) AS last"
DOSES_VERSIONS = (
    DOSES.format(key="", column="", groups="1"),
    DOSES.format(key="", column=NAMES, groups="1"),
    DOSES.format(key="key,", column=NAMES, groups="1, 2"),
)

PREPARE_TEMPLATE = """
CREATE TABLE patient (number text PRIMARY KEY, name text);
CREATE TABLE handled (consumer text, id uuid, key text, name text);

CREATE PROCEDURE handle(consumer text) LANGUAGE plpgsql AS $$
DECLARE
    e record;
BEGIN
    LOOP
        FOR e IN SELECT * FROM gundb.consume(consumer, max => 3) LOOP
            IF e.type = 'gundb.Forgotten' THEN
                UPDATE handled h SET key = NULL, name = NULL
                 WHERE h.consumer = handle.consumer AND (h.key = e.data->>'key' OR e.data->'events' ? h.id::text);
            END IF;
            INSERT INTO handled VALUES (consumer, e.id, e.key, e.data->>'name');
        END LOOP;
        EXIT WHEN NOT FOUND;
    END LOOP;
END $$;

-- Parks half of the events at their first try, some until the next transaction and some until they are unparked.
CREATE PROCEDURE handle_or_park(consumer text) LANGUAGE plpgsql AS $$
DECLARE
    e record;
BEGIN
    LOOP
        SELECT * INTO e FROM gundb.consume_next(consumer);
        EXIT WHEN NOT FOUND;
        IF e.type <> 'gundb.Forgotten' AND e.tries = 0 AND e.id::text ~ '[0-7]$' THEN
            PERFORM gundb.park(consumer, e.stream, e.id, e.data->>'name',
                               CASE WHEN e.id::text ~ '[0-3]$' THEN interval '0' END);
        ELSE
            INSERT INTO handled (consumer, id) VALUES (consumer, e.id);
        END IF;
    END LOOP;
END $$;

CREATE FUNCTION tables_with(marker text) RETURNS SETOF text LANGUAGE plpgsql AS $$
DECLARE
    t regclass;
    has boolean;
BEGIN
    FOR t IN SELECT oid FROM pg_class WHERE relkind = 'r' AND pg_relation_size(oid) > 0
                AND relnamespace::regnamespace::text IN ('public', 'tracked', 'gundb') LOOP
        EXECUTE format('SELECT EXISTS (SELECT FROM ONLY %s r WHERE r::text ~ $1)', t) INTO has
            USING marker || '|' || encode(marker::bytea, 'hex');
        IF has THEN RETURN NEXT t; END IF;
    END LOOP;
END $$"""

# Each site has a consumer of all types, and a consumer of one.
CONSUMERS = {"search": "NULL", "letters": "'{Seen}'"}
# Another consumer of all types parks events.
PARKING = "mail"


@dataclass(frozen=True)
class Doses:
    """The state of the shared view at a site."""

    # Digests of the stream, and of the view if it is built.
    events: str
    rows: str
    # Differences between the two.
    wrong: str


@dataclass(frozen=True)
class Backup:
    """A dump with the site's recovery code, or else a copy of its files in another database."""

    dump: str | None
    recovery_code: str
    # Roles belong to the server, and its backup has them as they were.
    login_roles: list[str]


class Database:
    def __init__(self, name: str, server: Server, tell: Callable[[str], None]) -> None:
        self.name, self.server, self.tell = name, server, tell
        self.backup: Backup | None = None
        server.create_database(name, TEMPLATE)
        self.connect()
        self.note(f"-- is on PostgreSQL {server.version}")
        self.session.ask("SELECT gundb.set_site_name(%s), gundb.create_stream('visits')", name)
        self.session.ask("SELECT gundb.create_stream('prices'), gundb.create_view('chart', 'visits', %s)", VIEW)
        for consumer, types in CONSUMERS.items():
            self.session.ask(f"SELECT gundb.create_consumer('{consumer}', 'visits', {types})")
        self.session.ask("SELECT gundb.create_consumer(%s, 'visits')", PARKING)

    def connect(self) -> None:
        self.session = Session(self.server.port, self.name, "postgres", self.note)

    def note(self, what: str) -> None:
        self.tell(f"{self.name}: {what}")

    def url(self, user: str = "") -> str:
        return f"postgres://{user}{'@' if user else ''}127.0.0.1:{self.server.port}/{self.name}"

    def append(self, stream: str, key: str, data: dict[str, object], event: UUID) -> None:
        self.session.run(
            f"SELECT FROM gundb.append('{stream}', 'Seen', '{json.dumps(data)}', '{key}', id => '{event}')"
        )

    def define_doses(self, version: int) -> None:
        query = DOSES_VERSIONS[version % len(DOSES_VERSIONS)]
        self.session.run(f"SELECT FROM gundb.define_view('doses', $${query}$$, version => {version})")

    def doses(self) -> Doses:
        self.session.ask("BEGIN ISOLATION LEVEL REPEATABLE READ")
        [events] = self.session.ask("SELECT gundb.digest('visits')::text")
        is_built = self.session.ask("SELECT state = 'current' FROM gundb.shared_views()") == [True]
        [rows] = self.session.ask("SELECT gundb.view_digest('doses')::text") if is_built else [""]
        wrong = self.session.ask("SELECT c::text FROM gundb.check_view('doses') c") if is_built else []
        self.session.ask("COMMIT")
        return Doses(events.replace("-", ""), rows.replace("-", ""), " ".join(wrong))

    def consume(self) -> None:
        for consumer in CONSUMERS:
            self.session.ask(f"CALL handle('{consumer}')")
        self.session.ask(f"CALL handle_or_park('{PARKING}')")

    def consume_parked(self) -> None:
        """Handles all parked events. Reverts that were behind them may be parked in turn."""
        while self.session.ask("SELECT gundb.unpark(%s)", PARKING) != [0]:
            self.consume()

    def places_with(self, marker: str) -> list[str]:
        """Returns the tables that show a text, once the application has acted on its events."""
        self.consume()
        return self.session.ask("SELECT tables_with(%s)", marker)

    def orders(self) -> set[str]:
        return set(self.session.ask("SELECT id::text FROM gundb.forgotten"))

    def has_heard_of_revocation(self, site: str) -> bool:
        return bool(self.session.ask("SELECT 1 FROM gundb.revocation WHERE site::text = %s", site))

    def health(self, check: str) -> tuple[str, str]:
        [[status, message]] = self.session.ask("SELECT ARRAY[status, message] FROM gundb.check_health(%s)", check)
        return status, message

    def held(self, stream: str) -> set[Dot]:
        return held(self.session, STREAMS[stream])

    def unread(self, stream: str) -> Unread:
        dots = self.held(stream)
        return Unread(whole_lanes(dots) - dots)

    def retention_alarm(self) -> str:
        status, message = self.health("retention")
        return "" if status == "OK" else message

    def accept_gap(self, stream: str) -> None:
        self.session.run(f"SELECT gundb.accept_gap('{stream}')")

    def self_check(self) -> list[str]:
        """Returns the faults that the worker's last walk has found, or else those of a new walk."""
        status, message = self.health("self_check")
        return self.session.ask(SELF_CHECK) if status == "OK" else [message]

    def patients(self) -> dict[str, str]:
        return dict(self.session.ask("SELECT ARRAY[number, name] FROM patient"))

    def back_up(self, is_dump: bool) -> None:
        self.note("-- is dumped" if is_dump else "-- is backed up, file by file")
        [code] = self.session.ask("SELECT gundb.recovery_code()")
        roles = self.session.ask("SELECT rolname FROM pg_roles WHERE rolcanlogin")
        self.backup = Backup(self.server.client("pg_dump", self.name) if is_dump else None, code, roles)
        if not is_dump:
            self.session.close()
            self.server.drop_database(f"{self.name}_backup")
            self.server.session.ask(
                f"CREATE DATABASE {self.name}_backup TEMPLATE {self.name} STRATEGY file_copy ALLOW_CONNECTIONS false"
            )
            self.connect()

    def restore(self, backup: Backup) -> None:
        """Replaces the database by its backup, and does what docs/backup.md says."""
        self.note("-- is lost, and restored from its backup")
        self.session.close()
        self.server.drop_database(self.name)
        self.server.create_database(self.name, "template0" if backup.dump else f"{self.name}_backup")
        if backup.dump:
            self.server.client("psql", self.name, "--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1", text=backup.dump)
        self.connect()
        if self.name == "hub":
            self.session.ask("; ".join(f'ALTER ROLE "{role}" LOGIN' for role in backup.login_roles))
        # A server that starts from a base backup would start the worker by itself.
        self.session.ask("SELECT gundb.check_loading()")
        wait_until(lambda: self.session.ask("SELECT worker FROM gundb.status()")[0], "the worker runs")
        if backup.dump:
            self.note("SELECT gundb.join('its recovery code')")
            self.session.ask("SELECT gundb.join(%s)", backup.recovery_code)
        self.session.run("SELECT gundb.take_over()")
