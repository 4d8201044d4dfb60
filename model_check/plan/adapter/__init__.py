"""The plan's searches on an implementation behind an adapter, for ``raft-ref conform``.

`subject` makes the implementation a subject of the plan. `searches` runs one search on it, with the
help of `played`, `lasting` and `shortcuts`. `results` converts their results to the plan's types.
"""
