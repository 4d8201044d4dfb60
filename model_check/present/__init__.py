"""Turns the results of checks into output. Nothing here decides a verdict.

`text` has the output for terminals and `json` the reports of ``--json``: the parts that all
commands share, and the output of commands without a package of their own. `pytest_file` writes a
counterexample as a test, `graph` exports a state graph, and `folding` abbreviates repetitive runs.

All modules use these terms, and those of `model_check.plan`:

- An *action* is an event, a delivery or a loss; those of a run are numbered from 1. A *moment* is
  an action with its server's state and reaction. A *schedule* is a saved run.
- A *property* holds for a cluster, and a *rule* for one step of one server. A *breach* is a step
  that breaks a rule. A *consequence* is a violated safety property, a crash, a *stall* (no progress
  after the faults have ended), or a broken *promise* of a library's documentation.
- A *cause* is one presumed bug. A *caveat* is a row of the default output that weakens the verdict.
"""
