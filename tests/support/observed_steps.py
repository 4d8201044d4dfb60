"""Steps of a server as a judge sees them, and for each rule one that breaks it."""

from dataclasses import replace

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Candidate,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    Event,
    Follower,
    HeartbeatTimeout,
    IndexMap,
    InstallSnapshot,
    Leader,
    Log,
    Message,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Role,
    Send,
)
from raft_ref.disk import AsyncDisk, Write
from raft_ref.types import Members
from spec.observation.evidence import NO_EVIDENCE, Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe

# Everything happens at S1 of three servers.

FOLLOWER, CANDIDATE = Follower(), Candidate(frozenset({1}))
LEADER = Leader(IndexMap.uniform((2, 3), 1), IndexMap.uniform((2, 3), 0))
A, B, C = Entry(1, "a"), Entry(1, "b"), Entry(2, "c")


def server(
    term: int = 1,
    vote: int | None = None,
    role: Role = FOLLOWER,
    log: tuple[Entry, ...] = (),
    commit: int = 0,
) -> NodeState:
    persistent = PersistentState(current_term=term, voted_for=vote, log=Log(log))
    return NodeState(persistent, role, commit_index=commit, last_applied=commit)


def request_vote(term: int = 1, last: tuple[int, int] = (0, 0), source: int = 2) -> RequestVote:
    index, last_term = last
    return RequestVote(
        source=source,
        destination=3 - source,
        term=term,
        last_log_index=index,
        last_log_term=last_term,
    )


def vote(term: int = 1, granted: bool = True, source: int = 2) -> RequestVoteReply:
    return RequestVoteReply(source=source, destination=3 - source, term=term, vote_granted=granted)


def append(
    *entries: Entry, term: int = 1, prev: tuple[int, int] = (0, 0), commit: int = 0, source: int = 2
) -> AppendEntries:
    index, prev_term = prev
    return AppendEntries(
        source=source,
        destination=3 - source,
        term=term,
        prev_log_index=index,
        prev_log_term=prev_term,
        entries=entries,
        leader_commit=commit,
    )


def success(index: int, term: int = 1, source: int = 2) -> AppendEntriesReply:
    return AppendEntriesReply(
        source=source, destination=3 - source, term=term, success=True, match_index=index
    )


def snapshot(index: int, last_term: int, term: int = 1, source: int = 2) -> InstallSnapshot:
    return InstallSnapshot(
        source=source,
        destination=3 - source,
        term=term,
        last_included_index=index,
        last_included_term=last_term,
    )


def compacted(state: NodeState, index: int) -> NodeState:
    return state.with_log(state.log.compacted(index))


def step(
    before: NodeState,
    event: Event | Message,
    after: NodeState,
    *sent: Message | Output,
    evidence: Evidence = NO_EVIDENCE,
) -> ObservedStep:
    """A step of server 1."""
    outputs = tuple(Send(each) if isinstance(each, Message) else each for each in sent)
    happened = Receive(event) if isinstance(event, Message) else event
    monitored = MonitorState(1, Members.all_voting({1, 2, 3}), before, evidence)
    return observe(monitored, happened, after, outputs)


def writing(seen: ObservedStep, before: NodeState, after: NodeState | None = None) -> ObservedStep:
    """``seen`` at a server that sends at once, while its disk has stored only ``before``, and then
    ``after``."""
    earlier, stored = before.persistent, (after or before).persistent
    disk = AsyncDisk(stored, (Write(seen.after.state.persistent),))
    return replace(
        seen,
        before=replace(seen.before, disk=AsyncDisk(earlier)),
        after=replace(seen.after, disk=disk),
    )


SNAPSHOT = NodeState(PersistentState(1, log=Log((C,), 2, 1)), commit_index=3)
"""Its log begins with a snapshot up to entry 2."""
LED = server(vote=1, role=LEADER, log=(A,))
_COMMITTED, _BOTH = replace(LED, commit_index=1), server(log=(A, B))
_FIRST = compacted(server(log=(A,)), 1)
BREACHES: list[tuple[str, ObservedStep]] = [
    ("TERM-MONOTONIC", step(server(2), HeartbeatTimeout(), server(1))),
    ("TERM-ADOPT", step(server(1), request_vote(3), server(2))),
    ("TERM-ADOPT", step(server(1), HeartbeatTimeout(), server(2))),
    ("TERM-STEP-DOWN", step(LED, request_vote(2), replace(LED, persistent=server(2).persistent))),
    ("VOTE-ONCE", step(server(1, 2), request_vote(1, source=2), server(1, 3))),
    ("VOTE-ONCE", step(server(1, 2), append(), server(1, None))),
    ("VOTE-SELF", step(server(0), ElectionTimeout(), server(1, None, CANDIDATE))),
    ("VOTE-REQUESTED", step(server(1), HeartbeatTimeout(), server(1, 2))),
    ("VOTE-REQUESTED", step(server(1), request_vote(source=2), server(1, 3))),
    ("VOTE-REQUESTED", step(server(2), request_vote(term=1), server(2, 2))),
    (
        "VOTE-UP-TO-DATE",
        step(server(2, log=(A, B)), request_vote(2, last=(1, 1)), server(2, 2, log=(A, B))),
    ),
    (
        "VOTE-UP-TO-DATE",
        step(server(3, log=(C,)), request_vote(3, last=(2, 1)), server(3, 2, log=(C,))),
    ),
    ("VOTE-TRUTHFUL", step(server(), request_vote(), server(), vote(source=1))),
    ("VOTE-GRANT-TERM", step(server(1, 2), request_vote(1), server(1, 2), vote(2, source=1))),
    (
        "VOTE-REQUEST-TRUTHFUL",
        step(server(0), ElectionTimeout(), server(1, 1, CANDIDATE), request_vote(2, source=1)),
    ),
    (
        "VOTE-REQUEST-TRUTHFUL",
        step(
            server(1, log=(A,)),
            ElectionTimeout(),
            server(2, 1, CANDIDATE, (A,)),
            request_vote(2, last=(2, 1), source=1),
        ),
    ),
    ("ELECT-QUORUM", step(server(1, 1, CANDIDATE), HeartbeatTimeout(), server(1, 1, LEADER))),
    ("ELECT-QUORUM", step(server(1, 1, CANDIDATE), vote(granted=False), server(1, 1, LEADER))),
    ("ELECT-QUORUM", step(server(2, 1, CANDIDATE), vote(term=1), server(2, 1, LEADER))),
    ("ELECT-CANDIDATE", step(server(1, 1, FOLLOWER), vote(), server(1, 1, LEADER))),
    ("LEADER-APPEND-ONLY", step(LED, HeartbeatTimeout(), server(1, 1, LEADER, ()))),
    ("LEADER-APPEND-ONLY", step(LED, ClientRequest("b"), server(1, 1, LEADER, (B,)))),
    (
        "LEADER-ENTRY-TERM",
        step(server(2, 1, LEADER), ClientRequest("a"), server(2, 1, LEADER, (A,))),
    ),
    ("LOG-SOURCE", step(server(), ClientRequest("a"), server(log=(A,)))),
    ("LOG-SOURCE", step(server(1, 1, CANDIDATE, (A,)), vote(), server(1, 1, LEADER, ()))),
    ("FOLLOWER-CURRENT-TERM", step(server(2), append(A, term=1), server(2, log=(A,)))),
    ("FOLLOWER-CURRENT-TERM", step(server(1), append(A, term=2), server(1, log=(A,)))),
    (
        "FOLLOWER-PREV-MATCH",
        step(server(2, log=(A,)), append(C, term=2, prev=(1, 2)), server(2, log=(A, C))),
    ),
    ("FOLLOWER-SPLICE-SOURCE", step(server(), append(A), server(log=(B,)))),
    ("FOLLOWER-SPLICE-SOURCE", step(server(), append(A), server(log=(A, B)))),
    ("FOLLOWER-SPLICE-CONFLICT", step(server(log=(A, B)), append(A), server(log=(A,)))),
    ("FOLLOWER-SPLICE-CONFLICT", step(server(log=(A, B)), append(), server())),
    (
        "FOLLOWER-SPLICE-CONFLICT",
        step(server(2, log=(A, B)), append(C, term=2), server(2, log=(C, B))),
    ),
    (  # what follows the conflict is kept, since the request has something at its index, too
        "FOLLOWER-SPLICE-CONFLICT",
        step(server(2, log=(A, B)), append(C, C, term=2), server(2, log=(C, B))),
    ),
    (  # what conflicts is kept, and something is added behind it
        "FOLLOWER-SPLICE-CONFLICT",
        step(server(2, log=(A,)), append(C, C, term=2), server(2, log=(A, C))),
    ),
    ("APPEND-LEADER", step(server(1, 2), HeartbeatTimeout(), server(1, 2), append(source=1))),
    ("APPEND-LEADER", step(LED, HeartbeatTimeout(), LED, append(term=2, source=1))),
    ("APPEND-TRUTHFUL", step(LED, HeartbeatTimeout(), LED, append(B, source=1))),
    ("APPEND-TRUTHFUL", step(LED, HeartbeatTimeout(), LED, append(prev=(1, 2), source=1))),
    ("APPEND-TRUTHFUL", step(LED, HeartbeatTimeout(), LED, append(prev=(2, 1), source=1))),
    ("APPEND-COMMIT", step(LED, HeartbeatTimeout(), LED, append(commit=1, source=1))),
    ("ACK-TERM", step(server(2), append(term=1), server(2), success(0, term=1, source=1))),
    ("ACK-CONFIRMED", step(server(log=(A,)), append(), server(log=(A,)), success(1, source=1))),
    ("ACK-CONFIRMED", step(server(), append(A), server(), success(1, source=1))),
    (
        "COMMIT-MONOTONIC",
        step(server(log=(A,), commit=1), append(), server(log=(A,), commit=0)),
    ),
    ("COMMIT-QUORUM", step(LED, ClientRequest("b"), server(1, 1, LEADER, (A, B), commit=1))),
    ("COMMIT-QUORUM", step(LED, success(0), replace(LED, commit_index=1))),
    (
        "COMMIT-CURRENT-TERM",
        step(server(2, 1, LEADER, (A,)), success(1, term=2), server(2, 1, LEADER, (A,), commit=1)),
    ),
    (
        "COMMIT-CONFIRMED",
        step(server(log=(A,)), append(commit=1), server(log=(A,), commit=1)),
    ),
    ("COMMIT-CLAIMED", step(server(), append(A), server(log=(A,), commit=1))),
    (
        "COMMIT-STABLE",
        step(server(2, log=(A,), commit=1), append(C, term=2), server(2, log=(C,), commit=1)),
    ),
    ("APPLY-COMMITTED", step(server(), append(A), server(log=(A,)), Apply(1, A))),
    (
        "APPLY-COMMITTED",
        step(
            server(log=(A,)), append(prev=(1, 1), commit=1), server(log=(A,), commit=1), Apply(1, B)
        ),
    ),
    (  # what was never applied is committed only as far as the server knows now
        "APPLY-COMMITTED",
        step(server(log=(A, B), commit=2), Restart(), server(log=(A, B)), Apply(1, A)),
    ),
    (
        "APPLY-COMMITTED",
        step(
            server(log=(A, B), commit=1),
            Restart(),
            server(log=(A, B)),
            Apply(1, A),
            Apply(2, B),
            evidence=Evidence(last_applied=1, highest_applied=1),
        ),
    ),
    (  # skips the first
        "APPLY-ORDER",
        step(server(), append(A, B, commit=2), server(log=(A, B), commit=2), Apply(2, B)),
    ),
    (  # twice in a step
        "APPLY-ORDER",
        step(server(), append(A, commit=1), server(log=(A,), commit=1), Apply(1, A), Apply(1, A)),
    ),
    (  # the wrong way round
        "APPLY-ORDER",
        step(
            server(log=(A, B), commit=2),
            HeartbeatTimeout(),
            server(log=(A, B), commit=2),
            Apply(3, A),
            Apply(2, B),
            evidence=Evidence(last_applied=2, highest_applied=2),
        ),
    ),
    (  # twice, in different steps
        "APPLY-ORDER",
        step(
            server(log=(A,), commit=1),
            HeartbeatTimeout(),
            server(log=(A,), commit=1),
            Apply(1, A),
            evidence=Evidence(last_applied=1, highest_applied=1),
        ),
    ),
    (  # a gap beyond what was applied before the restart
        "APPLY-ORDER",
        step(
            server(log=(A, B, B), commit=3),
            Restart(),
            server(log=(A, B, B), commit=3),
            Apply(3, B),
            evidence=Evidence(last_applied=1, highest_applied=1),
        ),
    ),
    (  # a gap that a snapshot would explain, had it come after the server began
        "APPLY-ORDER",
        step(
            SNAPSHOT,
            HeartbeatTimeout(),
            SNAPSHOT,
            Apply(3, C),
            evidence=Evidence(last_applied=1, highest_applied=1, snapshot_at_start=2),
        ),
    ),
    ("RESTART-TERM", step(server(2), Restart(), server(1))),
    ("RESTART-VOTE", step(server(1, 2), Restart(), server(1, None))),
    ("RESTART-LOG", step(server(log=(A,)), Restart(), server())),
    ("REDIRECT-LEADER", step(server(1), ClientRequest("a"), server(1), NotLeader(2))),
    (  # itself, which has only asked for votes
        "REDIRECT-LEADER",
        step(server(1, 1, CANDIDATE), ClientRequest("a"), server(1, 1, CANDIDATE), NotLeader(1)),
    ),
    (  # the leader of an earlier term
        "REDIRECT-LEADER",
        step(
            server(1),
            request_vote(2, source=3),
            server(2, 3),
            NotLeader(2),
            evidence=Evidence(leaders=frozenset({2})),
        ),
    ),
    ("MESSAGE-WELL-FORMED", step(server(), HeartbeatTimeout(), server(), vote(source=2))),
    ("MESSAGE-WELL-FORMED", step(LED, HeartbeatTimeout(), LED, append(C, source=1))),
    (
        "MESSAGE-WELL-FORMED",
        step(server(), HeartbeatTimeout(), server(), replace(vote(source=1), destination=1)),
    ),
    (
        "VOTE-DURABLE",
        writing(step(server(1), request_vote(), server(1, 2), vote(source=1)), server(1)),
    ),
    (
        "VOTE-DURABLE",
        writing(step(server(0), request_vote(), server(1, 2), vote(source=1)), server(0)),
    ),
    (
        "VOTE-REQUEST-DURABLE",
        writing(
            step(server(0), ElectionTimeout(), server(1, 1, CANDIDATE), request_vote(source=1)),
            server(0),
        ),
    ),
    (
        "ACK-DURABLE",
        writing(
            step(server(), append(A), server(log=(A,)), success(1, source=1)),
            server(),
        ),
    ),
    (  # the entries are durable, but not the term that they are of
        "ACK-DURABLE",
        writing(
            step(server(1), append(C, term=2), server(2, log=(C,)), success(1, term=2, source=1)),
            server(1),
            server(1, log=(C,)),
        ),
    ),
    (  # the new term with the vote of the old one
        "VOTE-STORED-WITH-TERM",
        writing(
            step(server(1, 2), request_vote(2, source=3), server(2, 3)), server(1, 2), server(2, 2)
        ),
    ),
    (  # the old term without its vote
        "VOTE-STORED-WITH-TERM",
        writing(
            step(server(1, 2), request_vote(2, source=3), server(2, 3)), server(1, 2), server(1)
        ),
    ),
    (
        "CANDIDATE-NEW-TERM",
        writing(step(server(1, 1), HeartbeatTimeout(), server(1, 1, CANDIDATE)), server(1, 1)),
    ),
    ("SNAPSHOT-COMMITTED", step(LED, Compact(1), compacted(LED, 1))),
    ("SNAPSHOT-APPLIED", step(_COMMITTED, Compact(1), compacted(_COMMITTED, 1))),
    ("SNAPSHOT-TRUTHFUL", step(_FIRST, HeartbeatTimeout(), _FIRST, snapshot(1, 1, source=1))),
    ("SNAPSHOT-TRUTHFUL", step(LED, HeartbeatTimeout(), LED, snapshot(1, 1, source=1))),
    *(
        ("SNAPSHOT-TRUTHFUL", step(_COMMITTED, HeartbeatTimeout(), _COMMITTED, each))
        for each in (
            snapshot(1, 2, source=1),
            snapshot(1, 1, term=2, source=1),
            replace(snapshot(1, 1, source=1), members=Members.all_voting({1, 2})),
        )
    ),
    ("SNAPSHOT-SOURCE", step(server(), HeartbeatTimeout(), _FIRST)),
    ("SNAPSHOT-SOURCE", step(server(), snapshot(2, 1), _FIRST)),
    ("SNAPSHOT-SOURCE", step(server(2), snapshot(1, 1), server(2).with_log(_FIRST.log))),
    ("SNAPSHOT-SOURCE", step(server(1, 1, LEADER), snapshot(1, 1), compacted(LED, 1))),
    ("SNAPSHOT-AHEAD", step(compacted(_BOTH, 2), snapshot(1, 1), _FIRST)),
    ("SNAPSHOT-KEEPS", step(_BOTH, snapshot(1, 1), _FIRST)),
    ("SNAPSHOT-KEEPS", step(_BOTH, snapshot(1, 2, term=2), server(2).with_log(Log((B,), 1, 2)))),
]
