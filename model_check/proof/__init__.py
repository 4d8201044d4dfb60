"""The proof of `spec.proof`, carried out: SMT solvers are asked to prove its obligations.

- `prove` asks solvers to prove each obligation.
- `finite_models` finds finite models: counterexamples to induction, and actions that are possible.
- `failure` decides why a proof fails, and `explanation` says that in words.
- `execution` holds a run, and `replay` replays it, to show that the hypotheses do not contradict
  each other. `extended_run` and `extended_replay` do that for `spec.proof.extended`, with a run of
  the core.
- `core` proves that the source of the core obeys the rules.
- `solvers` is the only module that imports solvers.
- `report` and `text` give the results as JSON, and for a terminal.
"""
