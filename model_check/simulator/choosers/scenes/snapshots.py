"""The ways to the scenes about snapshots that a leader sends (§7)."""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from model_check.simulator.goals import content
from raft_ref import InstallSnapshot, NodeId, RequestTimeout, Restart

MOST_WRITES = 6
MOST_STORE_WRITES = 40
"""The number of commands after which a way no longer waits for a snapshot. A key-value store gets
more, since it chooses by itself when to compact."""


def late_snapshot(play: ScenePlay) -> Moves:
    """A follower's replies are delayed, so the leader sends it a snapshot of entries that it has.
    That snapshot arrives only when the follower has applied more."""
    yield from play.begin()
    leader, *others, follower = play.order
    run = play.run
    # The leader hears no later acknowledgement, so a snapshot beyond this index must be sent.
    acknowledged = play.state(leader).log.last_index
    for _ in range(MOST_STORE_WRITES if run.servers.checks.key_value else MOST_WRITES):
        play.cut([(follower, leader), *((leader, node) for node in others)])
        yield from play.act(Do.PROPOSE, leader)
        yield from play.do(Do.HEARTBEAT, leader)
        play.split(follower)
        yield from play.deliver(it for it in run.delayed if follower not in it.link)
        yield from play.do(Do.COMMIT, leader)
        yield from play.do(Do.COMPACT, leader)
        if play.state(leader).log.snapshot_index > acknowledged:
            break
    yield from play.do(Do.HEARTBEAT, leader)
    late = [it for it in run.delayed if isinstance(content(it), InstallSnapshot)]
    play.connect()
    yield from play.do(Do.RELEASE_ALL, follower)
    yield from play.commit(leader)
    yield from play.deliver(late)
    yield from play.exchange()


def snapshot_within_log(play: ScenePlay) -> Moves:
    """A follower stores entries, but its replies are lost. The leader commits and compacts only
    some of them, and sends a snapshot that ends within the follower's log. That arrives at once,
    and perhaps again."""
    yield from play.begin()
    leader, *others, follower = play.order
    run = play.run
    to_others = [(leader, node) for node in others]
    play.cut([(follower, leader), *to_others])
    known = {*run.delayed}
    yield from play.write(leader, 2, in_turn=True)
    yield from play.do(Do.HEARTBEAT, leader)
    # These requests will let the leader commit the first two writes, but not the later ones.
    first = [it for it in run.delayed if it not in known and it.link[1] in others]
    yield from play.write(leader, play.chance.randint(1, 2), in_turn=True)
    yield from play.do(Do.HEARTBEAT, leader)
    play.cut([(follower, leader), (leader, follower), *to_others])
    yield from play.deliver(first)
    yield from play.exchange()
    yield from play.do(Do.COMPACT, leader)
    play.cut(to_others)
    for _ in range(2):
        yield from play.do(Do.HEARTBEAT, leader)
    yield from play.recover()
    yield from play.deliver(it for it in run.delivered if isinstance(content(it), InstallSnapshot))


def outdated_snapshot(play: ScenePlay) -> Moves:
    """A follower whose replies are lost compacts further than the leader, which may thus send it
    entries and a snapshot that its own snapshot covers."""
    yield from play.begin()
    leader, *_, follower = play.order
    for node in leader, follower:
        base = play.state(leader).log.snapshot_index
        for _ in range(MOST_WRITES):
            yield from play.act(Do.PROPOSE, leader)
            yield from play.do(Do.SYNC, leader)
            yield from play.do(Do.COMPACT, node)
            if play.state(node).log.snapshot_index > base:
                break
        play.cut([(follower, leader)])


def restored_snapshot(play: ScenePlay) -> Moves:
    """A follower installs a snapshot, leads and gets a read, before another write can repair its
    state. Then the old leader and this follower do so after a restart."""
    yield from play.begin()
    leader, *_, follower = play.order
    play.split(follower)
    held = play.state(follower).log.last_index
    for number in range(MOST_STORE_WRITES):
        yield from play.commit(leader)
        yield from play.do(Do.COMPACT, leader)
        if number and play.state(leader).log.snapshot_index > held:
            break
    play.connect()
    yield from play.sync(leader)
    yield from play.cause(RequestTimeout(), leader)
    yield from play.sync(leader)
    yield from _read_as_leader(play, follower)
    for node in (leader, follower) if Restart in play.run.servers.events else ():
        yield from play.do(Do.RESTART, node)
        yield from _read_as_leader(play, node)
    yield from play.commit(follower)  # some leaders read only after a write
    yield from play.do(Do.READ, follower)


def _read_as_leader(play: ScenePlay, node: NodeId) -> Moves:
    """Yield an election of ``node`` and reads there, without a command."""
    yield from play.elect(node)
    for kind in Do.SYNC, Do.READ, Do.HEARTBEAT, Do.HEARTBEAT, Do.READ, Do.HEARTBEAT:
        yield from play.do(kind, node)
