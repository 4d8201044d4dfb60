"""An execution with a commit in a second term, a snapshot and a read, as actions of the proof.

There are three servers. S1 is elected in term 1 and appends an entry. S2 is elected in term 2
without that entry, appends another one, and commits it by counting replicas; S3 follows. Then come
the things that networks and servers may do besides:

- S2 receives S1's request for a vote again, a term too late.
- S1 replaces its entry by S2's.
- S3 crashes, loses its commit index, and learns it again from a duplicated request.
- S2 commits a second entry, and compacts its log. S1 lacks the entry, and installs the snapshot.
- S2 answers a read once S1 has answered a round. S3 refuses a read.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Message,
    NodeId,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.messages import InstallSnapshot


@dataclass(frozen=True, slots=True)
class ProofStep:
    """An action that a server takes."""

    action: str
    server: NodeId
    constants: Mapping[str, Any]
    """The values of constants of the action, by name; others have default values, by which nothing
    happens."""


SERVERS = frozenset({1, 2, 3})
OLD = Entry(1, "a")
NEW = Entry(2, "b")
FIRST = frozenset({1, 2})
SECOND = frozenset({2, 3})
"""The majorities that elect the two leaders."""


def _request(source: int, destination: int, term: int) -> RequestVote:
    return RequestVote(
        source=source, destination=destination, term=term, last_log_index=0, last_log_term=0
    )


def _vote(source: int, destination: int, term: int) -> RequestVoteReply:
    return RequestVoteReply(source=source, destination=destination, term=term, vote_granted=True)


def _append(commit: int, destination: int = 3) -> AppendEntries:
    return AppendEntries(
        source=2,
        destination=destination,
        term=2,
        prev_log_index=0,
        prev_log_term=0,
        entries=(NEW,),
        leader_commit=commit,
    )


CORRECTION = _append(1, destination=1)
LATE_REQUEST = _request(1, 2, 1)
REFUSAL = RequestVoteReply(source=2, destination=1, term=2, vote_granted=False)


def _received(message: Message) -> dict[str, Any]:
    return {"received": True, "message": message}


def _candidacy(server: int, term: int) -> list[ProofStep]:
    return [
        ProofStep("enter-term", server, {"timed_out": True, "new_term": term}),
        ProofStep("vote", server, {"timed_out": True, "has_new_vote": True, "new_vote": server}),
        # Role 0 is a follower, and 1 a candidate.
        ProofStep("change-role", server, {"timed_out": True, "new_role": 1}),
    ]


def _election(server: int, voter: int, term: int) -> list[ProofStep]:
    request = _request(server, voter, term)
    vote = _vote(voter, server, term)
    return [
        *_candidacy(server, term),
        ProofStep("send", server, {"sent_message": request}),
        ProofStep("enter-term", voter, {**_received(request), "new_term": term}),
        ProofStep("vote", voter, {**_received(request), "has_new_vote": True, "new_vote": server}),
        ProofStep("send", voter, {"sent_message": vote}),
        ProofStep("receive", server, _received(vote)),
        ProofStep("win-election", server, {"voters": frozenset({server, voter})}),
    ]


def _log_of(entry: Entry, length: int = 1) -> dict[str, Any]:
    """The constants of a new log that has ``entry`` at each of its indexes."""
    return {"new_length": length, "new_entry": lambda index: entry, "first_removed": length}


def _exchange(request: AppendEntries, match_index: int) -> list[ProofStep]:
    """The receiver of a request of S2 has its entries, and acknowledges it."""
    follower = request.destination
    reply = AppendEntriesReply(
        source=follower,
        destination=2,
        term=2,
        success=True,
        match_index=match_index,
        round=request.round,
    )
    return [
        ProofStep("receive", follower, _received(request)),
        ProofStep("send", follower, {"sent_message": reply}),
        ProofStep("receive", 2, _received(reply)),
    ]


def _snapshot() -> list[ProofStep]:
    request = replace(_append(1), prev_log_index=1, prev_log_term=2)
    snapshot = InstallSnapshot(
        source=2, destination=1, term=2, last_included_index=2, last_included_term=2
    )
    log = _log_of(NEW, length=2)
    base = {"new_base": 2, "new_base_term": 2}
    return [
        ProofStep("propose", 2, log),
        ProofStep("send", 2, {"sent_message": request}),
        ProofStep("append", 3, {**_received(request), **log}),
        *_exchange(request, 2),
        ProofStep("commit", 2, {"new_commit_index": 2, "replicated_index": 2, "replicas": SECOND}),
        ProofStep("apply", 2, {"applied_index": 2, "applied_entry": NEW}),
        ProofStep("compact", 2, base),
        ProofStep("send", 2, {"sent_message": snapshot}),
        ProofStep("replace-log", 1, {**_received(snapshot), **log, **base}),
        ProofStep("receive", 1, _received(snapshot)),
        ProofStep("commit", 1, {"new_commit_index": 2}),
        ProofStep("restore", 1, {"applied_index": 2}),
    ]


def _reads() -> list[ProofStep]:
    heartbeat = replace(_append(0, destination=1), entries=(), round=1)
    return [
        ProofStep("begin-read", 2, {}),
        ProofStep("check-read", 2, {"confirmers": FIRST}),
        ProofStep("send", 2, {"sent_message": heartbeat}),
        *_exchange(heartbeat, 0),
        ProofStep("check-read", 2, {"confirmers": FIRST}),
        ProofStep("answer-read", 2, {"answered_index": 2}),
        ProofStep("begin-read", 3, {}),
        ProofStep("drop-read", 3, {}),
    ]


EXECUTION: list[ProofStep] = [
    *_election(1, 2, 1),
    ProofStep("propose", 1, _log_of(OLD)),
    *_election(2, 3, 2),
    ProofStep("propose", 2, _log_of(NEW)),
    ProofStep("send", 2, {"sent_message": _append(0)}),
    ProofStep("append", 3, {**_received(_append(0)), **_log_of(NEW)}),
    *_exchange(_append(0), 1),
    ProofStep("commit", 2, {"new_commit_index": 1, "replicated_index": 1, "replicas": SECOND}),
    ProofStep("apply", 2, {"applied_index": 1, "applied_entry": NEW}),
    ProofStep("send", 2, {"sent_message": _append(1)}),
    ProofStep("receive", 3, _received(_append(1))),
    ProofStep("commit", 3, {"new_commit_index": 1}),
    ProofStep("change-role", 1, {"restarted": True, "new_role": 0}),
    ProofStep("send", 2, {**_received(LATE_REQUEST), "sent_message": REFUSAL}),
    ProofStep("send", 2, {"sent_message": CORRECTION}),
    ProofStep("enter-term", 1, {**_received(CORRECTION), "new_term": 2}),
    ProofStep("append", 1, {**_received(CORRECTION), **_log_of(NEW)}),
    ProofStep("receive", 1, _received(CORRECTION)),
    ProofStep("commit", 1, {"new_commit_index": 1}),
    ProofStep("forget", 3, {"restarted": True}),
    ProofStep("commit", 3, {"restarted": True, "new_commit_index": 0}),
    ProofStep("receive", 3, _received(_append(1))),
    ProofStep("commit", 3, {**_received(_append(1)), "new_commit_index": 1}),
    *_snapshot(),
    *_reads(),
]

SENT: list[Message] = [
    each.constants["sent_message"] for each in EXECUTION if "sent_message" in each.constants
]
"""All messages that the execution sends."""
