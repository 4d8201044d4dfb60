"""All steps of server 1 within small bounds, for each rule on disks and members."""

from collections.abc import Callable, Iterator
from itertools import combinations_with_replacement, product

from raft_ref import (
    AppendEntriesReply,
    Apply,
    ClientRequest,
    Entry,
    HeartbeatTimeout,
    Log,
    Message,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
)
from raft_ref.disk import AsyncDisk, Write
from raft_ref.messages import AppendEntries, InstallSnapshot
from raft_ref.types import Members
from spec.observation.evidence import NO_EVIDENCE, Evidence
from spec.observation.extensions.disk import Released
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, observe
from spec.proof.interpretation import subsets
from tests.support.extended_steps import ALL, SERVERS

TERMS, VOTES = (1, 2), (None, 1, 2)
OTHERS = Members(frozenset({2, 3}))
LOGS = [
    Log(tuple(Entry(term, "a") for term in terms)).compacted(base)
    for length in range(3)
    for terms in combinations_with_replacement(TERMS, length)
    for base in range(length + 1)
]
"""With up to two entries, of which any are compacted."""


def _leaving(
    message: Message,
    made_in: PersistentState,
    durable: PersistentState,
    now: PersistentState,
    evidence: Evidence = NO_EVIDENCE,
) -> ObservedStep:
    disk, state = AsyncDisk(durable, (Write(made_in, (message,)),)), NodeState(now)
    server = MonitorState(1, ALL, state, evidence, disk)
    return observe(server, HeartbeatTimeout(), state, (Released(frozenset({message})),), disk)


def _votes() -> Iterator[ObservedStep]:
    logs = [Log(snapshot_members=each) for each in (None, ALL, OTHERS)]
    for term, stored, vote, own, log in product(TERMS, (0, 1, 2), VOTES, VOTES, logs):
        way = {"source": 1, "destination": 2, "term": term}
        replies = (RequestVoteReply(**way, vote_granted=each) for each in (False, True))
        made_in = PersistentState(term, own, log)
        requests = (
            RequestVote(**way, last_log_index=0, last_log_term=0),
            AppendEntries(**way, prev_log_index=0, prev_log_term=0, entries=(), leader_commit=0),
            InstallSnapshot(**way, last_included_index=1, last_included_term=1),
        )
        for message in (*requests, *replies):
            yield _leaving(message, made_in, PersistentState(stored, vote), made_in)


def _acknowledgements() -> Iterator[ObservedStep]:
    for logs, index, (term, stored, committed) in product(
        product(LOGS, repeat=3), range(4), ((1, 1, 1), (2, 1, 0), (2, 2, 0), (2, 2, 1))
    ):
        reply = AppendEntriesReply(
            source=1, destination=2, term=term, success=True, match_index=index
        )
        states = (PersistentState(*it) for it in zip((2, stored, 2), VOTES, logs, strict=True))
        yield _leaving(reply, *states, Evidence(leader_commit=committed))


def _writes() -> Iterator[ObservedStep]:
    states = [PersistentState(*each) for each in product((0, 1, 2), VOTES)]
    for durable, stored, now in product(states, repeat=3):
        server = MonitorState(1, ALL, NodeState(now), disk=AsyncDisk(durable))
        yield observe(
            server, HeartbeatTimeout(), server.state, (), AsyncDisk(durable, (Write(stored),))
        )


def _roles() -> Iterator[ObservedStep]:
    roles = product(BARE_ROLES.values(), repeat=2)
    logs = product(LOGS[:5], repeat=2)
    for (old, new), term, vote, (log, later), is_slow in product(roles, TERMS, VOTES, logs, (0, 1)):
        before = NodeState(PersistentState(1, None, log), old)
        after = NodeState(PersistentState(term, vote, later), new)
        disk = AsyncDisk(before.persistent) if is_slow else None
        yield observe(MonitorState(1, ALL, before, disk=disk), HeartbeatTimeout(), after, (), disk)


def _changes() -> Iterator[ObservedStep]:
    """A leader of term 2 has a configuration and a command or a learner, and appends another."""
    halves = product(subsets(SERVERS)[1:], subsets(SERVERS))
    every = [Members(*each) for each in halves]
    for old, new, (term, is_learner), commit in product(
        every, every, ((1, 0), (2, 0), (2, 1)), range(3)
    ):
        second = Members(*old.halves, frozenset({4})) if is_learner else None
        log = Log((Entry(1, "a", old), Entry(term, "a", second)))
        before = NodeState(PersistentState(2, 1, log), BARE_ROLES["leader"], commit)
        after = before.with_log(log.append(Entry(2, "a", new)))
        yield observe(MonitorState(1, ALL, before), ClientRequest("a"), after, ())


def _candidacies() -> Iterator[ObservedStep]:
    """On apply: a server with two entries stands, leads or follows, and may commit or apply."""
    named = None, ALL, OTHERS
    roles = product((BARE_ROLES[it] for it in ("follower", "candidate", "leader")), repeat=2)
    for members, (old, new), (effective, known, later), base, event, applies in product(
        product(named, repeat=2),
        roles,
        product(range(3), repeat=3),
        (0, 1),
        (HeartbeatTimeout(), Restart()),
        (0, 1),
    ):
        log = Log(tuple(Entry(1, "a", each) for each in members))
        before = NodeState(PersistentState(2, 1, log), old, known)
        after = NodeState(PersistentState(2, 1, log.compacted(base)), new, later)
        server = MonitorState(1, ALL, before, Evidence(effective_index=effective))
        yield observe(server, event, after, (Apply(2, log.entry_at(2)),) * applies)


def _snapshots() -> Iterator[ObservedStep]:
    for old, new, own, held in product(LOGS, LOGS, (ALL, OTHERS), (ALL, OTHERS)):
        before, after = (
            NodeState(PersistentState(2, None, Log(log.entries, *log.base, members)))
            for log, members in ((old, own), (new, held))
        )
        requests = (
            InstallSnapshot(
                source=2,
                destination=1,
                term=term,
                last_included_index=new.snapshot_index,
                last_included_term=new.snapshot_term,
                members=members,
            )
            for term, members in product(TERMS, (ALL, OTHERS))
        )
        for event in (HeartbeatTimeout(), Restart(), *map(Receive, requests)):
            yield observe(MonitorState(1, ALL, before), event, after, ())


ALL_STEPS: dict[str, Callable[[], Iterator[ObservedStep]]] = {
    "VOTE-DURABLE": _votes,
    "VOTE-REQUEST-DURABLE": _votes,
    "ACK-DURABLE": _acknowledgements,
    "VOTE-STORED-WITH-TERM": _writes,
    "CANDIDATE-NEW-TERM": _roles,
    "MEMBERS-ADJACENT": _changes,
    "MEMBERS-ONE": _changes,
    "MEMBERS-OWN-TERM": _changes,
    "MEMBERS-CANDIDATE": _roles,
    "MEMBERS-KNOWN-COMMITTED": _candidacies,
    "CAMPAIGN-APPLIED": _candidacies,
    "SNAPSHOT-MEMBERS": _snapshots,
}
"""By rule: steps with every value of what it observes."""
