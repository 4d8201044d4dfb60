"""Tests a leader's quorum check, by letting it hear from a maximal set that is still no quorum.

Random faults seldom leave a leader with only its learners, or with one half of a joint
configuration, for the whole time between two quorum checks. Only then does a wrong count show. For
example, S1 leads the voters S1, S2 and S3, and hears only from the learner S4: it must step down.
"""

from collections.abc import Iterator
from itertools import islice
from random import Random

from model_check.simulator.configurations import last_members
from model_check.simulator.run import Run, RunMove
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import retrying
from raft_ref import HeartbeatTimeout, Leader, NodeId, QuorumCheck

NEAR_QUORUM_SHARE = 0.1
"""The probability that a leader which `may_miscount` is tested after a commit."""


def may_miscount[MessageT: RoutedMessage](run: Run[MessageT], node: NodeId) -> bool:
    """Whether ``node`` is a leader with quorum checks, and has learners or two sets of voters."""
    state = run.states[node - 1]
    if QuorumCheck not in run.servers.events or not isinstance(state.role, Leader):
        return False
    members = last_members(state.log)
    return bool(members.learners or members.outgoing)


def near_quorum[MessageT: RoutedMessage](
    run: Run[MessageT], leader: NodeId, chance: Random
) -> Iterator[RunMove[MessageT]]:
    """Yield two quorum checks, and between them heartbeats that just fail to reach a quorum."""
    members = last_members(run.states[leader - 1].log)
    reached = frozenset({leader})
    for node in chance.sample(run.nodes, len(run.nodes)):
        if not members.is_quorum(reached | {node}):
            reached |= {node}
    yield from run.moves_for(leader, QuorumCheck())
    yield from run.moves_for(leader, HeartbeatTimeout())
    yield from islice(retrying(run, sorted(reached)), 6 * len(reached))
    yield from run.moves_for(leader, QuorumCheck())
