"""A chain of shops with every feature on, judged by the markers of its writes.

life      the features and steps that a seed gives
sites     a database with its server and its backups, and the tablet
chain     the sites together
world     what each step does
ledger    what each write has done and had seen
verdict   what users see once the sites are at rest
judge     what must have become of each write
causes    what must have happened for each warning
"""
