"""The further moves that a run of the core needs on a Raft that pulls.

A leader of the core sends entries unasked. Here, the follower must first learn of the leader,
fetch, and perhaps truncate its log and fetch again.
"""

from __future__ import annotations

from model_check.drive.goals import ELECTION_MESSAGES, content
from model_check.oracle.play.recording import RecordingDriver
from model_check.oracle.wire.messages import PULL_KINDS
from raft_ref import (
    AppendEntries,
    ClientRequest,
    HeartbeatTimeout,
    InstallSnapshot,
    RequestTimeout,
    Restart,
    Term,
)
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


def cause_divergence(driver: RecordingDriver) -> None:
    """Let the leader commit one entry, keep the next to itself, restart, and follow a successor.

    It must then remove some of the entries beyond its commit index, and keep the rest. The known
    runs seldom get there by themselves, since the core has no separate step of truncation.
    """
    leaders = filter(driver.leads, driver.run.nodes)
    old = max(leaders, key=lambda node: driver.state(node).current_term, default=None)
    if old is None or not (others := driver.others(old)):
        return
    driver.occur(old, ClientRequest("v1"))
    driver.commit(old, others, driver.state(old).log.last_index)
    driver.occur(old, ClientRequest("v2"))
    driver.occur(old, Restart())
    new, *voters = others
    driver.start_election(new, voters, driver.state(old).current_term + 1)
    driver.ask(new, voters)
    if driver.leads(new):
        driver.occur(new, ClientRequest("v3"))
        driver.replicate(new, old, driver.state(new).log.last_index)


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
