"""Checks the goals of every possible path, and says of those that fail where to look."""

import ast
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path as FilePath

from model_check.proof.adapter.examples import example_step, least_example
from model_check.proof.adapter.goals import FIRST_REMOVED
from model_check.proof.adapter.induction import Induction, Successor, Transition
from model_check.proof.adapter.invariants import MOST_ROUNDS, ROUNDS
from model_check.proof.adapter.result import CodeLine, FailedGoal, Refusal, Threshold
from model_check.proof.adapter.words import in_words
from model_check.proof.interpreter.terms import FALSE, Sym
from model_check.proof.symbolic.example import TooLarge
from model_check.proof.symbolic.execution import RUN, note_traceback
from model_check.proof.symbolic.formulas import unknowns_in
from model_check.proof.symbolic.instances import has_quantifier
from model_check.proof.symbolic.paths import Place, Refused

ENOUGH_FAILURES = 24
"""After so many, the other paths are not checked. A failure costs the solver more than a proof."""
MOST_REPORTED = 3
"""The most failed goals that get an example."""
_SUSPECTS = 8


@cache
def _functions(file: str) -> list[tuple[int, int, str]]:
    tree = ast.parse(FilePath(file).read_bytes())
    found = (it for it in ast.walk(tree) if isinstance(it, ast.FunctionDef | ast.AsyncFunctionDef))
    return sorted((each.lineno, each.end_lineno or each.lineno, each.name) for each in found)


def code_line(place: Place) -> CodeLine:
    """A place, with the innermost function around it."""
    file, number = place
    names = [name for first, last, name in _functions(file) if first <= number <= last]
    return CodeLine(file, number, names[-1] if names else "<module>")


def refusal_of(refused: Refused) -> Refusal:
    """A refusal as plain data."""
    return Refusal(refused.what, refused.remedy, refused.place and code_line(refused.place))


def traceback_of(error: BaseException) -> tuple[CodeLine, ...]:
    """The calls that have led to an exception. The body of a loop is no call of its own."""
    lines = [code_line(each) for each in note_traceback(error)]
    following = [(each.file, each.function) for each in lines[1:]]
    pairs = zip(lines, [*following, None], strict=False)
    return tuple(line for line, next_call in pairs if (line.file, line.function) != next_call)


def error_text(error: BaseException) -> str:
    """The class and the message of an exception."""
    return f"{type(error).__name__}: {error}".removesuffix(": ")


def _given(successor: Successor, goal: Sym) -> tuple[Sym, ...]:
    """The hypotheses for a goal."""
    definitions = successor.goals.definitions
    is_needed = any(each.name.startswith(FIRST_REMOVED) for each in unknowns_in(goal))
    return *successor.conditions, *[definitions] * is_needed


class Failures:
    """The goals that fail, once the invariants are inductive."""

    def __init__(self, induction: Induction) -> None:
        self._induction = induction
        self.goals = 0
        self._failing: dict[object, list[tuple[Transition, tuple[Sym, ...]]]] = {}
        """By rule, or by the line of an exception: the paths, each with the failing conditions."""
        self._broken: dict[object, list[str]] = {}
        self._failures = 0
        self._checked: list[Transition] = []
        for transition in induction.transitions:
            if self._failures < ENOUGH_FAILURES:
                self._check(transition)

    def _holds(
        self, transition: Transition, conditions: tuple[Sym, ...], goal: Sym, key: object
    ) -> bool:
        """Whether a goal holds on a path. One that has not failed before gets more instances."""
        assumed = self._induction.assumed(transition.case.node, transition.case.shape)
        rounds = ROUNDS if key in self._failing else MOST_ROUNDS
        holds = self._induction.prover.proves(assumed, conditions, goal, rounds)
        self._failures += not holds
        return holds

    def _check(self, transition: Transition) -> None:
        self.goals += 1
        self._checked.append(transition)
        error = transition.path.error
        if error is None:
            for successor in transition.successors:
                self._check_rules(transition, successor)
            return
        # The induction has ended at any refusal that can be reached.
        key = note_traceback(error)[-1:]
        conditions = transition.conditions
        if not isinstance(error, Refused) and not self._holds(transition, conditions, FALSE, key):
            self._failing.setdefault(key, []).append((transition, conditions))

    def _check_rules(self, transition: Transition, successor: Successor) -> None:
        goals = successor.goals.goals
        self.goals += len(goals)
        assumed = self._induction.assumed(transition.case.node, transition.case.shape)
        key = assumed, frozenset(successor.conditions), successor.goals
        if key not in self._broken:
            prover = self._induction.prover
            conditions = successor.conditions
            # Goals without quantifiers are first asked together, since they bring no instances.
            simple = [
                goal
                for goal in goals.values()
                if not (has_quantifier(goal) or prover.is_known(assumed, conditions, goal))
            ]
            if simple:
                prover.attempt(assumed, conditions, simple, rounds=1)
            self._broken[key] = [
                rule
                for rule, goal in goals.items()
                if not self._holds(transition, _given(successor, goal), goal, rule)
            ]
        for rule in self._broken[key]:
            failing = (*_given(successor, goals[rule]), ~goals[rule])
            self._failing.setdefault(rule, []).append((transition, failing))

    def failed_goals(self) -> Iterator[FailedGoal]:
        """Each rule that fails, and each line that raises, with an example of its shortest path."""
        for number, (key, failing) in enumerate(self._failing.items()):
            transition, conditions = min(failing, key=lambda each: len(each[0].path.places))
            step = None
            if number < MOST_REPORTED:
                with suppress(TooLarge):
                    example = least_example(self._induction, transition, conditions)
                    step = example_step(self._induction, transition, example) if example else None
            path = tuple(map(code_line, transition.path.places))
            error = transition.path.error
            if error is None:
                yield FailedGoal(str(key), None, step, path)
            else:
                yield FailedGoal(None, error_text(error), step, path, traceback_of(error))

    def suspects(self) -> tuple[CodeLine, ...]:
        """The lines that failing paths run most, and other paths least (the Ochiai coefficient)."""
        failing = {
            id(each.path): each.path for found in self._failing.values() for each, _ in found
        }
        on_failing = Counter(place for path in failing.values() for place in path.places)
        on_all = Counter(place for each in self._checked for place in each.path.places)
        ranked = sorted(on_failing, key=lambda place: -(on_failing[place] ** 2) / on_all[place])
        return tuple(map(code_line, ranked[:_SUSPECTS]))


def thresholds(nodes: tuple[int, ...]) -> tuple[Threshold, ...]:
    """The numbers that the code has compared unknowns with, once for each line."""
    found: dict[tuple[int, Place], set[str]] = {}
    for (value, term), place in RUN.thresholds.items():
        scalars = (each for each in unknowns_in(term) if not each.name.startswith("#"))
        names = (in_words(each(), nodes) if not each.domains else each.name for each in scalars)
        found.setdefault((value, place), set()).update(names)
    return tuple(
        Threshold(value, tuple(sorted(names)), code_line(place))
        for (value, place), names in found.items()
    )
