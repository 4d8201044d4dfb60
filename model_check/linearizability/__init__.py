"""Checks whether what clients observed of a service is linearizable.

A *history* says which operations clients invoked, when, and how they were answered. It is
linearizable if one can assign to each operation a moment between its invocation and its response,
so that a *sequential specification*, which executes the operations at these moments, gives the same
answers (M. Herlihy and J. Wing, "Linearizability: A Correctness Condition for Concurrent Objects",
1990).

The modules, in the order in which to read them: `history` and `models` define histories and
sequential specifications. `search` looks for an order of the operations on one key, with the help
of `timeline`. `check` does so for each key, and has `witness` verify the orders that were found.
`explanation` explains a negative result. These take any model.

``raft-ref linearizable`` judges files (`judging`). `files` loads them: `directories` chooses among
those of Jepsen's store, and `history_file` recognises a file's format. `native` reads raft-ref's
own `format`, with the help of `clocks`, and `jepsen/` reads the formats of other tools. `values`
infers the model, and `stores/` has a faster search for just these models.
`initial_values` tries other initial values of the store before a history is reported, and `vacuity`
says which faults a history could have shown. Nothing here knows of Raft.

`decimals` reads numbers without rounding, `failed_writes` finds failed writes that a read may have
seen, and `initial_text` has the sentences on initial values.

`search` is the algorithm of Wing and Gong with Lowe's memoization. The search in `stores/` places
every operation as late as possible (Lowe 2017), and skips needless choices.
"""
