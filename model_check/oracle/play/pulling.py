"""Making a leader whose followers pull send what a leader of the core sends unasked.

The follower must first learn of the leader, fetch, and perhaps truncate its log and fetch again.
"""

from __future__ import annotations

from model_check.drive.goals import ELECTION_MESSAGES, content
from model_check.oracle.play.recording import RecordingDriver
from model_check.oracle.wire.messages import PULL_KINDS
from raft_ref import AppendEntries, HeartbeatTimeout, InstallSnapshot, RequestTimeout, Term
from raft_ref.messages import LeaderRequest
from spec.extensions.pulling.messages import FetchReply


def has_pulled(driver: RecordingDriver) -> bool:
    """Whether the run has shown so far that the servers pull."""
    return not driver.coverage.sent.keys().isdisjoint(PULL_KINDS)


def fetch_until_sent(driver: RecordingDriver, wanted: LeaderRequest, term: Term) -> None:
    """Let two servers exchange messages until the leader of ``term`` has sent one that brings as
    much as ``wanted``. That message stays in flight."""
    run, leader, follower = driver.run, wanted.source, wanted.destination

    def is_over() -> bool:
        if not driver.leads(leader) or driver.state(leader).current_term != term:
            return True
        if driver.state(follower).current_term > term:
            return True  # the run of the core decides when the leader learns that
        sent = (
            content(it) for it in (*run.pending, *run.delivered) if it.link == (leader, follower)
        )
        return any(_brings(each, wanted, term) for each in sent)

    current = (it for it in run.pending if getattr(content(it), "term", None) == term)
    since = next((each.origin for each in current), driver.now)
    driver.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)
    # A fetch may have been lost, and the leader may hold one until its long poll ends.
    for node, timer in (follower, RequestTimeout()), (leader, HeartbeatTimeout()):
        if not is_over():
            driver.occur(node, timer)
            driver.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)


def _brings(sent: object, wanted: LeaderRequest, term: Term) -> bool:
    """Whether ``sent`` is a snapshot like ``wanted``, or reaches its last entry."""
    if not isinstance(sent, LeaderRequest) or sent.term != term:
        return False
    if isinstance(wanted, InstallSnapshot):
        return isinstance(sent, InstallSnapshot)
    if not isinstance(sent, FetchReply):
        return not (wanted.entries or wanted.leader_commit)  # an announcement will do
    return _end(sent) >= _end(wanted)


def _end(request: AppendEntries) -> int:
    return request.prev_log_index + len(request.entries)
