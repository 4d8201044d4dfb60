"""The healing phase: faults end, and the cluster must make progress.

Messages that are still under way are lost, unless links keep their order. From then on, messages
arrive and writes are completed before any timer fires (§5.6). Time passes in *periods*, each of
which stands for an election timeout:

1. Leaders send three heartbeats, abandon transfers, and check their quorum. Leases expire.
2. The servers that have heard from no leader lose contact, and one of them times out. They take
   turns, the most up-to-date log first.

This is a lucky order of timeouts, and an operator stops servers that were removed. So plain Raft is
not accused of the livelocks that `model_check.liveness` finds. The phase ends once the `goals` are
reached, or with its `patience`. It has no random choices, so a replay repeats it.
"""

from __future__ import annotations

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial
from typing import Generic

from model_check.drive.healing.finding import PeriodEnd, with_stall
from model_check.drive.healing.goals import NO_LEADER, NO_QUORUM, Goals
from model_check.drive.healing.limits import RecoveryLimits
from model_check.drive.healing.unmet import UnmetGoal
from model_check.drive.run import Run, RunMove, SentMessage
from model_check.drive.servers import M, Servers
from model_check.drive.stabilize import Stabilized, stabilize
from model_check.findings.stall import PROGRESS, Stall
from raft_ref import (
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    LeaseExpired,
    NodeId,
    NodeState,
    QuorumCheck,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.features import events_of
from spec.extensions.reads.evidence import ALL_ROUNDS

MOST_STEPS = 100_000
"""A phase that still makes headway after so many steps is undecided."""
LONGEST_CIRCLE = 32
"""The state in which a message arrives is compared with those of so many earlier arrivals."""
LAST_HEARTBEATS = 3
"""A leader whose removal is committed sends so many more, before it is stopped."""
IN_A_ROW = 4

_NEEDED = (
    *("current_term", "role", "log", "commit_index"),
    *("election_timeout", "heartbeat_timeout", "propose"),
)
TURNS_FAIL = "a leader is elected only if one server times out several times in a row"
STILL_CATCHING_UP = "servers were still catching up when the steps for healing ran out"
LOGS_GROW = "the log keeps growing by entries that no client has asked for"
_FULL_LINK = "a link was full, and lost a message"
_ENDLESS = "servers answer each other without end, on links that lose nothing"


@dataclass(frozen=True)
class Healing(Generic[M]):
    """The result of a healing phase."""

    run: Run[M]
    """With its moves. It may violate `PROGRESS` or `TOTALITY`; also see `Run.checks_answers`."""
    steps: int
    """The steps that were taken. Of a stall, `run` has only the first."""
    undecided: str | None = None
    """Why a correct Raft need not have reached the goals."""

    @property
    def stall(self) -> Stall | None:
        """The finding, if progress has stopped."""
        return self.run.stall


def lacking(servers: Servers[M]) -> tuple[str, ...]:
    """The fields and events without which no run of ``servers`` can be healed. A timer that cannot
    be fired would make a correct implementation look stuck."""
    checker = servers.checks.checker
    needed = [*_NEEDED, *events_of(checker.features - {"read_index", "transfer"})]
    return tuple(name for name in dict.fromkeys(needed) if name in checker.unobserved)


def heal(
    run: Run[M],
    down: frozenset[NodeId] = frozenset(),
    *,
    trusts_fingerprints: bool = False,
    before_each: Callable[[], None] = lambda: None,
    most_steps: int = MOST_STEPS,
) -> Healing[M]:
    """Heal a copy of ``run``, which must be able to take steps, and afterwards needs `Run.resume`.

    The servers that are ``down`` stay cut off. No property or rule is checked meanwhile. A cycle
    ends the phase early only for a core, or if it ``trusts_fingerprints``: these may omit a timer.
    ``before_each`` is called before each move, and may raise an exception.
    """
    if missing := lacking(run.servers):
        return Healing(run.copy(), 0, f"the adapter does not provide {', '.join(missing)}")
    healer = _Healer(run, down, before_each, most_steps)
    return healer.result(trusts_fingerprints or run.servers.is_transparent)


def stalled(run: Run[M]) -> Run[M] | None:
    """``run`` with a healing phase in which progress stops; None if it does not. See `heal`."""
    healing = heal(run)
    return healing.run if healing.stall else None


class _End(Exception):
    def __init__(self, undecided: str | None = None) -> None:
        super().__init__(undecided)
        self.undecided = undecided


class _Overgrown(Exception):
    """A stall that cannot wait for its last period: each step takes more time and memory."""


class _Healer(Generic[M]):
    """Takes the moves of one healing phase, and raises `_End` unless progress stops."""

    def __init__(
        self, run: Run[M], down: frozenset[NodeId], before_each: Callable[[], None], most_steps: int
    ) -> None:
        self._before_each, self._most_steps = before_each, most_steps
        self._run: Run[M] = run.unchecked()
        self._begins, self._down, self._overflows = len(run.moves), down, len(run.links.overflows)
        self._linked = frozenset(run.nodes) - down
        self._goals: Goals[M] = Goals(self._run, down)
        logs = {node: run.states[node - 1].log for node in sorted(self._linked)}
        self._turns = sorted(logs, key=lambda it: (-logs[it].last_term, -logs[it].last_index))
        """The servers, the one whose timeout is longest ago first."""
        self._heard: set[NodeId] = set()
        """Those that have heard from the leader of their term in this period."""
        self._in_contact = set(logs)
        """Those whose contact may have begun since it last ended."""
        self._last_heartbeats = Counter[tuple[NodeId, int]]()
        self._lack, self._is_endless = NO_LEADER, False
        if run.network != "fifo":
            self._run.links.discard([*run.pending, *run.delayed])
        self._patience = RecoveryLimits(self._run)
        self._left, self._periods = self._patience.periods, 0
        self._events = 0
        """The timeouts and requests of the phase so far."""
        self._headway = 0
        """The number of moves at the last headway."""
        self._marks: list[PeriodEnd[M]] = []
        """The periods since then."""

    def result(self, ends_at_cycle: bool) -> Healing[M]:
        run, marks = self._run, self._marks
        try:
            if self._down and not self._goals.has_quorums():
                raise _End(NO_QUORUM)
            self._stabilize()
            self._pursue()
            marks.append(self._mark())
            while self._left > 0:
                self._period()
                marks.append(self._mark())
                is_cycle = any(each.key == marks[-1].key for each in marks[:-1])
                if (is_cycle or len(marks) > 3) and (why := self._excuse()):
                    raise _End(why)
                if is_cycle and ends_at_cycle:
                    break
            if not run.servers.is_transparent and self._goals.leader() is None:
                marks = [*marks]  # headway would clear them
                self._insist()
        except _End as end:
            return Healing(run, len(run.moves) - self._begins, end.undecided)
        except _Overgrown:
            self._lack, self._is_endless = UnmetGoal("log-grows", LOGS_GROW), True
            marks = [self._mark()]
        stall = Stall(
            PROGRESS,
            "",
            begins=self._begins,
            down=self._down,
            timeouts=self._periods,
            goal=self._lack.words,
            key=self._lack.key,
        )
        return Healing(
            with_stall(marks, stall, is_endless=self._is_endless), len(run.moves) - self._begins
        )

    def _insist(self) -> None:
        """Let each server time out several times in a row. In some libraries, candidates that take
        turns always spoil each other's election, which random timeouts would not."""
        for node in (each for each in self._turns for _ in range(IN_A_ROW)):
            if not self._goals.leaders():  # the last leader may have been deposed at once
                self._end_contact(self._goals.up)
            self._cause(node, ElectionTimeout())
            if self._goals.leader() is not None:
                raise _End(TURNS_FAIL)

    def _excuse(self) -> str | None:
        if any(map(self._linked.issuperset, self._run.links.overflows[self._overflows :])):
            return _FULL_LINK
        return self._goals.excuse()

    def _mark(self) -> PeriodEnd[M]:
        own = (*self._turns,), frozenset(self._in_contact), self._last_heartbeats.total()
        return PeriodEnd(
            self._run.copy(), self._lack, ((*self._run.states,), self._goals.asked, own)
        )

    # --- time ------------------------------------------------------------------------------------

    def _period(self) -> None:
        self._left, self._periods = self._left - 1, self._periods + 1
        self._heard.clear()
        goals, leaders = self._goals, self._goals.leaders()
        # One timer may serve for transfers and for the quorum, so a heartbeat comes between them.
        for timers in ((), (TransferTimeout(),), (QuorumCheck(), LeaseExpired(ALL_ROUNDS))):
            for leader in goals.leaders():
                self._heartbeat(leader)
            self._pursue()
            for timer in timers:
                for leader in filter(goals.leaders().__contains__, leaders):
                    self._cause(leader, timer)
        self._time_out()
        self._pursue()

    def _heartbeat(self, leader: NodeId) -> None:
        if self._goals.is_removed(leader):
            key = leader, self._run.states[leader - 1].current_term
            if self._last_heartbeats[key] == LAST_HEARTBEATS:
                return
            self._last_heartbeats[key] += 1
        self._cause(leader, HeartbeatTimeout())

    def _time_out(self) -> None:
        goals = self._goals
        leader, leaders = goals.leader(), goals.leaders()
        silent = goals.up - self._heard - {leader}
        if leader is not None:  # the others were removed, or are yet to be added
            silent &= goals.members(leader).servers
        if QuorumCheck in self._run.servers.events:  # otherwise, this may be their check
            silent = silent.difference(leaders)
        self._end_contact(silent)
        if (late := next(filter(silent.__contains__, self._turns), None)) is not None:
            self._turns.append(self._turns.pop(self._turns.index(late)))
            self._cause(late, ElectionTimeout())

    def _end_contact(self, nodes: frozenset[NodeId]) -> None:
        for node in sorted(nodes & self._in_contact):
            self._in_contact.remove(node)
            self._cause(node, ContactLost())

    def _pursue(self) -> None:
        """End the phase if its goals are reached. Clients ask once for what the next goal needs."""
        asked = set()
        while (lack := self._goals.lack()) is not None:
            self._lack = lack
            if lack.server is None or lack.request is None or lack in asked:
                return
            asked.add(lack)
            self._cause(lack.server, lack.request)
        raise _End

    # --- messages and writes ---------------------------------------------------------------------

    def _cause(self, node: NodeId, event: EnvironmentEvent) -> None:
        self._events += 1
        for move in self._run.moves_for(node, event):
            self._take(move)
        self._stabilize()

    def _stabilize(self) -> None:
        """Let disks and threads finish, and deliver all messages."""
        run, start, end = self._run, -1, Stabilized.LIMIT
        while end is Stabilized.LIMIT and self._headway > start:
            start = len(run.moves)
            met = defaultdict[M, deque[NodeState]](lambda: deque(maxlen=LONGEST_CIRCLE))
            take = partial(self._take_unless_circular, start, met)
            end = stabilize(run, self._turns, limit=self._patience.moves, take=take)
        if end is Stabilized.LIMIT:
            if self._patience.is_overgrown(self._events):
                raise _Overgrown
            self._left -= 1
            self._lose([each for each in run.pending if self._linked.issuperset(each.link)])
        elif run.network != "fifo":
            run.links.discard(run.pending)

    def _take_unless_circular(
        self, start: int, met: dict[M, deque[NodeState]], move: RunMove[M]
    ) -> None:
        """Some servers poll each other. So an exchange that goes round in a circle loses its
        message, and timers get their turn."""
        run, sending = self._run, move.sending
        # Few exchanges are as long, and hashes take time.
        if sending is not None and len(run.moves) - start > 8 * len(run.states):
            states = met[sending.message]
            states.append(run.states[move.node - 1])
            if states.count(states[-1]) > 2:
                self._lose([sending])
                return
        self._take(move)

    def _lose(self, sendings: Iterable[SentMessage[M]]) -> None:
        run, self._is_endless = self._run, True
        for sending in sendings:
            if run.network != "fifo":
                run.links.discard([sending])
            elif run.servers.setup.loss:
                run.take(RunMove(sending.link[1], None, sending, is_loss=True))
            else:
                raise _End(_ENDLESS)

    def _take(self, move: RunMove[M]) -> None:
        run = self._run
        self._before_each()
        step = run.take(move)
        if step is None or run.violated:
            raise _End
        self._goals.notice(step)
        if self._patience.is_headway(step, move.sending):
            self._wait_anew()
        if move.sending is not None:
            sender = run.states[move.sending.link[0] - 1]
            self._in_contact.add(move.node)
            if isinstance(sender.role, Leader) and sender.current_term == step.after.current_term:
                self._heard.add(move.node)

    def _wait_anew(self) -> None:
        self._left, self._headway = self._patience.periods, len(self._run.moves)
        self._marks.clear()
        if self._headway - self._begins > self._most_steps:
            raise _End(STILL_CATCHING_UP)
