"""Steps of server 1 over very few values, so that every boundary is met. Few are legal."""

from dataclasses import replace
from functools import cache
from random import Random

from raft_ref import events as e
from raft_ref import messages as m
from raft_ref import types as t
from raft_ref.disk import AsyncDisk, Write
from spec.observation.extensions.disk import with_disk
from spec.property_forms import Step


def _members(voters: str, outgoing: str = "", learners: str = "") -> t.Members:
    return t.Members(*(frozenset(map(int, each)) for each in (voters, outgoing, learners)))


CONFIGURATIONS = (_members("12"), _members("23"), _members("13", "12"), _members("1", "", "2"))


class Arbitrary:
    """Draws values. A later value is mostly the earlier one with some parts drawn again."""

    def __init__(self, seed: int) -> None:
        self.chance = Random(seed)  # noqa: S311 - not for secrets
        self.one = lambda *options: options[int(self.chance.random() * len(options))]

    def number(self) -> int:
        return self.one(0, 1, 1, 2, 2, 3)

    def term(self) -> int:
        return self.one(1, 1, 2, 2, 3)

    def entry(self) -> t.Entry:
        members = self.one(None, None, self.one(*CONFIGURATIONS))
        return t.Entry(self.one(1, 2), None if members else self.one("a", "b", None), members)

    def entries(self) -> tuple[t.Entry, ...]:
        return tuple(self.entry() for _ in range(self.one(0, 1, 1, 2, 3)))

    def log(self) -> t.Log:
        base = self.one((0, 0), (0, 0), (0, 0), (1, 1), (self.one(1, 2), self.one(1, 2)))
        return t.Log(self.entries(), *base, self.one(None, *CONFIGURATIONS))

    def later_log(self, log: t.Log) -> t.Log:
        index = self.chance.randint(log.snapshot_index, log.last_index)
        return self.one(
            lambda: log,
            lambda: log,
            lambda: log.append(self.entry()),
            lambda: log.truncate_from(index + 1).append(*self.entries()[:2]),
            lambda: log.compacted(index),
            self.log,
        )()

    def indexes(self, least: int) -> t.IndexMap:
        return t.IndexMap(
            tuple((peer, least + self.number()) for peer in self.one((2,), (2, 3), (2, 3)))
        )

    def role(self) -> t.Role:
        if self.one(True, False):
            return t.Leader(
                self.indexes(1), self.one(self.indexes(0), t.IndexMap.uniform((2, 3), 0))
            )
        votes = frozenset({1})
        return self.one(
            t.Follower(), t.Follower(), t.Follower(2), t.Candidate(votes), t.Candidate(votes)
        )

    def state(self) -> t.NodeState:
        persistent = t.PersistentState(self.number(), self.one(None, 1, 2), self.log())
        return t.NodeState(persistent, self.role(), self.one(0, self.number()), self.number())

    def later(self, state: t.NodeState) -> t.NodeState:
        term = self.one(*[state.current_term] * 2, state.current_term + 1, self.number())
        vote = self.one(state.voted_for, self.one(None, 1, 2))
        return t.NodeState(
            t.PersistentState(term, vote, self.later_log(state.log)),
            self.one(state.role, self.role(), self.role()),
            self.one(state.commit_index, state.commit_index + 1, self.number()),
            self.one(state.last_applied, state.last_applied + 1, self.number()),
        )

    def message(self, source: int, destination: int, term: int) -> m.Message:
        way = {"source": source, "destination": destination, "term": self.one(term, self.term())}
        index, last, yes = self.number(), self.one(0, 1, 2), self.one(True, False)
        return self.one(
            lambda: m.RequestVote(**way, last_log_index=index, last_log_term=last),
            lambda: m.PreVote(**way, last_log_index=index, last_log_term=last),
            lambda: m.RequestVoteReply(**way, vote_granted=yes),
            lambda: m.PreVoteReply(**way, vote_granted=yes),
            lambda: m.AppendEntriesReply(**way, success=yes, match_index=index),
            lambda: m.TimeoutNow(**way),
            lambda: m.InstallSnapshot(**way, last_included_index=index, last_included_term=last),
            *[
                lambda: m.AppendEntries(
                    **way,
                    prev_log_index=self.one(0, index),
                    prev_log_term=last,
                    entries=self.entries(),
                    leader_commit=self.number(),
                    round=self.number(),
                )
            ]
            * 2,
        )()

    def event(self, term: int) -> e.Event:
        if self.one(True, True, False):
            return e.Receive(self.message(self.one(2, 2, 3), 1, term))
        timers = e.ElectionTimeout(), e.HeartbeatTimeout(), e.QuorumCheck(), e.ContactLost()
        numbered = e.ReadRequest(self.one(1, 2)), e.LeaseExpired(self.term()), e.Compact(1)
        return self.one(*timers, *numbered, e.Restart(), e.Restart(), e.ClientRequest("a"))

    def output(self, state: t.NodeState) -> e.Output:
        index = self.one(state.last_applied, self.term())
        return self.one(
            *[lambda: e.Send(self.message(1, 2, state.current_term))] * 4,
            *[lambda: e.Apply(index, state.log.entry_at(index) or self.entry())] * 2,
            lambda: e.NotLeader(self.one(None, 1, 2)),
            lambda: e.ReadReady(self.one(1, 2), self.number()),
            lambda: self.one(e.ReadLost(1), e.ResetElectionTimer(), e.Restore(self.number(), 1)),
        )()

    def step(self, before: t.NodeState | None = None) -> Step:
        before = before or self.state()
        after = self.later(before)
        outputs = tuple(self.output(after) for _ in range(self.one(0, 1, 1, 2, 3)))
        return Step(1, before, self.event(after.current_term), after, outputs)

    def with_disks(self, step: Step) -> Step:
        before, after = (
            with_disk(state, AsyncDisk(state.persistent, self.one((), (Write(state.persistent),))))
            for state in (step.before, step.after)
        )
        return replace(step, before=before, after=after)


@cache
def arbitrary_steps() -> list[Step]:
    """Always the same steps; one in ten is of a server with an asynchronous disk."""
    drawn = Arbitrary(0)
    return [drawn.step() if n % 10 else drawn.with_disks(drawn.step()) for n in range(8000)]
