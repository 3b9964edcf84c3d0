"""Sites with empty, usual and overfull data, whose consoles are photographed."""

import atexit
import json
import subprocess
import threading
import uuid
from pathlib import Path
from urllib.parse import quote

from browser import until
from sites import PROGRAM, Site, clear_servers, run

SHOP = """
    CREATE TABLE product (id serial PRIMARY KEY, sku text UNIQUE, name text, price numeric, on_hand integer);
    CREATE TABLE customer (id text PRIMARY KEY, name text, phone text, town text);
    CREATE TABLE delivery (id serial PRIMARY KEY, customer text REFERENCES customer, address text);
    CREATE TABLE django_session (session_key text PRIMARY KEY, session_data text);
"""
TRACK = """SELECT count(*) FROM gundb.track_schema(options => '{"product": {"sum": ["on_hand"]}}')"""
LIBRARY = """
    CREATE TABLE book (id serial PRIMARY KEY, title text, last_copy int);
    CREATE TABLE fine (id serial PRIMARY KEY, branch text, reason text, state text DEFAULT 'open');
    CREATE TABLE payment (id serial PRIMARY KEY, fine int REFERENCES fine, cents int);
    INSERT INTO fine (branch, reason) VALUES ('north', 'Late by a week'), ('south', 'Torn cover');
    SELECT count(*) FROM gundb.track_schema(options => '{"*": {"scope": "branch", "keys": "interleaved"},
        "book": {"scope": false, "home": "hub", "series": ["last_copy"]}, "fine": {"tied": [["reason", "state"]]}}')
"""
TAKINGS = """
    SELECT line->>'sku' AS sku, sum((line->>'qty')::int) AS sold,
           sum((line->>'qty')::int * (line->>'price')::numeric) AS total
      FROM tickets, jsonb_array_elements(data->'lines') AS line WHERE type = 'Closed' GROUP BY 1
"""
TICKETS = """
    INSERT INTO tickets (type, key, data, meta)
    SELECT 'Closed', 'T-' || (1000 + random() * 8999)::int,
           jsonb_build_object('till', 1 + n % 3, 'paid', (ARRAY['cash', 'card'])[1 + n % 2], 'lines', jsonb_build_array(
               jsonb_build_object('sku', (ARRAY['tea', 'rice', 'soap', 'lamp'])[1 + n % 4],
                                  'qty', 1 + n % 5, 'price', 3.5),
               jsonb_build_object('sku', 'cup', 'qty', 2, 'price', 1.25))),
           jsonb_build_object('actor', 'till-' || 1 + n % 3)
      FROM generate_series(1, {}) n
"""
WORDS = "Regional-distribution-centre-of-the-northern-highlands-"


def long(length: int, number: int = 0) -> str:
    return f"{number}-{WORDS * 5}"[:length]


class Scene:
    """A hub with its console. `pages` has the address of each picture."""

    def __init__(self, home: Path, kind: str = "15", name: str = "hub") -> None:
        self.home, self.hub = home, Site(name, kind, home)
        self.processes: list[subprocess.Popen[str]] = []
        self.is_over = threading.Event()
        names = ["pending", "streams", "tables", "conflicts", "consumers", "forgetting", "devices", "invite"]
        self.pages = {"sites": "/", "this-site": "/site"} | {name: f"/{name}" for name in names}

    def start(self, store: str, *arguments: str) -> subprocess.Popen[str]:
        command = [PROGRAM, "--store", store, *arguments]
        self.processes.append(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True))
        # A scene that cannot be built is never stopped.
        atexit.register(self.processes[-1].kill)
        return self.processes[-1]

    def console(self) -> str:
        """Starts the console. Returns the link that logs in."""
        output = self.start(self.hub.store, "web", "--listen", "127.0.0.1:0").stdout
        assert output
        return output.readline().strip()

    def stop(self) -> None:
        self.is_over.set()
        for process in self.processes:
            process.terminate()
            process.communicate()
        clear_servers()

    def link(self, dialler: Site, dialled: Site) -> None:
        role = f"peer_{uuid.uuid4().hex[:8]}"
        dialled.sql(f"CREATE ROLE {role} LOGIN; SELECT gundb.grant_peer('{role}', accept => 'any')")
        dialler.gundb("peer", "add", dialled.name, f"postgres://{role}@{dialled.server}/{dialled.database}")
        self.sync(dialler, dialled)

    def sync(self, dialler: Site, dialled: Site) -> None:
        dialler.answers(f"SELECT gundb.sync_now('{dialled.name}')", "t")

    def device(self, name: str, hub: Site) -> str:
        """Lets a device join. Returns its store."""
        role, store = f"device_{uuid.uuid4().hex[:8]}", str(self.home / uuid.uuid4().hex)
        hub.sql(f"CREATE ROLE {role} LOGIN; SELECT gundb.grant_peer('{role}')")
        code = hub.sql(f"SELECT gundb.invite('{name}', 'postgres://{role}@{hub.server}/{hub.database}')")
        run(PROGRAM, "--store", store, "join", code)
        return store

    def age(self, name: str, by: str) -> None:
        """Moves the last sign of life of a site into the past."""
        for table in ["peer_state", "contact"]:
            self.hub.sql(f"UPDATE gundb.{table} SET last_contact = now() - interval '{by}' WHERE site_name = '{name}'")
        its_own = f"site IN (SELECT site FROM gundb.site WHERE name = '{name}')"
        self.hub.sql(f"UPDATE gundb.report SET made = now() - interval '{by}' WHERE {its_own}")

    def sell(self) -> None:
        """Appends tickets at a varying rate until the scene is over."""

        def append() -> None:
            for second in range(1_000):
                if self.is_over.wait(3):
                    return
                self.hub.sql(TICKETS.format([3, 5, 9, 14, 8, 2, 1, 6][second % 8]))

        threading.Thread(target=append, daemon=True).start()

    def add_pages(self, stream: str, table: str, key: str, person: str, site: str) -> None:
        """Adds the pages that show one thing."""
        hub = self.hub
        order = json.loads(hub.gundb("--json", "forgotten").splitlines()[0])["id"]
        event = json.loads(hub.gundb("--json", "read", stream).splitlines()[0])["id"]
        stream, table, key, person, site = (quote(text) for text in [stream, table, key, person, site])
        self.pages |= {
            "site": f"/site?name={site}",
            "events": f"/events?stream={stream}",
            "event": f"/event?stream={stream}&id={event}",
            "rows": f"/rows?table={table}",
            "row": f"/row?table={table}&key={key}",
            "dry-run": f"/forget?key={person}",
            "order": f"/order?id={order}",
            "receipt": f"/receipt?id={order}",
            "action": f"/action?do=revert&stream={stream}&id={event}",
        }


def empty(home: Path) -> Scene:
    scene = Scene(home)
    scene.pages |= {"dry-run": "/forget?key=C-17", "not-found": "/events?stream=tickets", "login": "/login"}
    return scene


def shops(scene: Scene) -> Site:
    """Gives the hub a shop's tables and tickets, and shares them with the site south, which is returned."""
    hub, south = scene.hub, Site("south", "15", scene.home)
    hub.sql(f"""{SHOP}
        INSERT INTO product (sku, name, price, on_hand) VALUES
            ('tea', 'Green tea, 100 g', 3.50, 120), ('rice', 'Rice, 1 kg', 2.10, 340), ('soap', 'Soap', 0.90, 75),
            ('lamp', 'Solar lamp', 18.00, 12), ('cup', 'Enamel cup', 1.25, 210);
        INSERT INTO customer SELECT 'C-' || n, 'Customer ' || n, '555-01' || n, 'Harbour'
        FROM generate_series(10, 60) n;
        INSERT INTO delivery (customer, address) VALUES ('C-17', 'Pier 4'), ('C-17', 'Pier 9'), ('C-21', 'Market');
    """)
    hub.sql(TRACK)
    hub.sql(f"SELECT gundb.create_stream('tickets'); SELECT gundb.define_view('takings', $${TAKINGS}$$)")
    hub.sql(TICKETS.format(1_200))
    scene.link(hub, south)
    south.sql(SHOP)
    south.answers("SELECT count(*) > 0 FROM gundb.stream WHERE name = 'tickets'", "t")
    south.sql(TRACK)
    south.answers("SELECT count(*) = 2 AND bool_and(keys_left > 0) FROM gundb.key_block", "t")
    return south


def apart(scene: Scene, south: Site, at_south: str, at_hub: str) -> None:
    """Runs a statement at each of two sites while they are cut off."""
    scene.sync(scene.hub, south)
    scene.hub.sql("SELECT gundb.pause_peer('south')")
    scene.hub.answers("SELECT count(*) FROM pg_stat_activity WHERE usename LIKE 'peer%' AND datname = "
                      f"'{south.database}'", "0")  # fmt: skip
    south.sql(at_south)
    scene.hub.sql(at_hub)
    scene.hub.sql("SELECT gundb.resume_peer('south')")
    scene.sync(scene.hub, south)


def change_unseen(site: Site, table: str, update: str) -> None:
    """Changes rows without events, and lets the self-check find that."""
    # gundb would notice ALTER TABLE. Writing the row of pg_class makes sessions read the triggers again.
    switch = f"""UPDATE pg_trigger SET tgenabled = '{{}}' WHERE tgrelid = '{table}'::regclass AND tgenabled = '{{}}';
                 UPDATE pg_class SET relname = relname WHERE oid = '{table}'::regclass"""
    for statement in [switch.format("D", "A"), update, switch.format("A", "D")]:
        site.sql(statement)
    site.sql("SELECT count(*) FROM gundb.self_check()")


def usual(home: Path) -> Scene:
    scene = Scene(home)
    hub, south, north = scene.hub, shops(scene), Site("north", "15", home)
    for name in ["tablet-1", "tablet-2"]:
        scene.start(scene.device(name, south), "run")
    scene.link(north, hub)
    van, ship = scene.device("van", hub), scene.device("ship", hub)
    scene.device("scanner", hub)
    hub.sql("SELECT gundb.revoke_site('scanner'), gundb.invite('tablet-8', 'grpc://hub.example') IS NULL")
    for store in [van, ship]:
        for _ in range(2):
            run(PROGRAM, "--store", store, "sync", "--once")
    hub.answers("SELECT cardinality(not_heard) FROM gundb.revocation", "0")
    north.sql("SELECT gundb.pause_peer('hub')")
    hub.answers("SELECT count(*) FROM gundb.peer_status WHERE peer IN ('north', 'ship') AND state = 'gone'", "2")
    scene.age("north", "47 min")
    hub.sql("SELECT gundb.expect_contact('ship', '30 days')")
    scene.age("ship", "6 days")
    query = "SELECT data->>'till' AS till, sum((data->>'tip')::numeric) AS tips FROM tickets GROUP BY 1"
    hub.sql(f"SELECT gundb.define_view('tips', $${query}$$, shared => false)")
    for ticket, tip in [("V-1", "2,50"), ("V-2", "none")]:
        data = json.dumps({"till": 4, "tip": tip, "lines": [{"sku": "tea", "qty": 2, "price": 3.5}]})
        run(PROGRAM, "--store", van, "append", "tickets", "Closed", "--key", ticket, "--data", data)
    scene.start(van, "run")
    apart(
        scene,
        south,
        "UPDATE customer SET phone = '555-0170' WHERE id = 'C-21'; UPDATE product SET price = 3.80 WHERE sku = 'tea';"
        "INSERT INTO product (sku, name, price, on_hand) VALUES ('oil', 'Olive oil', 6.40, 30)",
        "UPDATE customer SET phone = '555-0151' WHERE id = 'C-21'; UPDATE product SET price = 3.65 WHERE sku = 'tea';"
        "INSERT INTO product (sku, name, price, on_hand) VALUES ('oil', 'Lamp oil', 2.20, 50)",
    )
    hub.sql("CREATE TABLE import_log (line text)")
    hub.sql("SELECT count(*) FROM gundb.self_check()")
    hub.sql("SELECT gundb.create_consumer('billing', 'tickets'), gundb.create_consumer('loyalty', 'customer')")
    hub.sql("SELECT count(*) FROM gundb.consume('billing', 5000)")
    hub.sql(
        "SELECT gundb.park('billing', 'tickets', id, 'The tax office''s service answered 503') FROM tickets LIMIT 2"
    )
    hub.sql("SELECT gundb.forget_all('C-33', keep => '{\"customer\": [\"town\"]}')")
    hub.sql("SELECT count(*) FROM gundb.consume('loyalty', 5000)")
    hub.sql("SELECT gundb.create_stream('returns')")
    for number, why in enumerate(["It leaks", "Wrong size", "Broken on delivery", "Changed their mind"]):
        data = json.dumps({"sku": "lamp", "qty": 1, "why": why, "refund": {"amount": 18, "to": "card"}})
        hub.gundb("append", "returns", "Returned", "--key", f"C-{17 + number}", "--data", data)
    hub.sql("SELECT gundb.revert(r) FROM returns r WHERE key = 'C-18'")
    hub.sql("SELECT gundb.forget('returns', 'C-19', keep => '{sku, qty}')")
    scene.add_pages("tickets", "product", "1", "C-17", "north")
    scene.pages["dry-run-chosen"] = "/forget?key=C-17&stream:customer=on&stream:returns=on"
    scene.pages |= {"site-hub": "/site?name=south", "events-in-words": "/events?stream=returns"}
    scene.pages["action-dangerous"] = "/action?do=forget&key=C-21"
    hub.answers("SELECT count(*) FROM gundb.site_status WHERE through = 'south'", "2")
    scene.sell()
    return scene


def decisions(home: Path) -> Scene:
    """A library with two branches that follow its schema: a fine that was paid twice, and a step that fails."""
    scene, owner = Scene(home), f"library_{uuid.uuid4().hex[:8]}"
    hub, branches = scene.hub, [Site(name, "15", home) for name in ["north", "south"]]
    hub.sql(f"CREATE ROLE {owner} LOGIN; GRANT ALL ON SCHEMA public TO {owner}; SELECT gundb.grant_admin('{owner}')")
    hub.sql(f"SET ROLE {owner}; {LIBRARY}")
    for branch in branches:
        address = f"postgres://{hub.server}/{hub.database}"
        code = hub.gundb("invite", branch.name, "--schema", "--scope", branch.name, "--address", address)
        branch.gundb("join", code, "--owner", owner, "--follow")
    north = branches[0]
    north.answers("SELECT bool_and(keys_left > 0) FROM gundb.key_block", "t")
    north.sql("SELECT gundb.pause_peer('hub')")
    north.answers("SELECT state FROM gundb.peer_status", "paused")
    for site in [north, hub]:
        site.sql("UPDATE fine SET state = 'paid' WHERE id = 1; INSERT INTO payment (fine, cents) VALUES (1, 150)")
    north.sql("SELECT gundb.resume_peer('hub')")
    scene.sync(north, hub)
    for branch in branches:
        branch.sql("SELECT gundb.pause_peer('hub')")
        branch.answers("SELECT state FROM gundb.peer_status", "paused")
        branch.sql(f"INSERT INTO fine (branch, reason) VALUES ('{branch.name}', NULL)")
    hub.sql(f"SET ROLE {owner}; SELECT gundb.migrate('ALTER TABLE fine ALTER reason SET NOT NULL')")
    for branch in branches:
        branch.sql("SELECT gundb.resume_peer('hub')")
    hub.answers("SELECT count(*) FROM gundb.site_status WHERE problems ~ 'schema' AND state <> 'here'", "2")
    scene.pages = {name: scene.pages[name] for name in ["sites", "tables", "conflicts", "streams"]}
    scene.pages |= {"row": "/row?table=fine&key=1", "rows": "/rows?table=fine", "site": "/site?name=north"}
    return scene


def stand_ins(site: Site, numbers: range) -> None:
    """Adds sites that dial in, as rows of gundb.peer_state. Most seem connected, some away, and some silent."""
    role = f"crowd_{uuid.uuid4().hex[:8]}"
    site.sql(f"""
        CREATE ROLE {role}; SELECT gundb.grant_peer('{role}');
        INSERT INTO gundb.peer_state (name, role, site, site_name, software, state, last_contact, holds, pid)
        SELECT id, '{role}', id, CASE WHEN n % 9 = 0 THEN left(n || '-{WORDS * 2}', 63) ELSE 'shop-' || n END,
               'gundb 0.4.0', CASE WHEN n % 6 = 0 THEN 'gone' ELSE 'connected' END,
               now() - CASE WHEN n % 18 = 0 THEN interval '3 days' WHEN n % 6 = 0 THEN '2 hours' ELSE '0' END,
               gundb.site_clock(), (SELECT min(pid) FROM pg_stat_activity WHERE backend_type = 'checkpointer')
          FROM (SELECT n, gen_random_uuid() AS id FROM generate_series({numbers.start}, {numbers.stop - 1}) n) s
    """)


def sixty(home: Path) -> Scene:
    scene = Scene(home)
    stand_ins(scene.hub, range(1, 61))
    scene.pages = {"sites": "/"}
    return scene


def overfull(home: Path) -> Scene:
    """300 sites and 1,000 streams. Names have 200 letters where gundb allows that, and else as many as it does."""
    scene = Scene(home, name=long(63))
    hub, south = scene.hub, shops(scene)
    for number in range(18):
        scene.device(long(50, number), hub)
    stream, table, key = long(57), '"' + long(57, 1) + '"', long(200)
    columns = ", ".join(f'"{long(40, number)}" text' for number in range(12))
    wide = f"CREATE TABLE {table} (id text PRIMARY KEY, {columns}); SELECT gundb.track_table('{table}')"
    hub.sql(wide)
    values = ", ".join([f"'{long(200)}'"] * 12)
    hub.sql(f"INSERT INTO {table} SELECT left(n || '-{WORDS * 4}', 200), {values} FROM generate_series(0, 99) n")
    scene.sync(hub, south)
    south.sql(wide)
    update = f"""UPDATE {table} SET "{long(40)}" = repeat('{{}}', 50); UPDATE customer SET phone = '{{}}'"""
    apart(scene, south, update.format("south ", 1), update.format("hub ", 2))
    south.sql("ALTER TABLE product ADD COLUMN colour text")
    scene.sync(hub, south)
    hub.sql("SELECT gundb.alter_peer('south', push => '{product,customer,delivery}')")
    hub.sql(f"""
        SELECT gundb.create_stream('{stream}');
        INSERT INTO "{stream}" (type, key, data)
        SELECT '{long(200)}', '{key}', jsonb_build_object('note', repeat('{WORDS}', 9000), 'readings',
               (SELECT jsonb_agg(jsonb_build_object('at', r, 'value', r * 1.5)) FROM generate_series(1, 17000) r))
          FROM generate_series(1, 3);
        INSERT INTO "{stream}" (type, key, data) SELECT 'Noted', n, '{{"{long(200)}": 1}}'
        FROM generate_series(1, 12) n;
        INSERT INTO tickets (type, key, data)
        SELECT 'Closed', '{key}', '{{"lines": [{{"sku": "tea", "qty": "{long(200)}", "price": 1}}]}}'
          FROM generate_series(1, 1500);
        SELECT gundb.create_consumer(left(n || '-{WORDS * 2}', 63), 'tickets') FROM generate_series(1, 60) n;
        SELECT gundb.park('{long(63, 1)}', 'tickets', id, '{long(200)} {"and so on " * 30}') FROM tickets LIMIT 90;
        SELECT gundb.invite(left(n || '-{WORDS * 2}', 63), 'grpc://hub.example') IS NULL
        FROM generate_series(100, 140) n;
        SELECT gundb.revoke_site('{long(50, 3)}'), gundb.revoke_site('{long(63, 100)}');
    """)
    for number in range(30, 55):
        hub.sql(f"SELECT gundb.forget('customer', 'C-{number}')")
    hub.sql(
        ";".join(
            f'CREATE TABLE "{long(63, number)}" (id int {"PRIMARY KEY" * (number % 2)})' for number in range(2, 60)
        )
    )
    change_unseen(hub, "product", "UPDATE product SET price = 0, name = repeat('lost ', 100)")
    for first in range(0, 1_000, 100):
        hub.sql(f"SELECT gundb.create_stream('sensor_' || n) FROM generate_series({first}, {first + 99}) n")
    scene.add_pages(stream, table, key, key, long(50, 1))
    stand_ins(south, range(300, 340))
    stand_ins(hub, range(1, 242))
    behind = "SELECT count(*) FROM gundb.site_status WHERE through = 'south'"
    until(lambda: int(hub.sql(behind)) >= 40, lambda: "south does not report its peers")
    scene.pages |= {"sites-by-state": "/?state=No%20contact", "problems": "/?problems=1"}
    return scene


def edge(home: Path) -> Scene:
    """An edge node without a daemon, whose peers have long names."""
    scene = Scene(home, "edge", "van")
    van = scene.hub
    van.gundb("stream", "create", "tickets")
    van.gundb("view", "define", "takings", TAKINGS)
    for number, sku in enumerate(["tea", "rice", "soap", "tea"]):
        data = json.dumps({"lines": [{"sku": sku, "qty": number + 1, "price": 3.5}]})
        van.gundb("append", "tickets", "Closed", "--key", f"C-{17 + number}", "--data", data)
    van.gundb("consume", "tickets", "printer")
    van.gundb("forget", "tickets", "--key", "C-18", "--keep", "lines")
    van.gundb("self-check")
    (home / "stick").mkdir()
    for number in range(3):
        van.gundb("peer", "add", long(63, number), f"file://{home}/stick")
    van.gundb("peer", "pause", long(63, 1))
    scene.add_pages("tickets", "takings", "tea", "C-17", long(63, 1))
    return scene
