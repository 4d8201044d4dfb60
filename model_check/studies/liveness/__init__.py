"""Studies of liveness.

- `table`: topologies against sets of features;
- `known`: the failures that are known from the literature and from outages, and their cures;
- `mutants`: the bugs that cost liveness, and the rules that liveness needs.
"""
