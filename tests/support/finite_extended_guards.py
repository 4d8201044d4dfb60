"""Evaluates the guards of the extended proof on observed steps, as `finite_guards` does.

A guard looks at one output, one write and one message that leaves: a step obeys a rule if its guard
holds for each choice of these.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import product

from raft_ref.messages import Message
from raft_ref.types import Index, Members, NodeId, PersistentState
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep
from spec.observation.shared_log import differences
from spec.proof.extended.guards import ExtendedGuard
from spec.proof.extended.interpretation import (
    effective_index,
    leaving_messages,
    release_symbols,
    rigid_symbols,
    undefined_members,
)
from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.interpretation import (
    Undefined,
    output_symbols,
    persistent_symbols,
    step_symbols,
    subsets,
)
from spec.proof.logic.evaluation import Interpretation, compiled
from spec.proof.logic.formulas import Sort


@dataclass(frozen=True, slots=True)
class FiniteExtendedGuard:
    """A guard that can be evaluated: its quantifiers range over some servers and indexes."""

    holds: Callable[[Interpretation], object]
    servers: frozenset[NodeId]
    undefined: Undefined

    @classmethod
    def of(
        cls,
        guard: ExtendedGuard,
        servers: frozenset[NodeId],
        max_index: Index,
        undefined: Undefined,
    ) -> FiniteExtendedGuard:
        """The guard, for configurations of these servers and indexes up to a bound."""
        domains: dict[Sort, Sequence[object]] = {
            "Node": sorted(servers),
            "Quorum": subsets(servers),
            "Int": range(max_index + 1),
        }
        return cls(compiled(guard(ANY_EXTENDED_STEP), domains), servers, undefined)

    def obeys(self, step: ObservedStep, *, changes_members: bool = True) -> bool:
        """Whether a step satisfies the guard."""
        choices = interpretations(step, self.servers, self.undefined)
        switches = {"changes_members": changes_members}
        switches |= {} if changes_members else {"members_on_apply": False}
        return all(self.holds(each | switches) for each in choices)


def interpretations(
    step: ObservedStep, servers: frozenset[NodeId], undefined: Undefined
) -> Iterator[dict[str, object]]:
    """The symbols of a step, for each choice of an output, a write and a message that leaves."""
    before, after = step.before.state.log, step.after.state.log
    symbols = {
        **step_symbols(step, undefined),
        **rigid_symbols(undefined, servers, step.after.default_members),
        **persistent_symbols("durable", step.after.durable, undefined.server, undefined.entry),
        "has_asynchronous_disks": step.after.disk is not None,
        "members_on_apply": step.after.evidence.effective_index is not None,
        "before_effective_index": effective_index(step.before),
        "after_effective_index": effective_index(step.after),
        "keeps_log": before.base == after.base and not any(differences(before, after)),
        "before_members": _members_at(step.before, undefined),
        "after_members": _members_at(step.after, undefined),
    }
    outputs = [output_symbols(step, each, undefined) for each in step.outputs or (None,)]
    writes = [_write_symbols(each, undefined) for each in [*step.stored] or (None,)]
    messages = leaving_messages(step)
    leaving = [_leaving_symbols(step, each, undefined) for each in messages or (None,)]
    for output, write, message in product(outputs, writes, leaving):
        yield {**symbols, **output, **write, **message}


def _members_at(server: MonitorState, undefined: Undefined) -> Callable[[Index], Members]:
    log, otherwise = server.state.log, undefined_members(undefined)
    return lambda i: (
        server.members_at(i) if log.snapshot_index <= i <= log.last_index else otherwise
    )


def _undefined_state(undefined: Undefined) -> PersistentState:
    state = PersistentState(undefined.number, undefined.server if undefined.number % 2 else None)
    return replace(state, log=state.log.append(undefined.entry))


def _write_symbols(
    write: tuple[PersistentState, PersistentState] | None, undefined: Undefined
) -> dict[str, object]:
    previous, stored = write or (PersistentState(), _undefined_state(undefined))
    return {
        **persistent_symbols("previous", previous, undefined.server, undefined.entry),
        "is_submitted": write is not None,
        "stored_term": stored.current_term,
        "stored_has_voted": stored.voted_for is not None,
        "stored_voted_for": undefined.server if stored.voted_for is None else stored.voted_for,
        "stores_log": stored.log != previous.log,
    }


def _leaving_symbols(
    step: ObservedStep, leaving: tuple[Message, PersistentState] | None, undefined: Undefined
) -> dict[str, object]:
    message, made_in = leaving or (undefined.message, _undefined_state(undefined))
    return {
        **persistent_symbols("made_in", made_in, undefined.server, undefined.entry),
        **release_symbols(step.after, message, made_in),
        "is_leaving": leaving is not None,
    }
