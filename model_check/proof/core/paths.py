"""A witness for every path of the core: concrete inputs with which the real step takes it.

A *path* is the way that a step goes at each branch of the source, outside the repeated part of a
loop: how many peers or entries there are makes no other path. The solver lists the paths of a case
that the proof's assumptions allow. If these contradicted each other, it would find none.

Each feature multiplies the paths. So with all of them, only each *outcome* gets a witness: each
way at a branch, and each statement, also within a loop, for each call that leads there.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from typing import Literal, NamedTuple, TypeAlias

from model_check.proof.core.cases import InterpretedCase, interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import StepInputs
from model_check.proof.core.queries import Effort, GoalQueries
from model_check.proof.core.scope import ProofCase, cases_of
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.wishes import for_readers, have_commands, is_plausible, of_a_run
from model_check.proof.core.witnesses import (
    SERVERS_OF_A_WITNESS,
    WitnessSearch,
    WitnessSearchGivenUp,
    opposite,
)
from model_check.symbolic.binders import subterms
from model_check.symbolic.concrete import ConcreteValues
from model_check.symbolic.terms import Sym, conjunction, conjuncts, disjunction, term_of
from raft_ref import node
from raft_ref.features import FEATURES

LARGE = 2**32
"""The terms of a large witness exceed this, and so do its indexes if a log may be compacted. They
stay below 2**53, so JSON represents them exactly in every language."""
_EFFORTS = (Effort(0, 2_000), Effort(1, 2_000))

PathCover: TypeAlias = Literal["paths", "outcomes"]


class PathQuestion(NamedTuple):
    """A case, and what is listed of it."""

    case: ProofCase
    cover: PathCover = "paths"
    feature: str | None = None
    """A feature that is on. The others of the case are on or off."""


@dataclass(frozen=True, slots=True)
class CasePaths:
    """The answer to a question."""

    question: PathQuestion
    witnesses: tuple[tuple[StepInputs, ...], ...]
    """For each path that was listed and has one."""
    without_witness: int
    """The paths that were listed and have none; at least 1 if the solver gave up."""
    disagreements: tuple[StepInputs, ...]
    """Witnesses for which Python's result is not the interpreter's."""
    covered: int
    """The number of paths or outcomes that have a witness."""
    is_whole: bool
    """Whether it is proved that inputs of any size have no others."""


class WitnessWishes(NamedTuple):
    """The flags from which a style of witnesses chooses."""

    usual: list[str]
    """For a state and an event that a cluster may have."""
    readable: list[str]
    small: list[str]
    large: list[str]
    """For large numbers, and for comparisons that are decided by a difference of 1."""


WitnessStyle: TypeAlias = Callable[[WitnessWishes], list[str]]


def small_style(own: WitnessWishes) -> list[str]:
    """Witnesses that are easy to read."""
    return [*own.usual, *own.readable, *own.small]


def large_style(own: WitnessWishes) -> list[str]:
    """Witnesses for overflows and errors by one."""
    return [*own.usual, *own.large, *own.readable]


def questions_for(features: frozenset[str]) -> Iterator[PathQuestion]:
    """All paths of Figure 2; those with each feature and one that it needs; and the outcomes with
    all features."""
    yield from map(PathQuestion, cases_of(frozenset()))
    for name in (each for each in FEATURES if each in features):
        for needed in [it for it in FEATURES[name].needs if it in features] or [name]:
            yield from (
                PathQuestion(it, "paths", name) for it in cases_of(frozenset({name, needed}))
            )
    yield from (PathQuestion(each, "outcomes") for each in cases_of(features))


def paths_of(
    question: PathQuestion, styles: Sequence[WitnessStyle] = (), large: int = LARGE
) -> CasePaths | None:
    """A witness for each path in each style; without ``styles``, any witness. None if the feature
    that is on makes no difference to the case."""
    step = interpreted(question.case, ProofSubject(), traces=True)
    if question.feature and not _is_affected(step):
        return None
    listing = _PathListing(step, question, styles, large)
    is_listed = False
    with suppress(WitnessSearchGivenUp):
        listing.run()
        is_listed = True
    witnesses = tuple(filter(None, listing.witnesses))
    wrong = tuple(each for several in witnesses for each in several if not agrees(step, each))
    lacking = len(listing.witnesses) - len(witnesses) + (not is_listed)
    is_whole = not lacking and listing.is_whole()
    return CasePaths(question, witnesses, lacking, wrong, listing.covered, is_whole)


def _is_affected(step: InterpretedCase) -> bool:
    """Whether a statement or a branch depends on an input that Figure 2 does not have."""
    plain = step.case._replace(features=frozenset())
    return plain not in cases_of(plain.features) or not _deciding(step) <= _plainly_deciding(plain)


def _deciding(step: InterpretedCase) -> set[str]:
    every = subterms(_outcomes(step), lambda _: True)
    return {
        it.data.name for it in every if it.op == "apply" and not it.data.name.startswith("loop")
    }


@cache
def _plainly_deciding(case: ProofCase) -> set[str]:
    return _deciding(interpreted(case, ProofSubject(), traces=True))


def _outcomes(step: InterpretedCase) -> list[Sym]:
    ways = (it.when & way for it in step.machine.branches for way in (it.condition, ~it.condition))
    return list(dict.fromkeys((*ways, *(when for when, _ in step.machine.statements or ()))))


class _PathListing:
    def __init__(
        self,
        step: InterpretedCase,
        question: PathQuestion,
        styles: Sequence[WitnessStyle],
        large: int,
    ) -> None:
        self._step, self._assumed = step, CaseGoals(step).of_types.assumed
        if question.feature:
            self._assumed &= step.config.has(question.feature)
        self._search = search = WitnessSearch(step, self._assumed, (large << 21) - 1_000)
        self._is_of_paths = question.cover == "paths"
        turns = [each.when & each.condition for each in step.machine.branches]
        self._turns = [*dict.fromkeys(turns if self._is_of_paths else _outcomes(step))]
        self._flags = [*map(search.flag, self._turns)]
        wishes = self._wishes(large) if styles else None
        self._styles = [each(wishes) for each in styles if wishes]
        # The evidence is no input. For the rest, the solver's word is not taken.
        self._checked = conjunction(it for it in conjuncts(self._assumed) if not _has_ghost(it))
        self._paths: list[list[bool]] = []
        self.witnesses: list[tuple[StepInputs, ...]] = []

    def _wishes(self, large: int) -> WitnessWishes:
        step, search = self._step, self._search
        usual = [is_plausible(step), *of_a_run(step), have_commands(step)]
        readable = for_readers(step, [*map(term_of, SERVERS_OF_A_WITNESS)])
        are_large = [step.before.term > large, step.before.base > large, *_are_tight(self._turns)]
        return WitnessWishes(
            [*map(search.flag, usual), *search.distinct_commands()],
            [*map(search.flag, readable)],
            search.small_numbers(),
            [*map(search.flag, are_large)],
        )

    def _take(self) -> list[str]:
        """Note the path of the last model with its witnesses. Returns its flags."""
        search, ways = self._search, self._search.truths(self._flags)
        path = [it if way else opposite(it) for it, way in zip(self._flags, ways, strict=True)]
        found = [search.inputs() for each in self._styles if search.solve(path, each)]
        taking = (it for it in found or [search.inputs()] if it and self._takes(it, ways))
        self.witnesses.append(tuple(dict.fromkeys(taking)))
        self._paths.append(ways)
        return path

    def _takes(self, inputs: StepInputs, ways: list[bool]) -> bool:
        value = self._step.valuation(*inputs).value
        return bool(value(self._checked)) and [bool(value(each)) for each in self._turns] == ways

    def run(self) -> None:
        rest = dict.fromkeys(self._flags)
        while self._search.solve([]):
            path = self._take()
            rest = dict.fromkeys(each for each in rest if each not in path)
            self._search.require_any(map(opposite, path) if self._is_of_paths else rest)

    @property
    def covered(self) -> int:
        taken = [ways for ways, own in zip(self._paths, self.witnesses, strict=True) if own]
        return len(taken) if self._is_of_paths else sum(map(any, zip(*taken, strict=True)))

    def is_whole(self) -> bool:
        if self._is_of_paths:
            is_listed = disjunction(
                conjunction(it if way else ~it for it, way in zip(self._turns, ways, strict=True))
                for ways in self._paths
            )
        else:
            columns = zip(self._turns, *self._paths, strict=True)
            is_listed = conjunction(~turn for turn, *ways in columns if not any(ways))
        goals = [CoreGoal("invariant", "paths", self._assumed, is_listed)]
        queries = GoalQueries("z3", 0, self._step.config.id)
        return any(queries.hold(goals, each) for each in _EFFORTS)


def _has_ghost(formula: Sym) -> bool:
    return any(it.op == "apply" and it.data.is_ghost for it in subterms([formula], lambda _: True))


def _are_tight(turns: Sequence[Sym]) -> Iterator[Sym]:
    """For each comparison: that a difference of 1 would decide it the other way."""
    for each in subterms(turns, lambda it: not it.free):
        if each.op in ("le", "eq"):
            yield (each.args[0] >= (0 if each.op == "le" else -1)) & (each.args[0] <= 1)


def agrees(step: InterpretedCase, inputs: StepInputs) -> bool:
    """Whether the interpreter's result for some inputs is that of the real step."""
    valuation = step.valuation(*inputs)
    return bool(valuation.value(step.returns)) and (
        ConcreteValues(valuation).of(step.result) == node.step(*inputs)
    )
