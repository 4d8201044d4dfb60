"""Turns the results of checks into output. Nothing here decides a verdict.

`text` has the output for terminals and `json` the reports of ``--json``: the parts that all
commands share, and the output of commands without a package of their own. `pytest_file` writes a
counterexample as a test, `graph` exports a state graph, and `folding` abbreviates repetitive runs.
"""
