"""The outputs of ``raft-ref check`` for one exploration of a core, and of ``check replay``.

`answer` makes the `Answer`, and `report` the JSON, which it also reads back for a replay (older
reports with the help of `migration`). `graph` exports the graph of all states. The exploration
itself is `model_check.raft.check`; the searches of ``check`` without bounds are `model_check.plan`.
"""
