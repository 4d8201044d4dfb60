"""A tick-driven Raft with pre-vote, loosely after etcd: one message type and a step function for each state."""

import random
from collections import namedtuple
from dataclasses import dataclass, field
from enum import Enum, IntEnum

Entry = namedtuple("Entry", "term data")

MAX_ENTRIES_PER_MSG = 4
ELECTION_TICKS = 10


class StateType(Enum):
    Follower = "follower"
    PreCandidate = "pre_candidate"
    Candidate = "candidate"
    Leader = "leader"


class MsgType(IntEnum):
    PreVote = 0
    PreVoteResp = 1
    Vote = 2
    VoteResp = 3
    App = 4
    AppResp = 5


@dataclass
class Message:
    type: MsgType
    to: int
    frm: int = 0
    term: int = 0
    index: int = 0
    log_term: int = 0
    commit: int = 0
    reject: bool = False
    hint: int = 0
    entries: list[Entry] = field(default_factory=list)


@dataclass
class Progress:
    match: int
    next: int

    def maybe_update(self, index):
        updated = index > self.match
        if updated:
            self.match = index
        self.next = max(self.next, index + 1)
        return updated

    def maybe_decrease(self, rejected, hint):
        if rejected != self.next - 1 or rejected <= self.match:
            return False  # stale
        self.next = max(self.match + 1, min(rejected, hint + 1))
        return True


class Storage:
    def __init__(self):
        self.hard_state = (0, None)
        self.entries = [Entry(0, "")]


class Raft:
    def __init__(self, id: int, voters: list[int], storage: Storage):
        self.id = id
        self.voters = voters
        self.storage = storage
        self.term, self.vote = storage.hard_state
        self.log = list(storage.entries)
        self.committed = 0
        self.applied = 0
        self.msgs: list[Message] = []
        self.become_follower(self.term)

    def last_index(self):
        return len(self.log) - 1

    def quorum(self):
        return len(self.voters) // 2 + 1

    def reset(self, term):
        if term != self.term:
            self.term = term
            self.vote = None
        self.elapsed = 0
        self.timeout = random.randint(ELECTION_TICKS, 2 * ELECTION_TICKS - 1)
        self.votes: dict[int, bool] = {}
        self.progress: dict[int, Progress] = {}

    def become_follower(self, term):
        self.reset(term)
        self.state = StateType.Follower

    def become_leader(self):
        self.reset(self.term)
        self.state = StateType.Leader
        for voter in self.voters:
            self.progress[voter] = Progress(match=0, next=len(self.log))
        self.progress[self.id].match = self.last_index()
        self.bcast_append()

    def send(self, m, term=None):
        m.frm = self.id
        m.term = self.term if term is None else term
        self.msgs.append(m)

    def tick(self):
        self.elapsed += 1
        if self.state == StateType.Leader:
            self.bcast_append()
        elif self.elapsed >= self.timeout:
            self.campaign(pre=True)

    def campaign(self, pre):
        term = self.term + 1
        if pre:
            self.reset(self.term)
            self.state = StateType.PreCandidate
        else:
            self.reset(term)
            self.state = StateType.Candidate
            self.vote = self.id
        kind = MsgType.PreVote if pre else MsgType.Vote
        for voter in self.voters:
            if voter == self.id:
                continue
            self.send(
                Message(kind, voter, index=self.last_index(), log_term=self.log[-1].term), term
            )
        self.poll(self.id, True)

    def poll(self, voter, granted):
        self.votes.setdefault(voter, granted)
        if list(self.votes.values()).count(True) < self.quorum():
            return
        if self.state == StateType.PreCandidate:
            self.campaign(pre=False)
        else:
            self.become_leader()

    def propose(self, data):
        if self.state != StateType.Leader:
            return False
        self.log.append(Entry(self.term, data))
        self.progress[self.id].maybe_update(self.last_index())
        self.maybe_commit()
        self.bcast_append()
        return True

    def bcast_append(self):
        for voter in self.progress:
            if voter != self.id:
                self.send_append(voter)

    def send_append(self, to):
        lo = self.progress[to].next
        hi = min(lo + MAX_ENTRIES_PER_MSG, len(self.log))
        self.send(
            Message(
                MsgType.App,
                to,
                index=lo - 1,
                log_term=self.log[lo - 1].term,
                entries=self.log[lo:hi],
                commit=self.committed,
            )
        )

    def maybe_commit(self):
        matches = [pr.match for pr in self.progress.values()]
        matches.sort()
        index = matches[-self.quorum()]
        if index > self.committed and self.log[index].term == self.term:
            self.committed = index

    def is_up_to_date(self, index, term):
        if term != self.log[-1].term:
            return term > self.log[-1].term
        return index >= self.last_index()

    def step(self, m: Message):
        if m.type == MsgType.PreVote:
            grant = m.term > self.term and self.is_up_to_date(m.index, m.log_term)
            self.send(
                Message(MsgType.PreVoteResp, m.frm, reject=not grant), m.term if grant else None
            )
            return
        if m.type == MsgType.PreVoteResp and not m.reject:
            # carries the term that we proposed, which we must not adopt yet
            if self.state == StateType.PreCandidate and m.term == self.term + 1:
                self.poll(m.frm, True)
            return

        if m.term > self.term:
            self.become_follower(m.term)
        elif m.term < self.term:
            if m.type == MsgType.App:
                self.send(Message(MsgType.AppResp, m.frm, reject=True))
            elif m.type == MsgType.Vote:
                self.send(Message(MsgType.VoteResp, m.frm, reject=True))
            return

        if m.type == MsgType.Vote:
            can_vote = self.vote is None or self.vote == m.frm
            grant = can_vote and self.is_up_to_date(m.index, m.log_term)
            if grant:
                self.vote = m.frm
                self.elapsed = 0
            self.send(Message(MsgType.VoteResp, m.frm, reject=not grant))
        elif self.state == StateType.Leader:
            self.step_leader(m)
        elif m.type == MsgType.App:
            self.become_follower(m.term)
            self.handle_append(m)
        elif m.type == MsgType.VoteResp and self.state == StateType.Candidate:
            self.poll(m.frm, not m.reject)

    def step_leader(self, m):
        if m.type != MsgType.AppResp:
            return
        pr = self.progress[m.frm]
        if m.reject:
            if pr.maybe_decrease(m.index, m.hint):
                self.send_append(m.frm)
        elif pr.maybe_update(m.index):
            self.maybe_commit()
            if pr.next < len(self.log):
                self.send_append(m.frm)

    def match_term(self, index, term):
        return index < len(self.log) and self.log[index].term == term

    def handle_append(self, m):
        if not self.match_term(m.index, m.log_term):
            hint = min(m.index - 1, self.last_index())
            while hint > 0 and self.log[hint].term > m.log_term:
                hint -= 1
            self.send(Message(MsgType.AppResp, m.frm, index=m.index, reject=True, hint=hint))
            return
        conflict = next(
            (i for i, e in enumerate(m.entries, m.index + 1) if not self.match_term(i, e.term)),
            None,
        )
        if conflict is not None:
            assert conflict > self.committed, f"entry {conflict} conflicts with a committed entry"
            self.log[conflict:] = m.entries[conflict - m.index - 1 :]
        last_new = m.index + len(m.entries)
        self.committed = max(self.committed, min(m.commit, last_new))
        self.send(Message(MsgType.AppResp, m.frm, index=last_new))

    def ready(self):
        """Save everything, and return the messages to send and the entries to apply."""
        self.storage.hard_state = (self.term, self.vote)
        self.storage.entries = self.log.copy()
        to_apply = [(i, self.log[i]) for i in range(self.applied + 1, self.committed + 1)]
        self.applied = self.committed
        msgs, self.msgs = self.msgs, []
        return msgs, to_apply
