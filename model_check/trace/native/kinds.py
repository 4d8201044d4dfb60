"""Keeps a trace from passing if messages of unknown kinds in it may really be Raft's own.

The rules cannot read a message of a kind that they do not know, and so cannot fault it. That is
fine for a library's extra messages. But a trace that calls its RequestVote "ballot" would go
unchecked. So the reader reports such messages to `OtherKinds`, which looks for names and fields
like those of Figure 2.
"""

import json
import re
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass, field

from model_check.inputs.loggers import plain
from model_check.trace.steps import Place
from raft_ref.support.text import shortened

_OF_RAFT = re.compile("vote|ballot|append|replicat", re.IGNORECASE)
_FIELDS_OF_RAFT = frozenset(
    ("votegranted", "granted", "matchindex", "prevlogindex", "prevlogterm", "lastlogterm")
)


@dataclass(slots=True)
class OtherKinds:
    """Counts the messages of unknown kinds, and notes those that may be Raft messages."""

    counts: Counter[str] = field(default_factory=Counter)
    """The lines of each kind that is not understood."""
    understood: set[str] = field(default_factory=set)
    _first: tuple[Place, str] | None = None
    """The first message that looks like one of Figure 2, with its kind."""
    _answers: dict[str, tuple[Place, str]] = field(default_factory=dict)
    """For each kind of reply, the first unknown message sent where such a reply was due."""

    def add(self, place: Place, kind: str, fields: bytes, *, is_extension: bool) -> None:
        """Add a message; ``is_extension`` if its kind is known not to be one of Figure 2."""
        self.counts[kind] += 1
        if self._first is None and not is_extension and _looks_like_raft(kind, fields):
            self._first = place, kind

    def add_answer(self, place: Place, kind: str, due: str) -> None:
        """Record a message of the unknown ``kind``, sent where a reply ``due`` was expected."""
        self._answers.setdefault(due, (place, kind))

    @property
    def doubt(self) -> str | None:
        """Return why an unknown message may hide a violation; None if all are harmless."""
        # An unknown answer is suspect only if the trace has no reply of the proper kind at all.
        answers = (each for due, each in self._answers.items() if due not in self.understood)
        found = self._first or next(answers, None)
        if found is None:
            return None
        return (
            f"at {found[0]}: a message of the kind '{shortened(found[1], 60)}' may be one of "
            "Raft, but is not understood: log it as RequestVote, AppendEntries or their Reply, "
            "with the fields of Figure 2"
        )


def _looks_like_raft(kind: str, fields: bytes) -> bool:
    found = None
    with suppress(ValueError, RecursionError):
        found = json.loads(fields)
    values = {plain(name): each for name, each in found.items()} if isinstance(found, dict) else {}
    is_answer = "term" in values and any(isinstance(each, bool) for each in values.values())
    return is_answer or bool(_OF_RAFT.search(kind)) or not _FIELDS_OF_RAFT.isdisjoint(values)
