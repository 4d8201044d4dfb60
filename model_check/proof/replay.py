"""Replaying an execution of the proof's actions, with every formula evaluated at each of them.

`spec.proof` proves Raft safe for abstract servers, whose steps are a few *actions*. Each has
hypotheses, and *constants* such as the new term. ``raft-ref prove satisfiable`` gives this module
the scripted run of `execution`.

No solver is asked: all functions and constants have values, and quantifiers range over a few. It
shows that the hypotheses do not contradict each other on the way to a commit, a snapshot and a
read.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import product
from typing import Any, get_args

from model_check.proof.execution import FIRST, NEW, OLD, SENT, SERVERS, ProofStep
from raft_ref import NodeId, RoleName
from spec.proof.actions import ACTIONS
from spec.proof.actions.action import ProofAction
from spec.proof.interpretation import Undefined, entry_and_set_symbols, majorities, message_symbols
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import CONSEQUENCES
from spec.proof.invariants.invariant import Invariant
from spec.proof.logic.evaluation import Interpretation, compiled
from spec.proof.logic.formulas import Expr, Sort, constant
from spec.proof.state import PRE, ClusterState, changed_parts, parts_of

MAJORITIES = majorities(SERVERS)
MAX_NUMBER = 3
"""Quantifiers range over the terms and indexes up to this one."""

DOMAINS: dict[Sort, Sequence[object]] = {
    "Node": sorted(SERVERS),
    "Quorum": MAJORITIES,
    "Entry": (OLD, NEW),
    "Message": SENT,
}

UNDEFINED = Undefined(server=1, entry=OLD, message=SENT[0], number=0)

RIGID: dict[str, object] = {
    **message_symbols(UNDEFINED, SERVERS),
    "is_majority_alone": lambda node: False,
    **entry_and_set_symbols(UNDEFINED),
}
"""The symbols whose values never change."""

DEFAULTS: dict[str, object] = {
    "timed_out": False,
    "restarted": False,
    "received": False,
    "message": UNDEFINED.message,
    "no_entry": UNDEFINED.entry,
    "new_role": 0,
    "has_new_vote": False,
    "new_vote": 1,
    "replicated_index": 0,
    "replicas": FIRST,
    "last_inherited": 0,
    "read": 0,
}
"""The constants of actions, by default: nothing happens."""


@dataclass(frozen=True, slots=True)
class StepResult:
    """The state after an action, and what was wrong with it."""

    step: ProofStep
    refused: tuple[str, ...]
    """The hypotheses that do not hold: the action is not possible."""
    broken: tuple[str, ...]
    """The invariants and consequences that do not hold after it."""
    state: Interpretation

    def __str__(self) -> str:
        server = self.step.server
        does = action_named(self.step.action).does
        return f"S{server} {does}{self._message}: {self._server(server)}"

    @property
    def _message(self) -> str:
        sent, received = (self.step.constants.get(name) for name in ("sent_message", "message"))
        if sent is not None:
            return f" ({type(sent).__name__} to S{sent.destination})"
        return "" if received is None else f" ({type(received).__name__} from S{received.source})"

    def committed(self, server: NodeId) -> int:
        """A server's commit index after the action."""
        return int(self._value("commit_index", server))

    def _server(self, server: NodeId) -> str:
        role = get_args(RoleName)[self._value("role", server)]
        base = self._value("log_base", server)
        snapshot = f"snapshot up to index {base}, " if base else ""
        indexes = range(base + 1, self._value("log_length", server) + 1)
        terms = " ".join(str(self._value("log_entry", server, index).term) for index in indexes)
        return (
            f"{role} in term {self._value('current_term', server)}, "
            f"{snapshot}entries of terms [{terms}], commit index {self.committed(server)}"
        )

    def _value(self, part: str, *arguments: object) -> Any:
        function: Any = self.state[part]
        return function(*arguments)


def replay(steps: Iterable[ProofStep]) -> Iterator[StepResult]:
    """Replay an execution from the initial state, up to the first action that is not possible."""
    state = initial_state()
    for step in steps:
        action = action_named(step.action)
        symbols = {**state, **DEFAULTS, **step.constants, "server": step.server}
        hypotheses = action.hypotheses()
        refused = tuple(name for name, each in hypotheses.items() if not _finite(each)(symbols))
        state = after(action, symbols)
        yield StepResult(step, refused, broken_invariants(state), state)
        if refused:
            return


def initial_state() -> dict[str, object]:
    """The state in which every execution begins."""
    return {**RIGID, **initial_parts(PRE, {"Quorum": FIRST})}


def initial_parts(pre: ClusterState, others: Mapping[Sort, object]) -> dict[str, object]:
    """The initial value of each part of a state, by name; ``others`` has those of further sorts."""
    values = {"Bool": False, "Int": 0, "Node": 1, "Entry": OLD, **others}
    return {
        name: (lambda *_, value=values[symbol.sort]: value) if symbol.arity else values[symbol.sort]
        for name, symbol in parts_of(pre).items()
    }


def new_values(pre: ClusterState, post: ClusterState) -> dict[str, tuple[list[str], Expr]]:
    """By part of the state that an action changes: names for its arguments, and its value."""
    values = {}
    for name, function in changed_parts(pre, post).items():
        arguments = [f"argument_{number}" for number in range(getattr(pre, name).arity)]
        values[name] = arguments, function(*(constant(each, "Int") for each in arguments))
    return values


@cache
def action_named(name: str) -> ProofAction:
    """The action of a name."""
    return next(each for each in ACTIONS if each.name == name)


def _finite(formula: Expr, max_number: int = MAX_NUMBER) -> Callable[[Interpretation], object]:
    return compiled(formula, {**DOMAINS, "Int": range(max_number + 1)})


def after(
    action: ProofAction, symbols: Interpretation, max_number: int = MAX_NUMBER
) -> dict[str, object]:
    """The symbols after an action: those of its post-state have new values."""
    changed = {
        name: _function(body, arguments, symbols) if arguments else body(symbols)
        for name, arguments, body in _changes(action.post, max_number)
    }
    return {**symbols, **changed}


@cache
def _changes(
    post: ClusterState, max_number: int
) -> list[tuple[str, list[str], Callable[[Interpretation], object]]]:
    """The parts in which a state differs from `PRE`: name, names of arguments, and value."""
    values = new_values(PRE, post).items()
    return [(name, arguments, _finite(body, max_number)) for name, (arguments, body) in values]


def _function(
    body: Callable[[Interpretation], object], names: list[str], symbols: Mapping[str, object]
) -> Callable[..., object]:
    return cache(lambda *values: body({**symbols, **dict(zip(names, values, strict=True))}))


def broken_invariants(state: Interpretation) -> tuple[str, ...]:
    """The invariants and consequences that do not hold in a state; those of the completeness layer
    are evaluated for every term, index and majority."""
    # That layer is about one arbitrary entry and the majority that holds it, which these "star"
    # constants name.
    stars = [
        {"term_star": term, "index_star": index, "majority_star": majority}
        for term, index, majority in product((0, 1, 2), (1, 2), MAJORITIES)
    ]
    return tuple(
        each.name
        for each in (*INVARIANTS, *CONSEQUENCES)
        for star in (stars if each.layer == "completeness" else stars[:1])
        if not _finite_invariant(each)({**state, **star})
    )


@cache
def _finite_invariant(invariant: Invariant[ClusterState]) -> Callable[[Interpretation], object]:
    return _finite(invariant.formula(PRE))
