"""The ways in which a server misses writes, or the answer to a write."""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.logs import MOST_REPEATED
from model_check.simulator.choosers.scenes.play import MOST_WRITES, Moves, ScenePlay
from model_check.simulator.kit_events import CLIENT_WAIT
from model_check.simulator.run import NEW_COMMAND
from raft_ref import RequestTimeout

MOST_STEPS_OF_APPLYING = 3


def lagging_follower(play: ScenePlay) -> Moves:
    """A follower misses writes, is asked for a read, and catches up, perhaps by a snapshot. Later
    it gets the same messages again, restarts, or leads."""
    yield from play.begin()
    leader, *_, follower = play.order
    run = play.run
    play.split(follower)
    yield from play.write(leader, play.chance.randint(1, 3))
    yield from play.acknowledge(leader)
    yield from play.do(Do.COMPACT, leader)
    yield from play.write(leader, play.chance.randint(0, 1))
    play.connect()
    known = len(run.delivered)
    if play.sometimes(0.3):
        yield from play.act(Do.PAUSE, follower)
    yield from play.read(follower)
    yield from play.sync(leader)
    play.resume()
    received = [*run.delivered[known:], *run.delayed][:MOST_REPEATED]
    if play.sometimes(0.4):
        yield from play.crash(follower)
    yield from play.write(leader, play.chance.choice((1, 1, 2)))
    yield from play.sync(leader)
    yield from play.deliver(it for it in received if it.link[1] == follower)
    if play.sometimes(0.3):
        yield from play.elect(follower)
        yield from play.read(follower)
    yield from play.recover()


def slow_state_machine(play: ScenePlay) -> Moves:
    """A server applies a committed write one step at a time, and gets a read before each. Or it
    misses further writes, and a snapshot overtakes it."""
    yield from play.begin()
    leader, follower, other, *_ = play.order
    slow = play.chance.choice((leader, follower, follower))
    yield from play.pause(slow)
    yield from play.commit(leader)
    if slow == follower and play.happens(0.5):
        play.split(slow)
        yield from play.write(leader, play.chance.randint(2, 3), in_turn=True)
        yield from play.do(Do.COMMIT, leader)
        yield from play.do(Do.COMPACT, leader)
        play.connect()
        yield from play.sync(leader)
    yield from play.read(other)  # if the write has no answer yet, this read may show it
    for _ in range(MOST_STEPS_OF_APPLYING):
        yield from play.read(slow)
        if (move := play.run.due_move(slow)) is None:
            break
        yield move
    yield from play.recover()


def own_commands(play: ScenePlay, name: str) -> Moves:
    """The leader gets each form of the adapter's own command ``name``, and one amid other writes. A
    follower misses them, another restarts and leads. That leader commits a last command only after
    the client has given up, and the follower catches up."""
    yield from play.begin()
    leader, new, *_, follower = play.order
    kinds = play.run.servers.custom_events
    kind = kinds[name]
    play.split(follower)
    own = [kind.event(it, NEW_COMMAND) for it in (range(kind.max + 1) if kind.argument else [None])]
    plain = [NEW_COMMAND] * 2
    # Each form alone, then the first form after plain writes, and around them.
    for batch in *([each] for each in own), [*plain, own[0]], [own[0], *plain, own[0]]:
        for event in batch:
            yield from play.cause(event, leader)
        yield from play.do(Do.SYNC, leader)
    yield from play.do(Do.READ, leader)
    yield from play.do(Do.RESTART, new)
    yield from play.elect(new)
    for action in Do.SYNC, Do.READ, Do.HEARTBEAT:
        yield from play.do(action, new)
    if wait := kinds.get(CLIENT_WAIT):
        play.cut((node, new) for node in play.others(new))
        yield from play.cause(own[0], new)
        yield from play.exchange()
        yield from play.cause(wait.event(), new)
    play.connect()
    yield from play.sync(new, play.record.longest_lag)
    yield from play.do(Do.READ, new)


def forwarded_write(play: ScenePlay) -> Moves:
    """A follower gets a write. If it asks the leader, the reply is lost, or that leader has
    restarted, or is cut off and replaced."""
    yield from play.begin()
    leader, follower, new, *_ = play.order
    if play.happens(0.35):
        play.cut([(leader, follower)])
        yield from play.do(Do.PROPOSE, follower)
        yield from play.do(Do.COMMIT, leader)
    else:
        if play.happens(0.5):
            yield from play.do(Do.RESTART, leader)
            yield from play.do(Do.PROPOSE, follower)
        play.cut((leader, node) for node in play.order[1:])
        yield from play.do(Do.PROPOSE, follower)
        yield from play.elect(new)
        play.connect()
        yield from play.commit(new)
    yield from play.cause(RequestTimeout(), follower)
    yield from play.recover()


def retried_write(play: ScenePlay, *, at_leader: bool) -> Moves:
    """A server takes a write and then hears nothing, while later writes follow. It may send the
    write again: once its call fails, its timeout ends, or it meets a new leader."""
    yield from play.begin()
    leader, follower, other, *_ = play.order
    taker = leader if at_leader else follower
    wait = play.run.servers.custom_events.get(CLIENT_WAIT)
    play.cut((node, taker) for node in play.others(taker))
    for _ in range(MOST_WRITES):  # a second effect shows only on a key that is overwritten
        yield from play.do(Do.PROPOSE, taker)
        if play.record.is_last_read_back:
            break
    yield from play.do(Do.HEARTBEAT, leader)
    if play.happens(0.7 if at_leader else 0.3) or (at_leader and play.is_plain):
        if at_leader:
            play.split(taker)
        yield from play.elect(leader := other)
    yield from play.write(leader, 2, in_turn=True)
    yield from play.do(Do.COMMIT, leader)
    if at_leader:
        yield from play.act(Do.HEARTBEAT, taker)
    yield from play.exchange()
    play.run.links.discard([*play.run.delayed])
    play.connect()
    if taker != leader:
        yield from play.do(Do.HEARTBEAT, leader)
    yield from play.cause(RequestTimeout(), taker)
    for _ in range(play.chance.randint(1, 3)):
        yield from play.cause(wait.event(), taker) if wait else ()
        yield from play.do(Do.HEARTBEAT, play.current_leader())
    yield from play.recover()
    yield from play.read(play.current_leader())
