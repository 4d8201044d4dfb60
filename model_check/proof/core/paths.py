"""A witness for every path of the core: concrete inputs with which the real step takes it.

A *path* is the way that a step goes at each branch of the source, outside the repeated part of a
loop: how many peers or entries there are makes no other path. The solver lists the paths of a case
that the proof's assumptions allow. If these contradicted each other, it would find none.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple, TypeAlias

from model_check.proof.core.cases import InterpretedCase, interpreted
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import KNOWN_POSITIONS, ModelSearch, StepInputs, universe_of
from model_check.proof.core.queries import FURTHER_EFFORTS, GoalQueries
from model_check.proof.core.scope import ProofCase
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.wishes import for_readers, have_commands, is_plausible, of_a_run
from model_check.symbolic.binders import subterms
from model_check.symbolic.concrete import ConcreteValues
from model_check.symbolic.terms import Sym, conjunction, disjunction
from raft_ref import node

SERVERS_OF_A_WITNESS = 5
"""At most."""
LARGE = 2**32
"""The terms of a large witness exceed this, and so do its indexes if a log may be compacted."""
LARGEST = 2**53 - 1_000
"""Its results must still be numbers that JSON represents exactly in every language."""


@dataclass(frozen=True, slots=True)
class CasePaths:
    """The paths of one case."""

    name: str
    witnesses: tuple[tuple[StepInputs, ...], ...]
    """For each path that has one."""
    without_witness: int
    """The paths that the solver has not ruled out, and for which no witness was found; at least 1
    if there may be any."""
    disagreements: tuple[StepInputs, ...]
    """Witnesses for which Python's result is not the interpreter's."""


class WitnessWishes(NamedTuple):
    """The wishes from which a style of witnesses chooses."""

    usual: list[Sym]
    """For a state and an event that a cluster may have."""
    readable: list[Sym]
    small: list[Sym]
    large: list[Sym]
    """For large numbers, and for comparisons that are decided by a difference of 1."""


WitnessStyle: TypeAlias = Callable[[WitnessWishes], list[Sym]]


def small_style(own: WitnessWishes) -> list[Sym]:
    """Witnesses that are easy to read."""
    return [*own.usual, *own.readable, *own.small]


def large_style(own: WitnessWishes) -> list[Sym]:
    """Witnesses for overflows and errors by one."""
    return [*own.usual, *own.large, *own.readable]


def paths_of(case: ProofCase, styles: Sequence[WitnessStyle] = ()) -> CasePaths:
    """A witness for each path in each style; without ``styles``, any witness."""
    step = interpreted(case, ProofSubject())
    assumed, universe = CaseGoals(step).of_types.assumed, universe_of(SERVERS_OF_A_WITNESS)
    branches = dict.fromkeys(each.when & each.condition for each in step.machine.branches)
    turns = [each for each in branches if each.op != "truth"]
    are_short = [each <= KNOWN_POSITIONS for each in step.lengths]
    usual = [is_plausible(step), *of_a_run(step), have_commands(step)] if styles else []
    readable = list(for_readers(step, universe)) if styles else []
    search = ModelSearch(step, assumed, universe, [*turns, *are_short, *usual, *readable])
    fits = conjunction((it >= 0) & (it <= LARGEST) for it in search.numbers)
    fits &= conjunction(each >= 1 for each in (universe[0], *step.ids))
    large = [step.before.term > LARGE, step.before.base > LARGE, *_are_tight(turns)]
    wishes = WitnessWishes(usual, readable, list(search.small()), large)
    paths, witnesses = [], []
    while search.solve([fits], [*are_short, search.has_short_texts]):
        ways = search.values(turns)
        paths.append(conjunction(it if way else ~it for it, way in zip(turns, ways, strict=True)))
        any_one = search.inputs()
        needed = [fits, paths[-1]]
        styled = [search.inputs() for each in styles if search.solve(needed, each(wishes))]
        taking = [it for it in styled if it and _ways(step, it, turns) == ways]
        if not taking and any_one and _ways(step, any_one, turns) == ways:
            taking = [any_one]
        witnesses += [tuple(dict.fromkeys(taking))] if taking else []
        search.exclude(paths[-1])
    are_all = CoreGoal("invariant", "paths", assumed, disjunction(paths))
    queries = GoalQueries("z3", 0, step.config.id)
    is_whole = queries.hold([are_all]) or queries.hold([are_all], FURTHER_EFFORTS[0])
    wrong = tuple(each for several in witnesses for each in several if not agrees(step, each))
    return CasePaths(case.name, (*witnesses,), len(paths) - len(witnesses) + (not is_whole), wrong)


def _are_tight(turns: Sequence[Sym]) -> Iterator[Sym]:
    """For each comparison: that a difference of 1 would decide it the other way."""
    for each in subterms(turns, lambda it: not it.free):
        if each.op in ("le", "eq"):
            yield (each.args[0] >= (0 if each.op == "le" else -1)) & (each.args[0] <= 1)


def _ways(step: InterpretedCase, inputs: StepInputs, turns: Sequence[Sym]) -> list[int]:
    valuation = step.valuation(*inputs)
    return [int(valuation.value(each)) for each in turns]


def agrees(step: InterpretedCase, inputs: StepInputs) -> bool:
    """Whether the interpreter's result for some inputs is that of the real step."""
    valuation = step.valuation(*inputs)
    return bool(valuation.value(step.returns)) and (
        ConcreteValues(valuation).of(step.result) == node.step(*inputs)
    )
