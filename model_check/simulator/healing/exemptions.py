"""The reasons why a cluster that misses a progress goal is not reported.

Each reason is one of the sentences below. `exemption` finds the reasons that the cluster's state
shows. The rest of this package finds the others, with `possibly_pulling` and `silent_learners`.

In the `NOT_OWED` cases, such as a missing quorum, Raft itself promises no progress. In the cases of
`REMEDIES`, the checker cannot tell whose fault the stall is, so the check is inconclusive. For
example, a leader may wait for its application to report that a snapshot was lost.

An adapter plays its library's application, so a stall may be the adapter's fault. That cannot be so
for a pure step function (``is_white_box``). An adapter can rule out some reasons by declaring a
capability, such as ``resends_snapshots``.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from model_check.findings.signature import covering
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import Run, RunMove
from raft_ref import (
    AppendEntriesReply,
    Index,
    InstallSnapshot,
    Message,
    NodeId,
    Receive,
    RequestTimeout,
    Term,
    TransferRequest,
    TransferTimeout,
)
from spec.extensions.elections.contact import rejoin

DEAD_END = (
    "no server can win an election, a known limit of configurations that take effect on apply"
)
NO_QUORUM = "the servers that run are no quorum"
SILENT_LEARNER = "a member without a vote is in a later term than the leader, and does not say so"
NOT_OWED = frozenset({DEAD_END, NO_QUORUM, SILENT_LEARNER})

NO_TRANSFER_TIMEOUT = "a server was asked to hand over, and the adapter has no transfer_timeout"
LOST_SNAPSHOT = "a snapshot or its answer was lost, and heartbeat_timeout does not send it again"
OLD_SNAPSHOT = "the leader's snapshot does not name the new member that needs it"
UNKNOWN_KINDS = "only an election resumes replication, which is a bug unless followers pull"
FULL_LINK = "a link was full, and lost a message"
ENDLESS = "servers answer each other without end, on links that lose nothing"
STILL_CATCHING_UP = "servers were still catching up when the steps for healing ran out"
REMEDIES: Mapping[str, str] = {
    NO_TRANSFER_TIMEOUT: "provide that event",
    LOST_SNAPSHOT: "report unanswered snapshots as failed on that event; if you do, it is a bug",
    OLD_SNAPSHOT: "let compact take a snapshot with the present members",
    UNKNOWN_KINDS: "report appends, fetches and their answers with the standard kinds",
    FULL_LINK: "raise --max-in-flight",
    ENDLESS: "allow the loss of messages",
    STILL_CATCHING_UP: "look for an endless exchange, or send more entries in a message",
}
"""For each stall that cannot be judged, what the user can do about it."""


def exemption(cluster: RunningCluster, unmet: UnmetGoal, begins: int) -> str | None:
    """Return why a correct Raft may never reach the goal ``unmet``; None if it must. The phase
    ``begins`` after that many moves."""
    run = cluster.run
    leader = cluster.leader()
    if cluster.is_on_apply and leader is None and not cluster.electable():
        return DEAD_END
    if len(cluster.up) < len(run.states) and not cluster.has_quorums():
        return NO_QUORUM
    if leader is None:
        return None
    if unmet.key in ("not-committed", "not-caught-up"):
        lagging = [unmet.member] if unmet.member else cluster.members(leader).servers & cluster.up
        awaited = (_awaited_snapshot(cluster, leader, node, begins) for node in sorted(lagging))
        return None if run.servers.is_white_box else next(filter(None, awaited), None)
    # A leader turns requests away while it hands over.
    is_refused = unmet.key.endswith("-refused") or unmet.key in (
        "transfer-pending",
        "joint-not-left",
    )
    may_hand_over = (
        TransferRequest in run.requests.asked and TransferTimeout not in run.servers.events
    )
    return NO_TRANSFER_TIMEOUT if is_refused and may_hand_over else None


def possibly_pulling(run: Run[Any]) -> frozenset[NodeId]:
    """Return the servers that may wait for the answer to a fetch of an unknown kind, if replication
    has stalled in ``run``.

    Return no servers if the adapter declares that it has no such fetches, or if the baseline
    accepts the stall.
    """
    stall = run.stall
    baseline_monitor = run.checker.baseline_monitor
    if stall is None or stall.key not in ("not-committed", "not-caught-up"):
        return frozenset()
    if run.servers.no_unknown_fetches or covering(
        baseline_monitor.baseline, baseline_monitor.of_stall(stall)
    ):
        return frozenset()
    return run.requests.direction.may_pull


def silent_learners(cluster: RunningCluster, recent: Sequence[RunMove[Any]]) -> frozenset[NodeId]:
    """Return the members without a vote that are in a later term than a leader, and have not told
    it so in the ``recent`` moves. Figure 2 relies on a server's next election for that, but a
    learner starts none. With pre-votes or leader stickiness, the rule `rejoin` makes every server
    answer, so no member is exempt."""
    if rejoin.applies_with(cluster.run.servers.checks.checker.features):
        return frozenset()
    told = {(message.source, message.destination, message.term) for message in arrived(recent)}
    return frozenset(
        node
        for leader in cluster.leaders()
        for node in cluster.members(leader).servers & cluster.up
        if cluster.term(node) > cluster.term(leader)
        and not cluster.members(node).is_voter(node)
        and (node, leader, cluster.term(node)) not in told
    )


def _awaited_snapshot(
    cluster: RunningCluster, leader: NodeId, node: NodeId, begins: int
) -> str | None:
    """Return what a library's leader may need from its application before ``node`` can catch up:
    the report that a snapshot has failed, or a snapshot that names a new member."""
    run = cluster.run
    log = cluster.state(leader).log
    sent = run.requests.snapshots.get((leader, node))
    # No snapshot was sent, or the server has caught up.
    if sent is None or cluster.state(node).log.term_at(log.last_index) == log.last_term:
        return None
    later = run.moves[sent.origin :]
    reports_losses = run.servers.resends_snapshots or RequestTimeout in run.servers.events
    # The leader may wait for ever if the snapshot was sent before the phase or never arrived, and
    # the adapter has no way to report that.
    is_unreported = not reports_losses and (
        sent.origin < begins or all(move.sent_message is not sent or move.is_loss for move in later)
    )
    if not isinstance(sent.arrival, Receive):  # A message of an unknown kind may be a snapshot.
        return LOST_SNAPSHOT if is_unreported and log.snapshot_index else None
    snapshot = sent.arrival.message
    term = cluster.term(leader)
    assert isinstance(snapshot, InstallSnapshot)
    is_answered = acknowledged(later, leader, term).get(node, 0) >= snapshot.last_included_index
    if snapshot.term != term or is_answered:
        return None
    # Some libraries refuse a snapshot that does not name its receiver. Others install it.
    is_installed = cluster.state(node).log.snapshot_index == snapshot.last_included_index
    if snapshot.members is not None and node not in snapshot.members.servers and not is_installed:
        # A leader that knows of the failure, and has a snapshot with the member, lacks nothing.
        stored = log.members_at(log.snapshot_index)
        is_replaced = log.snapshot_index > snapshot.last_included_index
        is_named = stored is not None and node in stored.servers
        if not (run.servers.resends_snapshots and is_replaced and is_named):
            return OLD_SNAPSHOT
    return LOST_SNAPSHOT if is_unreported else None


def arrived(moves: Iterable[RunMove[Any]]) -> Iterator[Message]:
    """Yield the messages of known kinds that these moves have delivered."""
    for move in moves:
        if (sent := move.sent_message) and not move.is_loss and isinstance(sent.arrival, Receive):
            yield sent.arrival.message


def acknowledged(moves: Iterable[RunMove[Any]], leader: NodeId, term: Term) -> dict[NodeId, Index]:
    """Return the highest index that each server has acknowledged to ``leader`` in these moves."""
    highest: dict[NodeId, Index] = {}
    for reply in arrived(moves):
        is_for_leader = (reply.destination, reply.term) == (leader, term)
        if is_for_leader and isinstance(reply, AppendEntriesReply):
            highest[reply.source] = max(highest.get(reply.source, 0), reply.match_index)
    return highest
