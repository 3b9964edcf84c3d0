"""Random lives of sites on real servers. A seed gives a life, and tests/storm.sh runs it.

One driver runs all kinds of life:

    __main__      arguments, jobs, the servers' log, reports and the summary
    world         the interface between the driver and a kind of life
    dice          choices that follow from a seed
    shrinking     shorter lives with the same fault
    verdict       what can be wrong

Each of the packages tables, numbers, steps, scopes, fleet, production, years and everything has the world of one kind.
They share:

    server        a PostgreSQL server, and sessions with it
    line          a proxy that breaks connections
    edge          an edge node that relays events
    site          a database with the tables and their untracked twins
    application   the tables, and the values of their columns
    writes        statements of transactions
    migrations    changes of the schema
    partitions    changes of a table's partitions
    judge         the comparison of sites at rest
    holdings      the events that a site holds and lacks
"""
