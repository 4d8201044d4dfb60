"""Compares the formulas of a case with real Python, as a part of every proof.

The goals are about formulas, so they say nothing if the interpreter has misread the code, or if
real steps are not as the proof assumes. So a case is proved only if:

- each step of the `real_runs` that belongs to it has the shapes of its inputs, satisfies its
  assumptions, and has the result of its formulas;
- each *way*, a side of a branch of the source, is *replayed* or proved impossible. It is replayed
  if Python gives the result of the formulas for an example that takes it.

A way in a user's file is settled in each case. One in the core's files occurs in hundreds of cases,
so `prove` has it settled afterwards, and only if no case has replayed it.

An example is a real step, one of the random `real_steps`, or a solver's model. None is trusted: the
formula of the way is evaluated for it.
"""

from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from model_check.proof.core.calls import InterpretedCall, valuation_of
from model_check.proof.core.goals import CaseGoals, CoreGoal
from model_check.proof.core.models import ModelSearch, universe_of
from model_check.proof.core.path_questions import call_of
from model_check.proof.core.queries import FURTHER_EFFORTS, GoalQueries
from model_check.proof.core.real_runs import RealStep, real_runs
from model_check.proof.core.real_steps import Arguments, covering_steps, is_users
from model_check.proof.core.refutation import universe_sizes
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.witnesses import WitnessSearch, WitnessSearchGivenUp, has_ghost
from model_check.proof.interpreter.binders import exists
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.machine import SourceLine, Way
from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, conjunction, term_of

DIFFERS = "the formulas give Python's result"
OUTSIDE = "a real step is as the proof assumes"
NOT_REPLAYED = "a branch has an example, or is impossible"

# The bound on the numbers in small examples, and the solver's effort for each.
_LARGEST = 2**130
_MILLISECONDS = 3_000
_LENGTHS = (5_000, 1_200, 200, 20, 5)
"""A large example has the shortest tuples among these that it can."""


class CrossCheckFailure(NamedTuple):
    """The reason why the comparison costs the proof."""

    name: str
    """`DIFFERS`, `OUTSIDE` or `NOT_REPLAYED`: the claim that fails."""
    arguments: Arguments | None = None
    line: SourceLine | None = None


class CrossCheck(NamedTuple):
    """The result of the comparison of one case."""

    compared: int = 0
    """The calls in which Python has given the result of the formulas."""
    real_steps: int = 0
    """Those of them that are from real runs."""
    replayed: frozenset[Way] = frozenset()
    impossible: frozenset[Way] = frozenset()
    unsettled: frozenset[Way] = frozenset()
    """The ways that are neither replayed nor proved impossible in this case."""
    failure: CrossCheckFailure | None = None


class _Failed(Exception):
    """The comparison ends. The argument is the `CrossCheckFailure`."""


def checked_case(
    subject: ProofSubject, goals: CaseGoals, queries: GoalQueries, seed: int
) -> CrossCheck:
    """Compare the case of some ``goals``, which are proved, and settle the user's ways."""
    case = goals.step.case
    real = real_runs(subject, case.features, seed).steps.get(case, ())
    examples = covering_steps(subject, case.features, seed).get(case, ())
    with subject.in_force() as function:
        call = call_of(goals.step, function)
        comparison = _Comparison(call, goals.of_types.assumed, queries, goals)
        return comparison.run(lambda way: is_users(way.line.file), real, examples)


def checked_ways(
    subject: ProofSubject, goals: CaseGoals, queries: GoalQueries, ways: frozenset[Way]
) -> CrossCheck:
    """Settle some ``ways`` that `checked_case` has left."""
    with subject.in_force() as function:
        call = call_of(goals.step, function)
        return _Comparison(call, goals.of_types.assumed, queries, goals).run(ways.__contains__)


def checked_call(call: InterpretedCall, assumed: Sym, queries: GoalQueries) -> CrossCheck:
    """Compare a call that is no step, and settle all its ways under the ``assumed`` formula."""
    return _Comparison(call, assumed, queries).run(lambda _: True)


class _Comparison:
    def __init__(
        self,
        call: InterpretedCall,
        assumed: Sym,
        queries: GoalQueries,
        goals: CaseGoals | None = None,
    ) -> None:
        self._call = call
        self._assumed = assumed
        self._queries = queries
        self._goals = goals
        # Each way with its condition in one call, until an example meets that or it is ruled out.
        self._missed = [each for each in dict.fromkeys(call.machine.ways) if each[0] is not FALSE]
        self._ways = frozenset(way for _, way in self._missed)
        self._replayed = set[Way]()
        self._compared = self._real_steps = 0

    def run(
        self,
        is_wanted: Callable[[Way], bool],
        real: Iterable[RealStep] = (),
        examples: Iterable[Arguments] = (),
    ) -> CrossCheck:
        """Compare the ``real`` steps and the ``examples``, and then settle the wanted ways."""
        failure = None
        try:
            for step in real:
                self._compare_real(step)
            for arguments in examples:
                self._compare_example(arguments)
            self._settle(is_wanted)
        except _Failed as error:
            (failure,) = error.args
        replayed = frozenset(self._replayed)
        unsettled = frozenset(way for _, way in self._missed) - replayed
        impossible = self._ways - replayed - unsettled
        counts = self._compared, self._real_steps
        return CrossCheck(*counts, replayed, impossible, unsettled, failure)

    def _compare_real(self, step: RealStep) -> None:
        assert self._goals is not None
        arguments = step.arguments
        valuation = self._call.fitting(arguments)
        # The assumptions of a stage also speak of the state before the whole step.
        if valuation and (start := self._goals.step.start):
            valuation = valuation_of((*self._call.inputs, start.value), (*arguments, step.start))
        if not (valuation and valuation.value(_without_ghosts(self._goals.is_possible))):
            raise _Failed(CrossCheckFailure(OUTSIDE, arguments))
        self._compare(arguments, valuation)
        self._real_steps += 1

    def _compare_example(self, arguments: Arguments) -> None:
        """Compare a candidate for an example. It may be no input of the case, or a forged one that
        reaches a construct without formulas. It then takes no way, and so shows nothing."""
        refusals = (each.when for each in self._call.machine.mishaps if each.is_refusal)
        valuation = self._call.fitting(arguments)
        if valuation and not any(map(valuation.value, refusals)):
            self._compare(arguments, valuation)

    def _compare(self, arguments: Arguments, valuation: Valuation) -> None:
        if not self._call.agrees(arguments, valuation):
            raise _Failed(CrossCheckFailure(DIFFERS, arguments))
        self._compared += 1
        self._replayed.update(way for when, way in self._missed if valuation.value(when))
        self._missed = [each for each in self._missed if not valuation.value(each[0])]

    def _settle(self, is_wanted: Callable[[Way], bool]) -> None:
        """Replay the wanted ways or rule them out, by the cheapest means first. Small examples are
        sought for each call that may take a way, but one example of it suffices."""
        for when in self._conditions(is_wanted):
            if self._queries.is_contradiction(self._assumed, when):
                self._rule_out(when)
        # Code without a branch gets an example, too.
        if (wanted := self._conditions(is_wanted)) or not (self._compared or self._ways):
            with suppress(WitnessSearchGivenUp):  # the ways stay missed
                for arguments in self._small_examples(wanted or [TRUE]):
                    self._compare_example(arguments)
        for when, way in [*self._missed]:
            if is_wanted(way) and way not in self._replayed and (when, way) in self._missed:
                self._settle_one(when, way)

    def _settle_one(self, when: Sym, way: Way) -> None:
        goals = [CoreGoal("comparison", NOT_REPLAYED, self._assumed, ~when)]
        if not self._queries.hold(goals):
            for arguments in self._large_examples(when):
                self._compare_example(arguments)
                if way in self._replayed:
                    return
            if not any(self._queries.hold(goals, each) for each in FURTHER_EFFORTS):
                raise _Failed(CrossCheckFailure(NOT_REPLAYED, line=way.line))
        self._rule_out(when)

    def _conditions(self, is_wanted: Callable[[Way], bool]) -> list[Sym]:
        return [*dict.fromkeys(when for when, way in self._missed if is_wanted(way))]

    def _rule_out(self, when: Sym) -> None:
        self._missed = [each for each in self._missed if each[0] is not when]

    def _exactly_assumed(self) -> Sym:
        """The assumptions without the shortcuts that suffice for proofs, but give wrong models."""
        if self._goals is None or not self._goals.step.case.stage:
            return self._assumed
        return CaseGoals(self._goals.step, is_exact=True).of_types.assumed

    def _small_examples(self, conditions: Iterable[Sym]) -> Iterator[Arguments]:
        """Yield candidates with few servers and entries, for each condition that has one."""
        assumed = self._exactly_assumed()
        search = WitnessSearch(self._call, assumed, _LARGEST, milliseconds=_MILLISECONDS)
        flags = [*map(search.flag, conditions)]
        small = search.small_numbers()
        while flags:
            search.require_any(flags)
            if not search.solve([], small):
                return
            yield from filter(None, [search.inputs()])
            truths = search.truths(flags)
            flags = [each for each, is_met in zip(flags, truths, strict=True) if not is_met]

    def _large_examples(self, condition: Sym) -> Iterator[Arguments]:
        """Yield candidates with any numbers and texts, and with many servers and entries."""
        if self._goals is None:
            return
        step = self._goals.step
        wanted = self._exactly_assumed() & condition
        are_short = [each <= most for most in _LENGTHS for each in step.lengths]
        for size in universe_sizes(step, wanted):
            search = ModelSearch(step, wanted, universe_of(size), are_short)
            if search.solve([], [*are_short, *search.small()]):
                yield from filter(None, [search.arguments()])


@cache
def _without_ghosts(formula: Sym, is_asserted: bool = True) -> Sym:
    """A consequence of a formula that reads no ghost variable; unless it ``is_asserted``, a formula
    that implies it. A real step has no values for these, and the monitor checks its evidence."""
    if not has_ghost(formula):
        return formula
    match formula.op:
        case "and":
            return conjunction(_without_ghosts(each, is_asserted) for each in formula.args)
        case "not":
            return ~_without_ghosts(formula.args[0], not is_asserted)
        case "exists":
            return exists(formula.args[0], _without_ghosts(formula.args[1], is_asserted))
        case _:
            return term_of(is_asserted)
