"""The ways to the scenes in which all servers crash."""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from raft_ref import Restart


def blackout(play: ScenePlay, *, leader_returns: bool = False) -> Moves:
    """All servers crash just after a write is acknowledged. Of those that have it, only followers
    come back; or, if the ``leader_returns``, only the leader."""
    yield from play.begin()
    old = play.order[0]
    outsiders = play.order[play.quorum :]
    if leader_returns:
        play.split(*outsiders)
    yield from play.acknowledge(old, play.order[1:])
    play.split(old)
    for node in play.chance.sample(play.order, len(play.order)):
        yield from play.crash(node)
    play.down = frozenset(play.order[1 : len(outsiders) + 1] if leader_returns else [old])
    play.split(*play.down)
    play.release()
    yield from play.elect(new := play.most_recent(it for it in play.order if it not in play.down))
    yield from play.do(Do.READ, new)
    yield from play.commit(new)


def many_lives(play: ScenePlay) -> Moves:
    """All servers restart several times between commits, and so gather files of each life."""
    yield from play.begin()
    for leader in play.order[:3]:
        for _ in range(2):
            yield from play.commit(play.current_leader())
        for node in play.order:
            if play.sometimes(0.3):
                yield from play.do(Do.COMPACT, node)
        for node in play.order:
            yield from play.crash(node) if play.sometimes(0.5) else play.cause(Restart(), node)
        yield from play.elect(leader)
        yield from play.read(leader)
