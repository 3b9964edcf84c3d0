"""Random lives of sites that drop old events, over months of faked time, on real servers.

life     the sites and steps that a seed gives
sites    PostgreSQL sites and edge nodes, each with a clock of its own, and the faults that can be planted in them
ledger   the events that each site holds, and the rules by which one may go
oracles  the checks of good news and of alarms
world    the effect of each step
"""
