"""Splits a server's work into steps that the rules can check.

The rules compare the states before and after one event. But a handler that awaits a write acts in
later events, and one event may release a lock and so run several handlers. So each step holds the
work of one handler, and names the request or timeout that it continues.

Each call of an executor takes a step, so a Raft with many such calls gets less far in each run.

A message *agrees* if it grants a vote or acknowledges entries. ``arriving`` is the message that the
current event delivers. The role ``pre_candidate`` is that of a server whose election has not yet
begun.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from raft_ref.aio.messages import (
    APPEND,
    APPEND_REPLY,
    LEADER_REQUESTS,
    SNAPSHOT,
    VOTE,
    VOTE_REPLY,
    Message,
    MessageReader,
)
from raft_ref.aio.snapshot import Snapshot


@dataclass
class Step:
    """A change of one server's state, and the messages that it sent meanwhile."""

    before: Snapshot
    after: Snapshot
    messages: list[Message] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    request: Message | None = None
    """The request that the step handles."""

    @property
    def raises_term(self) -> bool:
        """Whether the server enters a later term."""
        return self.after.current_term > self.before.current_term

    @property
    def new_vote(self) -> int | None:
        """The server that gets a vote in this step."""
        is_new = self.after.term_and_vote != self.before.term_and_vote
        return self.after.voted_for if is_new else None

    def is_halfway(self) -> bool:
        """Whether the term is new, while the vote or the role may still be that of the old one."""
        before, after = self.before, self.after
        is_old = after.voted_for and after.voted_for == before.voted_for
        return (
            self.raises_term
            and not self.messages
            and after.log == before.log
            and bool(
                is_old or after.role == "pre_candidate" or after.role == before.role == "leader"
            )
        )

    def excludes(self, state: Snapshot, messages: list[Message]) -> bool:
        """Whether going on to ``state`` would hide the reason for what the step has done."""
        before, after = self.before, self.after
        agrees = any(each.agrees for each in self.messages)
        if agrees and any(each.agrees for each in messages):
            return True
        if before.last_index < min(after.last_index, state.snapshot_index):
            return True  # no step would show the new entries
        if self.is_halfway() and state.current_term == after.current_term:
            return state.log != after.log
        # A deposed leader may change its role in a later callback, unless it has acted on it.
        is_deposed = self.raises_term and before.role == "leader"
        is_deposed &= not any(each.kind in LEADER_REQUESTS for each in self.messages)
        leads = after.role == "leader" and not is_deposed
        # The rules justify an agreement, a vote, new entries or a won election by the state after
        # the step. So that state must not be replaced by one with another term, vote, log or role.
        has_acted = (
            agrees
            or self.new_vote
            or after.has_other_entries(before)
            or (leads and before.role != "leader")
        )
        moves_on = state.role != "leader" if leads else state.has_other_entries(after)
        return bool(has_acted) and (moves_on or state.term_and_vote != after.term_and_vote)


class StepRecorder:
    """Collects the steps of one start of the server ``node``."""

    def __init__(self, node: int, state: Snapshot, messages: MessageReader) -> None:
        self._node = node
        self._messages = messages
        self.open = Step(state, state)
        self.finished = deque[Step]()
        self.has_threads = False
        self._last_in_term = {state.current_term: state}
        self._last_in_role: dict[tuple[int, str], Snapshot] = {}

    def observe(self, state: Snapshot, messages: list[Message]) -> None:
        """Add what a callback has done."""
        last = self.open.after
        if state.role == "candidate" and not any(each.kind == VOTE for each in messages):
            # Many Rafts take the role before the election: for pre-votes, or until a task wakes.
            goes_on = last.role == "candidate" and last.current_term == state.current_term
            stands = state.voted_for == self._node and state.term_and_vote != last.term_and_vote
            if not goes_on and not stands:
                state = state._replace(role="pre_candidate")
        if self.has_threads:
            messages = self._split_before_campaign(state, messages)
        if self.open.excludes(state, messages) or any(map(self._is_for_another, messages)):
            self._finish(messages)
        self.open.after = self._last_in_term[state.current_term] = state
        role = state.current_term, state.role
        self._last_in_role[role] = _with_discarded(state, self._last_in_role.get(role, state))
        self.open.messages += messages

    def _split_before_campaign(self, state: Snapshot, messages: list[Message]) -> list[Message]:
        """A thread may adopt a term, and go straight on to find that its election is overdue. Make
        a step of the adoption, and return the messages of the election."""
        term = state.current_term - 1
        last = self.open.after
        campaigns = state.voted_for == self._node and state.role != "follower"
        if not campaigns or term <= self.open.before.current_term or last.current_term > term:
            return messages
        if term not in self._messages.terms:
            return messages
        earlier = [each for each in messages if each.fields.get("term") != state.current_term]
        grants = (each.peer for each in earlier if each.kind == VOTE_REPLY and each.agrees)
        vote = next(grants, last.voted_for if last.current_term == term else None)
        self.observe(state._replace(current_term=term, voted_for=vote, role="follower"), earlier)
        self._finish()
        return [each for each in messages if each not in earlier]

    def _is_for_another(self, reply: Message) -> bool:
        """Whether a reply that was slow to leave belongs to an earlier handler than the step."""
        if not reply.agrees or reply.request in (None, self._messages.arriving):
            return False
        step = replace(self.open, messages=[*self.open.messages, reply])
        return self._request(step) not in (None, reply.request)

    def end_event(self, *, is_writing: bool) -> None:
        """Finish the open step, unless it is empty or a write has interrupted it halfway."""
        step = self.open
        is_empty = step.before == step.after and not step.messages and not step.notes
        if not is_empty and not (is_writing and step.is_halfway() and not self._campaigns(step)):
            self._finish()

    def _campaigns(self, step: Step) -> bool:
        """Whether a candidate's new term, and so its unchanged vote, is that of a new election."""
        is_adopted = step.after.current_term in self._messages.terms
        return step.after.role == "candidate" and not is_adopted

    def _finish(self, following: Sequence[Message] = ()) -> None:
        step, self.open = self.open, Step(self.open.after, self.open.after)
        step.request = self._request(step, following)
        for message in step.messages:
            message.is_late = self._is_late(message, step.after)
        self.finished.append(step)

    def _request(self, step: Step, following: Sequence[Message] = ()) -> Message | None:
        """The request that explains a step. Judging by the effect works for any handler, also for
        one that takes its requests from a queue. The ``following`` messages begin the next step,
        and may include this step's reply."""
        before, after = step.before, step.after
        answered = [each.request for each in step.messages if each.request and each.agrees]
        refused = [each.request for each in step.messages if not each.agrees]
        # The candidates, the likeliest first. Only a request of the new term can explain the step.
        waiting = [*self._messages.unanswered, *(each.request for each in following)]
        requests = [
            each
            for each in (*answered, self._messages.arriving, *refused, *waiting)
            if each and each.fields.get("term") == after.current_term
        ]
        if step.new_vote not in (None, self._node):
            votes = (each for each in requests if each.kind == VOTE)
            return next((each for each in votes if each.peer == step.new_vote), None)
        if after.role != "leader" and after.has_other_entries(before):
            appends = (each for each in requests if each.kind in LEADER_REQUESTS)
            return max(appends, key=lambda each: _fit(each, step), default=None)
        agreed = (each for each in answered if each in requests)
        return next(agreed, requests[0] if requests and step.raises_term else None)

    def _is_late(self, message: Message, now: Snapshot) -> bool:
        """Whether the server has moved on from a state in which it could send ``message``. To the
        others, that is only a delay in the network."""
        fields = message.fields
        kind = message.kind
        term = fields.get("term", 0)
        if role := {APPEND: "leader", SNAPSHOT: "leader", VOTE: "candidate"}.get(kind):
            then = self._last_in_role.get((term, role))
            is_compacted = kind == APPEND and fields["prev_log_index"] < now.snapshot_index
            if then is None or ((now.current_term, now.role) == (term, role) and not is_compacted):
                return False
            if kind == SNAPSHOT:
                return _holds(then, message)
            if kind == APPEND:
                return _holds(then, message) and fields["leader_commit"] <= then.commit_index
            return bool(then.term_at(fields["last_log_index"]) == fields["last_log_term"])
        if (then := self._last_in_term.get(term)) is None or term == now.current_term:
            return False
        if kind == APPEND_REPLY and message.agrees:
            # Replies that overtake each other are paired with the wrong requests.
            index = fields["match_index"]
            if index > 0 and then.term_at(index) == term:
                return True  # only that term's leader can have sent the entry (§5.3)
            # The reply to a snapshot's chunk, unless that is the last, acknowledges no entry.
            return any(
                (each.kind == SNAPSHOT and not index) or _holds(then, each)
                for each in (message.request, *self._messages.unanswered)
                if each and each.kind in LEADER_REQUESTS and each.peer == message.peer
                if each.fields.get("term") == term and index <= each.last_index
            )
        return kind == VOTE_REPLY and message.agrees and then.voted_for == message.peer


def is_whole(node: int, before: Snapshot, after: Snapshot, terms: set[int | None]) -> bool:
    """Whether the change is surely a step of Raft by itself, and no part of a larger update.
    ``terms`` are those of the messages that have arrived."""
    keeps_vote = after.term_and_vote == before.term_and_vote
    if after.role == before.role == "leader":
        return keeps_vote and after.log[: len(before.log)] == before.log
    if not after.has_entries_of(before):
        return False
    if after.current_term > before.current_term:
        if after.role == "follower":
            return after.voted_for is None and after.current_term in terms
        return after.role == "candidate" and after.voted_for == node != before.voted_for
    wins = (before.role, after.role) == ("candidate", "leader")
    return keeps_vote and (after.role == before.role or wins)


def _with_discarded(state: Snapshot, earlier: Snapshot) -> Snapshot:
    """A leader's state with the entries that it has compacted since an ``earlier`` one of its term.
    A request with them may still wait for its connection."""
    base = state.snapshot_index
    if state.role != "leader" or not earlier.snapshot_index < base <= earlier.last_index:
        return state
    return state.with_log(earlier.between(0, base) + state.log, earlier.base)


def _holds(state: Snapshot, append: Message) -> bool:
    """Whether a log has the entries of a leader's request, and the one before them."""
    fields = append.fields
    if append.kind == SNAPSHOT:
        return state.holds(append.last_index, fields["last_included_term"])
    start = fields["prev_log_index"]
    kept = fields["entries"][max(state.snapshot_index - start, 0) :]
    has_entries = state.between(start, append.last_index) == kept
    return has_entries and state.holds(start, fields["prev_log_term"])


def _fit(append: Message, step: Step) -> tuple[bool, ...]:
    """How well a leader's request explains the change of a follower's log and commit index."""
    old, new = step.before, step.after
    if append.kind == SNAPSHOT:
        is_source = append.last_index in (new.snapshot_index, new.commit_index)
        # Six flags outrank the five of any AppendEntries that fits equally well.
        return (is_source and append.last_index > old.commit_index,) * 6
    start = append.fields["prev_log_index"]
    claimed = min(append.fields["leader_commit"], append.last_index)
    has_same_start = old.between(new.snapshot_index, start) == new.between(0, start)
    # In the order of their weight: the request passes the consistency check, has caused any change
    # of the log, reaches its new end, is contained in it, and covers the new commit index.
    return (
        old.holds(start, append.fields["prev_log_term"]),
        old.log == new.log or (has_same_start and not _holds(old, append)),
        old.log == new.log or append.last_index >= new.last_index,
        _holds(new, append),
        old.commit_index == new.commit_index or claimed >= new.commit_index,
    )
