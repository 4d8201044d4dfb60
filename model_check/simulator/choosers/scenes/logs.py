"""The ways to the scenes about logs: entries that are replaced, inherited or caught up on.

A *backlog* is a number of entries that one server has and another lacks. If it exceeds the Raft's
limit on a batch, a request ends before the leader's log does, and several bugs need just that.
"""

from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from model_check.simulator.choosers.scenes.record import entries_in, leads
from model_check.simulator.configurations import change_towards, last_members
from raft_ref import Members, NodeId

MOST_REPEATED = 12
"""The number of old messages that a follower gets again."""
WRITES_AT_ONCE = 140
"""The number of writes that a leader commits together during an outage."""
MOST_STEPS_PER_WRITE = 2.5


def overwrite(play: ScenePlay, backlog: int = 0, *, compacts: bool = False) -> Moves:
    """A leader is cut off with entries, which its successor replaces. If that ``compacts``, a
    snapshot does so. Before them, both have a ``backlog`` that is not known to be committed."""
    yield from play.begin()
    old, new = play.order[0], play.order[-1]
    if backlog:
        yield from _append_alone(play, old, backlog)
        play.connect()
        yield from play.drive(old, lambda: play.has_log_of(old, [new]), backlog)
    play.split(*play.order[: 1 + play.chance.randrange(len(play.order) - play.quorum)])
    yield from play.append(old, play.chance.randint(1, 4) + backlog // 4)
    yield from play.exchange()
    yield from play.elect(new)
    for _ in range(play.chance.randint(1, 2) if not backlog else 1):
        yield from play.append(new, 1 + backlog // 4)
        yield from play.sync(new, backlog)
    if compacts:
        yield from play.do(Do.COMPACT, new)
    if backlog or play.sometimes(0.3):  # this may lose its commit index
        yield from play.crash(old)
    # A later leader probes at a conflicting entry, and a hint may lead it back over the backlog.
    if backlog or play.sometimes(0.4):
        yield from play.elect(new := play.order[-2])
    play.connect()
    play.held = lambda sent: sent.link[0] == old and play.leads(old)
    yield from play.sync(new, backlog)
    play.release()
    # The replaced entries must not come back.
    yield from play.crash(old)
    if play.sometimes(0.5):
        yield from play.elect(old)
        yield from play.commit(old)


def returning_leader(play: ScenePlay) -> Moves:
    """A leader gets an acknowledgement from its earlier term, for entries that it has lost since.
    It must not count that (§5.1). Losing them takes at least five voters."""
    yield from play.begin()
    old, witness, *_, helper, new = play.order
    minority = play.order[: play.quorum - 1]
    yield from _append_alone(play, old, 5)
    play.split(*minority)
    play.held = lambda sent: play.has_log_of(old, sent.link[:1]) and sent.link[1] == old
    yield from play.drive(old, lambda: play.has_log_of(old, minority))
    yield from play.work([witness])
    play.split(*minority[1:])
    play.release()
    yield from play.exchange()
    replies = [sent for sent in play.run.delayed if sent.link[1] == old]
    # No request may time out from here on, or the leader would no longer await those replies.
    yield from play.elect(new)
    yield from play.append(new)
    yield from play.do(Do.SYNC, new)
    yield from play.elect(old)
    play.split(old, helper)
    yield from play.append(old)
    yield from play.do(Do.HEARTBEAT, old)
    yield from play.deliver(replies)
    yield from play.do(Do.HEARTBEAT, old)


def figure_8(play: ScenePlay, backlog: int = 1) -> Moves:
    """A leader's ``backlog`` reaches a majority only in its next term, and without an entry of that
    term. A rival that has led in between then replaces it (§5.4.2)."""
    yield from play.begin()
    old, *_, rival = play.order
    first = play.state(old).log.last_index + 1
    yield from _append_alone(play, old, backlog)
    yield from play.elect(rival)
    play.split(rival)
    yield from play.append(rival)
    yield from play.step_down(old)
    play.held = play.brings_own_term
    yield from play.elect(old)

    def is_on_majority() -> bool:
        return len(play.record.holders(play.state(old).log, first)) >= play.quorum

    def is_hopeless() -> bool:
        """Whether the leader sends its own term's entry together with the backlog."""
        return any(play.brings_own_term(sent) for sent in play.run.pending if sent.link[0] == old)

    yield from play.drive(old, lambda: is_on_majority() or is_hopeless(), backlog)
    # The acknowledgements arrive, but no further entries.
    play.held = lambda sent: entries_in(sent) > 0
    yield from play.exchange()
    yield from play.do(Do.HEARTBEAT, old)
    play.split(old)
    play.release()
    if is_on_majority():
        yield from play.step_down(rival)
        yield from play.elect(rival)
        yield from play.append(rival)
        yield from play.sync(rival, backlog)


def outage(play: ScenePlay, backlog: int) -> Moves:
    """A follower misses a ``backlog`` of writes, and catches up. It restarts, which may lose its
    commit index, and gets the first of those messages again."""
    yield from play.begin()
    leader, *_, follower = play.order
    start = play.state(leader).log.last_index
    last = start + backlog
    # A leader may limit its uncommitted writes, so the backlog grows in rounds.
    while (before := play.state(leader).log.last_index) < last:
        yield from _append_alone(play, leader, min(last - before, WRITES_AT_ONCE))
        play.split(follower)
        yield from play.sync(leader, WRITES_AT_ONCE)
        written = play.state(leader).log.last_index - start
        # If each write takes many steps, batches are small, and the backlog already exceeds one.
        is_slow = play.record.position > MOST_STEPS_PER_WRITE * written
        if start + written == before or is_slow or play.is_spent:
            break
    if play.sometimes(0.3):
        yield from play.elect(leader := play.order[1])
        yield from play.commit(leader)
    play.run.links.discard([*play.run.delayed])
    known = len(play.run.delivered)
    play.connect()
    yield from play.sync(leader, backlog)
    yield from play.crash(follower)
    received = [sent for sent in play.run.delivered[known:] if sent.link[1] == follower]
    yield from play.deliver([sent for sent in received if entries_in(sent)][:MOST_REPEATED])
    yield from play.commit(leader)


def late_refusal(play: ScenePlay, backlog: int) -> Moves:
    """A follower has a ``backlog`` from its leader, which is elected again and commits without it.
    The follower then refuses a request of the earlier term. That may send the leader back to the
    start of the backlog, so that its next batch ends within the follower's log."""
    yield from play.begin()
    leader, *_, follower = play.order
    yield from _append_alone(play, leader, backlog)
    old = [sent for sent in play.run.delayed if sent.link == (leader, follower)][:1]
    play.connect()
    yield from play.drive(leader, lambda: play.has_log_of(leader, [follower]), backlog)
    for node in leader, follower:
        yield from play.hold_back_from(node)
        yield from play.crash(node)
    play.held = lambda sent: sent.link[1] == follower and leads(play.record.sender(sent))
    yield from play.elect(leader)
    yield from play.exchange()
    play.split(follower)
    play.release()
    yield from play.append(leader, 2)
    yield from play.sync(leader, backlog)
    play.connect()
    yield from play.deliver(old)
    yield from play.sync(leader, backlog)


def _append_alone(play: ScenePlay, leader: NodeId, count: int) -> Moves:
    """Cut ``leader`` off, and give it ``count`` commands."""
    play.split(leader)
    yield from play.append(leader, count)
    yield from play.exchange()


def minority(play: ScenePlay, first: NodeId) -> Moves:
    """The largest minority of followers from the server ``first`` on falls silent during two
    commands. In the healing phase, calls to it also fail."""
    size = len(play.order)
    down = [(first + each - 1) % size + 1 for each in range(size - play.quorum)]
    play.order.sort(key=down.__contains__)
    yield from play.begin()
    play.down = frozenset(down)
    play.split(*down)
    for _ in range(2):
        yield from play.commit(play.order[0])


def each_leads(play: ScenePlay) -> Moves:
    """Each server leads in turn, and all others store its commands."""
    yield from play.begin()
    for node in play.order:
        if not play.leads(node):
            yield from play.elect(node)
        for _ in range(2):
            yield from play.commit(node)


def removed_leader(play: ScenePlay) -> Moves:
    """A leader removes itself while a follower may be away. It gets a write and a read on the way,
    and another server is elected."""
    yield from play.begin()
    old, new, *others = play.order
    goal = Members(frozenset(play.order[1:]))
    features = play.run.servers.checks.checker.features
    if play.sometimes(0.5):
        play.split(others[-1])
    for _ in range(2):  # a joint configuration must be left, too
        log = play.state(old).log
        if last_members(log) != goal:
            yield from play.cause(change_towards(goal, log, features), old)
            yield from play.act(Do.PROPOSE, old)
            yield from play.do(Do.READ, old)
            yield from play.sync(old)
    play.connect()
    yield from play.elect(new)
    yield from play.commit(new)
