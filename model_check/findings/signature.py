"""The signature of a violation, by which the same bug is recognized in another run.

A signature has the violated rule or property (`TOTALITY` for a crash, `PROGRESS` for a stall), a
key for the way in which it is violated, the conditions that the run had met, and the kind of the
step. Each *entry* of a *baseline*, the user's list of accepted findings, is a signature, too, and
`Signature.covers` matches it: an entry that needs ``restart`` covers the same violation after a
restart and a snapshot, but not after a snapshot alone.

`Signature.generalized` makes an entry from one finding. An entry that is too narrow reports the
same bug again on another seed, and an entry that is too wide hides a new bug. So it compares the
finding with the other violations that searches have seen, and first chooses the conditions to keep,
and then the fields of the step. The `unusual` conditions are those that few bugs need, and the
`essential` conditions are those that tell bugs apart.
"""

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from itertools import chain, product
from typing import NamedTuple

from model_check.findings.conditions import (
    CHANGE,
    CUSTOM,
    OF_ELECTIONS,
    OF_STEPS,
    OLD_CLUSTER,
    SINGLE_VOTER,
    essential,
    unusual,
    without_background,
    without_variations,
)
from model_check.findings.crashes import EXIT_KEY
from model_check.findings.promises import is_promise
from model_check.findings.stall import NON_VOTER_SILENT, PROGRESS, QUORUM_GOALS, TERM_NOT_LEARNT
from model_check.kernel.monitor import TOTALITY
from spec.monitor.run import RuleViolation

MIN_SAMPLES = 12
"""The number of differing runs that must all share a condition before it counts as needed."""
MOST_VALUES = 2
"""The maximum number of roles, or of kinds of events, that an entry lists. A violation that occurs
in three roles is taken to occur in any role."""
_BACKGROUND = frozenset({"WriteCompleted", "ApplyTurn"})
"""The events of a server's disk and apply thread, which release outputs of earlier steps."""
_COMPOUND_RULES = frozenset({"READ-REPLY"})
"""The rules whose parts have separate causes. For a leader's own reads, each part is a rule."""
_RULES_OF_PROMISE = {
    "election-timer": ("TIMER-RESET", "TIMER-KEEP"),
    "election-timer-reset": ("TIMER-RESET", "TIMER-KEEP"),
    "election-tick": ("TIMER-VARIES",),
    "election-timeout": ("TIMER-VARIES",),
}
"""For each promise of release 0.5.0 that rules have replaced: those rules. Old baselines name the
promise. A rule may fail at a later step than the promise did."""
_NON_LEADERS = frozenset(("role", role) for role in ("follower", "pre_candidate", "candidate"))


@dataclass(frozen=True)
class Signature:
    """The identity of a violation, or an entry of a baseline."""

    violates: str
    """The name of a rule or a property."""
    key: str = ""
    """The stable name of the broken part of the rule, of the kind of failure, or of the missed
    goal. An entry of a baseline with an empty key fits any key. A stall's key may be
    ``goal/symptom``, which an entry with either part fits, too."""
    needs: frozenset[str] = frozenset()
    """The conditions that the run had met, or that an entry requires of a run."""
    step: frozenset[tuple[str, str]] = frozenset()
    """The kind of the step, as pairs such as ``("role", "leader")``. Several values of one name are
    alternatives."""
    max_rate: float = 1
    """The greatest share of all runs in which an entry accepts its finding. It applies only to a
    library that runs on its own threads."""
    files: frozenset[str] = frozenset()
    """The kinds of files whose unsynced data an entry allows a crash to take. It applies only to a
    Raft that runs in the world."""
    spared: frozenset[str] | None = field(default=None, compare=False)
    """The `files` of a baseline, if the violation has shown although no crash took their data."""
    detail: str = field(default="", compare=False)
    """The meaning of the key in words, for readers. It is never compared."""
    ends_process: bool = field(default=False, compare=False)
    """Whether the violation is a panic that has ended the process. A baseline entry for an exit of
    the process then covers it, too."""
    other_symptom: str = field(default="", compare=False)
    """A less exact symptom of a stall. An entry with that symptom covers it, too."""

    def covers(self, other: Signature) -> bool:
        """Return whether ``other`` has this rule and key, and all of these conditions."""
        # An old entry for a promise on timers also covers the rules that have replaced it.
        if other.violates in _RULES_OF_PROMISE.get(self.key, ()) and is_promise(self.violates):
            return other.violates == "TIMER-VARIES" or self.needs <= other.needs
        return (
            self.violates == other.violates
            and (self.key in ("", other.key) or self.key in other._wider_keys)
            and self.needs <= other.needs
            # Each field of the step that this entry restricts must be present, and allowed.
            and all(set() < other.values(name) <= self.values(name) for name, _ in self.step)
        )

    @property
    def _wider_keys(self) -> list[str]:
        """The other keys by which an entry covers this violation.

        A stall with the key ``goal/symptom`` is also covered by ``goal``, by ``symptom``, and by
        the same forms with its `other_symptom`.
        """
        if self.ends_process:
            return [EXIT_KEY]
        if len(self._stall_keys) != 2:
            return self._stall_keys
        goal, symptom = self._stall_keys
        # A server that is stuck in this way makes the cluster miss one of several goals, by chance.
        goals = QUORUM_GOALS if symptom == TERM_NOT_LEARNT else (goal,)
        symptoms = [*filter(None, (symptom, self.other_symptom))]
        return [goal, *symptoms, *map("/".join, product(goals, symptoms))]

    @property
    def _key_of_entry(self) -> str:
        """The key without the goal, if a follower is stuck: on another seed, a quorum may or may
        not need that follower."""
        match self._stall_keys:
            case ["not-committed" | "not-caught-up", symptom]:
                return symptom
            case _:
                return self.key

    @property
    def _stall_keys(self) -> list[str]:
        """The missed goal and the symptom of a stall; empty for any other violation."""
        return self.key.split("/") if self.violates == PROGRESS else []

    def values(self, name: str) -> set[str]:
        """Return the allowed values of one field of the step; an empty set allows any value."""
        return {value for key, value in self.step if key == name}

    @property
    def step_table(self) -> dict[str, list[str]]:
        """The allowed values of each field of the step, as files and reports give them."""
        return {name: sorted(self.values(name)) for name in OF_STEPS if self.values(name)}

    @property
    def at_any_step(self) -> Signature:
        """The signature without conditions on the step."""
        return replace(self, step=frozenset())

    @property
    def of_cause(self) -> Signature:
        """A wider signature, which covers the violations that probably have the same cause."""
        # Most keys are dropped. A compound rule keeps its key, and a stall its symptom or goal.
        key = self.key if self.violates in _COMPOUND_RULES else "".join(self._stall_keys[-1:])
        needs = self.needs & {CHANGE} if key == NON_VOTER_SILENT else self.needs
        return Signature(self.violates, key, essential(needs))

    def generalized(
        self, *searches: Collection[Signature], others: Iterable[Signature] = ()
    ) -> Signature:
        """Return an entry of a baseline for this signature of a shortened run, without the
        conditions that the run has only by chance.

        The evidence is the signatures that each of several independent ``searches`` has seen, and
        any ``others``.
        """
        observed = [*chain(others, *searches)]
        # The key of a library's documented promise names that one promise, so an entry for it need
        # not restrict the step.
        if is_promise(self.violates):
            alike = filter(Signature(self.violates, self.key).covers, observed)
            shared = self.needs.intersection(*(other.needs for other in alike))
            return replace(self.at_any_step, needs=essential(shared - OF_ELECTIONS))
        needs = self._identifying_needs(observed) or self._confirmed_needs(searches)
        wider = replace(self.at_any_step, key=self._key_of_entry, needs=needs, other_symptom="")
        return replace(wider, step=self._common_step([self, *filter(wider.covers, observed)]))

    def _identifying_needs(self, observed: Collection[Signature]) -> frozenset[str] | None:
        """Return the conditions for a finding that a rare circumstance identifies; otherwise None.

        For example, a stale read that needs a ``leader without a vote`` keeps that condition, and
        loses the ``transfer`` by which its run got a new leader.
        """
        # These symptoms say that a server has missed a change. Which change it was is chance.
        if CHANGE in self.needs and {NON_VOTER_SILENT, TERM_NOT_LEARNT} & {*self._stall_keys}:
            return frozenset({CHANGE})
        if rare := unusual(self.needs):
            alike = filter(replace(self.at_any_step, needs=rare).covers, observed)
            return without_background(self.needs.intersection(*(other.needs for other in alike)))
        if self.violates == TOTALITY and (events := essential(self.needs - OF_ELECTIONS)):
            return events  # The key of a crash has its message, which narrows the entry enough.
        # A cluster may have a single voter from the start, so the membership change is not needed.
        if SINGLE_VOTER in self.needs:
            return without_background(self.needs) - {CHANGE}
        return None

    def _confirmed_needs(self, searches: Iterable[Collection[Signature]]) -> frozenset[str]:
        """Return all conditions; but if exactly one search saw the finding, drop those that only
        refine another (`without_variations`).

        The runs of a search extend each other, so all of them may have a ``lost write`` only
        because their common prefix has it. A finding that no search saw comes from a fixed run,
        which recurs unchanged.
        """
        wider = replace(self.at_any_step, needs=without_variations(self.needs, self.violates))
        is_rare = sum(any(map(wider.covers, search)) for search in searches) == 1
        return wider.needs if is_rare else self.needs

    def _common_step(self, similar: Collection[Signature]) -> frozenset[tuple[str, str]]:
        """Return the fields of the step on which all ``similar`` violations agree.

        For example, if each violation is at a leader, but on five kinds of events, the result names
        the role and no event. The more samples there are, the more fields are trusted.
        """
        # The fields that the entry may restrict. A field is left open if the violations show more
        # values for it than this.
        max_values = {"role": MOST_VALUES, "event": MOST_VALUES}
        # Violations that differ only in library-specific events count as one sample: they may come
        # from extensions of one run, each of which draws other such events.
        drawn = {need for other in similar for need in other.needs if need.startswith(CUSTOM)}
        is_frequent = len({other.needs - {OLD_CLUSTER} - drawn for other in similar}) >= MIN_SAMPLES
        if unusual(self.needs) or (self.violates == TOTALITY and essential(self.needs)):
            max_values = {}  # the entry is narrow already
        elif is_frequent:
            max_values = dict.fromkeys(OF_STEPS, 1) | max_values
        elif essential(self.needs):
            # The violation may show at an event, or only when the write of that event completes.
            del max_values["event"]
        events = set[str]().union(*(other.values("event") for other in similar))
        if len(events) > 1 and events & _BACKGROUND:
            # The violation shows when a delayed output is released, which any event may cause.
            max_values = {"role": 1, "voters": max_values.get("voters", 0)}
        step: set[tuple[str, str]] = set()
        for name, limit in max_values.items():
            value_sets = [other.values(name) for other in similar]
            if all(value_sets) and len(values := set[str]().union(*value_sets)) <= limit:
                step.update((name, value) for value in values)
        if step & _NON_LEADERS and essential(self.needs) and not is_frequent:
            step |= _NON_LEADERS  # a timeout may come at any point of a long run
        # Most runs have an odd number of voters, so that says little.
        return frozenset(step - {("voters", "odd")})

    def __str__(self) -> str:
        step = ", ".join(
            f"{name} {' or '.join(values)}" for name, values in self.step_table.items()
        )
        needs = f"needs {', '.join(sorted(self.needs))}" if self.needs else ""
        words = "; ".join(filter(None, (self.detail or self.key, step, needs)))
        return f"{self.violates} ({words})" if words else self.violates


type Baseline = tuple[Signature, ...]
"""The signatures of the accepted findings. Other code refers to an entry by its index."""


def covering(baseline: Iterable[Signature], signature: Signature) -> frozenset[int]:
    """Return the indexes of the entries that cover ``signature``."""
    return frozenset(index for index, entry in enumerate(baseline) if entry.covers(signature))


def widest(signatures: Collection[Signature]) -> list[Signature]:
    """Return the distinct signatures that no other signature covers; the first of those that
    cover each other."""
    kept: list[Signature] = []
    for signature in signatures:
        if not covering(kept, signature):
            kept = [*(other for other in kept if not signature.covers(other)), signature]
    return kept


def without_numbers(text: str) -> str:
    """Return ``text`` with ``#`` for each number, so that it fits other runs, too.

    >>> without_numbers("the index that S3 has acknowledged in term 12")
    'the index that S# has acknowledged in term #'
    """
    return re.sub(r"-?\d+", "#", text)


class RunSignatures(NamedTuple):
    """The signatures in the run of a finding."""

    of_finding: tuple[Signature, ...] = ()
    """The signatures of the finding itself. It is known if a baseline covers all of them."""
    breaches: tuple[tuple[RuleViolation, Signature], ...] = ()
    """Every breach of a rule in the run, with its signature."""
