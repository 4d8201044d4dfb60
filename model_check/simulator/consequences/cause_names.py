"""Names the causes of findings, where the broken rule is not enough.

Two bugs may break the same rule, and one bug may break several rules. Both cases are recognized by
the `Signature` of a finding: the rule that it ``violates``, and the conditions that its shortened
run ``needs``, such as a restart or a snapshot.

- If one run breaks rule R only with a restart, and another only with a snapshot, there are two
  causes. They get names such as ``R`` and ``R #1``.
- If two rules on reads are both broken only with a duplicated ReadIndex, a condition that is
  `unusual`, there is probably one cause. Each finding gets both names, so callers group them.

A cause is stored as a signature with only the rule and the conditions that tell bugs apart
(``of_cause``): "R at a leader, with a restart and a learner" becomes "R with a restart". It
*covers* the findings that break its rule and have at least its conditions; `widest` drops the
causes that another covers. A lack of progress counts as the rule `PROGRESS`, with its symptom as
the ``key``.

The examples below have these three causes. The number in a name is the position in this list.

0. ``READ-INDEX`` needs a restart.
1. ``READ-INDEX #1`` needs a duplicated ReadIndex.
2. ``READ-CONFIRMED`` needs a duplicated ReadIndex, so it is probably the same bug as cause 1.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from model_check.findings.conditions import AFTER, unusual
from model_check.findings.signature import Signature, widest
from model_check.findings.stall import PROGRESS
from spec.rules import RULES_BY_ID

_NUMBER_SEPARATOR = " #"


def violated_by(cause_names: Iterable[str]) -> tuple[str, ...]:
    """Return the rules or other violations that these names stand for, each once.

    >>> violated_by(["COMMIT-QUORUM", "COMMIT-QUORUM #2"])
    ('COMMIT-QUORUM',)
    """
    return tuple(dict.fromkeys(name.partition(_NUMBER_SEPARATOR)[0] for name in cause_names))


def topics(cause_names: Iterable[str]) -> set[str]:
    """Return the groups of the rules that these names stand for, such as ``restart``."""
    return {*map(_group, violated_by(cause_names))}


class CauseNames:
    """Names the causes of violations, given the ``signatures`` of the findings. The first cause
    that breaks a rule has the rule's id, and a further cause adds a number."""

    def __init__(self, signatures: Iterable[Signature]) -> None:
        found = [*signatures]
        self._ordinary_rules = {each.violates for each in found if not unusual(each.needs)}
        """The rules that are broken even without an unusual condition."""
        self._causes = widest([self._without_chance(each).of_cause for each in found])

    def _without_chance(self, signature: Signature) -> Signature:
        """Return ``signature`` without its unusual conditions, if it follows a breach of a related
        rule that needs none. Those conditions are then chance, and would merge two different
        bugs."""
        follows_ordinary = any(
            AFTER + rule in signature.needs and _group(rule) == _group(signature.violates)
            for rule in self._ordinary_rules
        )
        needs = signature.needs - unusual(signature.needs)
        return replace(signature, needs=needs) if follows_ordinary else signature

    def add(self, signature: Signature) -> None:
        """Record a later finding. It is a further cause of a known rule if no cause of that rule
        covers it or has the same unusual conditions. Names that were given stay valid.

        For example, READ-INDEX with only a transfer adds no cause: like cause 0, it has no unusual
        condition. READ-INDEX with a leader without a vote, which is unusual, becomes cause 3.
        """
        signature = self._without_chance(signature)
        same_rule = self._alike(signature)
        rare = unusual(signature.needs)
        if (same_rule or signature.violates == PROGRESS) and not any(
            cause.covers(signature) or unusual(cause.needs) == rare for cause in same_rule
        ):
            self._causes.append(signature.of_cause)

    def of(self, signature: Signature) -> tuple[str, ...]:
        """Return the name of the cause that best fits ``signature``, followed by the names that
        this cause has under related rules.

        For example, READ-INDEX with a restart gets the name of cause 0. With a duplicated ReadIndex
        instead, it gets the names of causes 1 and 2. A name may be repeated.
        """
        name = signature.violates
        needs = self._without_chance(signature).needs
        same_rule = self._alike(signature)
        # Take the first cause whose conditions the run meets; otherwise the cause of this rule with
        # the fewest unmet conditions.
        fitting = [known for known in (*same_rule, *self._related(name)) if known.needs <= needs]
        cause = min(fitting or same_rule, key=lambda known: len(known.needs - needs), default=None)
        if cause is None:
            return (name,)
        # Add only the related causes with one set of conditions, the smallest. A run with two
        # unusual conditions mostly needs just one, and must not join the causes of both.
        shared = (known.needs for known in self._related(name) if known.needs <= cause.needs)
        fewest_needs = min(shared, key=len, default=None)
        alike = (known for known in self._related(name) if known.needs == fewest_needs)
        return self._name(name, cause), *(self._name(known.violates, known) for known in alike)

    def rivals(self, cause_names: Collection[str]) -> list[Signature]:
        """Return the signatures of the other causes that break a rule of ``cause_names``, for every
        rule that those causes break.

        A search for one bug's consequences avoids these. For example, the rivals of cause 0 are
        cause 1, which breaks the same rule, and cause 2, which is cause 1 under another rule.
        """
        rules = violated_by(cause_names)
        by_name = {self._name(cause.violates, cause): cause for cause in self._causes}
        rivals = (
            cause
            for name, cause in by_name.items()
            if cause.violates in rules and name not in cause_names
        )
        return [
            by_name[name] for rival in rivals for name in self.of(rival) if name not in cause_names
        ]

    def _alike(self, signature: Signature) -> list[Signature]:
        """Return the causes that break the same rule, or that stall with the same symptom."""
        wanted = signature.violates, signature.of_cause.key
        return [cause for cause in self._causes if (cause.violates, cause.key) == wanted]

    def _name(self, violated: str, cause: Signature) -> str:
        """Return the name of ``cause`` under the rule ``violated``."""
        first = next((known for known in self._causes if known.violates == violated), cause)
        return (
            violated
            if first == cause
            else f"{violated}{_NUMBER_SEPARATOR}{self._causes.index(cause)}"
        )

    def _related(self, name: str) -> list[Signature]:
        """Return the causes with an unusual condition in the rule group of ``name``."""
        return [
            cause
            for cause in self._causes
            if unusual(cause.needs) and _group(cause.violates) == _group(name) != PROGRESS
        ]


def _group(name: str) -> str:
    """Return the topic of a rule, such as ``read``. Any other violation is its own group."""
    return RULES_BY_ID[name].group if name in RULES_BY_ID else name
