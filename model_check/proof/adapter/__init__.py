"""The proof that a user's Raft in Python obeys the rules: ``raft-ref prove -- python adapter.py``.

`model_check.proof.symbolic` runs the adapter's methods on unknown states and messages. All paths
together give an inductive invariant, and under it each path must obey the guards of `spec.proof`.

- `prove` is the entry, and `result` has what it returns.
- `loading` runs the adapter's script up to `serve`. `steps` takes one step of a server, and `views`
  reads what the adapter reports as terms. `names` knows what the code calls the servers.
- `machine_facts` finds the lines that read data such as `time.timezone`.
- `import_reads`, `constants`, `serving`, `host_calls` and `plain_data` refuse an adapter whose own
  process would run otherwise. `survey` finds such obstacles before the proof.
- `sampling` takes runs of `random_events`, from which `layout` learns which fields vary. `shapes`
  makes these fields unknowns, after some `conversions`. `forms` does both for elements of lists.
- `abstraction` holds the shapes, each with the `candidates` for its invariant.
- `cases` explores the paths of an event at a shape. `induction` follows all of them, and has the
  `invariants` weakened until every path keeps them. `doubling` refuses a number that doubles.
- `goals` states the rules for a path, and `failures` checks them. `examples` finds small values for
  a path, and `words` writes a formula in the user's fields.
- `replay` runs each path in plain Python, on one of its `path_examples`. `real_runs` checks the
  other direction: each step of a `real_cluster` must lie on one of the `proved_paths`.
"""
