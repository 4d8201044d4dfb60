"""The records of a wire; see ``spec/formats/wire_format.md``."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated, Any, Literal, TypeAlias

from msgspec import Meta, Struct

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
    voter: bool | None = None
    """False if it has no vote at its first start: it is a learner, or no member yet."""
    running: bool = False
    """Whether it was already running when the recording began."""


class ClusterRecord(_WireRecord, tag="cluster", kw_only=True):
    """The cluster at the start of the recording."""

    voters: Annotated[list[ServerLabel], Meta(min_length=1)] | None = None
    changes: Literal["on_append", "on_apply"] | None = None
    """When a configuration takes effect."""
    bootstrap: Annotated[int, Meta(ge=0)] | None = None
    """Nothing precedes the wire but the voters' committed entries up to this index."""


class GapRecord(_WireRecord, tag="gap", kw_only=True):
    """From here on, messages may be missing."""

    reason: str = ""


class DownRecord(_WireRecord, tag="down", kw_only=True):
    """A server crashes. Nothing that its life does after this line is held against it."""

    server: ServerLabel


class SendRecord(_WireRecord, tag="send", kw_only=True):
    """A request or a one-way message leaves. It may have been built long before."""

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
    | ClusterRecord
    | GapRecord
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


def out_of_range(line: int) -> MalformedWire:
    """The error for a term or an index above `MOST`."""
    cause = "a term or an index is above 2⁵³ - 1, which is the limit"
    return MalformedWire(line, cause, "if the field is no term or index, say so in --fields")
