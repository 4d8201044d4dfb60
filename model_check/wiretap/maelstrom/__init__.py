"""Runs nodes that speak Maelstrom's protocol, and judges them: ``raft-ref maelstrom``.

`runs.judge_nodes` makes the runs and returns the report.

- `protocol`: the messages, and the log of a run. `processes`: nodes behind pipes.
- `clients`: the workload lin-kv, and its history. `services`: Maelstrom's own stores.
- `dialect`: what a message between nodes is to Raft.
- `network`: carries messages, and `steering` decides which are late or lost.
- `cluster`: one run, from ``init`` to its end.
- `conventions` and `pairing`: from the log of a run to its wire.
- `report` and `text`: the verdict, as JSON and for a terminal.
"""
