"""The obligations of the proof with disks and membership changes.

Their kinds are those of `spec.proof.obligations`. Each step of a lemma is an obligation of its own.
"""

from __future__ import annotations

from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass
from itertools import zip_longest

from spec.proof.extended import decomposition
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.actions.action import ExtendedAction
from spec.proof.extended.actions.disk import enabling_lemmas
from spec.proof.extended.consequences import DEFINITIONS, EXTENDED_CONSEQUENCES
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.lemma import Lemma
from spec.proof.extended.properties import action_properties
from spec.proof.extended.state import INITIAL, PRE
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.guards import READ_GUARDS
from spec.proof.logic.formulas import FALSE, TRUE, Expr, subgoals
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.obligations import PROPERTY_LAYERS, Obligation, ObligationKind
from spec.proof.properties import STATE_PROPERTIES

PREFIX = "extended/"
"""The beginning of the names of these obligations."""

_READS = "LinearizableReads"


@dataclass(frozen=True, slots=True)
class ExtendedObligation(Obligation):
    """An obligation of this proof."""

    @property
    def name(self) -> str:
        """A name that is unique among the obligations of both proofs."""
        return PREFIX + super(ExtendedObligation, self).name


@dataclass(frozen=True, slots=True)
class ExtendedTheory:
    """The parts of the proof: its invariants, its actions, and what servers obey."""

    invariants: tuple[ExtendedInvariant, ...] = EXTENDED_INVARIANTS
    without: frozenset[str] = frozenset()
    """Rules and assumptions that servers need not obey."""
    actions: tuple[ExtendedAction, ...] = EXTENDED_ACTIONS

    @property
    def left_out(self) -> frozenset[str]:
        """The names of the invariants that it lacks."""
        return frozenset(it.name for it in EXTENDED_INVARIANTS if it not in self.invariants)

    def obligations(self, properties: Iterable[str] | None = None) -> Iterator[Obligation]:
        """All obligations; or those on which some properties depend. Every property depends on
        all invariants but those of reads."""
        chosen = set(PROPERTY_LAYERS) if properties is None else set(properties)
        has_reads = _READS in chosen
        invariants = [each for each in self.invariants if has_reads or each.layer != "read"]
        before = {each.name: each.formula(PRE) for each in invariants}
        of_reads = {each.name: before[each.name] for each in invariants if each.layer == "read"}
        known = {name: formula for name, formula in before.items() if name not in of_reads}
        yield from self._decomposition(has_reads=has_reads)
        for each in invariants:
            yield from _split("initiation", each.name, "", AXIOMS, each.formula(INITIAL))
        known = yield from _lemmas(EXTENDED_CONSEQUENCES, "", {**AXIOMS, **DEFINITIONS, **known})
        yield from _lemmas(enabling_lemmas(), "", known)
        for name, state_property in STATE_PROPERTIES.items():
            if name in chosen:
                yield from _split("property", name, "", known, state_property(PRE))
        for action in self.actions:
            assumed = {k: v for k, v in action.hypotheses.items() if k not in self.without}
            guards = {rule: assumed.pop(rule) for rule in READ_GUARDS if rule in assumed}
            usable = yield from _lemmas(action.lemmas, action.name, {**known, **assumed})
            lemmas = action.read_lemmas if has_reads else ()
            with_reads = yield from _lemmas(lemmas, action.name, {**usable, **of_reads, **guards})
            for each in invariants:
                hypotheses = with_reads if each.layer == "read" else usable
                goal, old = each.formula(action.post), before[each.name]
                yield from _split("consecution", each.name, action.name, hypotheses, goal, old)
            for name, formula in action_properties(action).items():
                goal = formula(action.post)
                if name in chosen and not is_alpha_equivalent(goal, formula(PRE)):
                    hypotheses = with_reads if name == _READS else usable
                    yield from _split("property", name, action.name, hypotheses, goal)

    def _decomposition(self, *, has_reads: bool) -> Iterator[Obligation]:
        left_out = self.without | self.left_out
        known = {k: v for k, v in decomposition.step_hypotheses().items() if k not in left_out}
        of_reads = {rule: known.pop(rule) for rule in READ_GUARDS if rule in known}
        actions = {each.name: each for each in EXTENDED_ACTIONS}
        for substep in decomposition.substeps():
            action, step = actions[substep.action], substep.step
            taken = {**known, "is-taken": substep.is_taken}
            for rule in action.rules:
                if rule not in self.without and (has_reads or rule not in READ_GUARDS):
                    usable = taken | of_reads if rule in READ_GUARDS else taken
                    goal = STEP_CONDITIONS[rule](step)
                    yield from _split("decomposition", rule, action.name, usable, goal)
            for name, goal in action.side_conditions(step).items():
                yield from _split("decomposition", name, action.name, taken, goal)
            if substep.is_skipped != FALSE:
                skipped, goal = {**known, "is-skipped": substep.is_skipped}, substep.changes_nothing
                yield from _split("decomposition", "changes-nothing", action.name, skipped, goal)


def _lemmas(
    lemmas: Iterable[Lemma], action: str, known: dict[str, Expr]
) -> Generator[Obligation, None, dict[str, Expr]]:
    """The obligations of some lemmas, each of which may use those before it.

    Returns the hypotheses with these lemmas.
    """
    for each in lemmas:
        for about, added, goal in each.goals():
            yield from _split("lemma", about, action, {**known, **added}, goal)
        known = {**known, each.name: each.formula}
    return known


def _split(
    kind: ObligationKind,
    about: str,
    action: str,
    hypotheses: dict[str, Expr],
    goal: Expr,
    old: Expr = TRUE,
) -> Iterator[Obligation]:
    """An obligation for each subgoal of ``goal``, except where it is that of ``old``, which is a
    hypothesis."""
    known = {name: formula for name, formula in hypotheses.items() if formula is not TRUE}
    pairs = zip_longest(*(subgoals(each, splits_ground=False) for each in (goal, old)))
    for number, (part, same) in enumerate(pairs):
        if part is not None and (same is None or not is_alpha_equivalent(part, same)):
            yield ExtendedObligation(kind, about, action, number, known, part)
