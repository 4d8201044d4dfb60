"""The replies of the replicated key-value store to its clients, as plain values.

Two errors say what has become of a command that got no result. After `not_done`, a client may
safely send it again. After `unknown`, it may have been applied.

A leader also sends replies to the server that has forwarded a command. So their class names are
part of the format between servers, and must not change.
"""

from typing import Annotated

from msgspec import Meta, Struct

MAX_ITEMS = 1000
MAX_ITEMS_SIZE = 2**18
"""The most items in one reply, and their most bytes. A batch has hundreds of replies, and a session
keeps its last one. Both limits affect the results of commands, so they must never change."""


class Done(Struct, frozen=True, tag=True, forbid_unknown_fields=True):
    """The command was applied, and returns nothing."""


class Value(Struct, frozen=True, tag=True, forbid_unknown_fields=True):
    """The value of a key; None if the key does not exist."""

    data: bytes | None


class Count(Struct, frozen=True, tag=True, forbid_unknown_fields=True):
    """A signed 64-bit integer."""

    number: Annotated[int, Meta(ge=-(2**63), le=2**63 - 1)]


class Items(Struct, frozen=True, tag=True, forbid_unknown_fields=True):
    """Several values or scores."""

    items: Annotated[tuple[bytes | float | None, ...], Meta(max_length=MAX_ITEMS)]


class Failed(Struct, frozen=True, tag=True, forbid_unknown_fields=True):
    """An error. Its code tells whether the command may have been, or may yet be, applied."""

    code: Annotated[str, Meta(pattern="^[A-Z]{1,20}$")]
    reason: str


Reply = Done | Value | Count | Items | Failed

NOT_DONE = "TRYAGAIN"
"""The error code for a command that was not applied and never will be: the client may retry it."""

UNKNOWN = "UNKNOWN"
"""The error code for a command that may have been applied, or may be applied later. Only a client
with a session can retry it safely."""


def size_of_reply(reply: Reply | None) -> int:
    """The approximate size of the data in a reply, in bytes."""
    match reply:
        case Value(bytes() as data):
            return len(data)
        case Items(items):
            return sum(8 + len(each) if isinstance(each, bytes) else 8 for each in items)
        case Failed(_, reason):
            return len(reason)
        case Value() | Done() | Count() | None:
            return 0


def not_done(reason: str) -> Failed:
    """The command was not applied and never will be."""
    return Failed(NOT_DONE, f"not done: {reason}")


def unknown(reason: str) -> Failed:
    """The command may have been applied, may be applied later, or never."""
    return Failed(UNKNOWN, f"outcome unknown: {reason}")
