"""Differential testing: two parts of the checker get the same random case, and must agree.

``python -m tests.differential --help`` says how to run it. In reading order: `harness` runs a
comparison in rounds, and `__main__` is its command line. The comparisons are `explorers`,
`guards`, `traces` and `tlc`. `setups` generates bounds for them, and `local_adapter` puts a mutant
behind the adapter protocol.

- `explorers`: the reference and the compiled engine, with and without reductions, on systems of up
  to 3,000 states.
- `guards`: the rules and their formulas in the proof, on single steps.
- `traces`: the first broken rule of a run of the core or a mutant, by ``conform play`` and by
  ``trace``.
- `tlc`: our states, transitions and depth with TLC's, up to 20,000 states. It needs Java.

Tests plant a fault in each comparison. The comparisons omit the symbolic and Ray engines, rules
without a formula, traces with asynchronous disks or in etcd's format, and mutants in TLC.
"""
