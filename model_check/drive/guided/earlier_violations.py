"""Records which rules the runs of a search had already broken when they reached each violation.

A *rule* is a condition on one step of one Raft server. The record helps to group findings by bug:
if every run that violates B has broken rule A before, B is probably a result of A. If some run
violates B with nothing broken before, B is a bug of its own.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass
class EarlierViolations:
    """For each violation, the minimal sets of rules that some run had broken before it.

    >>> earlier = EarlierViolations()
    >>> earlier.add("C", frozenset({"A", "B"}))
    >>> earlier.add("C", frozenset({"A"}))
    >>> earlier.sets
    {'C': [frozenset({'A'})]}
    """

    sets: dict[str, list[frozenset[str]]] = field(default_factory=dict)

    @classmethod
    def of_all(cls, parts: Iterable[EarlierViolations]) -> EarlierViolations:
        """Return the merged records of several searches."""
        whole = cls()
        for label, sets in (item for part in parts for item in part.sets.items()):
            for rules in sets:
                whole.add(label, rules)
        return whole

    def add(self, label: str, rules: frozenset[str]) -> None:
        """Record a run that broke ``rules`` and then violated ``label``. Supersets are dropped."""
        known = self.sets.get(label, [])
        if not any(recorded <= rules for recorded in known):
            self.sets[label] = [*(recorded for recorded in known if not rules <= recorded), rules]
