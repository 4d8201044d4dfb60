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

Half of a sample's faults weaken a check, for example by skipping a call. The others change a
comparison, number, truth value or branch. Packages have equal weight, and the intervals are
Wilson's. A fault whose tests need more processor time than ``--seconds`` counts as a survivor.
``--show`` prints a recorded sample by package.

After a change of checking code, run ``python -m tests.mutation.recorded --update PACKAGE``. If a
fault survives, write a test, and repeat with ``--try TEST --seconds 0``. If its code is gone,
rewrite it in ``killed/``, or move it to ``retired.toml`` with a reason.
"""
