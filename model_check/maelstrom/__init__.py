"""Tests a Raft implementation that was written for Jepsen's Maelstrom: ``raft-ref maelstrom``.

Such a node is a process that exchanges JSON messages on standard input and output. This package
takes Maelstrom's place: it starts the nodes, acts as their network and their clients, and injects
faults. It then checks the recorded Raft messages, a wire, against Raft's rules, and the clients'
history for linearizability. The entry point is `check_nodes` in `runs`.

- `protocol` defines the messages and the log of a run. `processes` runs the nodes.
- `clients` generates the key-value workload. `services` has the stores that Maelstrom offers.
- `dialect` recognises Raft's requests and replies among the nodes' messages.
- `network` carries the messages, and `steering` decides which are delayed or lost.
- `cluster` is the event loop of one run.
- `conventions` and `pairing` convert the log of a run into a wire.
- `controls` alters the record of a run, to show that the checks could have failed.
- `answer` and `report` give the verdict in words, and as JSON.
"""
