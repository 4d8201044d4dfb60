"""Stateful tests with hypothesis, of any step function or adapter.

An *example* is one run that hypothesis generates. `model_check.runs` takes and checks its steps.

- `machines`: the two public functions, which check their arguments.
- `rules`: the state machine, by which hypothesis chooses what happens.
- `implementations`: starts the servers of a step function or an adapter, and repeats a run.
- `cluster`: takes and checks the actions of one example.
- `failure`: writes the message for a failing example.
"""
