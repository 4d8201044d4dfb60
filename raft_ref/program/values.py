"""Converts what a user's `Program` returns, such as a role or the result of a read, to plain
values.

Client libraries wrap numbers and texts in types of their own, and each Raft spells its roles
differently. `client` sends the plain forms on to the simulation.
"""

import os
import re
from collections.abc import Mapping
from enum import Enum
from typing import Any

_ROLES = {"pre": "pre-candidate", "cand": "candidate", "lead": "leader", "follow": "follower"}
_NO_VOTE = re.compile(r"(?i)|0|-\d*|none|nil|null|nobody")

STATE_RAISES = "the adapter's state raises"
"""The mark by which the checker finds that error among the output of a server."""


class AdapterMistake(Exception):
    """The adapter is wrong. The message says what to do."""


def require(holds: object, problem: str) -> None:
    """Raise `AdapterMistake` unless a condition ``holds``."""
    if not holds:
        raise AdapterMistake(problem)


def plain(value: object) -> Any:
    """Return the bool, int, float or str for which ``value`` stands, and any other value itself.

    >>> from http import HTTPStatus
    >>> plain(HTTPStatus.OK), plain(bytearray(b"text")), plain(True), plain(None)
    (200, 'text', True, None)
    """
    if isinstance(value, Enum):
        return plain(value.value)
    if getattr(value, "shape", None) == () and hasattr(value, "item"):  # a scalar of NumPy
        value = value.item()
    if isinstance(value, bytes | bytearray | memoryview):
        return bytes(value).decode("utf-8", "replace")
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, float):
        return float(value)
    if hasattr(value, "__index__") and not isinstance(value, bool):
        return int(value.__index__())
    return value


def word(value: object) -> str:
    """Return a part of a command line, or the value of a variable."""
    return os.fsdecode(value) if isinstance(value, bytes | os.PathLike) else str(plain(value))


def text(method: str, value: object) -> str:
    """Return the result of a read; empty for None."""
    found = plain(value)
    require(isinstance(found, str | None), f"{method} returns {value!r:.60}: return a text or None")
    return str(found or "")


def number(name: str, value: object) -> int | None:
    """Return a term or an index, which may be None."""
    found = plain(value)
    require(
        found is None or (type(found) is int and found.bit_length() < 64),
        f"{name} is {value!r:.60}, of type {type(value).__name__}: give an int below 2**63",
    )
    return None if found is None else int(found)


def role(value: object) -> str | None:
    """Return the world's name of a role.

    >>> role("StatePreCandidate"), role(b"LEADER"), role(False), role("learner")
    ('pre-candidate', 'leader', 'other', 'other')
    """
    if value is None:
        return None
    names = (value.name, plain(value)) if isinstance(value, Enum) else (plain(value),)
    if isinstance(names[0], bool):
        return "leader" if names[0] else "other"  # it may be a candidate
    require(
        isinstance(names[0], str),
        f"State.role is {value!r:.60}: give its name, or a bool that says whether it leads",
    )
    stems = [re.sub("^(raft)?_?(state|role)?[_.]?", "", str(it).lower()) for it in names]
    fitting = (known for it in stems for start, known in _ROLES.items() if it.startswith(start))
    return next(fitting, "other")


def vote(value: object, hosts: Mapping[int, str]) -> int | str | bool:
    """Return the number of the server that has got a vote, a name that fits no server, or False.

    >>> [vote(it, {1: "10.0.0.1"}) for it in (1, "1", "10.0.0.1:7000", "node-a", None, -1, "")]
    [1, 1, 1, 'node-a', False, False, False]
    """
    found = plain(value)
    require(
        found is None or type(found) in (int, str),
        f"State.voted_for is {value!r:.60}: give the number or the address of a server, or None",
    )
    name = str(found)
    for server, host in hosts.items():
        if name == str(server) or name.partition(":")[0] == host:
            return server
    return False if _NO_VOTE.fullmatch(name) else name
