"""Records which rules the runs of a random search had broken before each violation.

The record helps to group violations by bug: if every run that violates B has broken rule A before,
B is probably a result of A. If some run violates B with nothing broken before, B is probably a bug
of its own. `model_check.simulator.consequences.causes.rules_to_blame` decides, given what the
reported run needs.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass
class EarlierViolations:
    """For each violation, the sets of rules that runs had broken before it, without supersets.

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
