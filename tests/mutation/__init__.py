"""Mutation testing of everything that judges.

A *fault* is one small change of the source. (A *mutant*, elsewhere in this project, is a bug of the
catalogue.) A fault is *killed* if a test fails with it and passes without it.

``python -m tests.mutation`` measures the tests on a fresh sample of faults.
``python -m tests.mutation.recorded`` checks that a fixed set of faults is still killed.

- `packages` divides the source, `operators` and `faults` derive the faults, and sample them.
- `records` reads the fixed set; `places` finds its code and its tests after they have moved.
- `first_run` keeps the result of a sample in ``first_runs/``, and `score` makes a table of it.
- `search` looks for a test that kills a fault, among those that `reach` knows to execute it.
- `workspace` runs tests in a copy of the project, with `plugin` loaded into pytest, by `forking`.

The core has a score of its own, over all its faults: see `core`.
"""
