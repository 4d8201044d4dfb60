"""The rules that runs had broken before a violation: the evidence that it follows from them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field


@dataclass
class EarlierViolations:
    """For each violation, the least sets of rules that some run had broken before it."""

    sets: dict[str, list[frozenset[str]]] = field(default_factory=dict)

    @classmethod
    def of_all(cls, parts: Iterable[EarlierViolations]) -> EarlierViolations:
        """The evidence of several searches."""
        whole = cls()
        for label, sets in (item for each in parts for item in each.sets.items()):
            for rules in sets:
                whole.add(label, rules)
        return whole

    def add(self, label: str, rules: frozenset[str]) -> None:
        """Note a run that broke ``rules``, and then violated ``label``."""
        known = self.sets.get(label, [])
        if not any(each <= rules for each in known):
            self.sets[label] = [*(each for each in known if not rules <= each), rules]
