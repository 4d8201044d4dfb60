"""Telling apart the causes that break one rule, and joining the rules that one cause breaks.

Both go by the conditions that shortened runs need (`model_check.findings.conditions`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from model_check.findings.conditions import unusual
from model_check.findings.signature import Signature, widest
from spec.rules import RULES_BY_ID

_MARK = " #"


def violated_by(culprits: Iterable[str]) -> tuple[str, ...]:
    """The rules and labels that these names of `Culprits` stand for."""
    return tuple(dict.fromkeys(each.partition(_MARK)[0] for each in culprits))


class Culprits:
    """Names the causes of violations, given the ``signatures`` of the findings. The first cause
    that breaks a rule has the rule's id, and a further cause adds a number."""

    def __init__(self, signatures: Iterable[Signature]) -> None:
        self._causes = widest([each.of_cause for each in signatures])

    def add(self, signature: Signature) -> None:
        """Note a later finding. It is a further cause if its unusual conditions are not those of
        any cause that breaks its rule. No name changes."""
        own = [each for each in self._causes if each.violates == signature.violates]
        rare = unusual(signature.needs)
        if own and not any(it.covers(signature) or unusual(it.needs) == rare for it in own):
            self._causes.append(signature.of_cause)

    def of(self, signature: Signature) -> tuple[str, ...]:
        """The name of a violation's cause, and the names that this cause has by other rules."""
        name, needs = signature.violates, signature.needs
        own = [each for each in self._causes if each.violates == name]
        fitting = [it for it in (*own, *self._related(name)) if it.needs <= needs]
        cause = min(fitting or own, key=lambda each: len(each.needs - needs), default=None)
        if cause is None:
            return (name,)
        # A run with two unusual conditions mostly needs just one, and must not join two causes.
        shared = (it.needs for it in self._related(name) if it.needs <= cause.needs)
        least = min(shared, key=len, default=None)
        alike = (each for each in self._related(name) if each.needs == least)
        return self._name(name, cause), *(self._name(each.violates, each) for each in alike)

    def rivals(self, culprits: Collection[str]) -> list[Signature]:
        """The other causes that break a rule of ``culprits``, with all rules that they break."""
        rules = violated_by(culprits)
        others = {self._name(each.violates, each): each for each in self._causes}
        rivals = (
            it for name, it in others.items() if it.violates in rules and name not in culprits
        )
        return [others[name] for each in rivals for name in self.of(each) if name not in culprits]

    def _name(self, violated: str, cause: Signature) -> str:
        first = next((each for each in self._causes if each.violates == violated), cause)
        return violated if first == cause else f"{violated}{_MARK}{self._causes.index(cause)}"

    def _related(self, name: str) -> list[Signature]:
        """The causes with an unusual condition that break a rule of the same group."""
        return [
            it for it in self._causes if unusual(it.needs) and _group(it.violates) == _group(name)
        ]


def _group(name: str) -> str:
    return RULES_BY_ID[name].group if name in RULES_BY_ID else name
