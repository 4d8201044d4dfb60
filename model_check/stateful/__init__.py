"""Stateful tests with hypothesis, of any step function or adapter.

An *example* is one run that hypothesis generates. `model_check.simulator` takes and checks its
steps. ``tests/test_safety.py`` is a short test of this kind, for the core and three properties.

- `machines`, `adapter_machine`: the two public functions, which check their arguments.
- `rules`: the state machine, by which hypothesis chooses what happens.
- `implementations`, `of_adapter`: start the servers of a step function or an adapter.
- `cluster`: takes and checks the actions of one example.
- `tally`: what all examples together have shown.
- `database_key`: keeps the saved examples of each test apart.
- `failure`: writes the message for a failing example.
"""
