"""Stock pgbench, whose balances gundb keeps as sums."""

import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from statistics import median

from load.bench import Bench, Figure, Lab, Server

SUMS = {f"pgbench_{table}": {"sum": [f"{table[0]}balance"]} for table in ("accounts", "tellers", "branches")}
# A snapshot of one statement.
AGREES = """
SELECT (SELECT coalesce(sum(delta), 0) FROM pgbench_history) = ALL (
    SELECT sum(abalance) FROM pgbench_accounts UNION SELECT sum(tbalance) FROM pgbench_tellers
     UNION SELECT sum(bbalance) FROM pgbench_branches)"""
WAYS = ("plain", "logical replication", "pglogical", "gundb")
UNITS = ("processor time of all servers, µs", "WAL, B", "disk, B")


def start(lab: Lab, way: str, accounts: int = 200_000) -> list[Server]:
    """Returns the servers of one way of replicating. The last one has all rows of the first."""
    settings = [f"shared_preload_libraries={'pglogical' * (way == 'pglogical')}"]
    settings += ["wal_level=logical"] * (way != "plain")
    names = "a" if way == "plain" else "ab"
    servers = [lab.site(name) if way == "gundb" else lab.server(name, *settings) for name in names]
    a, b = servers[0], servers[-1]
    for server in servers:
        server.pgbench("--initialize", "--scale=2", f"--init-steps={'dtGvp' if server is a else 'dtp'}")
        server("ALTER TABLE pgbench_history ADD id bigserial PRIMARY KEY")
    a(f"DELETE FROM pgbench_accounts WHERE aid > {accounts}")
    if way == "logical replication":
        a("CREATE PUBLICATION bank FOR ALL TABLES")
        b(f"CREATE SUBSCRIPTION bank CONNECTION '{a.url}' PUBLICATION bank")
        b.until("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel")
    elif way == "pglogical":
        # Debian's PostgreSQL loads only the output plugins that are listed.
        if a("SELECT current_setting('output_plugin_libraries', true)"):
            a("ALTER SYSTEM SET output_plugin_libraries = pglogical_output")
            a.restart()
        address = f"host={lab.directory} user=postgres dbname=postgres port="
        for server in servers:
            server(
                f"CREATE EXTENSION pglogical; SELECT pglogical.create_node('{server.name}', '{address}{server.port}')"
            )
        a("SELECT pglogical.replication_set_add_all_tables('default', '{public}')")
        b(f"SELECT pglogical.create_subscription('bank', '{address}{a.port}')")
        b.until("SELECT status = 'replicating' FROM pglogical.show_subscription_status()")
    elif way == "gundb":
        a(f"SELECT gundb.track_schema('public', strict => true, options => '{json.dumps(SUMS)}')")
        b.dial(a)
        b.join_tables()
    b.until(f"SELECT count(*) = {accounts} FROM pgbench_accounts")
    for server in servers:
        server("VACUUM ANALYZE")
        server("CHECKPOINT")
    return servers


def costs(servers: list[Server], transactions: int) -> list[float]:
    """Runs transactions at the first server. Returns the cost of one in each of the UNITS."""
    a, b = servers[0], servers[-1]

    def meters() -> list[float]:
        sizes = ("pg_current_wal_insert_lsn() - '0/0'", "pg_database_size('postgres')")
        return [sum(server.cpu_s() for server in servers) * 1e6, *(float(a(f"SELECT {size}")) for size in sizes)]

    wanted = a("SELECT count(*) FROM pgbench_history") + transactions
    before = meters()
    a.pgbench("--no-vacuum", "--client=4", f"--transactions={transactions // 4}")
    b.until(f"SELECT count(*) = {wanted} FROM pgbench_history", 0.25)
    after = meters()
    assert b(AGREES)
    return [(end - begin) / transactions for begin, end in zip(before, after, strict=True)]


def beside_rivals(bench: Bench) -> Iterator[Figure]:
    with bench.lab() as plain, bench.lab() as logical, bench.lab() as pglogical, bench.lab() as gundb:
        servers = {way: start(lab, way) for way, lab in zip(WAYS, (plain, logical, pglogical, gundb), strict=True)}
        rounds = [{way: costs(servers[way], bench.size(400, 10_000)) for way in WAYS} for _ in range(3)]
    for at, (unit, most) in enumerate(zip(UNITS, (1.6, 5.0, None), strict=True)):
        # Tables grow most while their first rows are updated, so bytes are those of the first round.
        counted = rounds[:1] if at else rounds
        for way in WAYS:
            limit = 1_900 if way == "gundb" and not most else None
            yield Figure(f"TPC-B, {way}: {unit}", median(one[way][at] for one in counted), limit)
        yield Figure("… gundb ÷ pglogical", median(one["gundb"][at] / one["pglogical"][at] for one in counted), most)


def whole_transactions(bench: Bench) -> Iterator[Figure]:
    """Both sites write, and a reader looks at both. A transaction that fails is an error."""
    transactions = bench.size(1_200, 100_000)
    accounts = bench.size(2_000, 200_000)
    with bench.lab() as lab, ThreadPoolExecutor() as pool:
        sites = start(lab, "gundb", accounts)
        script = None
        if not bench.is_full:
            script = sites[0].pgbench("--show-script=tpcb-like").replace("100000 * :scale", str(accounts))
            for site in sites:
                # A machine that is busy with other tests may stretch any lock beyond the default.
                site("ALTER SYSTEM SET gundb.row_wait = '30s'")
                site("SELECT pg_reload_conf()")
        arguments = ("--no-vacuum", "--scale=2", "--client=4", f"--transactions={transactions // 8}")
        clients = [pool.submit(site.pgbench, *arguments, script=script) for site in sites]
        snapshots: list[bool] = []
        while not all(one.done() for one in clients):
            snapshots += (site(AGREES) for site in sites)
            time.sleep(0.02)
        for site, one in zip(sites, clients, strict=True):
            one.result()
            site.until(f"SELECT count(*) = {transactions} FROM pgbench_history")
            snapshots.append(site(AGREES))
    title = f"TPC-B at two sites, {transactions:,} transactions: of {len(snapshots):,} snapshots, those that disagree"
    yield Figure(title, snapshots.count(False), 0)
