"""Stateful tests with hypothesis, of any step function or adapter.

`model_check.raft.strategies.machines` has the rules, by which hypothesis chooses what happens. This
package binds them to an implementation, on the runs and the judge of `model_check.oracle.guided`:

- `machines`: the two public functions, which check their arguments;
- `implementations`: how a step function or an adapter gives servers, and repeats a run;
- `cluster`: takes and checks the actions of one example;
- `failure`: the message of a failing one.
"""
