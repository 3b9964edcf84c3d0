"""TPC-B with balances as sums. Its transactions change the same rows all the time, and none of them may overlap."""

from concurrent.futures import ThreadPoolExecutor

from load import tpcb
from load.bench import Lab, Server
from two_sites.sites import conflicts

ACCOUNTS = 500
# At each site, once while connected and once while cut.
TRANSACTIONS = 200


def passes(lab: Lab) -> bool:
    a, b = sites = tpcb.start(lab, "gundb", ACCOUNTS)
    script = a.pgbench("--show-script=tpcb-like").replace("100000 * :scale", str(ACCOUNTS))

    def work(site: Server) -> None:
        site.pgbench("--no-vacuum", "--scale=2", "--client=2", f"--transactions={TRANSACTIONS // 2}", script=script)

    with ThreadPoolExecutor() as pool:
        list(pool.map(work, sites))
        b("SELECT gundb.pause_peer('a')")
        list(pool.map(work, sites))
        b("SELECT gundb.resume_peer('a')")
    for site in sites:
        site.until(f"SELECT count(*) = {4 * TRANSACTIONS} AND NOT EXISTS (TABLE gundb.pending) FROM pgbench_history")
    listed = conflicts(a) + conflicts(b)
    is_right = all(site(tpcb.AGREES) for site in sites)
    print(f"pgbench: the balances are {'right' if is_right else 'WRONG'}; conflicts: {listed or 'none'}")
    return is_right and not listed
