"""Checks an unmodified Raft implementation from a recording of its messages: ``raft-ref wire``.

Such a wire shows no server's state, so the checks look for messages that contradict each other. For
example, a follower acknowledges entry 7, and with no other leader in between asks for votes with a
log that ends at entry 5: it has lost entries. The entry point is `check_wire` in `verdict`.

The modules of this package use these terms:

- A *life* numbers one run of a server, from a start to a crash. A *line* is a line number in the
  wire.
- Most protocols have calls with replies. In a *one-way* protocol such as etcd's, a response is a
  message of its own, and does not name its request.
- A field's *role* is its meaning in Figure 2, such as prevLogIndex. The *reading* says which of the
  implementation's fields were taken for which roles.
- The *origin* of an index field is its value for an empty log, such as 0 or -1; ``origins.empty``
  is that of prevLogIndex. A request's ``runs`` are its entries, as ranges of their stored numbers.
- The *tree* (`logs.EntryTree`) has the leaders' logs, as far as their requests show them.
- ``late_start`` is set if the cluster may be older than the wire.
- A check *withholds* a violation that it cannot prove, which makes the verdict inconclusive. A
  *hint* is a guess, such as why nothing commits, and never affects the verdict.

The first pass, `recording`, translates the implementation's messages into those of Figure 2:

- `format` defines the records, `files` reads them, and `starts` puts early records in order.
- `shapes` recognises fields by `raft_ref.support.field_names`. `corrections` holds the user's
  overrides.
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

`controls` alters a recording, to show that the checks could have failed. `answer` and `report` give
the verdict in words, and as JSON. `quotes` puts a message into words, and `milestones` says whether
a wire shows enough for a pass.

`proxy/` records the wire of an etcd cluster.
"""
