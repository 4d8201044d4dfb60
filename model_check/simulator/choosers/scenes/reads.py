"""The ways to the scenes about stale reads: at a new leader, and at a deposed one.

A wrong mechanism shows in a value only if several things coincide, and which they are depends on
how the Raft confirms a read. So each scene has a way for each kind of Raft.
"""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.play import MOST_HEARTBEATS, Moves, ScenePlay
from model_check.simulator.kit_events import CLIENT_WAIT, CLOCK_JUMP
from raft_ref import NodeId, RequestTimeout
from spec.observation.events import term_received

READS_PER_HEARTBEAT = 2
"""The number of replies after each of which a new leader gets a further read."""


def early_read(
    play: ScenePlay,
    backlog: int = 0,
    *,
    others_know: bool = False,
    restarts: bool = False,
    pauses: bool = False,
) -> Moves:
    """A leader acknowledges a write, and its successor never hears of that commit. The successor
    gets reads while no entry of its own term arrives anywhere (§8).

    A leader that confirms reads by its usual requests then needs a follower that refuses them, or
    takes only a batch: one that lacks a ``backlog``. A leader may answer only once ``others_know``
    of the commit. The successor ``restarts`` first, or ``pauses`` its disk and its state machine.
    """
    yield from play.begin()
    old, new, *others = play.order
    helpers, outsiders = others[: play.quorum - 2], others[play.quorum - 2 :]
    if backlog:
        play.split(*outsiders)
        yield from play.append(old, backlog)
        yield from play.sync(old, backlog)
    yield from play.acknowledge(old, [new] if others_know else play.order[1:])
    yield from play.drive(old, lambda: play.has_log_of(old, [new]))
    play.split(old, *helpers * bool(backlog))
    yield from play.exchange()
    if restarts:
        yield from play.crash(new)
    play.held = play.brings_own_term
    yield from play.elect(new)
    if pauses:
        yield from play.pause(new)
        play.release()
    elif play.is_plain or play.happens(0.7):
        # A leader that sends one request at a time would await the reply to one from before the
        # read. With that request lost, its probe of the follower's log comes after the read.
        yield from play.work([new])
        yield from play.hold_back_from(new)
    yield from _read_while_behind(play, new, backlog)
    yield from play.read(play.chance.choice(outsiders))
    play.release()
    yield from play.sync(new, backlog)
    play.resume()
    yield from play.commit(new)


def _read_while_behind(play: ScenePlay, leader: NodeId, backlog: int) -> Moves:
    """Yield reads, and the heartbeats and replies that may answer them. A leader may refuse reads
    until it has heard from its followers, so some replies are followed by a further read."""
    for number in range(MOST_HEARTBEATS):
        reads = READS_PER_HEARTBEAT
        yield from play.act(Do.READ, leader)
        if number < 2:
            yield from play.cause(RequestTimeout(), leader)
        yield from play.act(Do.HEARTBEAT, leader)
        for move in play.exchange():
            yield move
            if reads and move.sent_message and move.node == leader:
                reads -= 1
                yield from play.act(Do.READ, leader)
        if play.state(leader).commit_index >= play.record.acknowledged:
            return
    if backlog:  # it may go back by one entry for each heartbeat
        last = play.state(follower := play.order[-1]).log.last_index
        yield from play.drive(leader, lambda: play.state(follower).log.last_index > last, backlog)
    yield from play.read(leader, custom_share=1)


def failing_calls(play: ScenePlay) -> Moves:
    """A leader is left with a minority, and its calls fail. It gets a command and a read, before
    and after its successor has acknowledged a write."""
    yield from play.begin()
    old = play.order[0]
    play.split(*play.order[: len(play.order) - play.quorum])
    yield from play.append(old)
    yield from play.do(Do.HEARTBEAT, old)
    yield from play.cause(RequestTimeout(), old)
    yield from play.do(Do.HEARTBEAT, old)
    yield from _replace(play, play.order[-1])
    yield from play.do(Do.READ, old)
    yield from play.do(Do.PROPOSE, old)
    for _ in play.order:  # it may ask its peers in turn, and answer once the last call has failed
        yield from play.cause(RequestTimeout(), old)


def old_replies(play: ScenePlay) -> Moves:
    """A leader is cut off, takes writes, and is replaced. During a read, it gets replies from
    before the partition. Then it hears of its successor, by a refusal or by new entries."""
    yield from play.begin()
    old = play.order[0]
    play.cut((node, old) for node in play.order[1:])
    yield from play.do(Do.READ if play.sometimes(0.5) else Do.HEARTBEAT, old)
    play.split(old)
    yield from play.write(old, play.chance.randint(1, 2) * play.sometimes(0.6))
    yield from _replace(play, new := play.successor(old))
    term = play.state(old).current_term
    replies = [it for it in play.run.delayed if it.link[1] == old]
    # After a late read, the replies are old by the clock too, and must not renew a lease.
    yield from play.read(old, custom_share=0.5 if play.sometimes(0.3) else 1)
    if not play.sometimes(0.2):
        yield from play.deliver(it for it in replies if (term_received(it.arrival) or 0) <= term)
        yield from play.read(old, custom_share=0)
    yield from play.act(Do.PROPOSE, old)
    play.connect()
    if play.happens(0.5):
        yield from play.read(old)
    if play.sometimes(0.3):
        yield from play.do(Do.COMPACT, new)
    yield from play.recover()


def clock_steps_back(play: ScenePlay) -> Moves:
    """The wall clock of a leader steps back. It is replaced, and gets a read."""
    yield from play.begin()
    old = play.order[0]
    yield from play.do(Do.READ, old)
    play.split(old)
    yield from play.cause(play.run.servers.custom_events[CLOCK_JUMP].event(0), old)
    yield from _replace(play, play.order[-1])
    yield from play.read(old, custom_share=1)
    yield from play.do(Do.HEARTBEAT, old)


def overtaken_request(play: ScenePlay) -> Moves:
    """A leader is amid a client's request, while it is replaced and learns of that."""
    yield from play.begin()
    old = play.order[0]
    yield from play.pause(old, at_locks=True)
    play.split(old)
    yield from play.do(play.chance.choice((Do.PROPOSE, Do.PROPOSE, Do.READ)), old)
    yield from play.elect(new := play.successor(old))
    yield from play.write(new, play.chance.randint(0, 1))
    if play.happens(0.3):
        yield from play.do(Do.READ, old)
    play.connect()
    yield from play.sync(new)
    yield from play.recover()


def _replace(play: ScenePlay, new: NodeId) -> Moves:
    """Yield the election of ``new``, and a write that it acknowledges."""
    yield from play.elect(new)
    yield from play.exchange()
    yield from play.acknowledge(new)
    # A new leader may wait until the lease of the old one has ended.
    if play.record.acknowledged < play.state(new).log.last_index and (
        wait := play.run.servers.custom_events.get(CLIENT_WAIT)
    ):
        yield from play.cause(wait.event(), new)
        yield from play.acknowledge(new)
