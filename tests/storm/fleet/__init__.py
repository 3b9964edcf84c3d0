"""Random lives of a fleet, on real servers: a hub, a second site, and devices by SQL, gRPC and stick.

life      the steps that a seed gives
database  a PostgreSQL site, with its application
device    an edge node, and its way to the hub
members   the members of a life, and what each step does to them
oracles   what must hold after each step, and at the end
world     the course of a life
"""
