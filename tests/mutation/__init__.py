"""Mutation testing: do the tests notice a small change of the source?

A *fault* is one such change. (A *mutant*, elsewhere in this project, is a bug of the catalogue.)
A fault is *killed* if a test fails with it and passes without it.

``python -m tests.mutation.core`` tries all of mutmut's faults in the core; see `core`.

``python -m tests.mutation model_check/liveness tests/liveness`` tries a random sample of faults in
any other code; see `__main__`. `operators` says which changes there are, and `faults` applies them.
"""
