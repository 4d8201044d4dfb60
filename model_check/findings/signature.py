"""The signature of a violation, and lists of known signatures."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from itertools import chain
from typing import NamedTuple, TypeAlias

from model_check.findings.conditions import (
    CHANGE,
    OF_ELECTIONS,
    OF_STEPS,
    OLD_CLUSTER,
    SINGLE_VOTER,
    essential,
    unusual,
    without_background,
    without_variations,
)
from model_check.kernel.monitor import TOTALITY
from spec.monitor.run import RuleViolation

MIN_SAMPLES = 12
"""A kind of step counts as a condition once violations with this many histories all had it."""
MOST_VALUES = 2
"""A violation that occurs in more roles, or on more kinds of events, is taken to occur in any."""
_BACKGROUND = frozenset({"WriteCompleted", "ApplyTurn"})
_NON_LEADERS = frozenset(("role", each) for each in ("follower", "pre_candidate", "candidate"))


@dataclass(frozen=True)
class Signature:
    """A violation without its numbers; see `model_check.findings`."""

    violates: str
    """The name of a rule or a property."""
    key: str = ""
    """The stable name of the broken part of the rule, of the kind of failure, or of the missed
    goal. An entry of a baseline with an empty key fits any key."""
    needs: frozenset[str] = frozenset()
    """The conditions of its run."""
    step: frozenset[tuple[str, str]] = frozenset()
    """The conditions of its step, by name. Several values of one name are alternatives."""
    max_rate: float = 1
    """As an entry for a library with threads: the share of the runs in which it is known."""
    detail: str = field(default="", compare=False)
    """The meaning of the key in words, for readers. It is never compared."""

    def covers(self, other: Signature) -> bool:
        """Whether ``other`` is the same violation, and has all of these conditions."""
        return (
            self.violates == other.violates
            and self.key in ("", other.key)
            and self.needs <= other.needs
            and all(set() < other.values(it) <= self.values(it) for it, _ in self.step)
        )

    def values(self, name: str) -> set[str]:
        """The values of a condition of its step; none if any will do."""
        return {value for key, value in self.step if key == name}

    @property
    def step_table(self) -> dict[str, list[str]]:
        """The conditions of its step, as files and reports give them."""
        return {name: sorted(self.values(name)) for name in OF_STEPS if self.values(name)}

    @property
    def at_any_step(self) -> Signature:
        """The signature without conditions on the step."""
        return replace(self, step=frozenset())

    @property
    def of_cause(self) -> Signature:
        """A wider signature, which covers what probably has the same cause."""
        return Signature(self.violates, needs=essential(self.needs))

    def generalized(
        self, *searches: Collection[Signature], others: Iterable[Signature] = ()
    ) -> Signature:
        """The signature of a shortened run as an entry of a baseline: without the conditions that
        it has by chance, as far as the violations of independent ``searches`` and ``others``
        tell."""
        observed = [*chain(others, *searches)]
        needs = self._lasting_needs(observed) or self._confirmed_needs(searches)
        wider = replace(self.at_any_step, needs=needs)
        return replace(wider, step=self._common_step([self, *filter(wider.covers, observed)]))

    def _lasting_needs(self, observed: Collection[Signature]) -> frozenset[str] | None:
        if rare := unusual(self.needs):
            alike = filter(replace(self.at_any_step, needs=rare).covers, observed)
            return without_background(self.needs.intersection(*(each.needs for each in alike)))
        if self.violates == TOTALITY and (events := essential(self.needs - OF_ELECTIONS)):
            return events  # its text and its file say the rest
        if SINGLE_VOTER in self.needs:  # by a change, or from the start
            return without_background(self.needs) - {CHANGE}
        return None

    def _confirmed_needs(self, searches: Iterable[Collection[Signature]]) -> frozenset[str]:
        """The runs of a search extend each other, so they share conditions by descent. A finding
        of no search is that of a fixed run, which recurs as it is."""
        wider = replace(self.at_any_step, needs=without_variations(self.needs, self.violates))
        is_rare = sum(any(map(wider.covers, each)) for each in searches) == 1
        return wider.needs if is_rare else self.needs

    def _common_step(self, similar: Collection[Signature]) -> frozenset[tuple[str, str]]:
        most = {"role": MOST_VALUES, "event": MOST_VALUES}
        is_frequent = len({each.needs - {OLD_CLUSTER} for each in similar}) >= MIN_SAMPLES
        if unusual(self.needs) or (self.violates == TOTALITY and essential(self.needs)):
            most = {}  # the entry is narrow already
        elif is_frequent:
            most = dict.fromkeys(OF_STEPS, 1) | most
        elif essential(self.needs):
            del most["event"]  # it may be a write that is completed, or the step before it
        events = set[str]().union(*(each.values("event") for each in similar))
        if len(events) > 1 and events & _BACKGROUND:
            # It shows whenever an output leaves, which may be at any step.
            most = {"role": 1, "voters": most.get("voters", 0)}
        step: set[tuple[str, str]] = set()
        for name, limit in most.items():
            each = [it.values(name) for it in similar]
            if all(each) and len(values := set[str]().union(*each)) <= limit:
                step.update((name, value) for value in values)
        if step & _NON_LEADERS and essential(self.needs) and not is_frequent:
            step |= _NON_LEADERS  # a timeout may come at any point of a long run
        # Most runs have an odd number of voters, so that says little.
        return frozenset(step - {("voters", "odd")})

    def __str__(self) -> str:
        step = ", ".join(f"{name} {' or '.join(it)}" for name, it in self.step_table.items())
        needs = f"needs {', '.join(sorted(self.needs))}" if self.needs else ""
        words = "; ".join(filter(None, (self.detail or self.key, step, needs)))
        return f"{self.violates} ({words})" if words else self.violates


Baseline: TypeAlias = tuple[Signature, ...]
"""The signatures of known findings. Other code names an entry by its place."""


def covering(baseline: Iterable[Signature], signature: Signature) -> frozenset[int]:
    """The places of the entries that cover ``signature``."""
    return frozenset(place for place, each in enumerate(baseline) if each.covers(signature))


def widest(signatures: Collection[Signature]) -> list[Signature]:
    """The signatures that no other covers, each once."""
    unique = dict.fromkeys(signatures)
    return [each for each in unique if len(covering(unique, each)) == 1]


def without_numbers(text: str) -> str:
    """A diagnosis that fits other runs, too.

    >>> without_numbers("the index that S3 has acknowledged in term 12")
    'the index that S# has acknowledged in term #'
    """
    return re.sub(r"-?\d+", "#", text)


class RunSignatures(NamedTuple):
    """The signatures in the run of a finding."""

    own: tuple[Signature, ...] = ()
    """The finding is known if a baseline covers all of these."""
    breaches: tuple[tuple[RuleViolation, Signature], ...] = ()
