"""Checks a *recorded* Raft: a Raft that runs by itself, and whose record is checked afterwards.

The checker does not choose its steps, as it does for `model_check.stepped`. There are two kinds of
record:

- `traces` are the steps and states that servers write to a file: ``raft-ref trace``.
- A *wire* has only the messages between servers (`wire`): ``raft-ref wire``.

`histories` has the output of ``raft-ref linearizable``, which checks what clients have recorded.

These packages run a program, and record its messages:

- `threaded` runs a library that has its own threads and timers: ``raft-ref conform``.
- `lab` runs a solution of the Raft lab of MIT's course 6.5840.
- `runner` starts the Go programs of both.
- `maelstrom` runs nodes that speak the protocol of Jepsen's Maelstrom.
- `proxy` relays the traffic of a running etcd cluster: ``raft-ref record``.
"""
