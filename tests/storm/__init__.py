"""Random lives of an application whose tracked tables three sites share, on real servers. tests/storm.sh runs it.

A seed gives a life. These modules only decide, and touch no server:

    dice          choices that follow from a seed
    application   the tables, and the values of their columns
    writes        statements of transactions
    migrations    changes of the schema
    life          features, and the steps of a life
    shrinking     shorter lives with the same fault

These carry a life out, and judge it:

    verdict       what can be wrong
    server        a PostgreSQL server, and sessions with it
    site          a database with the tables and their untracked twins
    transactions  a transaction on the tables, compared with the same on their twins
    edge          an edge node that relays events
    world         the sites of a life, and what each step does to them
    judge         the comparison of sites at rest
    holdings      the events that a site holds and lacks
    retention     steps that cut and drop history, and the check that no other event is lost

The packages fleet, production and years have lives of other kinds.
"""
