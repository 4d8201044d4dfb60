"""The reason why ``raft-ref lab`` can neither pass nor fail a student's Raft.

A reason has words for the user, and a kind from which code chooses advice or a second attempt.
"""

from typing import Literal, Self

type ReasonKind = Literal[
    "no requests",
    "no leader",
    "nothing persisted",
    "no agreement",
    "run cut short",
    "no majority",
    "control",
    "untested",
]
"""The ways in which a run can show too little, although it breaks no rule."""

NO_LEADER = "no leader is elected"


class InconclusiveReason(str):
    """The words after "inconclusive:". It is a `str` because the report's ``reason`` is."""

    __slots__ = ("kind", "stopped_by")
    kind: ReasonKind | None
    stopped_by: str | None
    """The time budget or the interrupt that ended the check early, as the deadline gave it."""

    def __new__(
        cls, words: str, kind: ReasonKind | None = None, stopped_by: str | None = None
    ) -> Self:
        """Attach ``kind`` and ``stopped_by`` to ``words``."""
        reason = super().__new__(cls, words)
        reason.kind = kind
        reason.stopped_by = stopped_by
        return reason


def typed_reason(reason: str) -> InconclusiveReason:
    """Return a report's reason with its attributes, which are None if it is plain text."""
    return reason if isinstance(reason, InconclusiveReason) else InconclusiveReason(reason)


def after_stop(stopped_by: str, earlier: InconclusiveReason | None) -> InconclusiveReason:
    """Return the reason for a stopped check, keeping an ``earlier`` reason and its kind."""
    if earlier is None:
        return InconclusiveReason(f"stopped by {stopped_by}", None, stopped_by)
    return InconclusiveReason(f"stopped by {stopped_by}; {earlier}", earlier.kind, stopped_by)
