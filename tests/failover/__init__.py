"""A hub under Patroni, set up as docs/how-to/patroni.md says."""
