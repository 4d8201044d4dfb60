"""Finds all shapes that a user's servers and messages can have, and an invariant for each.

It begins with the initial states. For each path that a state with the invariant can take, it adds
the shapes of the new state and of the messages, and weakens their invariants until the path keeps
them. That ends when nothing changes: then the invariants are inductive.

A message that arrives may be any that was sent, so its shape and its invariant are those of all
that its sender sends. Besides, it has the facts that `spec.proof.received` proves.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache, partial
from typing import Generic, TypeVar
from itertools import compress, product
from math import isqrt
from operator import not_

from model_check.proof.adapter import cases
from model_check.proof.adapter.candidates import (
    Candidate,
    Invariant,
    message_invariant,
    state_invariant,
)
from model_check.proof.adapter.cases import Arrival, Case, Shown
from model_check.proof.adapter.goals import (
    StepGoals,
    StepView,
    evidence_for,
    facts_of_receipt,
    step_goals,
)
from model_check.proof.adapter.layout import Layout
from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.names import ServerNames
from model_check.proof.adapter.sampling import samples
from model_check.proof.adapter.shapes import Binding, Generalised, Shape, generalised
from model_check.proof.adapter.steps import SentMessage, StepResult
from model_check.proof.adapter.views import KIND_NUMBERS, MessageView, message_view, with_view_terms
from model_check.proof.interpreter.terms import TRUE, Sym, conjunction, conjuncts, term_of
from model_check.proof.symbolic.descriptions import Description
from model_check.proof.symbolic.execution import RUN, Path, Refused
from model_check.proof.symbolic.formulas import Replacer, at, replacement, unknowns_in
from model_check.proof.symbolic.prover import Prover
from model_check.proof.symbolic.solver import Example, Solver

_Key = TypeVar("_Key")
_Result = TypeVar("_Result")

ROUNDS = 2
"""The rounds of instances for a question on an invariant."""
MOST_SHAPES = 80
"""For one server."""
LONGEST_SAMPLE = 16
SAMPLING = 6
"""Of n states in one role, or messages of one kind, the square root of so many n are tried."""


@dataclass(slots=True)
class Successor:
    """The states of one shape in which a path ends."""

    conditions: tuple[Sym, ...]
    """The conditions of the path, and those of the event and of the new shape."""
    goals: StepGoals | None
    """None if `AdapterServer.state` fails on one of the two shapes."""


@dataclass(slots=True)
class Transition:
    """A path that a state with the invariant may take."""

    case: Case
    path: Path
    conditions: tuple[Sym, ...]
    """Those of the path, and all that holds of its event."""
    message: MessageView | None = None
    successors: list[Successor] = field(default_factory=list)


class _Explored(Generic[_Key, _Result]):
    """Results of exploring paths. Each is kept as long as the assumptions that it needs."""

    def __init__(self) -> None:
        self._results: dict[_Key, tuple[frozenset[Sym], _Result]] = {}

    def result(
        self, key: _Key, parts: tuple[Sym, ...], explore: Callable[[Sym], _Result]
    ) -> _Result:
        """The result of ``explore`` for the conjunction of ``parts``."""
        assumed, given = _joined(parts)
        known = self._results.get(key)
        if known is None or not known[0] <= given:
            result = explore(assumed)
            known = self._results[key] = given & RUN.needed, result
        return known[1]


@lru_cache(maxsize=1 << 10)
def _joined(parts: tuple[Sym, ...]) -> tuple[Sym, frozenset[Sym]]:
    assumed = conjunction(parts)
    return assumed, frozenset(conjuncts(assumed))


class _LayoutChanged(Exception):
    """The shapes that were found are no longer those of the layout."""


class Induction:
    """The shapes and invariants for one size of cluster."""

    def __init__(self, subject: Subject, starts: Mapping[int, list[Path]]) -> None:
        """``starts`` has the paths of making each server, of which none has an error."""
        self.subject = subject
        self.starts = starts
        initial = {node: paths[0].value for node, paths in starts.items()}
        self.names = ServerNames(initial)
        self.solver = Solver()
        self.prover = Prover()
        self._size = len(subject.nodes)
        self._evidence = evidence_for(self._size)
        self._layout = Layout(self.names)
        self._invariants: dict[Hashable, Invariant] = {}
        self._paths: _Explored[Case, list[Path]] = _Explored()
        self._shown: _Explored[tuple[int, Shape], Shown] = _Explored()
        self._kept: set[Hashable] = set()
        """The questions on invariants that are settled."""
        self._given: dict[Sym, frozenset[Sym]] = {}
        """By the formula of an invariant: its candidates, as goals."""
        self._general: dict[tuple[int, str, Description], list[Generalised]] = {}
        self._unique: dict[Shape, Shape] = {}
        self.shapes: dict[int, dict[Shape, None]] = {}
        self._arrivals: dict[int, dict[Arrival, None]] = {}
        self.transitions: list[Transition] = []
        self._possible: dict[int, Path] = {}
        """The ids of the paths that were found possible. Invariants only get weaker."""
        self._samples = list(samples(subject, initial))
        for node, role, result in self._samples:
            self._layout.learn("self", result.server, node, role)
            for sent in result.sent:
                self._layout.learn(_name_of(sent), sent.description, (node, sent.destination))
        for node, state in initial.items():
            self._layout.learn("self", self._layout.with_encodings("self", state), node, "follower")
        self._layout.settle()

    def run(self) -> None:
        """Find the shapes, and weaken the invariants until they are inductive.

        Raises:
            Refused: if there is no end to the shapes.
        """
        while True:
            self.shapes = {node: {} for node in self.subject.nodes}
            self._arrivals = {node: {} for node in self.subject.nodes}
            self._general = {}
            try:
                self._try_samples()
                while self._take_round():
                    pass
            except _LayoutChanged:
                continue
            return

    # --- shapes ----------------------------------------------------------------------------------

    def _generalised(
        self, name: str, value: Description, node: int, owner: Hashable
    ) -> list[Generalised]:
        key = node, name, value
        if key not in self._general:
            version = self._layout.version
            self._layout.learn(name, value, owner)
            if self._layout.version != version:
                raise _LayoutChanged
            self._general[key] = self._shapes_of(name, value, node)
        return self._general[key]

    def _shapes_of(self, name: str, value: Description, node: int) -> list[Generalised]:
        """Equal shapes become one object, so that they have one signature, and one invariant."""
        found = generalised(self._layout, name, value, node)
        return [it._replace(shape=self._unique.setdefault(it.shape, it.shape)) for it in found]

    def invariant(self, shape: Shape, node: int | None = None) -> Invariant:
        """The invariant of a server's shape; without ``node``, of a message's."""
        if shape.signature not in self._invariants:
            if node is None:
                new = message_invariant(shape)
            else:
                has_base = "compact" in self.subject.events or "snapshots" in self._features
                view = self._show(node, shape, TRUE).view if has_base else None
                new = state_invariant(shape, view, self._evidence)
            self._invariants[shape.signature] = new
        return self._invariants[shape.signature]

    @property
    def _features(self) -> list[str]:
        return list(self.subject.declared.get("features", ()))

    def _show(self, node: int, shape: Shape, basics: Sym) -> Shown:
        def show(assumed: Sym) -> Shown:
            shown = cases.shown(self.names, node, shape, assumed)
            # Each role needs an invariant of its own, and so a shape of its own.
            of_role = unknowns_in(shown.view.role) if shown.view else ()
            version = self._layout.version
            self._layout.keep_known(it.field for it in shape.leaves if it.term.data in of_role)
            if self._layout.version != version:
                raise _LayoutChanged
            return shown

        return self._shown.result((node, shape), (shape.domain, basics), show)

    def shown(self, node: int, shape: Shape) -> Shown:
        """What `AdapterServer.state` shows of the states of a shape."""
        return self._show(node, shape, self.invariant(shape, node).basics)

    def assumed(self, node: int, shape: Shape) -> Sym:
        """All that is known of the states of a shape."""
        invariant = self.invariant(shape, node)
        assumed = shape.domain & invariant.formula
        if assumed not in self._given:
            self._given[assumed] = frozenset(each.anywhere for each in invariant.candidates)
        return assumed

    def _try_samples(self) -> None:
        """Drop the candidates that the random runs break. Each would cost the solver a question."""
        seen: Counter[Hashable] = Counter()
        for node, role, result in self._samples:
            values = [("self", result.server, node, role)]
            for sent in result.sent[:1]:
                if sent.destination in self.shapes:
                    values.append((_name_of(sent), sent.description, sent.destination, None))
            for name, value, holder, own_role in values:
                seen[name, own_role] += 1
                # Ever fewer samples of a kind are tried, since they have ever less to show.
                if isqrt(seen[name, own_role] * SAMPLING) > isqrt(
                    (seen[name, own_role] - 1) * SAMPLING
                ):
                    for each in self._shapes_of(name, value, holder):
                        _weaken_by_sample(
                            self.invariant(each.shape, holder if own_role else None), each
                        )

    def _of_message(self, node: int, sent: SentMessage) -> list[Generalised]:
        if sent.destination not in self.shapes:  # it is checked, but never delivered
            return []
        route = node, sent.destination
        return self._generalised(_name_of(sent), sent.description, sent.destination, route)

    # --- steps -----------------------------------------------------------------------------------

    def _progress(self) -> tuple[int, ...]:
        found = (*self.shapes.values(), *self._arrivals.values())
        return sum(map(len, found)), sum(each.version for each in self._invariants.values())

    def _take_round(self) -> bool:
        """Take every path once, and return whether that has changed a shape or an invariant."""
        before = self._progress()
        self.transitions = []
        for node, paths in self.starts.items():
            for path in paths:
                state = self._layout.with_encodings("self", path.value)
                for start in self._generalised("self", state, node, node):
                    binding = start.binding | self._evidence.initial
                    conditions = (*path.conditions, start.when)
                    self._reach(node, start.shape, binding, TRUE, conditions)
                    self._require_new(node, start, conditions)
        for node, shapes in self.shapes.items():
            done = 0
            while done < len(shapes):
                shape = [*shapes][done]
                done += 1
                own = [*cases.local_cases(self.subject, node, shape)]
                own += [cases.delivery(node, shape, each) for each in self._arrivals[node]]
                for case in own:
                    self._take_case(case)
                self._add_failures_of_state(node, shape)
        return self._progress() != before

    def _add_failures_of_state(self, node: int, shape: Shape) -> None:
        for path in self.shown(node, shape).failing:
            if self.prover.is_possible(self.assumed(node, shape), (*path.conditions,), ROUNDS):
                case = Case(node, shape, "state")
                self.transitions.append(Transition(case, path, (*path.conditions,)))

    def _require_new(self, node: int, start: Generalised, conditions: tuple[Sym, ...]) -> None:
        """Refuse a server that does not begin as those of `spec.proof` do."""
        shown = self.shown(node, start.shape).renamed("after")
        if view := shown.view:
            zeros = view.term, view.role, view.commit, view.base, view.base_term, view.last
            is_new = conjunction(each.equals(0) for each in zeros) & ~view.has_voted
            bound = Replacer({name: replacement(it) for name, it in start.binding.items()})
            is_old = bound(shown.facts & ~is_new)
            if self.prover.is_possible(TRUE, (*conditions, is_old), ROUNDS):
                raise Refused(
                    "a server that does not begin as a follower in term 0, with an empty log",
                    "Let `state` leave out a dummy entry, and number entries from 1.",
                    next(reversed(self.starts[node][0].places), None),
                )

    def _take_case(self, case: Case) -> None:
        node, shape = case.node, case.shape
        invariant = self.invariant(shape, node)
        basics = [shape.domain, invariant.basics, case.domain]
        basics += [self.invariant(case.arrival.shape).basics] if case.arrival else []
        paths = self._paths.result(case, (*basics,), partial(cases.step_paths, self.subject, case))
        assumed = self.assumed(node, shape)
        before = self.shown(node, shape).renamed("before")
        message, of_event = self._received(case, before)
        for path in paths:
            conditions = (*of_event, before.facts, *path.conditions)
            # Whether a path is possible matters only if it fails, or leads to something new.
            is_usual = id(path) in self._possible or self._stays_known(case.node, path)
            if is_usual or self.prover.is_possible(assumed, conditions):
                self._possible[id(path)] = path
                transition = Transition(case, path, conditions, message)
                self.transitions.append(transition)
                if not path.error:
                    self._follow(transition, assumed, before, message)

    def _stays_known(self, node: int, path: Path) -> bool:
        """Whether a path ends in a state and messages that others have ended in."""
        result: StepResult | None = path.value
        if result is None or (node, "self", result.server) not in self._general:
            return False
        return all(
            (it.destination, _name_of(it), it.description) in self._general for it in result.sent
        )

    def _received(self, case: Case, before: Shown) -> tuple[MessageView | None, tuple[Sym, ...]]:
        """The message of a case, and all that holds of its event."""
        if case.arrival is None:
            return None, (case.domain,)
        invariant = self.invariant(case.arrival.shape)
        copies = Replacer({name: replacement(it) for name, it in invariant.definitions.items()})
        rank = self.names.rank(case.arrival.source, case.node)
        message = message_view(case.arrival.kind, case.arrival.fields, rank, 0)
        facts = copies(case.domain), copies(invariant.formula)
        if message is None or before.view is None:
            return None, facts
        message = with_view_terms(message, copies)
        return message, (*facts, facts_of_receipt(self._size, before.view, message))

    def _follow(
        self, transition: Transition, assumed: Sym, before: Shown, message: MessageView | None
    ) -> None:
        """Add all that a path leads to."""
        node = transition.case.node
        result: StepResult = transition.path.value
        for after in self._generalised("self", result.server, node, node):
            conditions = (*transition.conditions, after.when)
            if after.when is not TRUE and not self.prover.is_possible(assumed, conditions, ROUNDS):
                continue
            shown = self.shown(node, after.shape).renamed("after")
            goals = None
            evidence = self._evidence.initial
            if before.view and shown.view:
                bound = Replacer({name: replacement(it) for name, it in after.binding.items()})
                view = StepView(
                    self._size,
                    _event_of(transition, message),
                    message if _event_of(transition, message) == "receipt" else None,
                    before.view,
                    with_view_terms(shown.view, bound),
                    tuple(filter(None, (self._view_of(node, each) for each in result.sent))),
                    result.applied,
                    result.restored,
                    "restored" in self.subject.declared["reports"],
                )
                goals = step_goals(view)
                evidence = goals.evidence
                of_view = bound(shown.facts)
            # The view holds only of states with the invariant, so that must not depend on it.
            self._reach(node, after.shape, after.binding | evidence, assumed, conditions)
            transition.successors.append(
                Successor((*conditions, of_view if goals else TRUE), goals)
            )
        for sent in result.sent:
            for each in self._of_message(node, sent):
                conditions = (*transition.conditions, each.when)
                if each.when is TRUE or self.prover.is_possible(assumed, conditions, ROUNDS):
                    self._arrivals[sent.destination][Arrival(node, sent.kind, each.shape)] = None
                    self._keep(self.invariant(each.shape), each.binding, assumed, conditions)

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
                None,
            )
        self._keep(self.invariant(shape, node), binding, assumed, conditions)

    def _keep(
        self, invariant: Invariant, binding: Binding, assumed: Sym, conditions: tuple[Sym, ...]
    ) -> None:
        """Weaken an invariant until it holds of the bound terms."""
        question = id(invariant), assumed, frozenset(conditions), frozenset(binding.items())
        if question in self._kept:
            return
        bound = Replacer({name: replacement(it) for name, it in binding.items()})

        prover = self.prover

        def open_goals(of_lists: bool) -> dict[Candidate, Sym]:
            """The candidates after the step, but for those that are known to hold."""
            own = (each for each in invariant.candidates if (each.length is not None) == of_lists)
            goals = ((each, bound(each.anywhere)) for each in own)
            return {
                each: goal
                for each, goal in goals
                if goal not in given and not prover.is_known(assumed, conditions, goal)
            }

        given = self._given.get(assumed, frozenset())
        # A goal about a list brings many instances, which the other goals are better without.
        for of_lists in (False, True):
            while goals := open_goals(of_lists):
                answer = prover.attempt(assumed, conditions, [*goals.values()], ROUNDS)
                if answer == "unsat":
                    break
                if answer == "unknown":
                    invariant.weaken(
                        {
                            it
                            for it in goals
                            if not prover.proves(assumed, conditions, goals[it], ROUNDS)
                        }
                    )
                    continue
                # The same model may also refute the weaker candidates that take their place.
                while broken := {*compress(goals, map(not_, prover.values([*goals.values()])))}:
                    invariant.weaken(broken)
                    goals = open_goals(of_lists)
        self._kept.add(question)


def _name_of(sent: SentMessage) -> str:
    return f"message {sent.kind}"


def _event_of(transition: Transition, message: MessageView | None) -> str:
    """The event of a step, as the guards see it. The safety of Raft does not depend on why a server
    begins an election, so one that a clock or a pre-vote begins counts as a timeout."""
    event = transition.case.event
    if event == "deliver":
        is_timeout = message is None or message.kind == KIND_NUMBERS["raft.PreVoteReply"]
        return "timeout" if is_timeout else "receipt"
    if event == "restart":
        return "restart"
    return "timeout" if event == "election_timeout" or not transition.path.is_exact else "other"


def _weaken_by_sample(invariant: Invariant, sample: Generalised) -> None:
    lengths = (sample.binding[table.length.data] for table in sample.shape.tables)
    if any(Example(()).value(each) > LONGEST_SAMPLE for each in lengths):
        return
    example = Example(_values_in(sample))
    known = sample.binding.keys()
    while True:
        broken = set()
        for each in invariant.candidates:
            if unknowns_in(each.formula) <= known:
                count = 1 if each.length is None else example.value(each.length)
                if not all(example.value(at(each.formula, term_of(it))) for it in range(count)):
                    broken.add(each)
        if not broken:
            return
        invariant.weaken(broken)


def _values_in(sample: Generalised) -> Iterator[tuple[Sym, int]]:
    """The unknowns of a sample's shape, each with its value. Columns have one for each position."""
    nothing = Example(())
    for name, term in sample.binding.items():
        if not name.domains:
            yield name(), nothing.value(term)
    for table in sample.shape.tables:
        columns = (*table.numbers, *(column for column, _ in table.choices))
        positions = map(term_of, range(nothing.value(sample.binding[table.length.data])))
        for position, column in product(positions, columns):
            yield at(column, position), nothing.value(at(sample.binding[column.data], position))
