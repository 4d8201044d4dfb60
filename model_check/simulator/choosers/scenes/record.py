"""The facts of one run by which the goals of scenes are decided, and on which their scripts act.

All facts come from the observed steps. None comes from what a script has meant to do.
"""

from collections import defaultdict
from typing import Any, NamedTuple

from model_check.simulator.goals import content, holds
from model_check.simulator.run import Run, SentMessage
from raft_ref import (
    AppendEntries,
    Candidate,
    ClientRequest,
    ElectionTimeout,
    Index,
    Leader,
    Log,
    NodeId,
    NodeState,
    PreVote,
    Receive,
    RequestVote,
    Restart,
    Term,
)
from raft_ref.types import Command
from spec.monitor.run import MonitoredStep
from spec.observation.answers import ClientAnswer
from spec.observation.key_value import KeyWrite, ReadValue


def leads(state: NodeState) -> bool:
    """Whether a server believes that it leads."""
    return isinstance(state.role, Leader)


def entries_in(sent: SentMessage[Any]) -> int:
    """The number of entries that a message is known to carry."""
    message = content(sent)
    return len(message.entries) if isinstance(message, AppendEntries) else 0


class Asking(NamedTuple):
    """A request for a vote, with the position at which it has arrived."""

    candidate: NodeId
    term: Term
    position: int


class SceneRecord:
    """The record of a run that has just begun. Pass each step to `add`."""

    def __init__(self, run: Run[Any]) -> None:
        self.run = run
        self._steps: dict[int, MonitoredStep] = {}
        """The steps, by the position of their move."""
        self.committed: Index = max(state.commit_index for state in run.states)
        """The highest commit index that any server has had."""
        self.committer = run.states[0]
        """The state in which a server first had that index."""
        self.commits = 0
        """The number of steps that have raised `committed`."""
        self.led: dict[NodeId, Term] = {}
        """The last term in which each server has led."""
        self.takers: dict[Command, NodeId] = {}
        """The server to which each command was given."""
        self.last_committed: dict[NodeId, Index] = {}
        """For each server, the index of the last committed command that was given to it."""
        self.indexes: dict[Command, Index] = {}
        """The index at which a leader has last appended each command."""
        self.shown_write: Index = 0
        """The index of the last acknowledged write that a read must show."""
        self._keys: dict[Command, str] = {}
        self._read_key: str | None = None
        self._asked: dict[NodeId, list[Asking]] = defaultdict(list)
        """The requests for its vote that each server has got."""
        self._skips_terms = False
        """Whether a candidate has skipped a term, as if each server had its own terms."""
        self.restarts: dict[NodeId, tuple[int, Term]] = {}
        """The position of each server's last restart, and its term before that."""
        self.blackouts = 0
        """How often all servers have restarted after a commit, without a message in between."""
        self._restarted: set[NodeId] = set()
        self._commits_at_blackout = 0
        self.longest_lag = 0
        """The most committed entries that a server has lacked."""
        self.behind: dict[NodeId, Index] = {}
        """The servers that have lacked two committed entries, each with the last such index."""
        self.installed: dict[NodeId, Index] = {}
        """The index of the last snapshot that each server has got from a leader."""
        self.passed_on: dict[NodeId, tuple[Index, Term]] = {}
        """For each server, the last entry that it has got from a leader of a later term than the
        entry's, and that a majority then had."""
        self.sent_entries = 0

    @property
    def position(self) -> int:
        """The position of the last move."""
        return len(self.run.moves) - 1

    @property
    def arrived(self) -> SentMessage[Any] | None:
        """The message that the last move has delivered, if any."""
        return self.run.moves[-1].sent_message

    @property
    def acknowledged(self) -> Index:
        """The index up to which a new read must reflect the log. Without keys, a read's own index
        is checked, and any commit counts."""
        return self.shown_write if self._keys else self.committed

    @property
    def is_last_read_back(self) -> bool:
        """Whether the last command `is_read_back`."""
        return self.is_read_back(next(reversed(self.takers), ""))

    def is_read_back(self, command: Command) -> bool:
        """Whether a read would show if it missed ``command``: a write may go to another key."""
        return self._keys.get(command, self._read_key) == self._read_key

    def sender(self, sent: SentMessage[Any]) -> NodeState:
        """The state in which a message was sent."""
        return self._steps[sent.origin].after

    def holders(self, log: Log, index: Index) -> list[NodeId]:
        """The servers that have the entry of ``log`` at ``index``."""
        states = zip(self.run.nodes, self.run.states, strict=True)
        return [node for node, state in states if holds(state.log, log, index)]

    def asks_for_vote(self, sent: SentMessage[Any], *, or_pre_vote: bool = False) -> bool:
        """Whether a message asks for a vote. One of an unknown kind is judged by its sender."""
        if isinstance(sent.arrival, Receive):
            kinds = (RequestVote, PreVote) if or_pre_vote else RequestVote
            return isinstance(sent.arrival.message, kinds)
        step = self._steps[sent.origin]
        has_timed_out = isinstance(step.event, ElectionTimeout) and not leads(step.after)
        return isinstance(step.after.role, Candidate) or (or_pre_vote and has_timed_out)

    def rivals_of(self, sent: SentMessage[Any]) -> list[Asking]:
        """The requests of other candidates of its term that the receiver of a request for its vote
        has got. If no two servers ever share a term, all other candidates count."""
        term = self.sender(sent).current_term
        asked = self._asked[sent.link[1]] if self.asks_for_vote(sent) else []
        others = (asking for asking in asked if asking.candidate != sent.link[0])
        return [asking for asking in others if asking.term == term or self._skips_terms]

    def add(self, step: MonitoredStep) -> None:
        """Record the step that the run has just taken."""
        self._steps[self.position] = step
        self.sent_entries += sum(map(entries_in, self.run.sent))
        self._add_log(step)
        self._add_commit(step)
        self._add_clients(step)
        if isinstance(step.event, Restart):
            self._add_restart(step)
        elif sent := self.arrived:
            self._restarted.clear()
            if self.asks_for_vote(sent):
                term = self.sender(sent).current_term
                self._asked[step.node].append(Asking(sent.link[0], term, self.position))
        elif isinstance(step.event, ElectionTimeout):
            self._skips_terms |= step.after.current_term > step.before.current_term + 1

    def _add_log(self, step: MonitoredStep) -> None:
        before, after = step.before.log, step.after.log
        if leads(step.after):
            self.led[step.node] = step.after.current_term
            first = max(before.last_index, after.snapshot_index)
            for index, entry in enumerate(after.between(first, after.last_index), first + 1):
                if isinstance(entry.payload, str):
                    self.indexes[entry.payload] = index
        elif after.snapshot_index > before.last_index:
            self.installed[step.node] = after.snapshot_index
        elif after.last_index > before.last_index and after.last_term < step.after.current_term:
            holders = self.holders(after, after.last_index)
            if 2 * len(holders) > len(self.run.nodes):
                self.passed_on |= dict.fromkeys(holders, (after.last_index, after.last_term))

    def _add_commit(self, step: MonitoredStep) -> None:
        before, after = step.before.log, step.after.log
        if step.after.commit_index > self.committed:
            # The server may have compacted these entries in the same step.
            for index in range(self.committed + 1, step.after.commit_index + 1):
                entry = after.entry_at(index) or before.entry_at(index)
                if entry and isinstance(entry.payload, str) and entry.payload in self.takers:
                    self.last_committed[self.takers[entry.payload]] = index
            self.committed = step.after.commit_index
            self.committer = step.after
            self.commits += 1
            for node, state in zip(self.run.nodes, self.run.states, strict=True):
                lag = self.committed - state.log.last_index
                self.longest_lag = max(self.longest_lag, lag)
                if lag >= 2:
                    self.behind[node] = self.committed

    def _add_clients(self, step: MonitoredStep) -> None:
        command = step.event.command if isinstance(step.event, ClientRequest) else None
        if command:
            self.takers[command] = step.node
        for output in step.outputs:
            match output:
                case KeyWrite(key=key) if command:
                    self._keys[command] = key
                    self._read_key = self._read_key or key  # a guess, until a read names its key
                case ReadValue(key=key):
                    self._read_key = key
                case ClientAnswer(outcome="committed") if output.command:
                    self._add_acknowledgement(output.command)

    def _add_acknowledgement(self, command: Command) -> None:
        if self.is_read_back(command):
            self.shown_write = max(self.shown_write, self.indexes.get(command, 0))

    def _add_restart(self, step: MonitoredStep) -> None:
        self.restarts[step.node] = self.position, step.before.current_term
        self._restarted.add(step.node)
        is_blackout = len(self._restarted) == len(self.run.nodes)
        if is_blackout and self.commits > self._commits_at_blackout:
            self.blackouts += 1
            self._commits_at_blackout = self.commits
