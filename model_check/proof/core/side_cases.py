"""The parts of the proof of the core that are not about one step on one event.

They are the base of the induction (the initial state meets the invariant), the `contracts` of two
functions that search a log, and the argument that an asynchronous disk behaves like a synchronous
one (`disks`). Each `SideCase` builds its own goals, and `case_proofs` asks the solvers for them.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, NamedTuple

from model_check.proof.core import disks
from model_check.proof.core.calls import InterpretedCall
from model_check.proof.core.cases import any_config
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.declarations import declared_classes
from model_check.proof.core.goals import CoreGoal, SideGoals, initial_goals, mishap_goals
from model_check.proof.core.scope import has_changes, without_changes
from model_check.proof.core.shapes import ArbitraryValues, TypeCheck
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import term
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.objects import construct
from model_check.proof.interpreter.terms import FALSE, ZERO, Sym, SymFunction, conjunction
from model_check.proof.interpreter.values import SymArguments, SymObject, lifted
from raft_ref import schema
from raft_ref.types import Log

INITIAL_CASE = "the initial state"


class SideCase(NamedTuple):
    """A named group of goals, with a function by which a worker process can build them."""

    name: str
    goals: Callable[[ProofSubject, frozenset[str]], SideGoals]
    features: frozenset[str]
    is_with_changes: bool = False
    """Whether it is the variant of a case in which the members may change."""


def _of_each_membership(case: SideCase) -> Iterator[SideCase]:
    yield case._replace(features=without_changes(case.features))
    if has_changes(case.features):
        yield case._replace(name=f"{case.name}, with changes", is_with_changes=True)


def initial_cases(features: frozenset[str]) -> Iterator[SideCase]:
    """The base of the induction."""
    return _of_each_membership(SideCase(INITIAL_CASE, _initial_goals, features))


def _initial_goals(_: ProofSubject, features: frozenset[str]) -> SideGoals:
    return SideGoals([*_constructor_goals(features), *initial_goals(features)], set())


def _constructor_goals(features: frozenset[str]) -> Iterator[CoreGoal]:
    """The goals for the constructors of events and configurations, which only a driver calls. A
    constructor within the supported subset stores its arguments or raises."""
    for kind in declared_classes():
        arbitrary = ArbitraryValues(features)
        machine = new_machine(expected=(Exception,))
        shape = schema.shape_of(kind)
        given = arbitrary.of(shape, kind.__name__)
        assert isinstance(given, SymObject)
        machine.held = sum(arbitrary.lengths, ZERO)
        assumed = conjunction(each >= 0 for each in arbitrary.lengths)
        end = machine.attempt(partial(construct, machine, kind, SymArguments((), given.fields)))
        yield from mishap_goals(machine, assumed)
        if end is not None:
            name = f"{kind.__name__} stores its arguments"
            yield CoreGoal("contract", name, assumed & end.when, equal(end.value, given))


def disk_cases(features: frozenset[str]) -> Iterator[SideCase]:
    """The reduction of an asynchronous disk to a synchronous one."""
    yield SideCase("a write is submitted", disks.submit_goals, features)
    yield SideCase("a write is completed", disks.complete_goals, features)
    yield from crash_cases(features)


def crash_cases(features: frozenset[str]) -> Iterator[SideCase]:
    """The cases which show that a restart needs only the persistent state, with either disk."""
    return _of_each_membership(SideCase("a crash", disks.restart_goals, features))


def contract_case(name: str, features: frozenset[str]) -> SideCase:
    """The proof of one of `CONTRACTS`, for any log and index."""
    return SideCase(f"the contract of {name}", partial(_contract_goals, name), features)


def _contract_goals(name: str, subject: ProofSubject, features: frozenset[str]) -> SideGoals:
    arbitrary = ArbitraryValues(features)
    contract = CONTRACTS[name]
    machine = new_machine()
    config, is_config, _ = any_config(arbitrary)
    log = arbitrary.record(Log, "log")
    index = SymFunction("index")()
    (machine.held,) = arbitrary.lengths
    assumed = conjunction((is_config, config.changes, machine.held >= 0))
    given = (config.value, log, index)
    expected = contract.result(config, log, index)
    machine.statements = []
    skipped = not contract.takes_config

    def run() -> Sym:
        result = machine.call(lifted(own), *given[skipped:])
        is_typed, typed = TypeCheck(features).of(result, contract.shape)
        return is_typed & equal(typed, expected)

    def real(*arguments: object) -> object:
        return own(*arguments[skipped:])

    with subject.in_force():
        own: Any = getattr(contract.owner, name, None)
        end = machine.attempt(run)
    goal = CoreGoal("contract", name, assumed, FALSE if end is None else term(end.value))
    call = InterpretedCall(given, arbitrary.lengths, arbitrary.ids, machine, expected, real)
    return SideGoals([*mishap_goals(machine, assumed), goal], machine.called, call)
