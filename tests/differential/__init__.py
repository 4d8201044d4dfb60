"""Differential testing: two parts of the checker get the same random case, and must agree.

``python -m tests.differential --help`` says how to run it. In reading order: `harness` runs a
comparison in rounds, and `__main__` is its command line. The comparisons are `explorers`,
`guards`, `traces` and `tlc`. `setups` generates bounds for them, and `local_adapter` puts a mutant
behind the adapter protocol.
"""
