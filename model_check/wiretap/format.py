"""The records of a wire; see ``spec/formats/wire_format.md``."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, TypeAlias

from msgspec import Struct

ServerLabel: TypeAlias = int | str


class _WireRecord(Struct, tag_field="e", kw_only=True, omit_defaults=True, gc=False):
    t: float | None = None
    """The time in milliseconds. Only hints use it: the order of the lines is that of time."""


class UpRecord(_WireRecord, tag="up", kw_only=True):
    """A server starts."""

    server: ServerLabel
    life: int
    """A new number for each start of any server."""
    async_disk: bool = False
    """Whether it may show a term before it has stored it, in a reply that promises nothing."""


class DownRecord(_WireRecord, tag="down", kw_only=True):
    """A server crashes. Nothing that its life does after this line is held against it."""

    server: ServerLabel


class SendRecord(_WireRecord, tag="send", kw_only=True):
    """A request leaves. It may have been built long before."""

    id: int
    """A new number for each request."""
    life: int
    """That of the sender."""
    to: ServerLabel
    method: str
    v: dict[str, Any]
    """The request, with the implementation's own field names."""


class DeliverRecord(_WireRecord, tag="deliver", kw_only=True):
    """The handler of a request is about to be called."""

    id: int
    call: int
    """A new number for each delivery. A request that is repeated has several."""
    life: int
    """That of the receiver."""


class HandledRecord(_WireRecord, tag="handled", kw_only=True):
    """The handler has returned."""

    call: int
    v: dict[str, Any] | None
    """The reply; null if there is none."""
    uncertain: bool = False
    """Whether the reply may be that of another call. It can allow a step, but proves nothing."""


class ReturnRecord(_WireRecord, tag="return", kw_only=True):
    """The reply is about to reach the sender of the request."""

    call: int


class ApplyRecord(_WireRecord, tag="apply", kw_only=True):
    """A server hands a command or a snapshot to its state machine."""

    life: int
    v: dict[str, Any]


class ItemRecord(_WireRecord, tag="item", kw_only=True):
    """An element of a list, which later requests name by its number."""

    n: int
    v: Any


WireRecord: TypeAlias = (
    UpRecord
    | DownRecord
    | SendRecord
    | DeliverRecord
    | HandledRecord
    | ReturnRecord
    | ApplyRecord
    | ItemRecord
)
NumberedRecords: TypeAlias = Iterable[tuple[int, WireRecord]]
"""Each record after its line, a positive number that rises."""


class MalformedWire(ValueError):
    """A record does not fit those before it."""

    def __init__(self, line: int, cause: str, remedy: str) -> None:
        super().__init__(line, cause, remedy)
        self.line, self.cause, self.remedy = line, cause, remedy
