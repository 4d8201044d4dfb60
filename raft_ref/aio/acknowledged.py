"""The part of a server's term, vote and log that a crash must leave.

Figure 2 asks for a write before a response, not after every change. So a crash may undo a change on
which no message and no commit depends. The conditions are those of an asynchronous disk
(``spec/extensions/disk``), except that every message depends on its term.

A crash interrupts a write only if the server has already sent a message that depends on this write.
"""

from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from raft_ref.adapter import Json
from raft_ref.aio.messages import (
    APPEND,
    APPEND_REPLY,
    PRE_VOTE,
    PRE_VOTE_REPLY,
    VOTE,
    VOTE_REPLY,
    Message,
)
from raft_ref.aio.states import Log, Snapshot


class _HeldLog(NamedTuple):
    """A log that was in memory. A crash may leave any prefix of ``least`` or more entries."""

    entries: Log
    least: int


class AcknowledgedState:
    """Follows the steps of one start of the server ``node``, whose ``first`` state is durable."""

    def __init__(self, node: int, servers: int, first: Snapshot) -> None:
        self._node, self._majority, self._state = node, servers // 2 + 1, first
        self._votes = [(first.current_term, first.voted_for)]
        """The terms, each with a vote, that a crash may leave; the oldest first."""
        self._logs = [_HeldLog(first.log, len(first.log))]
        self._match_index: dict[tuple[int, int], int] = {}
        """The highest index that each peer has acknowledged, by the term and the peer."""

    def receive(self, message: Message) -> None:
        """Note a message that arrives."""
        if message.kind == APPEND_REPLY and message.agrees:
            key = message.fields["term"], message.peer
            self._match_index[key] = max(
                self._match_index.get(key, 0), message.fields["match_index"]
            )

    def observe(self, state: Snapshot, messages: list[Message]) -> None:
        """Note a step that leads to ``state`` and sends ``messages``."""
        before, self._state = self._state, state
        if state.current_term != before.current_term:
            self._votes.append((state.current_term, None))  # a term may be stored before its vote
        if self._votes[-1] != state[:2]:
            self._votes.append(state[:2])
        if state.log is not before.log:
            self._hold(state.log)
        for message in messages:
            self._send(message)
        leads = "leader" in (before.role, state.role) and before.current_term == state.current_term
        is_alone = self._majority == 1
        if (leads or is_alone) and state.commit_index > before.commit_index:
            self._commit(state.commit_index)

    def nearest(self, recovered: Snapshot) -> Json | None:
        """Return the state that the crash may leave and that is most like ``recovered``. Return
        None if that is the state before the crash."""
        term, vote, log = recovered.persistent
        if (term, vote) not in self._votes:
            later = (each for each in self._votes if each[0] >= term)
            term, vote = next(later, self._state[:2])
        if not any(len(log) >= least and held[: len(log)] == log for held, least in self._logs):
            log = self._state.log
        if log and log[-1]["term"] > term:  # a write of entries must include their term
            term, vote = self._state[:2]
        if (term, vote, log) == self._state.persistent:
            return None
        return {"current_term": term, "voted_for": vote, "log": log}

    def _hold(self, log: Log) -> None:
        last, least = self._logs[-1]
        if log[: len(last)] == last:
            self._logs[-1] = _HeldLog(log, least)
            return
        pairs = zip(last, log, strict=False)
        common = sum(1 for _ in takewhile(lambda pair: pair[0] == pair[1], pairs))
        self._logs.append(_HeldLog(log, min(least, common)))

    def _send(self, message: Message) -> None:
        state, kind = self._state, message.kind
        term = message.fields.get("term", 0)
        if kind == PRE_VOTE or (kind == PRE_VOTE_REPLY and message.fields["vote_granted"]):
            return  # its term is only proposed
        term = min(term, state.current_term)
        self._votes = [each for each in self._votes if each[0] >= term]
        if kind in (VOTE, APPEND):
            self._keep_vote(term, self._node)
        elif kind == VOTE_REPLY and message.agrees:
            self._keep_vote(term, message.peer)
        elif kind == APPEND_REPLY and message.agrees:
            # If the reply is late, a later leader may have replaced some of its entries.
            index = message.fields["match_index"]
            while (state.term_at(index) or 0) > term:
                index -= 1
            self._keep_entries(index)

    def _keep_vote(self, term: int, candidate: int) -> None:
        """Rule out the states before a vote. The rules of votes judge any later change."""
        if (term, candidate) in self._votes:
            del self._votes[: self._votes.index((term, candidate))]

    def _keep_entries(self, index: int) -> None:
        """Rule out the logs that lack one of the current entries up to ``index``."""
        kept = self._state.log[:index]
        self._logs = [
            _HeldLog(held, max(least, len(kept)))
            for held, least in self._logs
            if held[: len(kept)] == kept
        ]

    def _commit(self, index: int) -> None:
        """A leader needs its own copy of an entry, unless the other holders are a majority."""
        holders = sum(
            term == self._state.current_term and match >= index
            for (term, _), match in self._match_index.items()
        )
        if holders < self._majority:
            self._keep_entries(index)
