"""Checks the steps of single servers that a harness has recorded, by the rules of `spec`.

The *harness* is the Go program that runs a cluster of hashicorp/raft under random faults. It
observes a server whenever the library calls it. All that the server does for one request is one
step, and so is any other change between two observations. Its term, vote and log are those on its
disk, so a reply that precedes its write breaks a rule on replies.

A request leaves on a thread of its own, some time after it was made. So a request for a vote obeys
the rules if any earlier state of its sender allows it. A leader's requests may name entries that
its observed log has discarded, and are left to the checks of the wire and of the harness.

Each step is translated into the reference's states and events. `observe` adds the evidence, the
history that the rules need, such as the votes received.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple, get_args

import msgspec

from model_check.stepped.describe import describe_message
from raft_ref.events import ContactLost, ElectionTimeout, Event, HeartbeatTimeout, Receive, Send
from raft_ref.messages import Message
from raft_ref.types import Entry, Log, Members, NodeState, PersistentState, RoleName, role_name
from spec.describe import position_text
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import profile_named
from spec.observation.evidence import NO_EVIDENCE
from spec.observation.extensions.disk import ReportedState
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, observe
from spec.rule_forms import Mismatch

_CHECKER = RuleChecker(
    profile=profile_named("hashicorp+refuses-in-the-proposed-term"),
    features=frozenset({"pre_vote", "sticky", "single_server_changes"}),
    # The harness checks these: a candidate stores its vote after its term, and a snapshot's
    # contents show what was applied.
    ignored=frozenset({"VOTE-SELF", "SNAPSHOT-APPLIED"}),
)
_REQUIRING_ANSWERS = "REJOIN", "VOTE-STRANGER"
"""The rules that a step breaks by sending no reply."""
_NO_MEMBERS = Members(frozenset())
_DECODERS = {kind.__name__: msgspec.json.Decoder(kind) for kind in get_args(Message)}
_SHOWN_STEPS = 6


class _NotedState(NamedTuple):
    """A server's state without its log, as the harness writes it."""

    term: int
    vote: int
    """Negative for none."""
    role: RoleName
    commit_index: int
    has_leader: bool


class _NotedLog(NamedTuple):
    """A server's log, written as the difference from its last step."""

    snapshot_index: int
    snapshot_term: int
    snapshot_members: Members | None
    kept: int
    """The number of entries that are as in the server's last step."""
    added: tuple[Entry, ...]


class _NotedServerStep(msgspec.Struct):
    """A step as the harness writes it. It has only the parts that are new."""

    line: int
    server: int
    event: Literal["start", "timeout", "send", "failed_write", "other"] = "other"
    """With ``failed_write``, the log shows the effect of a write that has returned an error."""
    received: tuple[str, msgspec.Raw] | None = None
    sent: tuple[str, msgspec.Raw] | None = None
    state: _NotedState | None = None
    log: _NotedLog | None = None
    members: Members | None = None
    """The members that the server reports."""
    skips_pre_vote: bool = False


class BrokenStep(NamedTuple):
    """A step that breaks a rule."""

    rule: str
    key: str
    """The broken part of the rule, and the kind of the message that has arrived, if any."""
    server: int
    mismatch: Mismatch
    steps: Sequence[tuple[int, str]]
    """The server's last steps up to this one, each with its line of the wire."""


class _ObservedLife:
    """Checks the steps of one server, from a start to its next crash."""

    def __init__(self, start: _NotedServerStep) -> None:
        self._skips_pre_vote = start.skips_pre_vote
        evidence = NO_EVIDENCE.recording(_CHECKER.evidence)
        state = _state_after(NodeState(), start)
        self._now = MonitorState(start.server, _NO_MEMBERS, state, evidence)
        self._has_leader = False
        self._unfinished_request: Receive | None = None
        self.steps: list[tuple[int, ObservedStep]] = []

    def take(self, noted: _NotedServerStep) -> list[tuple[str, Mismatch]]:
        """Follow a step, and return the rules that it breaks."""
        if noted.event == "failed_write":
            self._now = replace(self._now, state=_state_after(self._now.state, noted))
            return []
        # HeartbeatTimeout stands in for any step without a message or an election timeout.
        event: Event = ElectionTimeout() if noted.event == "timeout" else HeartbeatTimeout()
        if noted.received:
            event = Receive(_message(*noted.received))
        outputs = (Send(_message(*noted.sent)),) if noted.sent else ()
        before = self._now
        state = _state_after(self._now.state, noted)
        if noted.event == "timeout" and self._skips_pre_vote:
            before = replace(before, state=_reported(before.state, skips_pre_vote=True))
        if noted.members:
            state = _reported(state, members=noted.members)
        step = observe(before, event, state, outputs)
        broken = _broken_rules(step)
        if not outputs:  # a crash, a store error or another thread has cut the step short
            broken = [breach for breach in broken if breach[0] not in _REQUIRING_ANSWERS]
        elif broken and noted.event == "send":
            # The request may have been made in an earlier state, and have left only now.
            earlier = (taken.before for _, taken in reversed(self.steps))
            if any(not _broken_rules(observe(old, event, old.state, outputs)) for old in earlier):
                broken = []
        self.steps.append((noted.line, step))
        # A step that only reports the members is checked, but leaves the tracked state as it is.
        if not noted.members:
            self._now = step.after
        self._has_leader = noted.state.has_leader if noted.state else self._has_leader
        self._follow_contact(step)
        return broken

    def _follow_contact(self, step: ObservedStep) -> None:
        """Tell the rules whether the server is in contact with a leader after ``step``."""
        # A heartbeat's thread stores a new term before it names the leader. That takes two steps,
        # and the contact begins with the second.
        if self._has_leader and self._unfinished_request:
            self._now = observe(self._now, self._unfinished_request, self._now.state, ()).after
            self._unfinished_request = None
        # The rules learn only from a ContactLost event that the server has given up on its leader.
        if self._now.evidence.in_contact and not self._has_leader:
            self._now = observe(self._now, ContactLost(), self._now.state, ()).after
            if isinstance(step.event, Receive) and not step.keeps_term and not step.outputs:
                self._unfinished_request = step.event


def broken_steps(notes: Iterable[str]) -> Iterator[BrokenStep]:
    """Yield the first step of a run that breaks each part of a rule."""
    lives: dict[int, _ObservedLife] = {}
    seen = set[tuple[str, str]]()
    for noted in map(msgspec.json.Decoder(_NotedServerStep).decode, notes):
        if noted.event == "start":
            lives[noted.server] = _ObservedLife(noted)
            continue
        life = lives[noted.server]
        for rule, mismatch in life.take(noted):
            key = f"{mismatch.key}/{noted.received[0]}" if noted.received else mismatch.key
            if (rule, key) not in seen:
                seen.add((rule, key))
                steps = [(line, _describe(step)) for line, step in life.steps[-_SHOWN_STEPS:]]
                yield BrokenStep(rule, key, noted.server, mismatch, steps)


def _message(kind: str, fields: msgspec.Raw) -> Message:
    message: Message = _DECODERS[kind].decode(fields)
    return message


def _state_after(before: NodeState, noted: _NotedServerStep) -> NodeState:
    if (state := noted.state) is None:
        return before
    log = before.log
    if change := noted.log:
        snapshot = change.snapshot_index, change.snapshot_term, change.snapshot_members
        log = Log(log.entries[: change.kept] + change.added, *snapshot)
    persistent = PersistentState(state.term, None if state.vote < 0 else state.vote, log)
    return NodeState(persistent, BARE_ROLES[state.role], state.commit_index)


def _reported(
    state: NodeState, members: Members | None = None, *, skips_pre_vote: bool = False
) -> ReportedState:
    fields = state.persistent, state.role, state.commit_index
    return ReportedState(*fields, members=members, skips_pre_vote=skips_pre_vote)


def _broken_rules(step: ObservedStep) -> list[tuple[str, Mismatch]]:
    verdicts = _CHECKER.verdicts(step)
    return [(rule.id, verdict) for rule, verdict in verdicts if isinstance(verdict, Mismatch)]


def _describe(step: ObservedStep) -> str:
    """Return a step in words: what arrives, what changes, and what leaves."""
    before, after = _facts(step.before.state), _facts(step.after.state)
    parts = [fact for fact in after if fact and fact not in before]
    if isinstance(step.event, Receive):
        message = step.event.message
        parts.insert(0, f"gets {describe_message(message)} from server {message.source}")
    parts += (
        f"sends {describe_message(output.message)}"
        for output in step.outputs
        if type(output) is Send
    )
    unchanged = (
        "reports its members"
        if type(step.after.state) is ReportedState
        else "gains or loses its leader"
    )
    return f"server {step.after.id} {', '.join(parts) or unchanged}"


def _facts(state: NodeState) -> tuple[str, ...]:
    """Return phrases that describe ``state``. A step is described by the phrases that change."""
    log = state.log
    vote = state.voted_for
    return (
        f"is {role_name(state.role).replace('_', '-')} in term {state.current_term}",
        "" if vote is None else f"votes for server {vote} in term {state.current_term}",
        f"has a snapshot up to index {log.snapshot_index}",
        f"has a log up to {position_text(log.last_term, log.last_index)}",
        f"commits index {state.commit_index}",
    )
