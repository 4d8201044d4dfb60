"""Replays every path in plain Python, on the code as it was written.

A path needs an example, unless the solver shows that it is impossible. So does each branch that was
merged into a path. The plain run gets the example's state, message and random numbers, and must end
as the path does. If the path has asked about a time or a text, real ones that give its answers are
searched for. A path that is not replayed costs the proof.
"""

from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from model_check.proof.adapter.cases import Case
from model_check.proof.adapter.induction import Transition
from model_check.proof.adapter.path_examples import PathExamples
from model_check.proof.adapter.proved_paths import (
    PlainStep,
    ProvedPaths,
    described_event,
    require_followed,
)
from model_check.proof.adapter.real_cluster import RealCluster
from model_check.proof.adapter.steps import outputs_of, reported
from model_check.proof.interpreter.terms import TRUE, Sym
from model_check.proof.symbolic.concrete import ConcreteValues
from model_check.proof.symbolic.coverage import COVERAGE
from model_check.proof.symbolic.descriptions import Description
from model_check.proof.symbolic.environment import given
from model_check.proof.symbolic.example import LONGEST_RANGE, Example, TooLarge
from model_check.proof.symbolic.intermediates import noting, unknown_numbers
from model_check.proof.symbolic.matching import read
from model_check.proof.symbolic.paths import Branch, Intermediate, Path, Refused
from model_check.proof.symbolic.solver import Search
from model_check.proof.symbolic.variation import SeenValues, Variation, constants_at, words_of

MOST_ATTEMPTS = 300
"""At the times and texts for one path."""
_MOST_MISSES = 4
_OF_NO_EXAMPLE = (
    f"If it needs a list of more than {LONGEST_RANGE:,} elements, lower that limit for the proof. "
    "If it cannot be taken, remove it, or test its condition more directly."
)
_OF_NO_VALUES = (
    "It depends on a time, a text or a computed number that the proof does not follow. If no such "
    "value can lead there, remove the test. Otherwise test the value more directly."
)


class NotReplayed(Refused):
    """A path may be possible, but no plain run was found that takes it."""


class Replayer:
    """Replays the paths of one induction. Its methods raise `Refused` if they cannot."""

    def __init__(self, paths: ProvedPaths, seen: SeenValues) -> None:
        self._paths = paths
        self._induction = paths.induction
        self._seen = seen
        self._examples: dict[Hashable, Search] = {}
        self._reached: set[int] = set()
        """The ids of the transitions that some plain run has taken."""
        self._branches: set[Branch] = set()
        """Those that were replayed."""
        self._computed: set[Intermediate] = set()
        """The values of all plain runs."""
        self.replayed = 0
        self.impossible = 0

    def replay_all(self) -> None:
        """Replay each path and each branch that is possible."""
        for node, paths in self._induction.starts.items():
            for path in paths:
                self._replay_start(node, path)
        possible = [*filter(self._replay, self._induction.transitions)]
        self.replayed = len(possible)
        self.impossible = len(self._induction.transitions) - len(possible)
        with_branch: dict[Branch, list[Transition]] = defaultdict(list)
        for transition in possible:
            for branch in self._branches_of(transition):
                with_branch[branch].append(transition)
        for branch, transitions in with_branch.items():
            self._replay_branch(branch, transitions)
        self._vary_numbers(possible)
        self._vary_texts(possible)

    def _vary_numbers(self, transitions: Sequence[Transition]) -> None:
        """Give another value to each operand that has had only one, such as ``term // 1000``. An
        operation may be modelled correctly only for that one."""
        counts = Counter(number for number, _, _ in self._computed)
        only = {number: value for number, _, value in self._computed if counts[number] == 1}
        attempts: Counter[int] = Counter()
        for transition in transitions:
            for number, term in unknown_numbers(transition.path.intermediates, only):
                if type(only.get(number)) is int and attempts[number] < _MOST_MISSES:
                    attempts[number] += 1
                    if example := self._search(transition, ~term.equals(only[number])).example:
                        self._attempt(transition, example, 0)
                        del only[number]

    def _vary_texts(self, transitions: Sequence[Transition]) -> None:
        """Try each word of the code on the statements that no path leaves in some direction. If one
        is misread only for one text, no single example shows that."""
        waiting = {*COVERAGE.frontier()}
        for transition in sorted(transitions, key=lambda each: -len(each.path.places)):
            places = transition.path.places
            if not waiting.isdisjoint(places):
                waiting -= places.keys()
                self._try_each_word(transition)

    def _try_each_word(self, transition: Transition) -> None:
        if example := self._search(transition, TRUE).example:
            words = words_of(constants_at(transition.path.places))
            for attempt in range(1, len(words) + 1):
                self._attempt(transition, example, attempt)

    def _replay_branch(self, branch: Branch, transitions: Sequence[Transition]) -> None:
        """Replay a branch on any one of its paths, unless it is impossible on all."""
        missed: list[NotReplayed] = []
        for transition in transitions:
            if branch in self._branches or len(missed) == _MOST_MISSES:
                break
            try:
                self._replay(transition, branch)
            except NotReplayed as refusal:
                missed.append(refusal)
        if missed and branch not in self._branches:
            raise missed[0]

    def replay_errors(self) -> None:
        """Run an example of each path that raises, and refuse a difference."""
        COVERAGE.forget_plain_runs()
        for transition in self._induction.transitions:
            if transition.path.error and (example := self._search(transition, TRUE).example):
                self._attempt(transition, example, 0)

    def _branches_of(self, transition: Transition) -> list[Branch]:
        return [*transition.path.branches, *self._induction.shown_before(transition.case).branches]

    def _search(self, transition: Transition, condition: Sym) -> Search:
        case = transition.case
        assumed = self._induction.assumed(case.node, case.shape)
        key = assumed, frozenset(transition.conditions), condition
        if key not in self._examples:
            self._examples[key] = PathExamples(self._induction, transition, condition).search()
        return self._examples[key]

    def _replay(self, transition: Transition, branch: Branch | None = None) -> bool:
        """Replay a path, or one of its branches, and return whether it is possible."""
        example, is_impossible = self._search(transition, branch.condition if branch else TRUE)
        if is_impossible:
            return False
        for attempt in range(MOST_ATTEMPTS if example else 0):
            assert example
            if not branch and id(transition) in self._reached:
                return True
            if self._attempt(transition, example, attempt, branch):
                return True
        place = self._paths.suspect(branch.places[::-1] if branch else transition.path.places)
        what = f"a path of {described_event(transition.case)}"
        if example is None:
            raise NotReplayed(f"{what} that has no example to replay", _OF_NO_EXAMPLE, place)
        raise NotReplayed(f"{what} that no replay has taken", _OF_NO_VALUES, place)

    def _attempt(
        self, transition: Transition, example: Example, attempt: int, branch: Branch | None = None
    ) -> bool:
        """Run an example with some times and texts, and return whether it takes the path."""
        case, places = transition.case, transition.path.places
        vary = partial(Variation, attempt, example, transition.conditions, places, self._seen)
        step, values = self._step(case, example, vary())
        is_alike = attempt == 0 and self._paths.ends_alike(transition, example, step)
        if is_alike and not self._paths.unexplained(transition, example, values):
            require_followed()
            self._note_branches(transition, example)
            return True
        # The step has changed its server, but an equal variation makes the same one again.
        inputs = self._paths.inputs(read(_made(case, example, vary())).tables())
        if not inputs.completed(self._induction.given(case)):  # a new text may break the invariant
            COVERAGE.forget_plain_runs()
            return False
        covering = [*self._paths.covering(case, inputs, step)]
        if not covering:
            raise self._paths.difference(case, inputs, step)
        require_followed()
        if step.shown:  # otherwise it has raised before its event
            self._paths.require_explained(case, inputs, values)
        self._reached.update(map(id, covering))
        condition = branch.condition if branch else TRUE
        if taken := self._paths.example_of(transition, inputs, step, condition):
            self._note_branches(transition, taken)
        return bool(taken)

    def _note_branches(self, transition: Transition, example: Example) -> None:
        for branch in self._branches_of(transition):
            with suppress(TooLarge):  # the bounds of a loop that has not run may be anything
                if branch not in self._branches and example.value(branch.condition):
                    self._branches.add(branch)

    def _step(
        self, case: Case, example: Example, variation: Variation
    ) -> tuple[PlainStep, list[Intermediate]]:
        server, *arguments = (value for _, value in _made(case, example, variation))

        def take() -> Any:
            return reported(*outputs_of(self._induction.subject, server, case.event, *arguments))

        with given(variation), noting() as values:
            step = self._paths.plain_step(case.node, server, take)
        self._computed.update(values)
        return step, values

    def _replay_start(self, node: int, path: Path) -> None:
        """Make a server as on this path of its constructor."""
        example = self._induction.solver.example(TRUE, path.conditions) or Example()
        for attempt in range(MOST_ATTEMPTS):
            with given(Variation(attempt, example, path.conditions, path.places, self._seen)):
                server = RealCluster(self._induction.subject).servers[node]
            if self._paths.inputs().completed(path.conditions, [(path.value, server)]):
                return
        place = next(reversed(path.places), None)
        raise NotReplayed(
            "a path of the constructor that no replay has taken", _OF_NO_VALUES, place
        )


def _made(case: Case, example: Example, variation: Variation) -> list[tuple[Description, Any]]:
    """The server of an example and the arguments of its event, each after its description."""
    descriptions = case.shape.description, *case.arguments
    return [(each, ConcreteValues(example, variation).make(each)) for each in descriptions]
