"""Standard workloads on real servers. Each scenario yields figures, most with a target.

At small sizes they are tests, which judge only counts. At full size they are benchmarks.
"""
