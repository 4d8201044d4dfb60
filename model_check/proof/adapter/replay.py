"""Replays an example of each path in plain Python, on the code as it was written.

This is a second line of defence. If a stand-in or a model were wrong about some operation, the
plain run would end otherwise than the symbolic one, and the proof would be refused.
"""

from collections.abc import Hashable
from enum import Enum, auto
from typing import Any

from model_check.proof.adapter.examples import any_example
from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.steps import StepResult, outputs_of, reported
from model_check.proof.adapter.views import ROLE_NUMBERS, ServerView
from model_check.proof.interpreter.terms import term_of
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.descriptions import text_of_code
from model_check.proof.symbolic.execution import Refused
from model_check.proof.symbolic.formulas import at
from model_check.proof.symbolic.solver import Example, TooLarge


class Replayed(Enum):
    """How the replay of a path has ended."""

    AGREES = auto()
    DIFFERS = auto()
    SKIPPED = auto()
    """No example was found, or a clock or an opaque value has led the plain run elsewhere."""


class Replayer:
    """Replays the paths of one induction."""

    def __init__(self, induction: Induction) -> None:
        self._induction = induction
        self._examples: dict[Hashable, Example | None] = {}

    def replay(self, transition: Transition) -> Replayed:
        """Run an example of a path, and compare the results."""
        case = transition.case
        if isinstance(transition.path.error, Refused):
            return Replayed.SKIPPED
        key = self._induction.assumed(case.node, case.shape), frozenset(transition.conditions)
        if key not in self._examples:
            self._examples[key] = any_example(self._induction, transition)
        example = self._examples[key]
        try:
            if example is not None and self._agrees(transition, example):
                return Replayed.AGREES
        except TooLarge:
            return Replayed.SKIPPED
        return Replayed.DIFFERS if example and transition.path.is_exact else Replayed.SKIPPED

    def _agrees(self, transition: Transition, example: Example) -> bool:
        case = transition.case
        server = ConcreteValues(example).make(case.shape.description)
        arguments = [ConcreteValues(example).make(each) for each in case.arguments]
        shown = self._induction.shown_before(case)
        nodes = self._induction.names.by_rank(case.node)
        try:
            if shown.view and not _shows(server.state(), shown.view, example, nodes):
                return False
            outputs = reported(*outputs_of(self._induction.subject, server, case.event, *arguments))
        except (Exception, SystemExit) as error:
            return type(error) is type(transition.path.error)
        result: StepResult | None = transition.path.value
        if result is None or not ConcreteValues(example).matches(result.reported, outputs):
            return False
        return ConcreteValues(example).matches(result.server, server)


def _shows(state: dict[str, Any], view: ServerView, example: Example, nodes: list[int]) -> bool:
    """Whether the result of ``state()`` is that of the symbolic run."""
    value = example.value
    positions = [term_of(each) for each in range(value(view.log.length))]
    vote = state["voted_for"]
    rank = nodes.index(vote) if vote in nodes else -1
    codes = (value(at(view.log.command, each)) for each in positions)
    return (
        (state["current_term"], state["commit_index"]) == (value(view.term), value(view.commit))
        and (state.get("snapshot_index", 0), state.get("snapshot_term", 0))
        == (value(view.base), value(view.base_term))
        and ROLE_NUMBERS[state["role"]] == value(view.role)
        and (vote is not None) == value(view.has_voted)
        and (vote is None or rank == value(view.vote))
        and [it["term"] for it in state["log"]]
        == [value(at(view.log.term, it)) for it in positions]
        and all(
            code < 0 or entry["command"] == text_of_code(code)
            for entry, code in zip(state["log"], codes, strict=True)
        )
    )
