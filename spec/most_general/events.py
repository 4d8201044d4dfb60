"""The timeouts and requests that can happen at the *most general server* (`server`).

That server may do anything that Raft's rules allow, and much of it on any event. A search would
then find each such step once for each event. So `is_enabled_by` assigns it to one.
"""

from collections.abc import Iterator

from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.events import (
    ApplyTurn,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    QuorumCheck,
    ReadRequest,
    Receive,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.types import NOOP, Entry, Leader
from spec.most_general.reads import read_events
from spec.most_general.scope import Scope
from spec.observation.events import UnknownMessage
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep


def possible_events(scope: Scope, server: MonitorState) -> Iterator[ServerEvent]:
    """The events that the environment may cause at a server in this state."""
    if scope.asynchronous_disks:
        yield WriteCompleted()
    yield HeartbeatTimeout()
    yield from map(ClientRequest, scope.commands)
    if isinstance(server.state.role, Leader):
        yield from map(ChangeRequest, scope.members)
    if server.state.current_term < scope.max_term:
        yield ElectionTimeout()
    if scope.restarts:
        yield Restart()
    if scope.snapshots:
        yield from map(Compact, range(server.state.log.snapshot_index + 1, scope.max_log + 1))
    yield from read_events(scope, server)


def is_enabled_by(step: ObservedStep, asks_non_leaders: bool) -> bool:
    """Whether a step belongs to its event. Each spontaneous step belongs to exactly one event.

    This only gives steps a name: whatever a server may do on a `ClientRequest`, or on an
    `ElectionTimeout` that keeps its term, it may also do on a `HeartbeatTimeout`.
    """
    before, after = step.before.state, step.after.state
    new = after.log.entry_at(before.log.last_index + 1)
    has_new_term = before.current_term != after.current_term
    match step.event:
        case ClientRequest(command):
            is_taken = step.leads and new is not None and new.payload == command
            return is_taken or (asks_non_leaders and not step.leads and before == after)
        case ElectionTimeout():
            return has_new_term
        case HeartbeatTimeout():
            is_request = step.leads and new is not None and new != Entry(new.term, NOOP)
            return not (is_request or step.advances_base)
        case ChangeRequest(members):
            return step.leads and new is not None and new.members == members
        case Compact(index):
            return step.advances_base and after.log.snapshot_index == index
        case ContactLost() | QuorumCheck() | TransferRequest() | TransferTimeout():
            return False
        case ReadRequest() | LeaseExpired() | ApplyTurn() | RequestTimeout():
            return False
        case Receive() | Restart() | WriteCompleted() | UnknownMessage():
            return True
