"""Random lives of a hub in somebody's production server, with a branch. `tests/storm.sh production` runs them.

life      the server's setup and the steps that a seed gives
machines  the hub's server, its synchronous standby and PgBouncer
world     what each step does, and what must hold after it
"""
