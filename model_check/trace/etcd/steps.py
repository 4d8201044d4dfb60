"""Groups the events that etcd's Raft logs into steps, for the trace checker to test.

A *step* is one cause, such as a message that arrives, with the server's new state and all that it
sends. etcd logs each of these parts as a line of its own. The line ``Ready`` says that it hands its
writes and messages to the application. `reader` says what the other lines show.

etcd does not log where a step begins, so `StepAssembler.add` infers it. A ``Receive...``,
``BecomeCandidate``, ``Replicate`` or ``ChangeConf`` begins one, as does a heartbeat that no message
caused. Other lines join the open step, until ``Ready`` closes it. The state after a step comes from
the next ``Receive...``, which shows the state before its own message, or else from the step's last
reliable line.

A restart discards the steps since the last ``Ready``, which never reached the disk. So `take_steps`
releases steps only once they are durable.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace

from msgspec import UNSET

from model_check.trace.etcd.applying import AppliedConfigurations
from model_check.trace.etcd.changes import CHANGE_IN_BATCH
from model_check.trace.etcd.configurations import NO_MEMBERS
from model_check.trace.etcd.crashes import LostWrites
from model_check.trace.etcd.lines import (
    ROLES,
    STARTING,
    EtcdEvent,
    members_in,
    message_of,
    numbers_of,
    vote_in,
)
from model_check.trace.steps import (
    NOTHING_OBSERVED,
    Cause,
    LogBase,
    LogChange,
    MessageArrival,
    MessageSent,
    ObservedFields,
    Place,
    Start,
    TraceError,
    TraceStep,
    UnmodelledEvent,
)
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Index,
    NodeId,
    Restart,
    Term,
)
from raft_ref.types import Members


@dataclass(slots=True)
class _EtcdStepDraft:
    """A step to which more lines may belong."""

    place: Place
    cause: Cause
    lines: list[tuple[Place, EtcdEvent]] = field(default_factory=list)
    next: EtcdEvent | None = None
    """The event that begins the next step, if it shows the state before that."""


_PRE_CANDIDATE = "StatePreCandidate"
_UNRELIABLE = ("InitState", "Ready", "Replicate")
"""The events whose lines may show another state than the one after their step."""


@dataclass(slots=True)
class StepAssembler:
    """Groups the lines of one server into steps."""

    server: NodeId
    applied: AppliedConfigurations
    term_at: Callable[[str, Index], Term]
    """Gives the term of a snapshot's last entry, by server and index."""
    lost: LostWrites
    steps: list[_EtcdStepDraft] = field(default_factory=list)
    """The steps that have not been taken out yet."""
    is_open: bool = False
    """Whether more lines may belong to the last step."""
    is_starting: bool = False
    durable: int = 0
    """The number of `steps` that were durable at the last ``Ready``."""
    uses_pre_vote: bool = False
    last: EtcdEvent | None = None
    """The event in the server's last line."""

    def add(self, place: Place, event: EtcdEvent) -> None:
        """Add the next line of the server."""
        if event.name == "InitState":
            self._start(place)
        elif self.is_starting and self._ends_start(event):
            self.is_starting = False
            self._continue(place, event)
        elif not self.is_starting:
            self._continue(place, event)
        if self.steps:
            self._require_same_role(place, event)
            self.steps[-1].lines.append((place, event))
        self.last = event
        if event.name == "Ready" and not self.is_starting:
            self.is_open = False
            self.durable = len(self.steps)

    def _require_same_role(self, place: Place, event: EtcdEvent) -> None:
        """After a change of role, a server keeps the new role to the end of the step."""
        names = [each.name for _, each in self.steps[-1].lines] + [event.name]
        become = next((name for name in reversed(names) if name.startswith("Become")), None)
        is_reliable = event.name.startswith(("Become", "Send", "Commit"))
        if become is not None and is_reliable and event.role != become.replace("Become", "State"):
            raise TraceError(f"the role is {event.role}, after {become}", place)

    def _ends_start(self, event: EtcdEvent) -> bool:
        """Whether ``event`` is no longer part of the server's start-up. Once the hard state is
        read, a ``BecomeFollower`` may come from the refusal of a pre-vote that was sent before the
        crash."""
        if event.name not in STARTING or event.role == _PRE_CANDIDATE:
            return True
        is_read = any(each.name == "BecomeFollower" for _, each in self.steps[-1].lines)
        return is_read and self._is_refused_pre_vote(event)

    def _start(self, place: Place) -> None:
        if self.steps:
            del self.steps[self.durable :]
            self._begin(place, Restart())
        else:
            self._begin(place, Start())
        self.is_starting = True
        self.durable = len(self.steps)

    def _continue(self, place: Place, event: EtcdEvent) -> None:
        """Begin a new step, unless the line belongs to the last step."""
        # etcd logs no event for becoming a pre-candidate; only the role in the next line shows it.
        if event.role == _PRE_CANDIDATE and (self.last is None or self.last.role != event.role):
            self.uses_pre_vote = True
            if event.name == "Ready":  # any other line begins a step of its own
                self._begin(place, ElectionTimeout())
        if event.name.startswith("Receive"):
            if self.steps:
                self.steps[-1].next = event
            self._begin(place, MessageArrival(message_of(place, event), _digest(event)))
        elif event.name == "BecomeCandidate" or self._is_refused_pre_vote(event):
            self._begin(place, ElectionTimeout())
        elif event.name == "ChangeConf":
            self._begin(place, ChangeRequest(self.applied.configurations.appended(event).members))
        elif event.name == CHANGE_IN_BATCH:
            self._begin(place, UnmodelledEvent("a membership change proposed with other entries"))
        elif event.name == "Replicate" and not self._continues("BecomeLeader"):
            self._begin(place, ClientRequest(""))
        elif self._is_spontaneous(event) or not (self.is_open or event.name in _UNRELIABLE):
            self._begin(place, HeartbeatTimeout())

    def _is_refused_pre_vote(self, event: EtcdEvent) -> bool:
        """Whether the server enters a term that no line has brought, having sent pre-votes."""
        last = self.last
        if event.name != "BecomeFollower" or not self.uses_pre_vote or last is None:
            return False
        brought = last.msg.term if last.msg and last.name.startswith("Receive") else 0
        return last.state.term < event.state.term and event.state.term != brought

    def _is_spontaneous(self, event: EtcdEvent) -> bool:
        """Whether an event is caused by a timer or the application, in an open step.

        Applying a configuration is a step of its own, unless a snapshot brings it, which also
        raises the commit index.
        """
        last = self.last
        if event.name == "ApplyConfChange":
            return not (self.is_open and last and last.state.commit < event.state.commit)
        if self._continues("ApplyConfChange"):
            return event.name != "Ready" and isinstance(self.steps[-1].cause, HeartbeatTimeout)
        if event.msg is not None and event.msg.type == "MsgHeartbeat":
            return not self.is_open or not isinstance(self.steps[-1].cause, HeartbeatTimeout)
        return event.name == "BecomeFollower" and not self._continues("Receive")

    def _continues(self, beginning: str) -> bool:
        """Whether the last step is open, and the last event's name starts with ``beginning``."""
        return self.is_open and self.last is not None and self.last.name.startswith(beginning)

    def _begin(self, place: Place, cause: Cause) -> None:
        if not self.steps and not isinstance(cause, Start):
            raise TraceError(f"server {self.server} has an event before its InitState", place)
        self.steps.append(_EtcdStepDraft(place, cause))
        self.is_open = True

    def take_steps(self, *, at_end: bool = False) -> Iterator[TraceStep]:
        """Remove and yield the steps that no later line can change; all steps if ``at_end``."""
        # The last durable step stays, since the next line may still supply its state.
        count = len(self.steps) if at_end else max(self.durable - 1, 0)
        taken, self.steps[:count] = self.steps[:count], []
        self.durable -= count
        for draft in taken:
            if isinstance(draft.cause, Start):
                yield from self._starting(draft)
            else:
                yield self.applied.completed(self._trace_step(draft), draft.lines)

    def _starting(self, draft: _EtcdStepDraft) -> Iterator[TraceStep]:
        """Yield a server's start, and a step for its state before the next event, if that is
        shown."""
        *_, (place, event) = (each for each in draft.lines if each[1].name != "Ready")
        members = members_in(place, event) or Members(numbers_of(place, event.change.newconf))
        state = replace(_state_in(event), last_log_index=UNSET)
        entries = self.applied.configurations.bootstrapped.get(event.nid, [])
        self.applied.first = members
        self.applied.index = event.state.commit
        # If the log holds just the configuration entries of a new cluster, it is known. Otherwise a
        # base stands for all its entries.
        if len(entries) == event.log > 0:
            log = LogChange(1, tuple(each.entry for each in entries))
            state = replace(state, base=LogBase(0, 0, NO_MEMBERS), log=log)
        else:
            term = self.term_at(event.nid, event.log) if event.log else 0
            term = min(term, event.state.term or term)  # it may be that of another server's entry
            state = replace(state, base=LogBase(event.log, term, members))
        yield TraceStep(draft.place, self.server, draft.cause, state)
        if draft.next is not None:
            yield TraceStep(place, self.server, HeartbeatTimeout(), _state_in(draft.next))

    def _trace_step(self, draft: _EtcdStepDraft) -> TraceStep:
        sent = [
            MessageSent(place, message_of(place, event), _digest(event))
            for place, event in draft.lines
            if event.name.startswith("Send") and place not in self.lost.unsent
        ]
        state = _state_after(draft)
        if isinstance(draft.cause, ChangeRequest):
            appended = self.applied.configurations.appended(draft.lines[0][1])
            state = replace(state, log=LogChange(appended.index, (appended.entry,)))
        return TraceStep(
            draft.place,
            self.server,
            draft.cause,
            state,
            tuple(sent),
            stored=state if draft.place in self.lost.torn else NOTHING_OBSERVED,
            intermediate=tuple(_states_within(draft)),
            written_until=self.lost.torn.get(draft.place),
            last_line=draft.lines[-1][0],
        )


def _digest(event: EtcdEvent) -> str:
    """Tells apart messages that differ only in fields that Figure 2 does not have."""
    return repr(event.msg)


def _state_after(draft: _EtcdStepDraft) -> ObservedFields:
    """The state that the next step shows before its event, or else the last reliable state."""
    if draft.next is not None:
        return _state_in(draft.next)
    state = ObservedFields()
    for _, event in draft.lines:
        if event.name == "Replicate":
            state = replace(state, last_log_index=UNSET)
        elif event.name not in _UNRELIABLE or event.name == "InitState":
            # The hard state is read after InitState.
            is_restart = isinstance(draft.cause, Restart)
            is_settled = is_restart or event.name in ("BecomeCandidate", "BecomeLeader")
            vote = vote_in(event) if is_settled else state.voted_for
            state = replace(_state_in(event), voted_for=vote)
    return state


def _states_within(draft: _EtcdStepDraft) -> Iterator[ObservedFields]:
    """The states in the reliable lines of a step; without the role if that changes in it."""
    if isinstance(draft.cause, Restart):  # it has one state, whose commit index may have fallen
        return
    has_become = any(event.name.startswith("Become") for _, event in draft.lines)
    for _, event in draft.lines:
        if event.name.startswith(("Become", "Send", "Commit")):
            state = replace(_state_in(event), last_log_index=UNSET)
            yield replace(state, role=UNSET) if has_become else state


def _state_in(event: EtcdEvent) -> ObservedFields:
    return ObservedFields(
        current_term=event.state.term,
        voted_for=vote_in(event),
        role=ROLES.get(event.role, UNSET),
        commit_index=event.state.commit,
        last_log_index=event.log,
    )
