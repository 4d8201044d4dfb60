"""Runs a healing phase: the fault-free end of a test run, in which the cluster must recover.

Messages that are still in flight are lost, unless links keep their order. From then on, messages
arrive and writes are completed before any timer fires (§5.6). Time passes in *periods*, each of
which stands for an election timeout:

1. Leaders send three heartbeats, abandon transfers, and check their quorum. Leases expire.
2. The servers that have heard from no leader lose contact, and one of them times out. They take
   turns, the most up-to-date log first.

This is a lucky order of timeouts, and an operator stops servers that were removed. So plain Raft is
not reported for the livelocks that `model_check.liveness` finds. The phase ends once its `goals`,
such as an elected leader and equal logs, are reached; or at its `limits`, with a *stall*. It is
*undecided* if a correct Raft may stall, too. It has no random choices, so a replay repeats it.

A *move* is one event at a server, or the delivery or loss of one message. A *step* is a server's
reaction to a move.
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
from model_check.drive.servers import MessageT, Servers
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
"""The number of steps after which a phase that still makes progress ends as undecided."""
LONGEST_CIRCLE = 32
"""The number of earlier deliveries of a message whose receiver states are kept, to detect servers
that answer each other in a loop."""
LAST_HEARTBEATS = 3
"""The number of heartbeats that a leader sends after its removal is committed."""
IN_A_ROW = 4
"""The number of consecutive election timeouts that each server gets in `_time_out_repeatedly`."""

_NEEDED = (
    *("current_term", "role", "log", "commit_index"),
    *("election_timeout", "heartbeat_timeout", "propose"),
)
"""The fields and events that an adapter must provide for a healing phase."""
TURNS_FAIL = "a leader is elected only if one server times out several times in a row"
STILL_CATCHING_UP = "servers were still catching up when the steps for healing ran out"
LOGS_GROW = "the log keeps growing by entries that no client has asked for"
_FULL_LINK = "a link was full, and lost a message"
_ENDLESS = "servers answer each other without end, on links that lose nothing"


@dataclass(frozen=True)
class Healing(Generic[MessageT]):
    """The result of a healing phase."""

    run: Run[MessageT]
    """The run with the moves of the phase. It may have stalled, or a server may have failed; also
    see `Run.checks_answers`."""
    steps: int
    """The number of steps that the phase took. After a stall, `run` keeps only the first steps."""
    undecided: str | None = None
    """Why a correct Raft need not have reached the goals."""

    @property
    def stall(self) -> Stall | None:
        """The finding, if progress has stopped."""
        return self.run.stall


def lacking(servers: Servers[MessageT]) -> tuple[str, ...]:
    """Return the fields and events that ``servers`` lack for a healing phase. A timer that cannot
    be fired would make a correct implementation look stuck."""
    checker = servers.checks.checker
    needed = [*_NEEDED, *events_of(checker.features - {"read_index", "transfer"})]
    return tuple(name for name in dict.fromkeys(needed) if name in checker.unobserved)


def heal(
    run: Run[MessageT],
    down: frozenset[NodeId] = frozenset(),
    *,
    trusts_fingerprints: bool = False,
    before_each: Callable[[], None] = lambda: None,
    most_steps: int = MOST_STEPS,
) -> Healing[MessageT]:
    """Heal a copy of ``run``, which must be able to take steps, and afterwards needs `Run.resume`.

    The servers that are ``down`` stay cut off. No property or rule is checked meanwhile. A cycle
    ends the phase early only for a core, or if it ``trusts_fingerprints``: these may omit a timer.
    ``before_each`` is called before each move, and may raise an exception.
    """
    if missing := lacking(run.servers):
        return Healing(run.copy(), 0, f"the adapter does not provide {', '.join(missing)}")
    healer = _Healer(run, down, before_each, most_steps)
    return healer.result(trusts_fingerprints or run.servers.is_white_box)


def stalled(run: Run[MessageT]) -> Run[MessageT] | None:
    """Return ``run`` with a healing phase if progress stops in it; otherwise None. See `heal`."""
    healing = heal(run)
    return healing.run if healing.stall else None


class _End(Exception):
    """Ends a phase without a stall: the goals are reached, a step has failed, or it is
    undecided."""

    def __init__(self, undecided: str | None = None) -> None:
        super().__init__(undecided)
        self.undecided = undecided


class _Overgrown(Exception):
    """Ends a phase with a stall at once, because a log grows without end and would fill the
    memory."""


class _Healer(Generic[MessageT]):
    """Takes the moves of one healing phase, and raises `_End` unless progress stops."""

    def __init__(
        self,
        run: Run[MessageT],
        down: frozenset[NodeId],
        before_each: Callable[[], None],
        most_steps: int,
    ) -> None:
        self._before_each, self._most_steps = before_each, most_steps
        self._run: Run[MessageT] = run.unchecked()
        self._begins, self._down, self._overflows = len(run.moves), down, len(run.links.overflows)
        self._linked = frozenset(run.nodes) - down
        self._goals: Goals[MessageT] = Goals(self._run, down)
        logs = {node: run.states[node - 1].log for node in sorted(self._linked)}
        self._turns = sorted(logs, key=lambda node: (-logs[node].last_term, -logs[node].last_index))
        """The servers in the order of their next election timeouts."""
        self._heard: set[NodeId] = set()
        """The servers that have heard from the leader of their term in this period."""
        self._in_contact = set(logs)
        """The servers that may have heard from a leader since their last `ContactLost`."""
        self._last_heartbeats = Counter[tuple[NodeId, int]]()
        self._unmet, self._is_endless = NO_LEADER, False
        if run.network != "fifo":
            self._run.links.discard([*run.pending, *run.delayed])
        self._limits = RecoveryLimits(self._run)
        self._periods_left, self._periods = self._limits.periods, 0
        self._events = 0
        """The number of timeouts and requests in the phase so far."""
        self._last_progress = 0
        """The length of the run when a server last made progress."""
        self._period_ends: list[PeriodEnd[MessageT]] = []
        """The ends of the periods since that progress."""

    def result(self, ends_at_cycle: bool) -> Healing[MessageT]:
        """Run the phase, and return its result."""
        run, period_ends = self._run, self._period_ends
        try:
            if self._down and not self._goals.has_quorums():
                raise _End(NO_QUORUM)
            self._stabilize()
            self._request_goals()
            period_ends.append(self._period_end())
            while self._periods_left > 0:
                self._period()
                period_ends.append(self._period_end())
                is_cycle = any(
                    earlier.state == period_ends[-1].state for earlier in period_ends[:-1]
                )
                if (is_cycle or len(period_ends) > 3) and (why := self._exemption()):
                    raise _End(why)
                if is_cycle and ends_at_cycle:
                    break
            if not run.servers.is_white_box and self._goals.leader() is None:
                period_ends = [*period_ends]  # progress would clear them
                self._time_out_repeatedly()
        except _End as end:
            return Healing(run, len(run.moves) - self._begins, end.undecided)
        except _Overgrown:
            self._unmet, self._is_endless = UnmetGoal("log-grows", LOGS_GROW), True
            period_ends = [self._period_end()]
        stall = Stall(
            PROGRESS,
            "",
            begins=self._begins,
            down=self._down,
            timeouts=self._periods,
            goal=self._unmet.words,
            read=self._unmet.read,
            key=self._unmet.key,
        )
        return Healing(
            with_stall(period_ends, stall, is_endless=self._is_endless),
            len(run.moves) - self._begins,
        )

    def _time_out_repeatedly(self) -> None:
        """Let each server time out several times in a row. In some libraries, candidates that take
        turns always spoil each other's election, which random timeouts would not."""
        for node in (server for server in self._turns for _ in range(IN_A_ROW)):
            if not self._goals.leaders():  # the last leader may have been deposed at once
                self._end_contact(self._goals.up)
            self._trigger(node, ElectionTimeout())
            if self._goals.leader() is not None:
                raise _End(TURNS_FAIL)

    def _exemption(self) -> str | None:
        """Return why a correct Raft may make no progress from here; None if it must."""
        if any(map(self._linked.issuperset, self._run.links.overflows[self._overflows :])):
            return _FULL_LINK
        return self._goals.exemption()

    def _period_end(self) -> PeriodEnd[MessageT]:
        timer_state = (*self._turns,), frozenset(self._in_contact), self._last_heartbeats.total()
        return PeriodEnd(
            self._run.copy(), self._unmet, ((*self._run.states,), self._goals.asked, timer_state)
        )

    # --- time ------------------------------------------------------------------------------------

    def _period(self) -> None:
        """Let one election timeout pass: three rounds of heartbeats, the leaders' timers, one
        election."""
        self._periods_left, self._periods = self._periods_left - 1, self._periods + 1
        self._heard.clear()
        goals, leaders = self._goals, self._goals.leaders()
        # One timer may serve for transfers and for the quorum, so a heartbeat comes between them.
        for timers in ((), (TransferTimeout(),), (QuorumCheck(), LeaseExpired(ALL_ROUNDS))):
            for leader in goals.leaders():
                self._heartbeat(leader)
            self._request_goals()
            for timer in timers:
                for leader in filter(goals.leaders().__contains__, leaders):
                    self._trigger(leader, timer)
        self._time_out()
        self._request_goals()

    def _heartbeat(self, leader: NodeId) -> None:
        if self._goals.is_removed(leader):
            key = leader, self._run.states[leader - 1].current_term
            if self._last_heartbeats[key] == LAST_HEARTBEATS:
                return
            self._last_heartbeats[key] += 1
        self._trigger(leader, HeartbeatTimeout())

    def _time_out(self) -> None:
        """End the leader contact of the servers that have heard nothing, and let the next one time
        out."""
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
            self._trigger(late, ElectionTimeout())

    def _end_contact(self, nodes: frozenset[NodeId]) -> None:
        for node in sorted(nodes & self._in_contact):
            self._in_contact.remove(node)
            self._trigger(node, ContactLost())

    def _request_goals(self) -> None:
        """Send the request that each unmet goal needs, once. End the phase if all goals are
        reached."""
        asked = set()
        while (unmet := self._goals.unmet()) is not None:
            self._unmet = unmet
            if unmet.server is None or unmet.request is None or unmet in asked:
                return
            asked.add(unmet)
            self._trigger(unmet.server, unmet.request)
        raise _End

    # --- messages and writes ---------------------------------------------------------------------

    def _trigger(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Give a server a timeout or a request, and then deliver all messages that follow from
        it."""
        self._events += 1
        for move in self._run.moves_for(node, event):
            self._take(move)
        self._stabilize()

    def _stabilize(self) -> None:
        """Let disks and threads finish, and deliver all messages."""
        run, start, end = self._run, -1, Stabilized.LIMIT
        while end is Stabilized.LIMIT and self._last_progress > start:
            start = len(run.moves)
            met = defaultdict[MessageT, deque[NodeState]](lambda: deque(maxlen=LONGEST_CIRCLE))
            take = partial(self._take_unless_circular, start, met)
            end = stabilize(run, self._turns, limit=self._limits.moves, take=take)
        if end is Stabilized.LIMIT:
            if self._limits.is_overgrown(self._events):
                raise _Overgrown
            self._periods_left -= 1
            self._lose([sent for sent in run.pending if self._linked.issuperset(sent.link)])
        elif run.network != "fifo":
            run.links.discard(run.pending)

    def _take_unless_circular(
        self, start: int, met: dict[MessageT, deque[NodeState]], move: RunMove[MessageT]
    ) -> None:
        """Take a move, but lose a message that reaches its server in the same state for the third
        time. Some correct servers poll each other without end, and timers must still get their
        turn."""
        run, sent_message = self._run, move.sent_message
        # Few exchanges are as long, and hashes take time.
        if sent_message is not None and len(run.moves) - start > 8 * len(run.states):
            states = met[sent_message.message]
            states.append(run.states[move.node - 1])
            if states.count(states[-1]) > 2:
                self._lose([sent_message])
                return
        self._take(move)

    def _lose(self, messages: Iterable[SentMessage[MessageT]]) -> None:
        """Lose messages in order to end an endless exchange."""
        run, self._is_endless = self._run, True
        for sent_message in messages:
            if run.network != "fifo":
                run.links.discard([sent_message])
            elif run.servers.setup.loss:
                run.take(RunMove(sent_message.link[1], None, sent_message, is_loss=True))
            else:
                raise _End(_ENDLESS)

    def _take(self, move: RunMove[MessageT]) -> None:
        """Take one move, and record its effect on the goals, the limits and the leader contacts."""
        run = self._run
        self._before_each()
        step = run.take(move)
        if step is None or run.violated:
            raise _End
        self._goals.notice(step)
        if self._limits.makes_progress(step, move.sent_message):
            self._restart_time_limit()
        if move.sent_message is not None:
            sender = run.states[move.sent_message.link[0] - 1]
            self._in_contact.add(move.node)
            if isinstance(sender.role, Leader) and sender.current_term == step.after.current_term:
                self._heard.add(move.node)

    def _restart_time_limit(self) -> None:
        """Start the time limit again, since a server has made progress."""
        self._periods_left, self._last_progress = self._limits.periods, len(self._run.moves)
        self._period_ends.clear()
        if self._last_progress - self._begins > self._most_steps:
            raise _End(STILL_CATCHING_UP)
