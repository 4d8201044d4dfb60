"""Checks an unmodified Raft implementation from a recording of its messages: ``raft-ref wire``.

Such a recording is called a *wire*. It shows no server's state, so the checks look for messages
that contradict each other. For example, a follower acknowledges entry 7, and with no other leader
in between asks for votes with a log that ends at entry 5: it has lost entries. A *life* numbers one
run of a server, from a start to a crash. The entry point is `verdict.check_wire`.

The first pass, `recording`, translates the implementation's messages into those of Figure 2:

- `format` defines the records, `files` reads them, and `starts` puts early records in order.
- `names` and `shapes` recognise fields by name. `corrections` holds the user's overrides.
- `messages`, `one_way`, `entries` and `configurations` parse values into the types of `calls`.
- `roster` tracks the servers. `origins` infers whether indexes begin at 0 or at 1.
- `storage` moves older data to a temporary file, so that long recordings fit in memory.

The second pass, `all_checks`, replays the translated events:

- `logs` and `carried` reconstruct the leaders' logs, and `membership` and `voters` the quorums.
- `knowledge` computes the highest commit index that each server can know of.
- `snapshots` works out which snapshots a server has installed.
- `elections`, `tally`, `pre_votes`, `resumed_terms`, `commits`, `replaced_voters`,
  `completeness`, `acknowledgements` and `losses` check Raft's rules.
  `checks` explains the rules, and collects the violations.
- `late_start` allows for messages that were sent before the recording began.
- `hints` suggests why a run commits nothing.

`report`, `text` and `answer` present the verdict.
"""
