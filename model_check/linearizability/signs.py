"""The signs of an operation or an event, for the readers of all formats of histories.

A file has one format. With the same signs for all, a line in another format is refused, too.
"""

from model_check.inputs.signs import RecordSigns

OPERATION_FIELDS = frozenset(
    {"operation", "client", "key", "value", "expected", "invoked", "responded", "result"}
)
"""The fields of an operation in raft-ref's own format."""

SIGNS = RecordSigns(
    {"invoked|responded": r"(?!\s|true|false)", "type": ("invoke", "ok", "fail"), "f": r"[a-z]"},
    OPERATION_FIELDS | {"process", "type", "f"},
    parts=r"\d\s+:(?:invoke|ok|fail|info)\s+:\w",  # the columns of history.txt
)
