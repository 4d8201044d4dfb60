"""Translates a step that an adapter has reported into the types that engines and rules read.

A step has three forms:

- An `AdapterStep` has the fields of the adapter's reply.
- `outcome_of` turns it into the `Outcome` that engines and runs use: the new state, one list of
  outputs, and the messages for the network. `step_in_outcome` is the way back.
- `monitored_step` turns an outcome into the core's events and outputs, which the rules read.
  Messages of kinds that the core lacks are dropped from the outputs.

`can_occur` says which events the protocol allows in a state.

An *adapter* runs another Raft one event at a time, and the *core* is raft-ref's own Raft. A
*custom* event is one that the adapter declares, and a *due* event is work that a server has
pending.
"""

from dataclasses import field, replace
from itertools import takewhile
from typing import cast

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import TERMLESS_HEARTBEAT, AdapterMessage, understood
from model_check.findings.promises import BrokenPromise, broken_promises
from model_check.kernel.node import Outcome
from model_check.raft.custom_events import FORCE_ELECTION, TICK, as_custom
from model_check.raft.disk_faults import REORDER_WRITES
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    AdapterOutput,
    AdapterSend,
    Continued,
    ObservedState,
    allows_sole_voter,
    as_core_output,
    handled_event,
    leaving,
    observed_event,
)
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.reported_outputs import lost_reads, require_begun_rounds
from model_check.stepped.protocol.timers import TIMER_OUTPUTS, TimerEffect, timer_effect
from raft_ref import (
    AppendEntries,
    Apply,
    ApplyTurn,
    ChangeRequest,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
    ReadReady,
    ReadRequest,
    RequestTimeout,
    Restart,
    Restore,
    Send,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.disk.faults import (
    left_by_damage,
    left_by_reordering,
    left_by_resuming,
    with_term_of_log,
)
from spec.monitor.run import MonitoredStep, Ticked
from spec.observation.answers import ClientAnswer
from spec.observation.events import ForcedElection
from spec.observation.extensions.disk import Acknowledged, Released, disk_of, storage_of
from spec.observation.key_value import ReadValue, StoreOutput
from spec.observation.records import monitor_record
from spec.property_forms import Step


@monitor_record
class AdapterStep:
    """The effect of an event on a server."""

    state: ObservedState
    messages: tuple[AdapterMessage, ...] = ()
    applied: tuple[Apply, ...] = ()
    redirect: NodeId | None = None
    """The leader that the server named to a client."""
    restored: Restore | None = None
    answers: tuple[ReadReady, ...] = ()
    """The answers to reads."""
    write_answers: tuple[ClientAnswer, ...] = ()
    failure: str | None = None
    """How the server failed, if it did. The step has no other effect then."""
    broken: tuple[BrokenPromise, ...] = ()
    """The promises of the library's documentation that the step has broken."""
    timer: TimerEffect = "kept"
    continues: Continued | None = None
    """The earlier event whose handler the step resumes, as after an ``await``."""
    late: tuple[AdapterMessage, ...] = field(default=(), compare=False)
    """The `messages` that were created in an earlier state."""
    store: tuple[StoreOutput, ...] = ()
    """Its report on a key-value store."""


def without_fingerprint(step: AdapterStep) -> AdapterStep:
    """``step`` with an empty fingerprint, for comparing the rest."""
    return replace(step, state=replace(step.state, fingerprint=""))


def step_in_outcome(outcome: AdapterOutcome) -> AdapterStep:
    """The adapter's step from which an engine's ``outcome`` was made."""
    outputs = outcome.outputs
    named = (output.leader for output in outputs if isinstance(output, NotLeader))
    return AdapterStep(
        outcome.state.as_reported,
        leaving(outputs),
        tuple(output for output in outputs if isinstance(output, Apply)),
        next(named, None),
        next((output for output in outputs if isinstance(output, Restore)), None),
        tuple(output for output in outputs if isinstance(output, ReadReady)),
        tuple(output for output in outputs if isinstance(output, ClientAnswer)),
        outcome.failure,
        tuple(broken_promises(outputs)),
        timer_effect(outputs),
        next((output for output in outputs if isinstance(output, Continued)), None),
        store=tuple(output for output in outputs if isinstance(output, StoreOutput)),
    )


def kind_of_failure(failure: str) -> str:
    """Return the first line of a failure's description. Failures of one kind have equal lines."""
    return failure.partition("\n")[0]


def can_occur(event: EnvironmentEvent, state: ObservedState) -> bool:
    """Whether the adapter protocol allows ``event`` in ``state``.

    For example, a write must be outstanding to complete, a lease needs a leader, and a busy server
    does not restart. For membership changes, see `allows_sole_voter`.
    """
    if isinstance(event, ChangeRequest):
        return len(event.members.voters) > 1 or allows_sole_voter(state)
    if isinstance(event, Restart):
        return not state.is_busy
    if isinstance(event, ApplyTurn):
        return state.backlog > 0
    if isinstance(event, Compact):
        return state.log.snapshot_index < event.index <= state.log.last_index
    if isinstance(event, ReadRequest):
        return event.id not in state.reads.pending
    if isinstance(event, LeaseExpired):
        return (
            isinstance(state.role, Leader)
            and state.reads.expired < event.round <= state.reads.round
        )
    return state.outstanding_writes > 0 or not isinstance(event, WriteCompleted)


_WITHOUT_CONTENT = ElectionTimeout, HeartbeatTimeout, RequestTimeout, WriteCompleted, ApplyTurn
"""The events that bring a server nothing that the rules must know of."""


def outcome_of(
    before: ObservedState,
    event: AdapterEvent,
    learnt: AdapterStep,
    servers: int,
    notes: tuple[str, ...] = (),
) -> AdapterOutcome:
    """The outcome of a step without failure, in a cluster of this many ``servers``.

    A message to an address outside the cluster is an output, so it is checked, but the network does
    not carry it.

    Raises:
        AdapterFailed: if the step answers or keeps a read that was not pending, sends a round that
            has not begun, or does not do the work that was due.
    """
    try:
        require_begun_rounds(learnt.state, learnt.messages)
        values = (each for each in learnt.store if isinstance(each, ReadValue))
        lost = lost_reads(before, event, learnt.state, (*learnt.answers, *values))
    except AdapterProtocolError as error:
        raise AdapterFailed(str(error)) from None
    if learnt.continues and not isinstance(observed_event(event), _WITHOUT_CONTENT):
        raise AdapterFailed(
            "only the reply to a timeout, a write or a custom event may have `continues`: "
            "end this step first, and list a due event for the rest"
        )
    carried = tuple([each for each in learnt.messages if each.destination <= servers])
    redirects = () if learnt.redirect is None else (NotLeader(learnt.redirect),)
    waited = () if isinstance(event, Restart) else before.waiting
    outputs: tuple[AdapterOutput, ...] = (
        *(() if learnt.continues is None else (learnt.continues,)),
        *_sends(learnt, waited),
        *_to_state_machine(learnt),
        *redirects,
        *learnt.answers,
        *lost,
        *learnt.store,
        *learnt.write_answers,
        *learnt.broken,
    )
    if before.due and not outputs and event in before.due and learnt.state == before:
        raise AdapterFailed(
            f"the event {event} was due, but has changed nothing: take it off state.due, or show "
            "its effect in the fingerprint"
        )
    timer = learnt.timer
    if timer == "kept" and before.reports_timer and _is_campaign_call(event):
        timer = "unknown"
    return Outcome(learnt.state, outputs + TIMER_OUTPUTS[timer], carried, None, notes)


def _is_campaign_call(event: AdapterEvent) -> bool:
    """Whether a custom event stands for a timeout. The timer has not fired, so it may run on."""
    custom = as_custom(event)
    return custom is not None and isinstance(custom.like, ElectionTimeout)


def _sends(learnt: AdapterStep, waited: tuple[AdapterMessage, ...]) -> list[AdapterSend]:
    """Return the messages that leave in a step, and the new messages that wait for a write."""
    waiting = learnt.state.waiting
    # ``waited`` are the messages that waited for the disk before this step.
    if waiting[: len(waited)] == waited:
        waiting = waiting[len(waited) :]
    if not (waiting or learnt.messages):
        return []
    old = {*waited, *learnt.late}
    sent = [AdapterSend(each, "released" if each in old else "sent") for each in learnt.messages]
    return sent + [AdapterSend(each, "waiting") for each in waiting if each not in old]


def _to_state_machine(learnt: AdapterStep) -> tuple[Apply | Restore, ...]:
    """The entries applied, with a restored snapshot before the first that it does not cover."""
    applied = learnt.applied
    restored = learnt.restored
    if restored is None:
        return applied
    covered = [*takewhile(lambda each: each.index <= restored.index, applied)]
    return (*covered, restored, *applied[len(covered) :])


def in_core_terms[S: NodeState](
    step: Step[S, AdapterEvent, AdapterOutput],
) -> MonitoredStep:
    """Translate an adapter's step into the core's types, dropping messages of unknown kinds."""
    return monitored_step(step.node, step.before, step.event, step.after, step.outputs)


_NONE_RELEASED = Released(frozenset())


def _termless_heartbeats(outputs: tuple[AdapterOutput, ...], sender: NodeState) -> list[Send]:
    """Return the new heartbeats without a term, as if they had the term of their ``sender``. Their
    receivers cannot read that term, but the rules on sending must still bind the sender."""
    return [
        Send(
            AppendEntries(
                source=output.message.source,
                destination=output.message.destination,
                term=sender.current_term,
                prev_log_index=0,
                prev_log_term=0,
                entries=(),
                leader_commit=0,
            )
        )
        for output in outputs
        if type(output) is AdapterSend
        and output.message.kind == TERMLESS_HEARTBEAT
        and output.stage != "released"
    ]


def _left_by_fault(before: NodeState, restart: Restart, after: NodeState) -> PersistentState | None:
    """Return the state that a fault has left for a restart; None if that is the durable state."""
    if (disk := disk_of(before)) is None:
        return None
    # Start from the durable state, and allow for each way in which a fault may have changed it.
    left = disk.durable
    custom = as_custom(restart)
    if custom and custom.name == REORDER_WRITES:
        left = left_by_reordering(disk, after.persistent, before.commit_index)
    left = left_by_resuming(left, after.persistent, storage_of(after))
    left = with_term_of_log(left, after.persistent)
    if storage_of(after).damaged_from:
        left = left_by_damage(left, after.persistent)
    return None if left == disk.durable else left


def monitored_step(
    node: NodeId,
    before: NodeState,
    event: AdapterEvent,
    after: NodeState,
    outputs: tuple[AdapterOutput, ...],
) -> MonitoredStep:
    """Return the step with these parts in the core's types, as the rules read it. A custom event,
    which the rules see as a standard event, is noted among the outputs."""
    seen: list[Output | Released] = [*filter(None, map(as_core_output, outputs))]
    seen += _termless_heartbeats(outputs, after)
    if disk_of(after) is not None:
        left = frozenset(filter(None, map(understood, leaving(outputs)))) if outputs else None
        seen.append(Released(left) if left else _NONE_RELEASED)
    # The rules on restarts then compare with this state instead of the durable one.
    if isinstance(event, Restart) and (kept := _left_by_fault(before, event, after)):
        seen.append(cast("Output", Acknowledged(kept)))
    if custom := as_custom(event):
        if custom.name == FORCE_ELECTION:
            seen.append(cast("Output", ForcedElection()))
        seen.append(cast("Output", event))
        if custom.name == TICK:
            seen.insert(0, cast("Output", Ticked()))
    return Step(
        node, before, observed_event(handled_event(event, outputs), before), after, tuple(seen)
    )
