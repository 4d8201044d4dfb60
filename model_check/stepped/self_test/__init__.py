"""The self-test of an adapter: whether it can be relied on, whatever its Raft does.

In reading order: `recording` takes a few runs, `repeating` repeats them in several ways and
compares the replies, and `checks` makes a result of both. `visibility` computes which mutants' bugs
the adapter's reports could show. `simulation` tries the request of that name. `effects`,
`contradictions` and `divergence` look for mistakes that would spoil a whole check.
"""
