"""Scripted runs (*scenes*) that test what Raft itself guarantees (§2), such as "any majority
commits".

Random runs reach such a situation only by luck. Each method of `GuaranteeEnvironment` under
"scenes" yields the moves that bring one about, and draws nothing at random.
`model_check.simulator.guided.guarantees` plays each once.

A scene asserts nothing itself. Its steps are checked against the rules and properties like those of
any run, and it ends with a *healing phase* without faults, in which the cluster must recover.
"""

from collections.abc import Sequence

from model_check.raft.custom_events import EventDeclaration
from model_check.simulator.chooser import ChosenMoves
from model_check.simulator.choosers.actions import Do
from model_check.simulator.choosers.scenes import SceneEnvironment
from model_check.simulator.goals import content
from model_check.simulator.kit_events import CLIENT_WAIT, CLOCK_JUMP, DEAD_CONNECTIONS
from model_check.simulator.run import NEW_COMMAND, delivery_of
from model_check.simulator.servers import RoutedMessage
from raft_ref import InstallSnapshot, NodeId, NodeState, ReadRequest, RequestTimeout, Restart
from spec.monitor.run import MonitoredStep
from spec.observation.key_value import Contents, ReadValue

_POWER_LOSS = "PowerLoss"
"""The name of the event by which the Python kit loses unsynced writes."""
_MOST_WRITES = 6
_MOST_STORE_WRITES = 40
"""The number of commands after which a scene no longer waits for a snapshot. A key-value store gets
more, since it chooses by itself when to compact."""


class GuaranteeEnvironment[MessageT: RoutedMessage](SceneEnvironment[MessageT]):
    """An environment for a new cluster of at least three voters. Each scene takes its servers in
    an order that begins with the leader."""

    is_reached = False
    """Whether the scene has brought its situation about."""
    down = frozenset[NodeId]()
    """The servers that stay cut off in the healing phase."""
    shows_contents = False
    """Whether a server has reported its whole state machine."""
    requests_time_out = False
    _reader: NodeId | None = None
    """The last server that has answered a read."""

    def notice(self, step: MonitoredStep, count: float) -> None:
        """Note what ``step`` shows of the state machine."""
        super().notice(step, count)
        self.shows_contents |= any(isinstance(each, Contents) for each in step.outputs)
        if any(isinstance(each, ReadValue) for each in step.outputs):
            self._reader = step.node

    def begin(self, leader: NodeId) -> ChosenMoves[MessageT]:
        """Yield an election of ``leader``, and a command that all servers commit."""
        yield from self._replace_by(leader)
        yield from self.exchange()
        yield from self._commit(self._current_leader(), Do.SYNC)

    def order(self) -> list[NodeId]:
        """Return all servers in a cycle that begins with the leader."""
        nodes = [*self.run.nodes]
        first = self._current_leader() - 1
        return nodes[first:] + nodes[:first]

    # --- scenes ----------------------------------------------------------------------------------
    # `_moves_of` performs an action, and `_do` also delivers its messages. `_split` cuts some
    # servers off from the rest, and `_cut` has the links that are down. `_replace_by` elects a
    # server. Messages on a cut link are held back in `run.delayed`.

    def each_leads(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """Each server leads in turn, and all others store its command."""
        self.is_reached = True
        for node in order[1:]:
            yield from self._replace_by(node)
            yield from self._commit(node, Do.SYNC)
            self.is_reached &= node in self._leaders()

    def majority(self, order: Sequence[NodeId], first: NodeId) -> ChosenMoves[MessageT]:
        """The largest minority from the server ``first`` on falls silent during a command. In the
        healing phase, calls to it also fail."""
        size = len(order)
        self.down = frozenset((first + each - 1) % size + 1 for each in range((size - 1) // 2))
        self._split([*self.down])
        yield from self._commit(order[0], Do.HEARTBEAT)
        self.is_reached = True

    def minority(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """A leader is left with a minority, and its calls fail. It gets a command, and a read once
        its successor has committed another."""
        old, new = order[0], order[-1]
        self._split(order[: len(order) // 2])
        self.is_reached = old in self._leaders()
        yield from self._commit(old, Do.HEARTBEAT)
        yield from self.run.moves_for(old, RequestTimeout())
        yield from self._do(Do.HEARTBEAT, old)
        yield from self._replace_by(new)
        yield from self._commit(new, Do.SYNC)
        yield from self._do(Do.READ, old)
        for _ in order:  # it may ask its peers in turn, and answer once the last call has failed
            yield from self.run.moves_for(old, RequestTimeout())

    def blackout(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """All servers lose power just after a commit. The leader does not come back."""
        old = order[0]
        run = self.run
        before = self._state(old).commit_index
        yield from self._commit(old, Do.COMMIT)
        self._split([old])
        yield from self._do(Do.HEARTBEAT, old)  # it may answer only when time passes
        self.is_reached = self._state(old).commit_index > before
        self.down = frozenset({old})
        loss = run.servers.custom_events.get(_POWER_LOSS)
        for node in order:
            # Prefer a power loss with its greatest argument to a plain restart.
            yield from run.moves_for(node, loss.event(loss.max or None) if loss else Restart())
        yield from self._replace_by(new := self._most_recent(order[1:]))
        yield from self._do(Do.READ, new)
        yield from self._commit(new, Do.SYNC)

    def many_lives(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """All servers restart several times between commits, and so gather files of each life."""
        for leader in order[:3]:
            for _ in range(2):
                yield from self._commit(self._most_recent(self._leaders() or order), Do.SYNC)
            for node in order:
                yield from self.run.moves_for(node, Restart())
            yield from self._replace_by(leader)
        self.is_reached = bool(self._leaders())

    def early_read(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """A new leader gets a read before it has heard of the last commit. Its followers lag, so
        they confirm its term before they store an entry of that term."""
        old, new = order[:2]
        self._split(order[len(order) // 2 + 1 :])
        yield from self._commit(old, Do.SYNC)  # the kit's second command writes another key
        yield from self._commit(old, Do.COMMIT)
        self._split([old, *order[2 : len(order) // 2]])
        yield from self._do(Do.HEARTBEAT, old)
        yield from self._replace_by(new)
        yield from self._hold_back_from(new)
        is_behind = self._state(new).commit_index < self._state(old).commit_index
        self.is_reached = is_behind and new in self._leaders()
        for kind in Do.READ, Do.HEARTBEAT, Do.HEARTBEAT, Do.READ:
            yield from self._do(kind, new)
        yield from self._commit(new, Do.SYNC)

    def late_snapshot(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """A follower's replies are delayed, so the leader sends it a snapshot of entries that it
        has. That snapshot arrives only when the follower has applied more."""
        leader = order[0]
        follower = order[-1]
        run = self.run
        # The leader hears no later acknowledgement, so a snapshot beyond this index must be sent.
        acknowledged = self._state(leader).log.last_index
        muted = frozenset({(follower, leader)})
        for _ in range(_MOST_STORE_WRITES if run.servers.checks.key_value else _MOST_WRITES):
            self._cut = muted.union((leader, node) for node in order[1:-1])
            yield from self._commit(leader, Do.HEARTBEAT)
            self._cut = muted | {(leader, follower)}
            yield from map(delivery_of, [it for it in run.delayed if follower not in it.link])
            yield from self._do(Do.COMMIT, leader)
            yield from self._do(Do.COMPACT, leader)
            if self._state(leader).log.snapshot_index > acknowledged:
                break
        yield from self._do(Do.HEARTBEAT, leader)
        late = [it for it in run.delayed if isinstance(content(it), InstallSnapshot)]
        index = self._state(leader).log.snapshot_index
        self._cut = frozenset()
        yield from self._do(Do.RELEASE_ALL, follower)
        yield from self._commit(leader, Do.SYNC)
        state = self._state(follower)
        late = [it for it in late if it in run.delayed]
        self.is_reached = bool(late) and state.log.snapshot_index < index < state.commit_index
        yield from map(delivery_of, late)
        yield from self.exchange()

    def outdated_snapshot(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """A follower whose replies are lost compacts further than the leader, which may thus send
        it entries and a snapshot that its own snapshot covers."""
        leader = order[0]
        follower = order[-1]
        for node in leader, follower:
            base = self._state(leader).log.snapshot_index
            for _ in range(_MOST_WRITES):
                yield from self._commit(leader, Do.SYNC)
                yield from self._do(Do.COMPACT, node)
                if self._state(node).log.snapshot_index > base:
                    break
            self._cut = frozenset({(follower, leader)})
        own, newer = (self._state(node).log.snapshot_index for node in (leader, follower))
        self.is_reached = 0 < own < newer

    def restored_snapshot(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """A follower installs a snapshot, leads and gets a read, before another write can repair
        its state. Then the old leader and this follower do so after a restart."""
        leader = order[0]
        follower = order[-1]
        self._split([follower])
        held = self._state(follower).log.last_index
        for number in range(_MOST_STORE_WRITES):
            yield from self._commit(leader, Do.SYNC)
            yield from self._do(Do.COMPACT, leader)
            if number and self._state(leader).log.snapshot_index > held:
                break
        self._cut = frozenset()
        for _ in range(2):  # it may wait for the replies to requests that were held back
            yield from self.run.moves_for(leader, RequestTimeout())
            yield from self._do(Do.SYNC, leader)
        log = self._state(follower).log
        later = log.between(log.snapshot_index, log.last_index)
        yield from self._read_as_leader(follower)
        # The read shows the snapshot's contents only if no command has followed the snapshot.
        is_read = self._reader == follower and not any(entry.payload for entry in later)
        self.is_reached = log.snapshot_index > held and (is_read or self.shows_contents)
        for node in (leader, follower) if Restart in self.run.servers.events else ():
            yield from self._do(Do.RESTART, node)
            yield from self._read_as_leader(node)
        yield from self._commit(follower, Do.SYNC)  # some leaders read only after a write
        yield from self._do(Do.READ, follower)

    def own_commands(
        self, order: Sequence[NodeId], kind: EventDeclaration
    ) -> ChosenMoves[MessageT]:
        """The leader gets each form of an adapter's own command, and one amid other writes. A
        follower misses them, another restarts, and then that follower leads. It commits a last
        command only after the client has given up."""
        leader = order[0]
        run = self.run
        self._split([order[-1]])
        arguments = range(kind.max + 1) if kind.argument else [None]
        own = [kind.event(each, NEW_COMMAND) for each in arguments]
        plain = [NEW_COMMAND] * 2
        # Each form alone, then the first form after plain writes, and around them.
        for batch in *([each] for each in own), [*plain, own[0]], [own[0], *plain, own[0]]:
            for event in batch:
                yield from run.moves_for(leader, event)
            yield from self._do(Do.SYNC, leader)
        yield from self._do(Do.READ, leader)
        yield from self._do(Do.RESTART, order[1])
        yield from self._read_as_leader(leader := order[1])
        if wait := run.servers.custom_events.get(CLIENT_WAIT):
            self._cut = frozenset((node, leader) for node in order if node != leader)
            yield from run.moves_for(leader, own[0])
            yield from self.exchange()
            yield from run.moves_for(leader, wait.event())
            self._cut = frozenset()
            yield from self._do(Do.SYNC, leader)
            yield from self._do(Do.READ, leader)
        self.is_reached = True

    def dead_connections(self, order: Sequence[NodeId], down: int) -> ChosenMoves[MessageT]:
        """All connections die, both idle ones and those with calls. With ``down``, the last server
        then accepts connections and never answers."""
        run = self.run
        yield from self.each_leads(order)
        self.down = frozenset(order[len(order) - down :])
        for node in () if down else order:
            timeout = Do.HEARTBEAT if node in self._leaders() else Do.TIME_OUT
            yield from self._moves_of(timeout, node)
        for node in order:
            yield from run.moves_for(node, run.servers.custom_events[DEAD_CONNECTIONS].event())

    def clock_steps_back(self, order: Sequence[NodeId]) -> ChosenMoves[MessageT]:
        """The wall clock of a leader steps back. It is replaced, and gets a read."""
        old = order[0]
        run = self.run
        yield from self._do(Do.READ, old)
        self._split([old])
        yield from run.moves_for(old, run.servers.custom_events[CLOCK_JUMP].event(0))
        yield from self._replace_by(new := order[-1])
        for _ in range(2):  # the kit's second command writes another key
            yield from self._commit(new, Do.SYNC)
        for kind in run.servers.custom_events.values():
            if kind.like == "read" and not kind.argument:
                yield from run.moves_for(old, kind.event(None, ReadRequest(0)))
        yield from self._do(Do.HEARTBEAT, old)
        self.is_reached = new in self._leaders()

    # --- their parts -----------------------------------------------------------------------------

    def _commit(self, leader: NodeId, then: Do) -> ChosenMoves[MessageT]:
        """Yield a command, and ``then`` an action that replicates it."""
        yield from self._moves_of(Do.PROPOSE, leader)
        yield from self._moves_of(then, leader) if then is Do.COMMIT else self._do(then, leader)

    def _read_as_leader(self, node: NodeId) -> ChosenMoves[MessageT]:
        """Yield an election of ``node`` and reads there, without a command."""
        yield from self._replace_by(node)
        for kind in Do.SYNC, Do.READ, Do.HEARTBEAT, Do.HEARTBEAT, Do.READ, Do.HEARTBEAT:
            yield from self._do(kind, node)

    def _state(self, node: NodeId) -> NodeState:
        return self.run.states[node - 1]
