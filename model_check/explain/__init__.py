"""Puts the runs and searches of a stepped Raft into words, for every check that has some.

`causes.ExplainedRun` turns a violating run into a `model_check.output.answer.Finding`. For that,
`story` retells its steps with the help of `clauses`, `causality` and `folding`, while `severity`,
`stalls` and `crashes` say what the violation means. `bounds`, `exploration`, `notes` and `allowed`
give the caveats of an answer. `runs` and `pytest_file` write a run as a diagram or a test, and
`report` has the shared parts of JSON reports. `locations` names the places in the source at which
to look. Nothing here decides a verdict.

Smaller modules supply single sentences: `statements` those of rules and properties, `deviations`
those of the allowed deviations, and `worst_cases` the harm of a rule that serves only liveness.
`wording` has plain names for raft-ref's terms, `commands` the command that replays a finding, and
`advice` what to do after a check has been stopped.

All modules use these terms:

- An *action* is an event, a delivery or a loss; those of a run are numbered from 1. A *moment* is
  an action with its server's state and reaction. A *schedule* is a saved run.
- A *property* holds for a cluster, and a *rule* for one step of one server. A *breach* is a step
  that breaks a rule. A *consequence* is a violated safety property, a crash, a *stall* (no progress
  after the faults have ended), or a broken *promise* of a library's documentation.
- A *cause* is one presumed bug. A *caveat* is a row of an answer that weakens the verdict.
"""
