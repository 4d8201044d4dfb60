"""Narrows an exhaustive search to the runs whose timeouts, requests and restarts follow a script.

Some bugs need so many elections that a search of all runs would never get there. A script
(`Bounds.script`) fixes the order of these events, one a line, such as ``timeout 1``. The search
still tries every order of the messages between them.
"""

from collections.abc import Hashable, Mapping, Sequence
from functools import partial

from model_check.raft.crash import COLD_RESTART
from model_check.raft.custom_events import as_custom
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    ReadRequest,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import KINDS_BY_TYPE
from spec.property_forms import InOrder

_FREE: dict[str, type] = {
    "heartbeats": HeartbeatTimeout,
    "writes": WriteCompleted,
    "compactions": Compact,
    "reads": ReadRequest,
    "changes": ChangeRequest,
}
"""By the word that allows them at any time: events that a script need not mention."""


_SCRIPTED: dict[type, str] = {
    each: KINDS_BY_TYPE[each].word
    for each in (
        *(ElectionTimeout, HeartbeatTimeout, ClientRequest, Restart),
        *(WriteCompleted, Compact, ReadRequest, ChangeRequest),
    )
}
"""The words of the events that scripts order. The others may happen at any time."""


def scripted(node: NodeId, event: Hashable) -> str | None:
    """The line of a script for an event at a server; None if scripts do not mention it."""
    word = _SCRIPTED.get(_kind(event))
    return None if word is None else f"{word} {node}"


def _scripted_but(free: frozenset[type], node: NodeId, event: Hashable) -> str | None:
    """As `scripted`, but events of the types ``free`` may happen at any time."""
    return None if _kind(event) in free else scripted(node, event)


def _kind(event: Hashable) -> type:
    is_cold = (custom := as_custom(event)) and custom.name == COLD_RESTART
    return Restart if is_cold else type(event)


def script_limit(script: Sequence[str], also_free: frozenset[type]) -> InOrder[Hashable]:
    """The limit that ``script`` sets. Events of the types ``also_free`` may happen at any time."""
    free = also_free.union(_FREE[line] for line in script if line in _FREE)
    ordered = tuple(line for line in script if line not in _FREE)
    return InOrder(ordered, partial(_scripted_but, free))


def check_line(line: str, servers: int, lacking: Mapping[str, str]) -> None:
    """Check a line of a script. By its word, ``lacking`` names a bound that an event would need.

    Raises:
        ValueError: if the line is not valid.
    """
    match line.split():
        case [word, *_] if need := lacking.get(word.removesuffix("s")):
            raise ValueError(f"{line!r} in the script needs {need}")
        case [word] if word in _FREE:
            pass
        case [word, number] if word in _SCRIPTED.values() and number.isdecimal():
            # Written as `scripted` writes it, or no event would ever match it.
            if number not in map(str, range(1, servers + 1)):
                raise ValueError(f"script: there is no server {number}")
        case _:
            words = ", ".join(_SCRIPTED.values())
            raise ValueError(
                f"{line!r} in the script must be one of {words} and a server, such as "
                f"'timeout 1', or one of {', '.join(_FREE)}"
            )
