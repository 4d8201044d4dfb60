"""Finds the proved path on which a step of plain Python lies.

The step's server and message give values to the unknowns of their shapes. The step lies on a path
if its conditions then hold, and if it has the same messages, applied entries and new server. A
step that lies on no path shows that the symbolic run is wrong about some operation.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from model_check.proof.adapter.cases import Case
from model_check.proof.adapter.induction import Induction, Transition
from model_check.proof.adapter.views import ROLE_NUMBERS, ServerView
from model_check.proof.interpreter.terms import TRUE, ZERO, Sym, SymFunction, indicator, ite
from model_check.proof.symbolic.completion import Inputs
from model_check.proof.symbolic.coverage import COVERAGE
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Description,
    Integer,
    Rows,
    code_of,
    code_of_text,
)
from model_check.proof.symbolic.example import Example, Table
from model_check.proof.symbolic.execution import note_traceback
from model_check.proof.symbolic.intermediates import place_of, unexplained
from model_check.proof.symbolic.matching import matches
from model_check.proof.symbolic.paths import Intermediate, Place, Refused
from model_check.proof.symbolic.solver import Solver

_REMEDY = (
    "Some operation of this step is not followed correctly. Write it in a plainer way, and please "
    "report it."
)


class PlainStep(NamedTuple):
    """The result of a step in plain Python."""

    shown: tuple[Any, ...] | None
    """The result of `AdapterServer.state` before it, in numbers; None if that has raised."""
    reported: Any = None
    """See `steps.reported`."""
    server: Any = None
    error: BaseException | None = None


class ProvedPaths:
    """The paths of an induction, by their cases."""

    def __init__(self, induction: Induction) -> None:
        self.induction = induction
        self._solver = Solver()
        self._of_case: dict[Case, list[Transition]] = defaultdict(list)
        self._taken: set[Place] = set()
        """The statements of the paths on which some step has lain."""
        for each in induction.transitions:
            self._of_case[each.case].append(each)

    def inputs(self, *tables: Mapping[SymFunction, Table]) -> Inputs:
        """The known values of a step, which are those of all ``tables``."""
        return Inputs({name: it for each in tables for name, it in each.items()}, self._solver)

    def plain_step(self, node: int, server: Any, take: Callable[[], Any]) -> PlainStep:
        """Show a server, and ``take`` a step of it, which returns what it has reported."""
        shown = None
        try:
            shown = _in_numbers(server.state(), self.induction.names.by_rank(node))
            return PlainStep(shown, take(), server)
        except (Exception, SystemExit) as error:
            return PlainStep(shown, error=error)

    def covering(self, case: Case, inputs: Inputs, step: PlainStep) -> Iterator[Transition]:
        """The paths of a case on which a step lies."""
        own = case if step.shown else Case(case.node, case.shape, "state")
        return (each for each in self._of_case[own] if self.example_of(each, inputs, step))

    def example_of(
        self, transition: Transition, inputs: Inputs, step: PlainStep, condition: Sym = TRUE
    ) -> Example | None:
        """Values with which a step lies on a path, and meets a further condition."""
        results = self._results(transition, step)
        conditions = *transition.conditions, condition
        example = None if results is None else inputs.completed(conditions, results)
        self._taken.update(transition.path.places if example else ())
        return example

    def ends_alike(self, transition: Transition, example: Example, step: PlainStep) -> bool:
        """Whether a step has the result that a path has in an example."""
        results = self._results(transition, step)
        return results is not None and all(matches(*each, example) for each in results)

    def _results(self, on: Transition, step: PlainStep) -> list[tuple[Description, Any]] | None:
        """Each result of a step, after its description on a path; None if only one has raised."""
        if type(step.error) is not type(on.path.error):
            return None
        view = self.induction.shown_before(on.case).view
        results = [(_description_of(view), step.shown)] if view and step.shown else []
        if step.error:
            return results
        result = on.path.value
        return [(result.reported, step.reported), (result.server, step.server), *results]

    def unexplained(
        self, transition: Transition, example: Example, values: Iterable[Intermediate]
    ) -> list[Intermediate]:
        """The values of a plain step that a path does not have in an example."""
        shown = self.induction.shown_before(transition.case).intermediates
        return unexplained(values, transition.path.intermediates | shown, example)

    def require_explained(self, case: Case, inputs: Inputs, values: list[Intermediate]) -> None:
        """Refuse a value of a plain step that none of the paths has which its inputs allow. A time
        or a text may have led it along any of those."""
        for each in self._of_case[case]:
            if values and inputs.may_satisfy(each.conditions):
                values = self.unexplained(each, inputs.example, values)
        if values:
            raise Refused("a value that only plain Python computes", _REMEDY, place_of(values[0]))

    def difference(self, case: Case, inputs: Inputs, step: PlainStep) -> Refused:
        """The refusal of a step that lies on no path."""
        expected = (each for each in self._of_case[case] if inputs.completed(each.conditions))
        path = next((each.path for each in expected), None)
        what = f"a step ({described_event(case)}) that plain Python takes otherwise"
        if error := step.error or (path and path.error):
            runner = "plain Python" if step.error else "the symbolic run"
            what += f", since only {runner} raises {type(error).__name__}"
            return Refused(what, _REMEDY, next(reversed(note_traceback(error)), None))
        return Refused(what, _REMEDY, self.suspect(path.places) if path else None)

    def suspect(self, places: Iterable[Place]) -> Place | None:
        """The statement that most likely causes a difference: one that no agreeing step has
        run, and that few paths have."""
        paths = [each.path for each in self.induction.transitions]

        def trust(place: Place) -> tuple[bool, int]:
            return place in self._taken, sum(place in each.places for each in paths)

        return min(places, key=trust, default=None)


def require_followed() -> None:
    """Refuse code that plain Python has just evaluated, and that no path has."""
    if place := COVERAGE.unfollowed():
        raise Refused("code that only plain Python evaluates", _REMEDY, place)


def described_event(case: Case) -> str:
    """The event of a case, such as ``deliver of RequestVote``."""
    return f"`{case.event}`" + (f" of {case.arrival.kind}" if case.arrival else "")


@cache
def _description_of(view: ServerView) -> Description:
    """The description of the result of `_in_numbers`."""
    vote = indicator(view.has_voted), ite(view.has_voted, view.vote, ZERO)
    numbers = view.term, *vote, view.role, view.commit, view.base, view.base_term
    columns = (Rows(view.log.length, (Integer(it),)) for it in (view.log.term, view.log.command))
    return Compound(
        tuple, (), (*map(Integer, numbers), *(Compound(list, (), (it,)) for it in columns))
    )


def _in_numbers(state: Mapping[str, Any], nodes: Sequence[int]) -> tuple[Any, ...]:
    """The result of `AdapterServer.state`, as the rules read it. ``nodes`` are by rank."""
    vote = state["voted_for"]
    rank = 0 if vote is None else nodes.index(vote) if vote in nodes else -1
    return (
        *(state["current_term"], int(vote is not None), rank, ROLE_NUMBERS[state["role"]]),
        *(state["commit_index"], state.get("snapshot_index", 0), state.get("snapshot_term", 0)),
        [entry["term"] for entry in state["log"]],
        [_code(entry["command"]) for entry in state["log"]],
    )


def _code(command: object) -> int:
    return code_of_text(command) if type(command) is str else code_of(Constant(command))
