"""Finds all shapes that a user's servers and messages can have, and an invariant for each.

It begins with the initial states. For each path that a state with the invariant can take, it adds
the shapes of the new state and of the messages, and weakens their invariants until the path keeps
them. That ends when nothing changes: then the invariants are inductive.

A message that arrives may be any that was sent, so its shape and its invariant are those of all
that its sender sends. Besides, it has the facts that `spec.proof.received` proves.
"""

from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import cast

from model_check.proof.adapter import cases
from model_check.proof.adapter.abstraction import Abstraction, LayoutChanged
from model_check.proof.adapter.cases import LIKE_A_TIMEOUT, Arrival, Case, Explored, Shown
from model_check.proof.adapter.goals import (
    StepGoals,
    StepView,
    evidence_for,
    evidence_of_reply,
    facts_of_receipt,
    step_goals,
)
from model_check.proof.adapter.invariants import MOST_ROUNDS, ROUNDS, Weakener, binder
from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.sampling import Sample
from model_check.proof.adapter.shapes import Binding, Generalised, Shape
from model_check.proof.adapter.steps import SentMessage, StepResult
from model_check.proof.adapter.views import (
    KIND_NUMBERS,
    MessageView,
    ServerView,
    message_view,
    with_view_terms,
)
from model_check.proof.interpreter.terms import TRUE, Sym, conjunction
from model_check.proof.symbolic.paths import Path, Refused
from model_check.proof.symbolic.prover import Prover
from model_check.proof.symbolic.solver import Solver

MOST_SHAPES = 80
"""For one server."""


@dataclass(frozen=True, slots=True)
class Successor:
    """The states of one shape in which a path ends."""

    conditions: tuple[Sym, ...]
    """The conditions of the path, and those of the event and of the new shape."""
    goals: StepGoals


@dataclass(slots=True)
class Transition:
    """A path that a state with the invariant may take."""

    case: Case
    path: Path
    conditions: tuple[Sym, ...]
    """Those of the path, and all that holds of its event."""
    message: MessageView | None = None
    successors: list[Successor] = field(default_factory=list)
    """Those that `AdapterServer.state` can show. Its failures are transitions of their own."""
    made: list[Generalised] = field(default_factory=list)
    """The states and the messages that it leads to."""


class Induction:
    """The search for the inductive invariants of one size of cluster."""

    def __init__(
        self, subject: Subject, starts: Mapping[int, list[Path]], samples: Sequence[Sample]
    ) -> None:
        """``starts`` has the paths of making each server, of which none has an error."""
        self.subject = subject
        self.starts = starts
        self.abstraction = Abstraction(subject, {it: starts[it][0].value for it in starts}, samples)
        self.names = self.abstraction.names
        self.solver = Solver()
        self.prover = Prover()
        self._weakener = Weakener(self.prover)
        self._size = len(subject.nodes)
        self._initial_evidence = evidence_for(self._size).initial
        self._paths: Explored[Hashable, list[Path]] = Explored()
        self._possible: dict[int, Path] = {}
        """By id, the paths that were found possible. They stay so, as invariants get weaker."""
        self._taken: dict[Case, tuple[int, list[Transition]]] = {}
        """The transitions of each case, after the number of weakenings before they were found."""
        self.shapes: dict[int, dict[Shape, None]] = {}
        self.arrivals: dict[int, dict[Arrival, None]] = {}
        self.transitions: list[Transition] = []

    def run(self) -> None:
        """Find the shapes, and weaken the invariants until they are inductive.

        Raises:
            Refused: if a step cannot be followed, there is no end to the shapes, or a server does
                not begin as a new one.
        """
        while True:
            self.shapes = {node: {} for node in self.subject.nodes}
            self.arrivals = {node: {} for node in self.subject.nodes}
            self._taken = {}
            try:
                self.abstraction.begin()
                while self._take_round():
                    pass
            except LayoutChanged:
                continue
            return

    def assumed(self, node: int, shape: Shape) -> Sym:
        """All that is known of the states of a shape."""
        return self._weakener.assumed(shape, self.abstraction.invariant(shape, node))

    def shown_before(self, case: Case) -> Shown:
        """What `AdapterServer.state` shows before the steps of a case."""
        return self.abstraction.shown(case.node, case.shape).renamed("before")

    def given(self, case: Case) -> tuple[Sym, ...]:
        """All that is known of the state and the event of a case."""
        of_event = self._received(case, self.shown_before(case).view)[1]
        return self.assumed(case.node, case.shape), *of_event

    def _weakenings(self) -> int:
        return sum(each.version for each in self.abstraction.invariants.values())

    def _progress(self) -> tuple[int, ...]:
        sizes = *map(len, self.shapes.values()), *map(len, self.arrivals.values())
        return self._weakenings(), *sizes

    def _take_round(self) -> bool:
        """Take every path once, and return whether that has changed a shape or an invariant."""
        before = self._progress()
        self.transitions = []
        for node, paths in self.starts.items():
            for path in paths:
                self._start(node, path)
        for node, shapes in self.shapes.items():
            done: set[Shape] = set()
            while shape := next((each for each in shapes if each not in done), None):
                done.add(shape)
                self._take_shape(node, shape)
        return self._progress() != before

    def _start(self, node: int, path: Path) -> None:
        for start in self.abstraction.of_state(node, path.value):
            conditions = (*path.conditions, start.when)
            self._reach(node, start.shape, start.binding | self._initial_evidence, TRUE, conditions)
            shown = self.abstraction.shown(node, start.shape).renamed("after")
            is_new = _is_new(shown.view) if shown.view else TRUE
            is_old = binder(start.binding)(shown.facts & ~is_new)
            if self.prover.is_possible(TRUE, (*conditions, is_old), ROUNDS):
                raise Refused(
                    "a server that does not begin as a follower in term 0, with an empty log",
                    "Let `state` leave out a dummy entry, and number entries from 1.",
                    next(reversed(path.places), None),
                )

    def _take_shape(self, node: int, shape: Shape) -> None:
        deliveries = [cases.delivery(node, shape, each) for each in self.arrivals[node]]
        for case in (*cases.local_cases(self.subject, node, shape), *deliveries):
            weakenings = self._weakenings()
            if case not in self._taken or self._taken[case][0] != weakenings:
                self._taken[case] = weakenings, [*self._transitions_of(case)]
            self.transitions += self._taken[case][1]
        for path in self.abstraction.shown(node, shape).failing:
            conditions = (*path.conditions,)
            self._stop_if_refused(path, self.assumed(node, shape), conditions)
            if self.prover.is_possible(self.assumed(node, shape), conditions, ROUNDS):
                self.transitions.append(Transition(Case(node, shape, "state"), path, conditions))

    def _transitions_of(self, case: Case) -> Iterator[Transition]:
        assumed = self.assumed(case.node, case.shape)
        before = self.shown_before(case)
        message, of_event = self._received(case, before.view)
        for path in self.paths_of(case):
            conditions = (*of_event, before.facts, *path.conditions)
            # Whether a path is possible matters only if it fails, or leads to something new.
            is_usual = not path.error and self.abstraction.has_seen(case.node, path.value)
            is_known = is_usual or id(path) in self._possible
            if is_known or self.prover.is_possible(assumed, conditions):
                self._possible[id(path)] = path
                if isinstance(path.error, Refused) and path.error.address:
                    self.abstraction.stop_following(case.node, case.shape, path.error.address)
                self._stop_if_refused(path, assumed, conditions)
                transition = Transition(case, path, conditions, message)
                if not path.error:
                    self._follow(transition, assumed, before.view)
                yield transition

    def paths_of(self, case: Case) -> list[Path]:
        """The paths of a case under the basic candidates, as they are now."""
        own = [self.abstraction.invariant(case.shape, case.node)]
        own += [self.abstraction.invariant(case.arrival.shape)] if case.arrival else []
        columns = {name: it for each in own for name, it in each.columns.items()}
        explore = partial(cases.step_paths, self.subject, case, binder(columns))
        basics = case.shape.domain, case.domain, *(each.basics for each in own)
        return self._paths.result((case, frozenset(columns.items())), basics, explore)

    def _stop_if_refused(self, path: Path, assumed: Sym, conditions: tuple[Sym, ...]) -> None:
        """End the search at a refusal that can be reached. No weaker invariant would exclude it."""
        is_refused = isinstance(path.error, Refused)
        if is_refused and self.prover.is_possible(assumed, conditions, MOST_ROUNDS):
            raise cast(Refused, path.error)

    def _received(
        self, case: Case, before: ServerView | None
    ) -> tuple[MessageView | None, tuple[Sym, ...]]:
        """The message of a case, and all that holds of its event."""
        if case.arrival is None:
            return None, (case.domain,)
        invariant = self.abstraction.invariant(case.arrival.shape)
        copies = binder(invariant.definitions)
        rank = self.names.rank(case.arrival.source, case.node)
        message = message_view(case.arrival.kind, case.arrival.fields, rank, 0)
        facts = copies(case.domain), copies(invariant.formula)
        if message is None or before is None:
            return None, facts
        message = with_view_terms(message, copies)
        return message, (*facts, facts_of_receipt(self._size, before, message))

    def _follow(self, transition: Transition, assumed: Sym, before: ServerView | None) -> None:
        """Add all that a path leads to."""
        node = transition.case.node
        result: StepResult = transition.path.value

        def possible(found: list[Generalised]) -> list[tuple[Generalised, tuple[Sym, ...]]]:
            pairs = [(each, (*transition.conditions, each.when)) for each in found]
            is_possible = partial(self.prover.is_possible, assumed, rounds=ROUNDS)
            pairs = [(each, own) for each, own in pairs if each.when is TRUE or is_possible(own)]
            transition.made += (each for each, _ in pairs)
            return pairs

        for after, conditions in possible(self.abstraction.of_state(node, result.server)):
            # `state` is explored under the invariant, so the new state must have that first.
            self._reach(node, after.shape, after.binding, assumed, conditions)
            shown = self.abstraction.shown(node, after.shape).renamed("after")
            if before and shown.view:
                bound = binder(after.binding)
                goals = self._goals(transition, before, with_view_terms(shown.view, bound))
                self._reach(node, after.shape, after.binding | goals.evidence, assumed, conditions)
                transition.successors.append(Successor((*conditions, bound(shown.facts)), goals))
        for sent in result.sent:
            evidence = evidence_of_reply(before, transition.message, self._view_of(node, sent))
            for each, conditions in possible(self.abstraction.of_message(node, sent)):
                self.arrivals[sent.destination][Arrival(node, sent.kind, each.shape)] = None
                invariant = self.abstraction.invariant(each.shape)
                self._weakener.keep(invariant, each.binding | evidence, assumed, conditions)

    def _goals(self, transition: Transition, before: ServerView, after: ServerView) -> StepGoals:
        result: StepResult = transition.path.value
        event = _event_of(transition)
        sent = (self._view_of(transition.case.node, each) for each in result.sent)
        view = StepView(
            size=self._size,
            event=event,
            message=transition.message if event == "receipt" else None,
            before=before,
            after=after,
            sent=tuple(each for each in sent if each),
            applied=result.applied,
            restored=result.restored,
            reports_restores="restored" in self.subject.declared["reports"],
        )
        return step_goals(view)

    def _view_of(self, node: int, sent: SentMessage) -> MessageView | None:
        is_server = sent.destination in self.shapes
        rank = self.names.rank(sent.destination, node) if is_server else self._size
        return message_view(sent.kind, sent.description.parts[1], 0, rank)

    def _reach(
        self, node: int, shape: Shape, binding: Binding, assumed: Sym, conditions: tuple[Sym, ...]
    ) -> None:
        self.shapes[node][shape] = None
        if len(self.shapes[node]) > MOST_SHAPES:
            raise Refused(
                f"a server with more than {MOST_SHAPES} different structures of its objects",
                "Leave out of the server what only records its past, such as a trace of events.",
                next(reversed(self.starts[node][0].places), None),
            )
        self._weakener.keep(self.abstraction.invariant(shape, node), binding, assumed, conditions)


def _is_new(view: ServerView) -> Sym:
    """Whether a server is in the initial state of `spec.proof`."""
    zeros = view.term, view.role, view.commit, view.base, view.base_term, view.last
    return conjunction(each.equals(0) for each in zeros) & ~view.has_voted


def _event_of(transition: Transition) -> str:
    """The event of a step, as the guards see it. The safety of Raft does not depend on why a server
    begins an election, so one that a clock or a pre-vote begins counts as a timeout."""
    event, message = transition.case.event, transition.message
    if event == "deliver":
        is_timeout = message is None or message.kind == KIND_NUMBERS["raft.PreVoteReply"]
        return "timeout" if is_timeout else "receipt"
    if event == "restart":
        return "restart"
    is_timer = event == "election_timeout" or LIKE_A_TIMEOUT in transition.case.arguments
    return "timeout" if is_timer or not transition.path.is_exact else "other"
