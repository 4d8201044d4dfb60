"""Chooses the next candidate of a random run, and lets its voters lose contact with their leader.

A timeout at a random server often elects nobody: the server may be cut off, or have a stale log.
So the candidate is mostly the likeliest winner among a random subset of the servers. Otherwise it
is the server whose timeout the search has seen least in such a state, as with a pending write.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from random import Random

from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from raft_ref import ContactLost, ElectionTimeout, Follower, Leader, NodeId, QuorumCheck
from raft_ref.event_kinds import EnvironmentEvent

RAREST_SHARE = 0.4
"""The share of the elections whose candidate is the server with the rarest timeout."""

LOST_CONTACT_SHARE = 0.85
"""The share of the elections before which the voters lose contact with their leader."""


def election_moves[MessageT: RoutedMessage](
    run: Run[MessageT],
    leaders: Collection[NodeId],
    reached_by: Callable[[NodeId], Sequence[NodeId]],
    frequency: Callable[[RunMove[MessageT]], float],
    chance: Random,
) -> Iterator[RunMove[MessageT]]:
    """Yield the timeouts that start an election at a server other than the ``leaders``.

    ``reached_by`` returns the servers to which a server can send, and ``frequency`` how often the
    search has seen the step of a move.
    """
    others = [other for other in run.nodes if other not in leaders]
    if not others:
        return
    rivals = chance.sample(others, chance.randint(1, len(others)))
    candidate = max(rivals, key=lambda rival: _prospects(run, rival, reached_by(rival)))
    if chance.random() < RAREST_SHARE:
        timeouts = (RunMove[MessageT](other, ElectionTimeout()) for other in others)
        candidate = min(timeouts, key=frequency).node
    voters = reached_by(candidate) if chance.random() < LOST_CONTACT_SHARE else ()
    yield from campaign_moves(run, candidate, voters, chance)


def campaign_moves[MessageT: RoutedMessage](
    run: Run[MessageT], candidate: NodeId, voters: Sequence[NodeId], chance: Random
) -> Iterator[RunMove[MessageT]]:
    """Yield the timeouts by which the ``voters`` lose contact, and ``candidate`` campaigns."""
    for node in voters:
        for event in end_of_contact(run, node, chance) if node != candidate else ():
            yield from run.moves_for(node, event)
    yield from run.moves_for(candidate, ElectionTimeout())


def _prospects[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, reached: Collection[NodeId]
) -> tuple[bool, bool, int, int]:
    """A sort key for how likely ``node`` is to win: reaches a majority, votes, has a recent log."""
    log = run.states[node - 1].log
    members = log.members_at(log.last_index)
    is_connected = 2 * len(reached) > len(run.states)
    return is_connected, not members or members.is_voter(node), log.last_term, log.last_index


def end_of_contact[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, chance: Random
) -> list[EnvironmentEvent]:
    """The timer events after which ``node`` listens to candidates. A leader gets its quorum
    checks only sometimes, so that stale leaders remain."""
    role = run.states[node - 1].role
    evidence = run.checker.rules.evidence(node)
    if isinstance(role, Leader):  # the first check may still find a quorum
        return [QuorumCheck(), QuorumCheck()] if chance.random() < 0.3 else []
    features = run.servers.checks.checker.features
    # A server with leases is in contact after a restart, and need not report that.
    may_be_in_contact = evidence.in_contact or evidence.leaders or "lease_reads" in features
    return (
        [ContactLost()]
        if isinstance(role, Follower) and (role.in_contact or may_be_in_contact)
        else []
    )
