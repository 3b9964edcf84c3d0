"""Random lives of an application whose tracked tables three sites share, on real servers. tests/storm.sh runs it.

A seed gives a life. These modules only decide, and touch no server:

    dice          choices that follow from a seed
    application   the tables, and the values of their columns
    writes        statements of transactions
    migrations    changes of the schema

These carry a life out, and judge it:

    verdict       what can be wrong
    server        a PostgreSQL server, and sessions with it
    site          a database with the tables and their untracked twins
    edge          an edge node that relays events
    judge         the comparison of sites at rest
    holdings      the events that a site holds and lacks

Each package has one kind of life.
"""
