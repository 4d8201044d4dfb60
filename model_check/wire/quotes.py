"""Puts a recorded Raft message into words, to quote it as evidence of a violation.

The checker of recorded messages cites the lines that contradict each other. Each `QuotedRecord` has
such a line's event, its fields under the implementation's own names, and a remark on what it shows.
Names and values come from the user's file, so each is cut to a fixed length.
"""

import json
from collections.abc import Iterator

from model_check.output.rows import as_line
from model_check.wire.report import QuotedRecord
from raft_ref.support.text import abridged, shortened

_MOMENTS = {"send": "", "deliver": " arrives", "handled": " reply", "return": " reply arrives"}
"""The words after a method's name, by the type of the quoted record."""


def quoted_what(record: QuotedRecord) -> str:
    """Return the event of a record in words, such as "0 -> 1 AppendEntries arrives"."""
    source = shortened(record.source, 40)
    if record.method is None:
        return f"{source} {'starts' if record.event == 'up' else 'applies'}"
    destination = shortened(record.destination or "", 40)
    method = shortened(record.method, 60)
    return f"{source} -> {destination} {method}{_MOMENTS[record.event]}"


def quoted_fields(record: QuotedRecord) -> str:
    """Return a message's fields as ``name=value``, under the implementation's own names."""
    pairs = (
        f"{shortened(name, 60)}={abridged(json.dumps(value, ensure_ascii=False), 200)}"
        for name, value in record.fields.items()
    )
    return abridged(" ".join(pairs), 1000)


def quoted_lines(record: QuotedRecord) -> Iterator[str]:
    """Yield a line with a record's event and remark, and a line with its fields."""
    yield as_line(f"line {record.line:<7} {quoted_what(record)}: {abridged(record.remark)}")
    if record.fields:
        yield as_line(f"{'':13}{quoted_fields(record)}")
