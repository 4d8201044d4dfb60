"""Moves that pass messages between chosen servers of a run, and hold all other messages back.

Each function yields moves that depend on the states after the move before. So take each move before
asking for the next. A message that is *held back* is not in flight, but may still arrive later.
"""

from collections.abc import Collection, Sequence
from itertools import islice, takewhile
from random import Random

from model_check.simulator.aimed.leaps import can_leap, leap
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.candidates import campaign_moves
from model_check.simulator.choosers.network import delay
from model_check.simulator.run import Run, SentMessage
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import background_work, stabilizing
from raft_ref import ElectionTimeout, HeartbeatTimeout, Leader, NodeId, Restart
from raft_ref.event_kinds import EnvironmentEvent

MOVES_PER_VOTER = 8
"""The limit on the moves of an election, for each voter. It allows for pre-votes and writes."""
MOVES_PER_ENTRY = 4
"""The limit on the moves of replication, for each entry of the leader: a follower may refuse each
entry once, and then accept it."""
SPARE_MOVES = 12
"""The moves that replication may take beyond that."""
IDLE_HEARTBEATS = 2
"""The number of heartbeats without any effect on the follower after which replication ends."""
RESTART_SHARE = 0.25
"""The share of the leaderships that a restart ends, although a later term could."""
KEPT_AT_EACH_END = 2
"""The number of the first and of the last events of a burst whose messages may arrive later."""
LEAST_LEAP = 70
"""The length from which the middle of a burst is a leap. Usual batch sizes are checked in full."""


def leads[MessageT: RoutedMessage](run: Run[MessageT], node: NodeId) -> bool:
    """Return whether ``node`` believes that it is the leader."""
    return isinstance(run.states[node - 1].role, Leader)


def last_entry[MessageT: RoutedMessage](run: Run[MessageT], node: NodeId) -> tuple[int, int]:
    """Return the term and the index of the last entry of ``node``."""
    log = run.states[node - 1].log
    return log.last_term, log.last_index


def newest_server[MessageT: RoutedMessage](run: Run[MessageT]) -> NodeId:
    """Return a server with the highest term; if possible, its leader."""
    return max(run.nodes, key=lambda node: (run.states[node - 1].current_term, leads(run, node)))


def kind_of[MessageT: RoutedMessage](sent: SentMessage[MessageT]) -> str:
    """Return the name of a message's kind, such as ``RequestVote``."""
    return getattr(sent.message, "kind", type(sent.message).__name__)


def holding_back[MessageT: RoutedMessage](run: Run[MessageT]) -> ChosenMoves[MessageT]:
    """Hold back all messages in flight. On links that keep the order, they are lost."""
    return delay(run, [*run.pending])


def burst[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, events: Sequence[EnvironmentEvent]
) -> ChosenMoves[MessageT]:
    """Cause ``events`` at ``node``. Only the messages of the last stay in flight."""
    middle = events[KEPT_AT_EACH_END:-KEPT_AT_EACH_END]
    if len(events) >= LEAST_LEAP and len({*middle}) == 1 and can_leap(run, node, middle[0]):
        yield from burst(run, node, events[:KEPT_AT_EACH_END])
        yield from holding_back(run)
        yield leap(run, node, middle[0], len(middle))
        yield from burst(run, node, events[-KEPT_AT_EACH_END:])
        return
    for number, event in enumerate(events):
        if KEPT_AT_EACH_END < number <= len(events) - KEPT_AT_EACH_END:
            yield from dropping(run)
        elif number:
            yield from holding_back(run)
        yield from run.moves_for(node, event)
        yield from background_work(run, [node])


def dropping[MessageT: RoutedMessage](run: Run[MessageT]) -> ChosenMoves[MessageT]:
    """Lose all messages in flight. Thousands of held-back messages would slow a run down."""
    if run.network == "fifo":
        yield from holding_back(run)
    else:
        run.links.discard(run.pending)


def stepping_down[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId, chance: Random
) -> ChosenMoves[MessageT]:
    """End the leadership of ``node``, if it leads. Mostly it learns of a later term, since a
    restart would also clear what it remembers of its own."""
    others = [other for other in run.nodes if other != node]
    if leads(run, node) and others and chance.random() >= RESTART_SHARE:
        newest = newest_server(run)
        if newest == node:
            newest = chance.choice(others)
            yield from run.moves_for(newest, ElectionTimeout())
        else:
            yield from run.moves_for(node, HeartbeatTimeout())
        news = takewhile(lambda _: leads(run, node), stabilizing(run, (node, newest)))
        yield from islice(news, MOVES_PER_VOTER)
        yield from holding_back(run)
    if leads(run, node):
        yield from run.moves_for(node, Restart())


def election[MessageT: RoutedMessage](
    run: Run[MessageT], candidate: NodeId, voters: Collection[NodeId], chance: Random
) -> ChosenMoves[MessageT]:
    """Let ``candidate`` campaign once among ``voters``. If it wins, its first messages as leader
    stay in flight."""
    among = [candidate, *voters]
    yield from campaign_moves(run, candidate, among, chance)
    answers = takewhile(lambda _: not leads(run, candidate), stabilizing(run, among))
    yield from islice(answers, MOVES_PER_VOTER * len(among))


def replication[MessageT: RoutedMessage](
    run: Run[MessageT], leader: NodeId, follower: NodeId
) -> ChosenMoves[MessageT]:
    """Pass messages between two servers, with heartbeats when they are quiet, until ``follower``
    has the log and the commit index of ``leader``."""
    limit = SPARE_MOVES + MOVES_PER_ENTRY * run.states[leader - 1].log.last_index
    return islice(_replication(run, leader, follower), limit)


def _replication[MessageT: RoutedMessage](
    run: Run[MessageT], leader: NodeId, follower: NodeId
) -> ChosenMoves[MessageT]:
    pair = leader, follower
    yield from stabilizing(run, pair)
    idle = 0
    while leads(run, leader) and idle < IDLE_HEARTBEATS:
        before = _progress(run, follower)
        if before == _progress(run, leader):
            return
        yield from holding_back(run)
        yield from run.moves_for(leader, HeartbeatTimeout())
        yield from stabilizing(run, pair)
        idle = idle + 1 if _progress(run, follower) == before else 0


def _progress[MessageT: RoutedMessage](
    run: Run[MessageT], node: NodeId
) -> tuple[int, int, int, int]:
    state = run.states[node - 1]
    return state.current_term, state.log.last_term, state.log.last_index, state.commit_index
