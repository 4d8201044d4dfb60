"""The self-test of an adapter: whether it can be relied on, whatever its Raft does.

The test *fails* if the adapter is at fault. It is *inconclusive* if it has a *shortfall*: a sign
that a check would test too little or report wrongly, such as runs that elect no leader.

In reading order: `recording` takes a few runs, `repeating` repeats them in several ways and
compares the replies, and `checks` makes a result of both. `visibility` computes which mutants the
adapter's reports could expose. `simulation` tests the request ``simulate``. `effects`,
`contradictions` and `divergence` look for mistakes that would spoil a whole check. `fixed_size`
detects a built-in list of servers, and `old_cluster` tests a start from a snapshot.
"""
