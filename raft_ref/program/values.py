"""Converts what a user's `Program` returns, such as a role or the result of a read, to plain
values.

Client libraries wrap numbers and texts in types of their own, and each Raft spells its roles
differently. `client` sends the plain forms on to the simulation.
"""

import os
import re
from enum import Enum
from typing import Any

_ROLES = {"pre": "pre-candidate", "cand": "candidate", "lead": "leader", "follow": "follower"}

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


def number(part: str, value: object) -> int | None:
    """Return the term or the commit index of a state, which may be None."""
    found = plain(value)
    require(
        found is None or (type(found) is int and found.bit_length() < 64),
        f"State.{part} is {value!r:.60}, of type {type(value).__name__}: give an int below 2**63",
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
