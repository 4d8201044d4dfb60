"""Tells stalls apart by what the servers keep sending, refusing or leaving undone.

The missed goal says little about the bug. One follower lags because it refuses a snapshot, and
another is sent nothing: these are two findings. And if a quorum needs that follower, the same bug
also stops commits: that is no further finding. So stalls are grouped by their *symptom*, which the
repeated messages show.

`symptom_of` first picks the one server that matters: without a leader, the most up-to-date server
that could be elected; with a leader, a follower that lags. It then looks at that server's messages,
and returns the first pattern that fits. For example, if the follower keeps refusing appends, the
symptom is ``append-refused``.
"""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from model_check.findings.stall import NO_HEARTBEATS, NON_VOTER_SILENT
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.exemptions import acknowledged, arrived
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import RunMove
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    InstallSnapshot,
    Message,
    NodeId,
    PreVote,
    PreVoteReply,
    Receive,
    RequestVote,
    RequestVoteReply,
)
from spec.observation.extensions.pulling import FetchDiverged, FetchRefused, PullRequest

_SILENT_LEADER = "the leader sends no periodic heartbeats"


class StallSymptom(NamedTuple):
    """How a cluster is stuck. Both fields are empty if the missed goal says all that is known."""

    key: str = ""
    """The stable name, which baselines store."""
    words: str = ""
    other_key: str = ""
    """The name of a less exact symptom that the cluster shows too."""


def symptom_of(
    cluster: RunningCluster, unmet: UnmetGoal, repeated: Sequence[RunMove[Any]]
) -> StallSymptom:
    """Return the symptom of a cluster that takes the ``repeated`` moves, and misses ``unmet``."""
    if unmet.promise is not None:
        return StallSymptom(unmet.promise.name)
    leader = cluster.leader()
    messages = [*arrived(repeated)]
    if unmet.read is not None and unmet.key != "read-dropped":
        is_local = unmet.read.server == leader
        return StallSymptom("read-at-leader") if is_local else StallSymptom("read-at-follower")
    deliveries = (move.sent_message for move in repeated if move.sent_message)
    if not all(isinstance(sent.arrival, Receive) for sent in deliveries):
        return StallSymptom()  # a message of an unknown kind may be the missing request or answer
    if unmet.key == "no-leader":
        symptom = _of_election(cluster, messages)
        # Silent leaders may depose each other, and the phase may end between two of them. The key
        # stays, since baselines have the stall with it.
        is_silent = not symptom.key and _lacks_heartbeats(cluster, repeated)
        return StallSymptom(words=_SILENT_LEADER) if is_silent else symptom
    if leader is not None and unmet.key in ("not-committed", "not-caught-up"):
        symptom = _of_replication(cluster, leader, unmet.member, messages)
    elif unmet.key == "leader-deposed":
        symptom = StallSymptom()
    else:
        return StallSymptom()
    if _lacks_heartbeats(cluster, repeated):
        return StallSymptom(NO_HEARTBEATS, _SILENT_LEADER, symptom.key)
    return symptom


def _lacks_heartbeats(cluster: RunningCluster, repeated: Sequence[RunMove[Any]]) -> bool:
    """Whether heartbeats to a running peer are due in the ``repeated`` moves, and each time the
    leader stays silent until the next command or election. Leaders that are fetched from owe none.
    """
    due: set[NodeId] = set()
    was_due = False
    for move in repeated:
        if isinstance(move.event, HeartbeatTimeout):
            due.add(move.node)
            was_due |= bool(cluster.members(move.node).servers & cluster.up - {move.node})
        elif isinstance(move.event, ClientRequest | ElectionTimeout):
            due.clear()
        elif move.sent_message and move.sent_message.link[0] in due:
            return False
    return was_due and not any(isinstance(it, PullRequest) for it in arrived(cluster.run.moves))


def _of_election(cluster: RunningCluster, messages: Sequence[Message]) -> StallSymptom:
    """Return what keeps the most up-to-date electable server from being elected."""
    if cluster.leaders():
        return _of_outdated_leaders(cluster, messages)
    if any(isinstance(message, AppendEntries) for message in messages):
        return StallSymptom()
    requests = [message for message in messages if isinstance(message, RequestVote | PreVote)]
    asking = {request.source for request in requests}
    node = max(
        cluster.electable() or sorted(cluster.up),
        key=lambda server: (cluster.last_entry(server), server in asking),
    )
    if node not in asking:
        is_alone = cluster.members(node).servers == {node}
        fault = "does not elect itself" if is_alone else "asks no running server for a vote"
        return StallSymptom("no-campaign", f"S{node} {fault}")
    own = [request for request in requests if request.source == node]
    is_vote = any(isinstance(request, RequestVote) for request in own)
    replies = {
        reply.source: reply
        for reply in messages
        if isinstance(reply, RequestVoteReply | PreVoteReply)
        and (reply.destination, isinstance(reply, RequestVoteReply)) == (node, is_vote)
    }
    vote = "vote" if is_vote else "pre-vote"
    first = _of_first_missing_vote(cluster, own, replies, vote)
    silent = {request.destination for request in own} - replies.keys()
    decisive = _of_silent_voters(cluster, node, silent, vote, max(each.term for each in own))
    return decisive._replace(other_key=first.key) if decisive else first


def _of_silent_voters(
    cluster: RunningCluster, node: NodeId, silent: set[NodeId], vote: str, term: int
) -> StallSymptom | None:
    """Return the symptom if ``node`` cannot win without the ``silent`` servers. A refusal then
    explains nothing: it may come from a rival candidate, who is just as stuck."""
    members = cluster.members(node)
    last = cluster.last_entry(node)
    # `willing` could vote for `node`, by their logs. `unaware` are the silent ones among them whose
    # own configuration does not make them voters.
    willing = frozenset(voter for voter in cluster.up if cluster.last_entry(voter) <= last)
    if not members.is_quorum(willing):
        return None
    silent = {*filter(members.is_voter, silent & willing)}
    # A server beyond the requested `term` may be silent for that reason alone.
    current = {voter for voter in silent if cluster.term(voter) <= term}
    unaware = {voter for voter in current if not cluster.members(voter).is_voter(voter)}
    ignores = f"ignores the {vote} requests of S{node}"
    if not members.is_quorum(willing - unaware):
        words = f"S{min(unaware)} has not learnt that it is a voter, and {ignores}"
        return StallSymptom(NON_VOTER_SILENT, words)
    if not members.is_quorum(willing - silent):
        return StallSymptom("vote-ignored", f"S{min(silent - unaware)} {ignores}")
    return None


def _of_first_missing_vote(
    cluster: RunningCluster,
    own: Sequence[RequestVote | PreVote],
    replies: Mapping[NodeId, RequestVoteReply | PreVoteReply],
    vote: str,
) -> StallSymptom:
    """Return why the first server that could grant a candidate's ``own`` requests does not."""
    node = own[0].source
    for voter in sorted({request.destination for request in own}):
        reply = replies.get(voter)
        if (reply and reply.vote_granted) or cluster.last_entry(voter) > cluster.last_entry(node):
            continue
        if reply is None:
            return StallSymptom("vote-ignored", f"S{voter} ignores the {vote} requests of S{node}")
        if isinstance(reply, PreVoteReply) and reply.term > max(request.term for request in own):
            if cluster.term(node) >= reply.term:
                words = f"S{node} adopts the later term for which S{voter} refuses its pre-vote"
                return StallSymptom("pre-vote-overtaken", f"{words}, and falls behind again")
            words = f"S{node} ignores the later term for which S{voter} refuses its pre-vote"
            return StallSymptom("pre-vote-outdated", words)
        words = f"S{voter} refuses its {vote} to S{node}, whose log is up-to-date"
        return StallSymptom("vote-refused", words)
    granted = [reply for reply in replies.values() if reply.vote_granted]
    for term in {reply.term for reply in granted}:
        voters = frozenset({node, *(reply.source for reply in granted if reply.term == term)})
        if cluster.members(node).is_quorum(voters):
            # This symptom has no key, since baselines have the stall without one.
            return StallSymptom(
                words=f"S{node} has a quorum of {vote}s, and does not become leader"
            )
    return StallSymptom()


def _of_outdated_leaders(cluster: RunningCluster, messages: Sequence[Message]) -> StallSymptom:
    """Return which leader stays in office although a later term has begun, if any."""
    links = {(message.source, message.destination) for message in messages}
    for sender, peer in sorted(links):
        is_outdated = sender in cluster.leaders() and cluster.term(peer) > cluster.term(sender)
        if is_outdated and (peer, sender) not in links:
            return _term_not_learnt(sender, peer)
    latest = max(sorted(cluster.up), key=cluster.term)
    for leader in cluster.leaders():
        # This symptom has no key, since users' lists of accepted findings have the stall without
        # one.
        if cluster.term(leader) < cluster.term(latest):
            words = f"S{leader} still acts as the leader, although S{latest} is in a later term"
            return StallSymptom(words=words)
    return StallSymptom()


def _term_not_learnt(leader: NodeId, node: NodeId) -> StallSymptom:
    words = f"S{node} is in a later term than S{leader}, which never learns of it"
    return StallSymptom("term-not-learnt", words)


def _of_fetches(
    cluster: RunningCluster, leader: NodeId, node: NodeId, exchanged: Sequence[Message]
) -> StallSymptom | None:
    """Return why the fetches of ``node`` bring it nothing; None if they do, or if leaders push."""
    if any(isinstance(sent, InstallSnapshot) for sent in exchanged):
        return None
    if any(isinstance(sent, FetchDiverged) for sent in exchanged):
        return StallSymptom("fetch-diverged", f"S{node} keeps fetching from a log that diverges")
    if any(isinstance(sent, FetchRefused) for sent in exchanged):
        return StallSymptom("fetch-refused", f"S{leader} keeps refusing the fetches of S{node}")
    has_fetches = any(isinstance(sent, PullRequest) for sent in arrived(cluster.run.moves))
    if has_fetches and not any(isinstance(sent, PullRequest) for sent in exchanged):
        return StallSymptom("no-fetch", f"S{node} does not fetch from S{leader}")
    return None


def _of_replication(
    cluster: RunningCluster, leader: NodeId, node: NodeId | None, messages: Sequence[Message]
) -> StallSymptom:
    """Return what keeps ``node`` from catching up; if it is None, ``leader`` from committing."""
    last = cluster.state(leader).log.last_index
    members = cluster.members(leader)
    matched = acknowledged(cluster.run.moves, leader, cluster.term(leader))
    holders = frozenset({leader, *(peer for peer, index in matched.items() if index >= last)})
    if node is None:
        if members.is_quorum(holders):
            words = f"a quorum has acknowledged entry {last}, and S{leader} does not commit it"
            return StallSymptom("quorum-not-counted", words)
        node = min(filter(members.is_voter, cluster.up - holders), default=None)
    if node is None:
        return StallSymptom()
    if cluster.term(node) > cluster.term(leader):
        return _term_not_learnt(leader, node)
    exchanged = [sent for sent in messages if {sent.source, sent.destination} == {leader, node}]
    if symptom := _of_fetches(cluster, leader, node, exchanged):
        return symptom
    if any(isinstance(sent, InstallSnapshot) for sent in exchanged):
        return StallSymptom("snapshot-repeated", f"S{leader} keeps sending S{node} a snapshot")
    if any(isinstance(sent, AppendEntriesReply) and not sent.success for sent in exchanged):
        return StallSymptom("append-refused", f"S{node} keeps refusing the appends of S{leader}")
    if any(isinstance(sent, AppendEntries) and sent.entries for sent in exchanged):
        return StallSymptom("entries-repeated", f"S{leader} keeps sending S{node} entries")
    if node in holders:
        words = f"S{node} has acknowledged entry {last}, and does not commit it"
        return StallSymptom("commit-not-learnt", words)
    words = f"S{leader} does not send S{node} the entries that it has not acknowledged"
    return StallSymptom("entries-not-sent", words)
