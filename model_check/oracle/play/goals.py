"""Playing a run of the core by what it achieves, rather than by its messages and indexes.

A run that exposes a known bug depends on a sequence of goals: this follower holds all that its
leader has, the leader has committed that and compacted it, then it is asked for a vote. One no-op
entry more, and the same messages achieve something else. So the core takes the run alongside, and
after each delivery that brings a server forward there, the two servers of the implementation
exchange messages until theirs is as far.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.kernel.actions import Deliver, Occur
from model_check.oracle.adapter.schedule import ForeignAction
from model_check.oracle.play.catch_up import deliveries
from model_check.oracle.play.live_run import LiveRun
from model_check.oracle.play.similarity import shifted
from model_check.oracle.play.translation import Translation
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftAction, RaftNode
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Compact,
    HeartbeatTimeout,
    Index,
    InstallSnapshot,
    Leader,
    MalformedEvent,
    Message,
    NodeId,
    NodeState,
    Receive,
    Term,
)
from spec.extensions.disk.evidence import last_common_index

MOST_TURNS = 8
"""How often the two servers answer each other at most, since a goal may be out of reach."""


class Steering:
    """As `Translation`, for servers with the features of ``bounds``."""

    def __init__(self, run: LiveRun, translation: Translation, bounds: Bounds) -> None:
        self._run, self._translation = run, translation
        # Known runs neither wait for pre-votes nor end a contact before an election.
        plain = replace(
            bounds, noop=False, pre_vote=False, sticky=False, reads="none", follower_reads=False
        )
        self._core = RaftNode(plain)
        self._states = {node: self._core.initial(node) for node in range(1, bounds.servers + 1)}
        self._first_index = run.servers.initial(1).log.last_index
        self._indexes: dict[tuple[Index, Term], Index] = {}
        """For the entries of the core: the index of the same entry in the implementation."""

    def actions_for(self, action: RaftAction) -> Iterator[ForeignAction]:
        """The actions that achieve what ``action`` does. Take each before asking for the next."""
        if isinstance(action, Occur):
            node, event = action.node, action.event
            before, after = self._step(node, action)
            if isinstance(event, Compact):
                action = Occur(node, Compact(self._index(before, event.index) - self._first_index))
            yield from self._translation.actions_for(action)
            if isinstance(after.role, Leader) and after.log.last_index > before.log.last_index:
                last = self._run.nodes[node - 1].log.last_index
                self._indexes[after.log.last_index, after.log.last_term] = last
        elif isinstance(action, Deliver):
            message = action.message
            before, after = self._step(message.destination, action)
            start = len(self._run.moments)
            yield from self._translation.actions_for(Deliver(self._renumbered(message)))
            if (before.log, before.commit_index) != (after.log, after.commit_index):
                yield from self._until_as_far(message, after, start)
        else:
            yield from self._translation.actions_for(action)

    def _step(self, node: NodeId, action: RaftAction) -> tuple[NodeState, NodeState]:
        """The state of the core's server before and after ``action``."""
        before = self._states[node]
        event = action.event if isinstance(action, Occur) else Receive(action.message)
        try:
            self._states[node] = self._core.step(node, before, event).state
        except MalformedEvent:  # a message of a mutant
            return before, before
        return before, self._states[node]

    def _index(self, state: NodeState, index: Index) -> Index:
        """The implementation's index for an entry of the core's server in ``state``."""
        known = self._indexes.get((index, state.log.term_at(index) or 0))
        return index + self._first_index if known is None else known

    def _renumbered(self, message: Message) -> Message:
        """``message`` with the implementation's index, so that the right one is most similar."""
        match message:
            case AppendEntries(source=leader):
                index = message.prev_log_index + len(message.entries)
            case (
                AppendEntriesReply(destination=leader, match_index=index)
                | InstallSnapshot(source=leader, last_included_index=index)
            ):
                pass
            case _:
                return message
        own = self._index(self._states[leader], index)
        return shifted(message, own - index - self._first_index)

    def _until_as_far(
        self, message: Message, goal: NodeState, start: int
    ) -> Iterator[ForeignAction]:
        """Messages between the two ends of ``message``, until its receiver holds and has committed
        what it does in ``goal``. ``start`` actions came before its delivery."""
        run, node = self._run, message.destination
        ends = node, message.source
        leader, follower = ends if isinstance(goal.role, Leader) else ends[::-1]
        held = self._index(goal, min(goal.log.last_index, _named_index(message)))
        committed = self._index(goal, goal.commit_index) if goal.commit_index else 0

        def is_over() -> bool:
            own, leading = run.nodes[node - 1], run.nodes[leader - 1]
            if not isinstance(leading.role, Leader) or own.current_term > leading.current_term:
                return True
            return last_common_index(own.log, leading.log) >= held and own.commit_index >= committed

        for turn in range(2 * MOST_TURNS):
            source, to = (leader, follower) if turn % 2 else (follower, leader)
            if is_over():
                return
            yield from run.writes(source)
            sent = [each for each in run.sent_since(start) if each.source == source]
            if source == leader and not any(each.destination == to for each in sent):
                yield Occur(leader, HeartbeatTimeout())
                yield from run.writes(leader)
                sent = [each for each in run.sent_since(start) if each.source == source]
            start = len(run.moments)
            for action in deliveries(run, sent, source, to):
                if not is_over():
                    yield action


def _named_index(message: Message) -> Index:
    """The last index that a message of a leader carries; 0 for other messages."""
    if isinstance(message, AppendEntries):
        return message.prev_log_index + len(message.entries)
    return message.last_included_index if isinstance(message, InstallSnapshot) else 0
