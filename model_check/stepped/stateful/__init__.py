"""Stateful tests with hypothesis, of any step function or adapter.

They use the runs and the judge of `model_check.runs`:

- `rules`: the state machine, by which hypothesis chooses what happens;
- `machines`: the two public functions, which check their arguments;
- `implementations`: how a step function or an adapter gives servers, and repeats a run;
- `cluster`: takes and checks the actions of one example;
- `failure`: the message of a failing one.
"""
