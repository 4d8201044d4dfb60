"""Questions about infinite runs, which need the edges of a state graph as well as its states.

- `graph`: explores and stores a graph whose edges carry marks; paths, and backward search;
- `components`, `tarjan`: its strongly connected components;
- `fair_cycles`: the cycles that meet fairness conditions.
"""
