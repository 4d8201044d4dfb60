"""Raft as a closed system for the kernel.

- `bounds` and `scripts`: what the environment may do;
- `system`, `disk`, `monitored`, `most_general`: the kinds of servers, as systems to explore;
- `setup`: what a check is about; `check`: one check from start to end; `vacuity`: what it could not
  have found, and the bounds that could;
- `mutants`: the catalogue of planted bugs; `own_core`: a user's code in place of the core's;
- `runs`: the stored run to each bug.
"""
