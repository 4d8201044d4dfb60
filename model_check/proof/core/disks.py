"""The core with `raft_ref.disk`: an asynchronous disk is reduced to a synchronous one.

Each step belongs to the write that is the newest after it. A crash *undoes* the steps that belong
to outstanding writes. The goals here say:

1. `submit` and `complete` keep the writes in order, and each write has the persistent state after
   its steps. So the durable state is that after the last step which can no longer be undone.
2. A message leaves only once its step can no longer be undone.
3. The result of a restart depends on the persistent state alone.

Take any run, and leave out the steps that are undone. By 2, every message that arrives was sent by
a step that remains. By 1 and 3, each restart is that of the server as the last remaining step left
it. So the rest is a run with synchronous disks, and has all properties of those. The steps that
are left out had no effect, if the driver holds back their other outputs like their messages.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from model_check.proof.core.calls import InterpretedCall
from model_check.proof.core.cases import any_config
from model_check.proof.core.evidence import any_evidence
from model_check.proof.core.forwarding import keeps_number
from model_check.proof.core.goals import CoreGoal, SideGoals, mishap_goals
from model_check.proof.core.invariant import local_invariant
from model_check.proof.core.shapes import ArbitraryValues, TypeCheck
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import ServerView, items, part, term, with_fields
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.comparison import equal
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.machine import Thunk
from model_check.proof.interpreter.merging import merge
from model_check.proof.interpreter.sequences import (
    at,
    fixed,
    for_each,
    for_some,
    has_elements,
    length,
    numbered,
)
from model_check.proof.interpreter.terms import TRUE, ZERO, Sym, conjunction
from model_check.proof.interpreter.values import Stretch, SymSequence, SymValue, lifted, tuple_of
from raft_ref import Config, Message, NodeState, PersistentState, Restart, disk, schema

_DISK = schema.Record(disk.AsyncDisk)
_MESSAGES = schema.shape_of(tuple[Message, ...])
_NO_WRITE = lifted(disk.Write(PersistentState()))


class _DiskView:
    """An `AsyncDisk`."""

    def __init__(self, value: SymValue) -> None:
        self.value = value
        self.durable = part(value, "durable")
        self._writes = items(value, "writes")
        self.size = length(self._writes)

    def state(self, number: Sym) -> SymValue:
        """The state in an outstanding write, of which the oldest has the number 0."""
        return part(at(self._writes, number) or _NO_WRITE, "persistent")

    def messages(self, number: Sym) -> SymSequence:
        """The messages that wait for it."""
        return items(at(self._writes, number) or _NO_WRITE, "messages")

    def for_writes(self, holds: Callable[[Sym], Sym]) -> Sym:
        """Whether ``holds`` for the number of each outstanding write."""
        return for_all("write", lambda it: ((it >= 0) & (it < self.size)).implies(holds(it)))

    def for_messages(self, holds: Callable[[Sym, SymValue], Sym]) -> Iterator[Sym]:
        """Formulas which together say that ``holds`` for the number of each write and each of its
        messages. Messages are large, so solvers get a part of them at a time."""
        # Each element is a pair of a write's number and the write.
        for writes in numbered(self._writes, ZERO).parts:
            own = writes.opened() if isinstance(writes, Stretch) else writes
            number, write = (each.value for each in items(own.value).parts)
            for some in items(write, "messages").parts:
                are_right = for_each(SymSequence((some,)), partial(holds, term(number)))
                yield for_each(SymSequence((replace(own, value=are_right),)), term)


def _has(messages: SymSequence, message: SymValue) -> Sym:
    return for_some(messages, partial(equal, message))


def _are_among(some: SymSequence, messages: SymSequence) -> Sym:
    return for_each(some, partial(_has, messages))


def submit_goals(subject: ProofSubject, features: frozenset[str]) -> SideGoals:
    """The goals of `raft_ref.disk.submit`, for any disk, state and messages."""
    arbitrary = ArbitraryValues(features)
    old = _DiskView(arbitrary.of(_DISK, "disk"))
    made = items(arbitrary.of(_MESSAGES, "messages"))
    state = arbitrary.record(PersistentState, "persistent")

    def promises(new: _DiskView, left: SymSequence) -> Iterator[tuple[str, Sym]]:
        def may_wait(number: Sym, message: SymValue) -> Sym:
            is_own = (number >= old.size) | number.equals(new.size - 1)
            has_waited = (number < old.size) & _has(old.messages(number), message)
            return has_waited | (is_own & _has(made, message))

        are_kept = old.for_writes(lambda it: equal(new.state(it), old.state(it)))
        empty = _DiskView(lifted(disk.AsyncDisk()))
        first = lifted(NodeState().persistent)
        yield (
            "a new disk has a new server's state",
            empty.size.equals(0) & equal(empty.durable, first),
        )
        yield "submit leaves the durable state as it is", equal(new.durable, old.durable)
        yield "submit keeps the outstanding writes", (old.size <= new.size) & are_kept
        are_own = new.for_writes(lambda it: (it < old.size) | equal(new.state(it), state))
        yield "a new write has the state after the step", are_own
        latest = merge(old.size > 0, old.state(old.size - 1), old.durable)
        yield "a change of the state is written", (old.size < new.size) | equal(state, latest)
        for each in new.for_messages(may_wait):
            yield "a message waits for the write of its step", each
        may_leave = has_elements(left).implies(new.size.equals(0)) & _are_among(left, made)
        yield "a message leaves at once only if no write is outstanding", may_leave

    with subject.in_force():
        return _goals(arbitrary, TRUE, disk.submit, (old.value, state, made), promises)


def complete_goals(subject: ProofSubject, features: frozenset[str]) -> SideGoals:
    """The goals of `raft_ref.disk.complete`, for any disk with an outstanding write."""
    arbitrary = ArbitraryValues(features)
    old = _DiskView(arbitrary.of(_DISK, "disk"))

    def promises(new: _DiskView, left: SymSequence) -> Iterator[tuple[str, Sym]]:
        yield "the oldest write becomes durable", equal(new.durable, old.state(ZERO))
        are_kept = new.for_writes(lambda it: equal(new.state(it), old.state(it + 1)))
        yield "complete keeps the other writes", new.size.equals(old.size - 1) & are_kept
        for each in new.for_messages(lambda it, message: _has(old.messages(it + 1), message)):
            yield "the messages of the other writes still wait", each
        yield "only the messages of the oldest write leave", _are_among(left, old.messages(ZERO))

    with subject.in_force():
        return _goals(arbitrary, old.size > 0, disk.complete, (old.value,), promises)


def _goals(
    arbitrary: ArbitraryValues,
    given: Sym,
    function: Callable[..., object],
    inputs: tuple[SymValue, ...],
    promises: Callable[[_DiskView, SymSequence], Iterator[tuple[str, Sym]]],
) -> SideGoals:
    """The goals of a call that returns a disk, and the messages that leave."""
    machine = new_machine()
    check = TypeCheck(arbitrary.features)
    machine.held = sum(arbitrary.lengths, ZERO)
    assumed = conjunction((given, *(each >= 0 for each in arbitrary.lengths)))

    def checked(result: SymValue) -> Iterator[tuple[str, Sym]]:
        pair = fixed(result.parts) if isinstance(result, SymSequence) else None
        new, left = pair if pair and len(pair) == 2 else (None, None)
        (is_disk, new) = check.of(new, _DISK)
        (are_messages, left) = check.of(left, _MESSAGES)
        yield "the result is a disk and some messages", is_disk & are_messages
        yield from promises(_DiskView(new), items(left))

    call = InterpretedCall(inputs, arbitrary.lengths, arbitrary.ids, machine, None, function)
    return _collected(call, assumed, partial(machine.call, lifted(function), *inputs), checked)


def restart_goals(subject: ProofSubject, features: frozenset[str]) -> SideGoals:
    """The goal that a restart has the same result, whatever volatile state a crash has left."""
    arbitrary = ArbitraryValues(features)
    machine = new_machine()
    config, is_config, _ = any_config(arbitrary)
    own = ServerView(arbitrary.record(NodeState, "state"))
    machine.held = sum(arbitrary.lengths, ZERO)
    crashed = arbitrary.record(NodeState, "crashed", persistent=part(own.value, "persistent"))
    invariant = local_invariant(config, own, any_evidence(features)).values()
    is_input = conjunction((is_config, *(each >= 0 for each in arbitrary.lengths)))
    assumed = conjunction((is_input, config.changes if config.may_change else TRUE, *invariant))

    def run() -> SymValue:
        restart = partial(machine.call, lifted(step), config.value)
        return tuple_of(restart(each, lifted(Restart())) for each in (own.value, crashed))

    def real(given: Config, *states: NodeState) -> object:
        return tuple(step(given, each, Restart()) for each in states)

    def checked(both: SymValue) -> Iterator[tuple[str, Sym]]:
        one, other = (each.value for each in items(both).parts)
        if "follower_reads" in features:
            is_kept = keeps_number(config, ServerView(crashed), ServerView(part(other, "state")))
            yield "a restart keeps only the number of the last request", is_kept
            one, other = _unnumbered(one), _unnumbered(other)
        yield "a restart depends on the persistent state alone", equal(one, other)

    inputs = (config.value, own.value, crashed)
    call = InterpretedCall(inputs, arbitrary.lengths, arbitrary.ids, machine, None, real)
    with subject.in_force() as step:
        return _collected(call, assumed, run, checked)


def _unnumbered(transition: SymValue) -> SymValue:
    """The driver may raise the number of the last request, which keeps the local invariant."""
    return with_fields(transition, state=with_fields(part(transition, "state"), forwarding=None))


def _collected(
    call: InterpretedCall,
    assumed: Sym,
    run: Thunk,
    checked: Callable[[SymValue], Iterator[tuple[str, Sym]]],
) -> SideGoals:
    """The goals for the result of ``run``; and that it has no mishap, even while they are
    stated.

    ``checked`` yields the name and the formula of each goal for that result.
    """
    machine = call.machine
    promises = list[tuple[str, Sym]]()
    machine.statements = []

    def whole() -> SymValue:
        promises.extend(checked(result := run()))
        return result

    end = machine.attempt(whole)
    goals = [CoreGoal("contract", name, assumed, each) for name, each in promises]
    call = replace(call, result=end and end.value)
    return SideGoals([*mishap_goals(machine, assumed), *goals], machine.called, call)
