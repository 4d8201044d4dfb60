"""A fast linearizability check for registers, key-value stores, mutexes and transactions.

`model_check.linearizability.search` takes any model, and so can assume nothing. This search knows
which operations only read and which overwrite, and skips the orders that cannot matter.

`steps` reduces each operation to what it needs and what it leaves. `problem` sorts the operations
of one key. `search` looks for a linearization, `moves` says what it tries, and `lookahead` what it
can rule out. `check` does so for each key. `replay` verifies an order or shows where it ends, and
knows nothing of the search. `counters` and `sets` have their own algorithms.
"""
