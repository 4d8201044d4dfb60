"""Mutation testing of everything that judges: `python -m tests.mutation --help`.

A *fault* is one small change of the source. (A *mutant*, elsewhere in this project, is a bug of the
catalogue.) A fault is *killed* if a test fails with it and passes without it.

- `packages` divides the source, `operators` and `faults` derive the faults, and sample them.
- `records` reads ``killed/``, which names the test that killed each fault the last time, and
  ``equivalent.toml``, which explains the faults that change no behaviour.
- `search` tries the recorded test first, and then the tests that execute the changed line.
- `workspace` runs tests in a copy of the project, with `plugin` loaded into pytest.
- `score` turns the results into the table of the documentation.

The core has a score of its own, over all its faults: see `core`.
"""
