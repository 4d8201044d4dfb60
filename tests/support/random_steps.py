"""Steps of a server at random, of any kind: most break some rule, and many obey each."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from random import Random
from typing import TypedDict

from raft_ref import (
    NOOP,
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ClientRequest,
    ContactLost,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    IndexMap,
    Log,
    Message,
    NodeState,
    Output,
    PersistentState,
    PreVote,
    PreVoteReply,
    QuorumCheck,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Send,
    TimeoutNow,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.events import Compact, ReadLost, ReadReady, ReadRequest, Restore
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Members
from spec.most_general.server import ROLES
from spec.observation.evidence import NO_EVIDENCE, Evidence
from spec.observation.extensions.reads import PendingRead, ReadEvidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, observe

READ_IDS = (1, 2)
MAX_LOG = 6
MAX_INDEX = 12
"""No index is greater, of whatever log or message."""


def random_steps(seed: int, count: int) -> Iterator[ObservedStep]:
    """Steps of server 1, among one to five; every other one with snapshots and reads."""
    chance = Random(seed)  # noqa: S311 - not for secrets
    for number in range(count):
        yield random_step(chance, has_features=number % 2 == 1)


def random_step(chance: Random, *, has_features: bool) -> ObservedStep:
    """A step of server 1, among one to five. The features are snapshots and reads."""
    drawn = DrawnWithFeatures if has_features else _Drawn
    return drawn(chance, range(1, chance.randint(1, 5) + 1)).step()


def random_run(seed: int, servers: range, length: int) -> Iterator[ObservedStep]:
    """Consecutive steps of server 1 from its initial state, with snapshots and reads. It often
    leads. Of all rules it keeps only that terms never decrease, in time and along its log."""
    drawn = DrawnWithFeatures(Random(seed), servers)  # noqa: S311 - not for secrets
    initial = NodeState(PersistentState(0, None, Log()))
    monitored = MonitorState(
        1, Members.all_voting(servers), initial, Evidence(reads=ReadEvidence())
    )
    for _ in range(length):
        before = monitored.state
        after = drawn.later(before)
        log = replace(after.log, entries=tuple(sorted(after.log.entries, key=lambda e: e.term)))
        persistent = PersistentState(before.current_term + drawn.is_so(0.15), None, log)
        role = BARE_ROLES["leader"] if drawn.is_so(0.4) else after.role
        after = NodeState(persistent, role, after.commit_index)
        step = observe(monitored, drawn.event(before, after), after, tuple(drawn.outputs(after)))
        yield step
        monitored = step.after


class Way(TypedDict):
    """The fields that all messages have."""

    source: int
    destination: int
    term: int


@dataclass(frozen=True)
class _Drawn:
    """The random parts of one step, among some servers."""

    chance: Random
    servers: range

    def step(self) -> ObservedStep:
        before = self.state(self.log())
        after = self.later(before)
        monitored = MonitorState(1, Members.all_voting(self.servers), before, self.evidence())
        return observe(monitored, self.event(before, after), after, tuple(self.outputs(after)))

    # --- states ------------------------------------------------------------------------------

    def is_so(self, share: float) -> bool:
        return self.chance.random() < share

    def entry(self) -> Entry:
        return Entry(self.chance.randint(1, 3), self.chance.choice(("a", "b", NOOP)))

    def entries(self, at_most: int) -> tuple[Entry, ...]:
        found = [self.entry() for _ in range(self.chance.randint(0, at_most))]
        return tuple(sorted(found, key=lambda each: each.term) if self.is_so(0.6) else found)

    def log(self) -> Log:
        return Log(self.entries(4))

    def state(self, log: Log) -> NodeState:
        term, vote = self.chance.randint(0, 3), self.chance.choice((None, *self.servers))
        commit = self.chance.randint(0, log.last_index)
        role = BARE_ROLES["pre_candidate"] if self.is_so(0.1) else self.chance.choice(ROLES)
        return NodeState(PersistentState(term, vote, log), role, commit)

    def later(self, before: NodeState) -> NodeState:
        """A state, in much of which nothing has changed."""
        entries = before.log.entries
        if self.is_so(0.6):
            kept = entries[: self.chance.randint(0, len(entries))]
            entries = (kept if self.is_so(0.4) else entries) + self.entries(2)
        drawn = self.state(Log(entries[:MAX_LOG]))
        if self.is_so(0.4):
            return drawn
        persistent = PersistentState(
            before.current_term if self.is_so(0.8) else drawn.current_term,
            before.voted_for if self.is_so(0.6) else drawn.voted_for,
            drawn.log,
        )
        role = before.role if self.is_so(0.5) else drawn.role
        commit = before.commit_index if self.is_so(0.5) else drawn.commit_index
        return NodeState(persistent, role, commit)

    def evidence(self) -> Evidence:
        if self.is_so(0.3):
            return NO_EVIDENCE
        known = {each: self.chance.randint(1, 4) for each in self.servers if self.is_so(0.5)}
        return Evidence(
            frozenset(each for each in self.servers if self.is_so(0.4)),
            IndexMap(tuple(known.items())),
            confirmed_index=self.chance.randint(0, 5),
            leader_commit=self.chance.randint(0, 5),
            highest_applied=self.chance.randint(0, 3),
        )

    # --- what happens and comes of it --------------------------------------------------------

    def event(self, before: NodeState, after: NodeState) -> Event:
        if self.is_so(0.4):
            others = (HeartbeatTimeout(), ElectionTimeout(), ClientRequest("a"), Restart())
            added = (ContactLost(), QuorumCheck(), TransferRequest(2), TransferTimeout())
            return self.chance.choice(added) if self.is_so(0.1) else self.chance.choice(others)
        log = self.chance.choice((before.log, after.log))
        message = self.message(self.chance.choice(self.servers), 1, log)
        return Receive(replace(message, term=after.current_term) if self.is_so(0.6) else message)

    def outputs(self, after: NodeState) -> Iterator[Output]:
        for _ in range(self.chance.choice((0, 0, 1, 1, 2, 3))):
            if self.is_so(0.3):
                index = self.chance.randint(0, 5)
                there = after.log.entry_at(index)
                yield Apply(index, self.entry() if there is None or self.is_so(0.3) else there)
                continue
            source = 1 if self.is_so(0.9) else 2
            message = self.message(source, self.chance.choice((*self.servers, 9)), after.log)
            yield Send(replace(message, term=after.current_term) if self.is_so(0.7) else message)

    def message(self, source: int, destination: int, log: Log) -> Message:
        """One that may be about this log."""
        way = Way(source=source, destination=destination, term=self.chance.randint(0, 3))
        match self.chance.randint(0, 5):
            case 0:
                return RequestVote(
                    **way,
                    last_log_index=self.or_any(log.last_index),
                    last_log_term=self.or_any(log.last_term),
                )
            case 1:
                return RequestVoteReply(**way, vote_granted=self.is_so(0.7))
            case 2:
                index = self.chance.randint(-1, 5)
                return AppendEntriesReply(**way, success=self.is_so(0.7), match_index=index)
            case 3:
                index, term = self.or_any(log.last_index), self.or_any(log.last_term)
                added: list[Message] = [
                    PreVote(**way, last_log_index=index, last_log_term=term),
                    PreVoteReply(**way, vote_granted=self.is_so(0.7)),
                    TimeoutNow(**way),
                ]
                return self.chance.choice(added)
            case _:
                return self.append_entries(way, log)

    def append_entries(self, way: Way, log: Log) -> AppendEntries:
        prev = self.chance.randint(0, log.last_index)
        end = self.chance.randint(prev, log.last_index)
        entries = [self.entry() if self.is_so(0.2) else each for each in log.entries[prev:end]]
        if self.is_so(0.5):
            entries += self.entries(2)
        return AppendEntries(
            **way,
            prev_log_index=self.or_any(prev),
            prev_log_term=self.or_any(log.entries[prev - 1].term if prev else 0),
            entries=tuple(entries[:4]),
            leader_commit=self.chance.randint(-1, 5),
        )

    def or_any(self, number: int) -> int:
        return self.chance.randint(0, 3) if self.is_so(0.25) else number


class DrawnWithFeatures(_Drawn):
    """Likewise, with snapshots and reads."""

    def log(self) -> Log:
        log = super().log()
        return log.compacted(self.chance.randint(0, log.last_index))

    def whole(self, log: Log) -> Log:
        """The log with some entries in place of its snapshot."""
        return Log((Entry(log.snapshot_term, "a"),) * log.snapshot_index + log.entries)

    def later(self, before: NodeState) -> NodeState:
        after = super().later(before.with_log(self.whole(before.log)))
        last = after.log.last_index
        base = before.log.snapshot_index if self.is_so(0.5) else self.chance.randint(0, last)
        return after.with_log(after.log.compacted(min(base, last)))

    def number(self) -> int:
        return self.chance.randint(0, 3)

    def read_id(self) -> int:
        return self.chance.choice(READ_IDS)

    def evidence(self) -> Evidence:
        inherited = self.number() if self.is_so(0.7) else None
        pending = tuple(
            PendingRead(each, self.number(), self.number(), inherited, self.is_so(0.4))
            for each in READ_IDS
            if self.is_so(0.7)
        )
        reads = ReadEvidence(received=self.number(), confirmed=self.number(), pending=pending)
        return replace(super().evidence(), last_applied=self.number(), reads=reads)

    def event(self, before: NodeState, after: NodeState) -> Event:
        if before.log.base != after.log.base and self.is_so(0.5):
            way = Way(source=2, destination=1, term=self.or_any(after.current_term))
            return Receive(self.snapshot(way, after.log, after.log.snapshot_index))
        if self.is_so(0.25):
            return ReadRequest(self.read_id()) if self.is_so(0.8) else Compact(self.number())
        return super().event(before, after)

    def outputs(self, after: NodeState) -> Iterator[Output]:
        if self.is_so(0.15):
            yield Restore(self.or_any(after.log.snapshot_index), after.log.snapshot_term)
        yield from super().outputs(after)
        if self.is_so(0.3):
            read = self.read_id()
            yield ReadReady(read, self.chance.randint(0, 5)) if self.is_so(0.8) else ReadLost(read)

    def message(self, source: int, destination: int, log: Log) -> Message:
        way = Way(source=source, destination=destination, term=self.number())
        if self.is_so(0.2):
            return self.snapshot(way, log, self.chance.randint(0, log.last_index))
        message = super().message(source, destination, self.whole(log))
        if isinstance(message, AppendEntries | AppendEntriesReply):
            return replace(message, round=self.chance.randint(-1, 3))
        return message

    def snapshot(self, way: Way, log: Log, index: int) -> InstallSnapshot:
        members = Members.all_voting(self.servers if self.is_so(0.7) else (1, 9))
        return InstallSnapshot(
            **way,
            last_included_index=self.or_any(index),
            last_included_term=self.or_any(self.whole(log).term_at(index) or 0),
            members=members if self.is_so(0.5) else None,
        )
