"""The proof of a variant of the core that has fields, messages or timers of its own.

`model_check.proof.core` knows the invariant of the core's own fields, and no other. So such a
variant goes to `model_check.proof.adapter`, which infers one, for each of some sizes of cluster.

- `additions` finds what a variant adds.
- `search` looks for a run that refutes any variant, before its proof.
- `server` is the adapter through which that prover runs the variant.
- `source`, `entries` and `outputs` refuse what that adapter would run in another way than a driver.
- `other_ids` is that adapter with ids that no proof covers, for a search.
"""
