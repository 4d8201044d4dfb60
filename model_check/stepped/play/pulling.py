"""Adapts the runs of the core to a Raft whose followers pull entries.

A leader of the core sends entries unasked. Here, the follower must first learn of the leader,
fetch, and perhaps truncate its log and fetch again. `fetch_until_sent` takes these steps in place
of one message of the core. `cause_divergence` extends a finished run, so that a server must
truncate its log.
"""

from functools import partial

from model_check.encoding.messages import PULL_KINDS, AdapterMessage
from model_check.simulator.goals import ELECTION_MESSAGES, content
from model_check.simulator.run import SentMessage
from model_check.stepped.play.recording import RecordingDriver
from raft_ref import (
    AppendEntries,
    ClientRequest,
    HeartbeatTimeout,
    InstallSnapshot,
    NodeId,
    RequestTimeout,
    Restart,
    Term,
)
from raft_ref.messages import LeaderRequest
from spec.observation.extensions.pulling import FetchDiverged, FetchReply


def has_pulled(driver: RecordingDriver) -> bool:
    """Whether the run has shown so far that the servers pull."""
    return not driver.coverage.sent.keys().isdisjoint(PULL_KINDS)


def fetch_until_sent(driver: RecordingDriver, wanted: LeaderRequest, term: Term) -> None:
    """Let two servers exchange messages until the leader of ``term`` has sent a message with as
    much of its log as the core's message ``wanted``. That message stays in flight."""
    run = driver.run
    leader = wanted.source
    follower = wanted.destination

    def is_over() -> bool:
        if not driver.leads(leader) or driver.state(leader).current_term != term:
            return True
        if driver.state(follower).current_term > term:
            return True  # the run of the core decides when the leader learns that
        sent = (
            content(message)
            for message in (*run.pending, *run.delivered)
            if message.link == (leader, follower)
        )
        return any(_brings(message, wanted, term) for message in sent)

    current = (
        message for message in run.pending if getattr(content(message), "term", None) == term
    )
    since = next((message.origin for message in current), driver.now)
    driver.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)
    # A fetch may have been lost, and the leader may hold one until its long poll ends.
    # A follower that looks for the leader may ask one peer at a time.
    timers = (follower, RequestTimeout()), (leader, HeartbeatTimeout())
    for node, timer in timers * len(driver.others(follower)):
        if not is_over():
            driver.occur(node, timer)
            driver.exchange(leader, follower, since, is_over, ELECTION_MESSAGES)


def cause_divergence(driver: RecordingDriver, variant: int) -> None:
    """Give the leader a conflicting log: it commits one entry, keeps the next to itself, restarts,
    and follows a successor.

    It must then remove some of the entries beyond its commit index, and keep the rest. The known
    runs seldom get there by themselves, since the core has no separate step of truncation.
    ``variant``, any number, chooses what else happens: nothing; the logs diverge in two terms, so
    that one truncation is too few; or each response is overtaken by a new term.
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
    # The variants: 0 adds nothing, 1 lets the logs diverge in two terms, and 2 delays responses.
    for node in (new, old, new) if variant % 3 == 1 else (new,):
        if not _begin_term(driver, node, voters):
            return
    if variant % 3 == 1:
        driver.commit(new, voters, driver.state(new).log.last_index)
    if variant % 3 == 2:
        _delay_responses(driver, new, old, voters)
    start = driver.now
    driver.replicate(new, old, driver.state(new).log.last_index)
    driver.occur(new, ClientRequest("v4"))
    driver.replicate(new, old, driver.state(new).log.last_index)
    for duplicate in _responses(driver, old, start):
        driver.deliver(duplicate)


def _begin_term(driver: RecordingDriver, node: NodeId, voters: list[NodeId]) -> bool:
    """Let a server win a new term, and append an entry. Returns whether it leads."""
    if driver.leads(node):
        driver.occur(node, Restart())
    driver.start_election(node, voters, max(state.current_term for state in driver.run.states) + 1)
    driver.ask(node, voters)
    if driver.leads(node):
        driver.occur(node, ClientRequest("v3"))
    return driver.leads(node)


def _delay_responses(
    driver: RecordingDriver, leader: NodeId, follower: NodeId, voters: list[NodeId]
) -> None:
    """Delay a `FetchDiverged`, and then a `FetchReply`, until the follower is in the leader's next
    term. Its log is still that of the fetch, so only the term shows that they are stale."""

    def is_sent(kind: type, since: int) -> bool:
        return any(
            isinstance(content(message), kind) for message in _responses(driver, follower, since)
        )

    def has_term() -> bool:
        return driver.state(follower).current_term == driver.state(leader).current_term

    for kind in FetchDiverged, FetchReply:
        start = driver.now
        driver.talk(leader, follower, partial(is_sent, kind, start))
        delayed = _responses(driver, follower, start)
        if not _begin_term(driver, leader, voters):
            return
        driver.talk(leader, follower, has_term)
        for response in delayed:
            driver.deliver(response)


def _responses(
    driver: RecordingDriver, follower: NodeId, since: int
) -> list[SentMessage[AdapterMessage]]:
    """The answers to a follower's fetches, sent ``since`` that move, that can still arrive."""
    return [
        sent
        for sent in (*driver.run.delivered, *driver.run.pending)
        if sent.origin >= since
        and sent.link[1] == follower
        and isinstance(content(sent), FetchDiverged | FetchReply)
    ]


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
