"""Runs a healing phase in which one fault lasts.

Messages on working links arrive, and working disks finish, before the next timer fires. A client
sends commands to every server that leads. The goal is that one leader commits a command, stays in
office while the cluster is idle, and commits another: some stalls begin late.

`heal_despite` is the entry point. Time passes in *ticks*, fractions of an election timeout. In each
tick, every server's clock advances and fires the timers that are due, and then the client acts. If
the time runs out, only the steps of the second half are used to explain the stall.
"""

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import Any

from model_check.findings.lasting_fault import CLOCK_FACTOR, LastingFault
from model_check.findings.stall import PROGRESS, Stall
from model_check.raft.custom_events import DISK_FAILS, TICK
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.disks import damaged_servers, repairs
from model_check.simulator.healing.healer import Healing
from model_check.simulator.healing.lasting.clocks import TIMEOUT_TICKS, RealTicks, ScheduledTimers
from model_check.simulator.healing.lasting.guarantees import promise_against, why_owed, why_promised
from model_check.simulator.healing.lasting.mechanisms import mechanism_of
from model_check.simulator.run import NEW_COMMAND, Run, RunMove
from model_check.simulator.servers import RoutedMessage, Servers
from model_check.simulator.stabilize import Stabilized, stabilizing, take_moves
from raft_ref import Index, LeaseExpired, NodeId, Restart, Term
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.describe import servers_text
from spec.monitor.run import MonitoredStep

TIMEOUTS = 30
"""The length of a phase, in minimum election timeouts. After it, the cluster has stalled."""
BRIEF_TIMEOUTS = 10
"""The length of a brief phase, after which a stall is likely but not confirmed."""
LONG_TIMEOUTS = 100
"""The timeouts for which a stall must last before a search reports a violation. Backoff, a wide
range of timeouts and a slow watchdog are all legal."""
IDLE_TIMEOUTS = 3
"""The timeouts between the two commands. Every election timer that is not reset expires in them."""
CONTESTED_TIMEOUTS = 3
"""The further idle timeouts if terms have risen. A disruptive server may need several elections to
pass the leader's term."""
SHOWN_TIMEOUTS = 4
"""The timeouts that the run of a stall shows."""
MOVES_PER_SERVER = 100
"""The limit on the moves that follow from one event, for each server."""
MOVES_PER_TICK = 20
"""The moves in a tick, for each server, while servers answer each other without end."""
NEVER_QUIET = "servers answer each other without end"


def why_impossible(servers: Servers[Any], fault: LastingFault) -> str | None:
    """Return why ``servers`` cannot have ``fault``; None if they can."""
    if fault.kind.endswith("clock") and LeaseExpired in servers.events:
        return "lease reads assume that no clock is faulty"
    if fault.kind == "failing-disk" and DISK_FAILS in servers.custom_events:
        return None
    if fault.kind.endswith("disk") and WriteCompleted not in servers.events:
        return "the adapter does not provide disk"
    if fault.kind == "failing-disk" and Restart not in servers.events:
        return "the adapter does not provide restart"
    return None


def heal_despite[MessageT: RoutedMessage](
    run: Run[MessageT],
    fault: LastingFault,
    before_each: Callable[[], None],
    *,
    timeouts: int = TIMEOUTS,
    seed: int = 0,
) -> Healing[MessageT]:
    """Return a copy of ``run`` after at most this many ``timeouts`` under ``fault``.

    The ``seed`` decides the election timeouts and the order of the ticks. Saved runs have seed 0.
    """
    if why := why_impossible(run.servers, fault):
        return Healing(run.copy(), 0, why)
    return _Phase(run.unchecked(), fault, before_each, seed).result(timeouts)


@dataclass
class _Commands:
    """The client's commands to the leader of one term."""

    due: int
    """The tick at which a command is sent, or sent again."""
    index: Index | None = None
    """The index that must be committed; None while no command waits."""
    committed: int = 0
    """The number of commands that this leader has committed; 2 is the goal."""
    terms: int | None = None
    """The sum of all servers' terms when the cluster became idle, until it is compared."""


class _Phase[MessageT: RoutedMessage]:
    """One healing phase under ``fault``, taken tick by tick on ``run``."""

    def __init__(
        self, run: Run[MessageT], fault: LastingFault, before_each: Callable[[], None], seed: int
    ) -> None:
        self._run: Run[MessageT] = run
        self._fault = fault
        self._before_each = before_each
        self._begins = len(run.moves)
        self._chance = Random(seed)  # noqa: S311 - no secret
        for move in repairs(run, run.nodes):
            if run.violated is None:
                run.take(move)
        unhealthy = frozenset(run.nodes) - fault.healthy(run.nodes)
        self._healthy = RunningCluster(run, unhealthy | damaged_servers(run))
        clock = RealTicks if TICK in run.servers.custom_events else ScheduledTimers
        self._clocks = {node: clock(run, node, self._chance) for node in run.nodes}
        self._commands: dict[tuple[NodeId, Term], _Commands] = {}
        self._last_commit = 0
        """The tick at which a command was last seen to be committed."""
        self._steps: list[MonitoredStep] = []
        self._is_endless = False
        """Whether messages are left over from the last tick, so that they now take time."""
        # Whether the adapter has an event by which its disk begins to return errors.
        self._takes_errors = DISK_FAILS in run.servers.custom_events

    def result(self, timeouts: int) -> Healing[MessageT]:
        run = shown = self._run
        if run.violated or not self._healthy.has_quorums():
            return self._ended(run, None if run.violated else exemptions.NO_QUORUM)
        self._begin()
        middle = timeouts * TIMEOUT_TICKS // 2
        overflows = 0
        last_busy = 0
        for now in range(1, 2 * middle + 1):
            if self._is_endless:
                last_busy = now
                self._stabilize(MOVES_PER_TICK * len(run.nodes))
            for node in self._chance.sample(run.nodes, len(run.nodes)):
                self._advance(node, now)
            has_served = self._serves_client(now)
            if has_served or run.violated:
                return self._ended(run)
            if self._is_endless and not why_promised(run.servers, self._fault):
                return self._ended(run, NEVER_QUIET)  # only a promise is worth the many steps
            if now == SHOWN_TIMEOUTS * TIMEOUT_TICKS:
                shown = run.copy()
            if now == middle:  # only the second half explains a stall
                self._steps = []
                overflows = len(run.links.overflows)
        # A link that is not cut has overflowed in the second half.
        has_lost = not {*self._fault.cut}.issuperset(run.links.overflows[overflows:])
        if has_lost or last_busy > middle:  # the losses or the delays may be to blame
            return self._ended(run, exemptions.FULL_LINK if has_lost else NEVER_QUIET)
        shown.stall = self._stall(timeouts, self._last_commit > middle)
        shown.violated = PROGRESS
        return self._ended(shown)

    def _ended(self, run: Run[MessageT], undecided: str | None = None) -> Healing[MessageT]:
        return Healing(run, len(self._run.moves) - self._begins, undecided)

    def _begin(self) -> None:
        run = self._run
        if run.network != "fifo":
            run.links.discard([*run.pending, *run.delayed])
        for node in run.nodes:
            if self._takes_errors and self._fault.afflicts(node, "failing-disk"):
                self._trigger(node, run.servers.custom_events[DISK_FAILS].event())

    def _advance(self, node: NodeId, now: int) -> None:
        """Let a tick of true time pass at a server."""
        fault = self._fault
        ticks = 1
        if fault.afflicts(node, "fast-clock"):
            ticks = CLOCK_FACTOR
        elif fault.afflicts(node, "slow-clock"):
            ticks = int(now % CLOCK_FACTOR == 0)
        for _ in range(ticks):
            for event in self._clocks[node].tick():
                self._trigger(node, event)

    def _serves_client(self, now: int) -> bool:
        """Send the commands that are due, and return whether a leader has committed both.

        The first command is repeated at each election timeout until it is committed. The second
        follows after `IDLE_TIMEOUTS`, or `CONTESTED_TIMEOUTS` later still if any term has changed
        meanwhile.
        """
        cluster = RunningCluster(self._run)
        for leader in cluster.leaders():
            term = cluster.term(leader)
            commands = self._commands.setdefault((leader, term), _Commands(now))
            terms = sum(map(cluster.term, self._run.nodes))
            # Some term has changed while the cluster was idle, so the idle time is extended.
            if now >= commands.due and commands.terms not in (None, terms):
                commands.terms = None
                commands.due = now + CONTESTED_TIMEOUTS * TIMEOUT_TICKS
            if now >= commands.due:
                commands.index = commands.index or cluster.state(leader).log.last_index + 1
                commands.terms = None
                commands.due = now + TIMEOUT_TICKS
                self._trigger(leader, NEW_COMMAND)
            if commands.index and self._is_committed(commands.index, term):
                commands.index = None
                commands.due = now + IDLE_TIMEOUTS * TIMEOUT_TICKS
                commands.committed = commands.committed + 1
                self._last_commit = now
                commands.terms = terms
            if commands.committed == 2:
                return True
        return False

    def _is_committed(self, index: Index, term: Term) -> bool:
        """Whether a healthy server knows that the leader of ``term`` has committed ``index``."""
        states = map(self._healthy.state, self._healthy.up)
        return any(state.current_term == term and state.commit_index >= index for state in states)

    def _trigger(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Give a server an event, and take all moves that follow from it."""
        run = self._run
        start = len(self._run.moves)
        limit = MOVES_PER_SERVER * len(run.nodes)
        take_moves(run, run.moves_for(node, event), limit=limit, take=self._take)
        if len(run.moves) > start and not self._is_endless:
            self._stabilize(limit)

    def _stabilize(self, limit: int) -> None:
        """Take up to ``limit`` of the deliveries, writes and applies that the fault allows."""
        run = self._run
        crashed = set[NodeId]()

        def is_possible(move: RunMove[MessageT]) -> bool:
            # A server that writes as it starts would crash again without end.
            is_stuck = move.node in crashed or self._fault.afflicts(move.node, "hung-disk")
            return not (is_stuck and isinstance(move.event, WriteCompleted))

        def take(move: RunMove[MessageT]) -> None:
            if isinstance(move.event, WriteCompleted) and self._crashes_on_writes(move.node):
                crashed.add(move.node)
                move = RunMove(move.node, Restart())
            self._take(move)

        cut = self._fault.cut
        moves = stabilizing(run, run.nodes, lambda sent: sent.link not in cut, is_possible)
        self._is_endless = take_moves(run, moves, limit=limit, take=take) is Stabilized.LIMIT
        if run.network != "fifo":
            run.links.discard(sent for sent in run.pending if sent.link in cut)

    def _crashes_on_writes(self, node: NodeId) -> bool:
        """Whether the disk fails, and the application cannot tell its library."""
        return self._fault.afflicts(node, "failing-disk") and not self._takes_errors

    def _take(self, move: RunMove[MessageT]) -> None:
        self._before_each()
        if step := self._run.take(move):
            self._steps.append(step)
            self._clocks[move.node].notice(move, step)

    def _stall(self, timeouts: int, still_commits: bool) -> Stall:
        run = self._run
        fault = self._fault
        mechanism = mechanism_of(self._healthy, fault, self._steps)
        owed = why_owed(run, fault)
        goal = "no leader stays in office" if still_commits else "commits stop"
        time = "real ticks" if TICK in run.servers.custom_events else "scheduled timers"
        facts = (
            f"{servers_text(self._healthy.up)} are healthy and connected",
            owed,
            f"this was seen for {timeouts} election timeouts, with {time}",
        )
        evidence = "; ".join(filter(None, facts))
        return Stall(
            PROGRESS,
            f"while {fault}, {goal}, although {evidence}",
            begins=self._begins,
            timeouts=timeouts,
            goal=goal,
            key="leader-deposed" if still_commits else "not-committed",
            evidence=evidence,
            symptom=mechanism.name,
            obstacle=mechanism.words,
            promise=promise_against(run.servers, fault),
            fault=fault,
            is_limit=not owed,
            cure=mechanism.cure,
        )
