"""Explores the paths of a user's server: for its start, for its `state`, and for each event.

A *case* is one event at all states of one shape, at one server. Its paths are explored under the
basic candidates alone, which are cheap, and seldom weakened. So some of the paths cannot be taken
from any state with the whole invariant, which `induction` finds out.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from functools import lru_cache, partial
from typing import Any, NamedTuple

from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.names import ServerNames
from model_check.proof.adapter.plain_data import require_json
from model_check.proof.adapter.shapes import Shape
from model_check.proof.adapter.steps import started, take_step
from model_check.proof.adapter.views import ServerView, server_view, with_view_terms
from model_check.proof.interpreter.terms import TRUE, Sym, conjunction, conjuncts, disjunction, ite
from model_check.proof.symbolic.branches import Snapshot
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    with_terms,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import Replacer, unknown, unknowns_in
from model_check.proof.symbolic.heap import built, built_as_input, copy_described
from model_check.proof.symbolic.paths import Branch, Intermediate, Path

COMMAND = OneOf(unknown("command")(), (), may_be_text=True)
INDEX = Integer(unknown("index")())
LIKE_A_TIMEOUT = Compound(dict, ("type",), (Constant("election_timeout"),))
_ARGUMENTS: dict[str, tuple[Description, ...]] = {"propose": (COMMAND,), "compact": (INDEX,)}


class Arrival(NamedTuple):
    """The messages of one shape from one server."""

    source: int
    kind: str
    shape: Shape

    @property
    def payload(self) -> Description:
        """The shape of the payload."""
        assert isinstance(self.shape.description, Compound)
        return self.shape.description.parts[0]

    @property
    def fields(self) -> Description:
        """The shape of the `described_fields`."""
        assert isinstance(self.shape.description, Compound)
        return self.shape.description.parts[1]


@dataclass(frozen=True, slots=True)
class Case:
    """An event at all states of a shape."""

    node: int
    shape: Shape
    event: str
    arguments: tuple[Description, ...] = ()
    arrival: Arrival | None = None

    @property
    def domain(self) -> Sym:
        """What holds of the event's arguments by their types."""
        if self.arrival:
            return self.arrival.shape.domain
        return {"propose": COMMAND.domain, "compact": INDEX.term >= 1}.get(self.event, TRUE)


def local_cases(subject: Subject, node: int, shape: Shape) -> Iterator[Case]:
    """The cases of all events but deliveries."""
    for event in subject.events:
        if event == "transfer":
            yield from (Case(node, shape, event, (Constant(each),)) for each in subject.nodes)
        else:
            yield Case(node, shape, event, _ARGUMENTS.get(event, ()))
    for name, is_timeout in subject.own_events:
        like = LIKE_A_TIMEOUT if is_timeout else Constant(None)
        yield Case(node, shape, "custom_event", (Constant(name), Constant(0), like))


def delivery(node: int, shape: Shape, arrival: Arrival) -> Case:
    """The case of a message that arrives."""
    return Case(node, shape, "deliver", (Constant(arrival.source), arrival.payload), arrival)


def _paths(assumed: Sym, function: Callable[[], object], scope: Hashable) -> list[Path]:
    RUN.scope = scope
    return RUN.paths(assumed, function)


def start_paths(subject: Subject, node: int) -> list[Path]:
    """The paths of making a server. The value of each is the description of that server."""
    return _paths(TRUE, partial(started, subject, node), None)


def step_paths(subject: Subject, case: Case, defined: Replacer, assumed: Sym) -> list[Path]:
    """The paths of a case. The value of each is a `StepResult`. ``defined`` puts terms in place of
    the unknowns that the invariants define, which spares the loops a quantifier."""
    state = with_terms(case.shape.description, defined)
    arguments = [with_terms(each, defined) for each in case.arguments]
    scope = case.shape.signature, case.arrival and case.arrival.shape.signature

    def step() -> Any:
        return take_step(subject, built_as_input(state), case.event, *map(built, arguments))

    return _paths(assumed, step, scope)


class Explored[KeyT, ResultT]:
    """Results of exploring paths. Each is kept as long as the assumptions that it has needed."""

    def __init__(self) -> None:
        self._results: dict[KeyT, tuple[frozenset[Sym], ResultT]] = {}

    def result(
        self, key: KeyT, parts: tuple[Sym, ...], explore: Callable[[Sym], ResultT]
    ) -> ResultT:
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


class Shown(NamedTuple):
    """What `AdapterServer.state` shows of a shape."""

    view: ServerView | None
    """None if it has no path without an error."""
    facts: Sym
    """The conditions of its paths, of which one holds."""
    failing: list[Path]
    branches: tuple[Branch, ...]
    """Its paths without an error, and those that were merged in them."""
    intermediates: frozenset[Intermediate]
    """Those of all its paths."""

    def renamed(self, prefix: str) -> Shown:
        """The same, with a prefix for the unknowns that its paths have made."""
        terms = [self.facts]

        def collect(term: Sym) -> Sym:
            terms.append(term)
            return term

        with_view_terms(self.view, collect)
        made = [it for term in terms for it in unknowns_in(term) if it.name.startswith("#")]
        if not made:
            return self
        new = Replacer({it: unknown(prefix + it.name, len(it.domains), it.is_bool) for it in made})
        branches = tuple(Branch(new(each.condition), each.places) for each in self.branches)
        view = with_view_terms(self.view, new)
        return self._replace(view=view, facts=new(self.facts), branches=branches)


def _failing_between_steps(subject: Subject, shape: Shape, assumed: Sym) -> list[Path]:
    """The paths on which the host's calls between two steps are refused, or raise."""
    assumptions = dict(RUN.assumptions)
    scope = shape.signature, assumed is shape.domain, "between steps"
    paths = _paths(assumed, lambda: subject.call_between_steps(built(shape.description)), scope)
    RUN.assumptions = assumptions
    return [each for each in paths if each.error]


def shown(subject: Subject, names: ServerNames, node: int, shape: Shape, assumed: Sym) -> Shown:
    """Run `AdapterServer.state` on a shape."""
    ranks = {each: names.rank(each, node) for each in names.nodes}

    def show() -> ServerView:
        server = built(shape.description)
        with Snapshot(server).only_read():
            state = RUN.models.called(server.state)
            view = server_view(state, ranks)
            require_json(copy_described(state), "`state`")
            return view

    changes = _failing_between_steps(subject, shape, assumed)
    paths = _paths(assumed, show, (shape.signature, assumed is shape.domain))
    good = [each for each in paths if not each.error]
    view = good[-1].value if good else None
    for path in good[:-1]:
        view = with_view_terms(path.value, partial(ite, conjunction(path.decisions)), view)
    facts = disjunction(conjunction(each.conditions) for each in good)
    branches = tuple(branch for each in good for branch in each.as_branches())
    failing = [*changes, *(each for each in paths if each.error)]
    intermediates = frozenset(value for each in paths for value in each.intermediates)
    return Shown(view, facts, failing, branches, intermediates)
