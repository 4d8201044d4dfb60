"""Takes the moves of one healing phase, until the cluster has reached its goals or has stalled.

`PhaseHealer.result` lets *periods* pass, each of which stands for one election timeout. In a
period, leaders send three rounds of heartbeats, with their other timers in between, and then one
server that has heard from no leader times out. After each event, all writes complete and all
messages arrive. The phase ends as soon as no goal is unmet.

The time limit is a number of periods. In a cluster with long logs, long queues or distant terms, it
starts again at each *progress*, such as a server that stores or commits one more of the old
entries. Other clusters get enough periods from the start.

When the time is up, three further attempts rule out bad timing before a stall is reported:

1. If terms or logs still change, requests time out more often.
2. If there is no leader, each server times out several times in a row.
3. The *uncertain* election timers fire: those that a leader may or may not have reset.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from functools import partial

from model_check.findings.stall import PROGRESS, HealingWorkload, Stall
from model_check.simulator.healing import exemptions
from model_check.simulator.healing.disks import repairs
from model_check.simulator.healing.finding import PeriodEnd, with_stall
from model_check.simulator.healing.goals import NO_LEADER, Goals
from model_check.simulator.healing.limits import RecoveryLimits
from model_check.simulator.healing.timers import PhaseTimers, Timeout
from model_check.simulator.healing.unmet import GoalMissed, UnmetGoal
from model_check.simulator.polling import poll_in
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import Stabilized, stabilize
from raft_ref import (
    Compact,
    ElectionTimeout,
    LeaseExpired,
    NodeId,
    NodeState,
    QuorumCheck,
    Receive,
    RequestTimeout,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.observation.extensions.disk import storage_of
from spec.observation.extensions.reads import ALL_ROUNDS

LONGEST_CIRCLE = 32
"""The number of earlier deliveries of a message whose receiver states are kept, to detect servers
that answer each other in a loop."""
MOST_LUCKY_ELECTIONS = 3
"""The maximum number of times that repeated timeouts of one server may rescue a leaderless cluster.
If each such leader loses its office again, the stall is reported."""
_OTHER_LEADER_TIMERS = ElectionTimeout, LeaseExpired, QuorumCheck, TransferTimeout
"""The timers that still fire at a removed leader after its last heartbeats, so it can step down."""

LOGS_GROW = "the log keeps growing by entries that no client has asked for"


@dataclass(frozen=True)
class Healing[MessageT: RoutedMessage]:
    """The result of a healing phase."""

    run: Run[MessageT]
    """The run with the moves of the phase. It may end in a stall, in a failed server, or, if
    `Run.checks_answers` is set, in a wrong answer to a client."""
    steps: int
    """The number of steps that the phase took. After a stall, `run` keeps only the first steps."""
    undecided: str | None = None
    """Why a correct Raft need not have reached the goals."""

    @property
    def stall(self) -> Stall | None:
        """The finding, if progress has stopped."""
        return self.run.stall


class _End(Exception):
    """Ends a phase without a stall: all goals are met, a step has failed, or it is undecided."""

    def __init__(self, undecided: str | None = None) -> None:
        super().__init__(undecided)
        self.undecided = undecided


class _Deposed(Exception):
    """Raised if an election timer that the leader may in fact have reset begins to depose the
    leader of a stalled cluster."""


class PhaseHealer[MessageT: RoutedMessage]:
    """Runs one healing phase after ``run``, without the servers that are ``down``.

    ``workload`` names the requests that the recovered cluster must serve. The ``pulling`` servers
    are assumed to fetch their entries. Its private methods raise `_End` to end the phase without a
    stall.
    """

    def __init__(
        self,
        run: Run[MessageT],
        down: frozenset[NodeId],
        workload: HealingWorkload,
        before_each: Callable[[], None],
        most_steps: int,
        *,
        pulling: frozenset[NodeId] = frozenset(),
    ) -> None:
        self._before_each = before_each
        self._most_steps = most_steps
        self._run: Run[MessageT] = run.unchecked()
        self._begins = len(run.moves)
        self._down = down
        self._workload = workload
        self._linked = frozenset(run.nodes) - down
        """The servers that are not down. Only messages among them arrive."""
        self._goals: Goals[MessageT] = Goals(self._run, down, workload)
        self._timers: PhaseTimers[MessageT] = PhaseTimers(
            self._run, self._goals, self._linked, pulling
        )
        self._unmet = NO_LEADER
        """The goal that was last found unmet."""
        self._is_endless = False
        """Whether an endless exchange had to be cut off."""
        if run.network != "fifo":
            self._run.links.discard([*run.pending, *run.delayed])
        self._limits = RecoveryLimits(self._run)
        self._periods_left = self._limits.periods
        self._periods = 0
        self._events = 0
        """The number of timeouts and requests in the phase so far."""
        self._last_progress = 0
        """The length of the run when a server last made progress."""
        self._period_ends: list[PeriodEnd[MessageT]] = []
        """The ends of the periods since that progress."""
        self._outlasting: UnmetGoal | None = None
        """The goal to transfer or to keep the leadership, if it was unmet in this period. A stall
        names this goal, since the lack of a leader at the period's end may only be its effect."""
        self._has_silent_learner = False
        """Whether the goals leave out a learner that is in a later term than the leader, and does
        not say so. A learner starts no election, so even a correct Raft may leave it behind."""
        self._compactions: set[tuple[NodeId, Compact]] = set()
        """The snapshots that leaders were asked to take for a new member."""
        self._circling: set[Receive] = set()
        """The arrivals that kept recurring until an exchange was cut off, since the last progress.
        They mark a loop even if payloads and fingerprints have a counter, and never repeat."""
        self._retries_often = False
        """Whether each period begins with `PhaseTimers.retries`."""
        self._fires_uncertain = False
        """Whether the uncertain election timers fire, too."""
        self._stalled: tuple[NodeId, UnmetGoal] | None = None
        """The leader and the missed goal of a stall, while uncertain timers get their chance to end
        it. That leader must stay in office."""

    def result(
        self, ends_at_cycle: bool, is_reported: Callable[[Run[MessageT]], bool] | None
    ) -> Healing[MessageT]:
        """Run the phase, and return its result.

        With ``ends_at_cycle``, recurring states count as a stall at once. ``is_reported`` is asked
        about a likely stall; if it returns True, the phase does not wait until its time is up.
        """
        run = self._run
        undecided = None
        try:
            self._repair_disks()
            if self._down and not self._goals.has_quorums():
                raise _End(exemptions.NO_QUORUM)
            self._stabilize()
            for lucky_elections in range(MOST_LUCKY_ELECTIONS + 1):
                run = self._until_stall(ends_at_cycle, is_reported)
                if not self._retries_often and self._may_lack_retries():
                    self._retries_often = True
                    self._restart_time_limit()
                    run = self._until_stall(ends_at_cycle, is_reported)
                if lucky_elections == MOST_LUCKY_ELECTIONS:
                    break
                has_elected = self._time_out_repeatedly()
                if not has_elected:
                    break
                self._restart_time_limit()
            run = self._with_uncertain_timers(ends_at_cycle, is_reported) or run
        except _End as end:
            run = self._run
            undecided = end.undecided
            if self._has_silent_learner and not run.violated:
                undecided = undecided or exemptions.SILENT_LEARNER
        except GoalMissed as missed:
            self._unmet = missed.unmet
            self._period_ends = [self._period_end()]
            run = self._with_stall()
        return Healing(run, len(self._run.moves) - self._begins, undecided)

    def _until_stall(
        self, ends_at_cycle: bool, is_reported: Callable[[Run[MessageT]], bool] | None
    ) -> Run[MessageT]:
        """Let periods pass until the time is up, and return the run with its stall."""
        ends = self._period_ends
        self._request_goals()
        ends.append(self._period_end())
        while self._periods_left > 0:
            self._period()
            ends.append(self._period_end())
            is_cycle = any(earlier.state == ends[-1].state for earlier in ends[:-1])
            # After a cycle or about three periods without progress, ask if Raft may be stuck here.
            is_unblocked = False
            if is_cycle or len(ends) > 3:
                is_unblocked = self._applies_exemption()
            if is_unblocked:
                self._restart_time_limit()
            elif is_cycle and ends_at_cycle:
                break
            # A stall is likely after a cycle, or once each server could have timed out twice.
            elif is_reported and (is_cycle or len(ends) == 4 + 2 * len(self._timers.turns)):
                likely = self._with_stall()
                if is_reported(likely):
                    return likely
                is_reported = None
        if why := exemptions.exemption(self._goals, self._unmet, self._begins):
            raise _End(why)
        # A link that was full only while the backlog cleared explains no lasting stall.
        since = len(ends[(len(ends) - 1) // 2].run.links.overflows)
        if any(map(self._linked.issuperset, self._run.links.overflows[since:])):
            raise _End(exemptions.FULL_LINK)
        return self._with_stall()

    def _may_lack_retries(self) -> bool:
        """Whether a shorter request timeout might end the stall: elections keep interrupting the
        servers, or they still catch up. Any other stall has outlasted many retries already."""
        earlier = self._period_ends[(len(self._period_ends) - 1) // 2].run.states
        return RequestTimeout in self._run.servers.events and any(
            old.persistent != new.persistent
            for old, new in zip(earlier, self._run.states, strict=True)
        )

    def _with_uncertain_timers(
        self, ends_at_cycle: bool, is_reported: Callable[[Run[MessageT]], bool] | None
    ) -> Run[MessageT] | None:
        """Return the run with a later stall, after also firing the uncertain election timers; None
        if the first stall stands. Deposing the leader does not count as a cure, since a new leader
        ends almost any stall."""
        leader = self._goals.leader()
        unmet = self._unmet
        states = [*self._run.states]
        self._fires_uncertain = True
        self._stalled = (leader, unmet) if leader else None
        try:
            self._fire_uncertain()
            if self._run.states == states:
                return None
            self._restart_time_limit()
            later = self._until_stall(ends_at_cycle, is_reported)
        except _Deposed:
            return None
        except _End:
            # Ignore a violation after an uncertain timer, which might never fire in a real cluster.
            if self._run.violated and self._stalled:
                return None
            raise
        return None if self._unmet == unmet else later

    def _fire_uncertain(self) -> None:
        """Fire the uncertain election timers. A follower's first messages reach only the leader, so
        that its timeout shows what it repairs without an election."""
        run = self._run
        for node in self._timers.uncertain():
            leader = self._goals.leader()
            start = len(run.moves)
            self._events += 1
            for move in run.moves_for(node, ElectionTimeout()):
                self._take(move)
            if leader not in (None, node) and (run.network != "fifo" or run.servers.setup.loss):
                new = (sent for sent in run.deliverable() if sent.origin >= start)
                self._lose([sent for sent in new if leader not in sent.link])
            self._stabilize()

    def _with_stall(self) -> Run[MessageT]:
        """Return the run with a stall that describes the periods since the last progress."""
        stall = Stall(
            PROGRESS,
            "",
            begins=self._begins,
            down=self._down,
            timeouts=self._periods,
            workload=self._workload,
        )
        return with_stall(self._period_ends, stall, is_endless=self._is_endless)

    def _time_out_repeatedly(self) -> bool:
        """Let each server without a leader time out several times in a row, and return whether
        that elects one. Candidates that take turns may always spoil each other's election, which
        random timeouts would not. A winner counts even if it commits its own removal at once."""
        goals = self._goals
        if goals.leader() is not None:
            return False
        led = {*map(goals.term, goals.leaders())}
        self._fire(self._timers.repeated())
        return goals.leader() is not None or not led.issuperset(map(goals.term, goals.leaders()))

    def _applies_exemption(self) -> bool:
        """Remove the obstacle if a correct Raft may be stuck on it, and return whether that was
        done. Raise `_End` if the obstacle cannot be removed and Raft owes no progress."""
        goals = self._goals
        ends = self._period_ends
        recent = self._run.moves[len(ends[0].run.moves) :]
        if learners := exemptions.silent_learners(goals, recent):
            goals.up = goals.up - learners
            self._has_silent_learner = True
            return True
        why = exemptions.exemption(goals, self._unmet, self._begins)
        if why == exemptions.OLD_SNAPSHOT and (leader := goals.leader()):
            compaction = leader, Compact(goals.state(leader).commit_index)
            if compaction not in self._compactions:  # Take the snapshot, as an application must.
                self._compactions.add(compaction)
                self._trigger(*compaction)
                return True
        # `NOT_OWED` has the cases in which Raft guarantees no recovery, such as a missing quorum.
        # Other exemptions make the check inconclusive, so a slow server first gets all its time.
        if why in exemptions.NOT_OWED:
            raise _End(why)
        return False

    def _period_end(self) -> PeriodEnd[MessageT]:
        state = (*self._run.states,), self._goals.asked, self._timers.state
        return PeriodEnd(self._run.copy(), self._unmet, state, self._outlasting)

    # --- time ------------------------------------------------------------------------------------

    def _period(self) -> None:
        """Let one election timeout pass: three rounds of heartbeats, the leaders' timers, one
        election."""
        self._periods_left = self._periods_left - 1
        self._periods = self._periods + 1
        self._outlasting = None
        has_repaired = self._repair_disks()
        if has_repaired:  # a fault of the adapter's own has struck within the phase
            self._stabilize()
        self._timers.begin_period()
        goals = self._goals
        leaders = self._goals.leaders()
        first_leader = self._goals.leader()
        if self._retries_often:
            self._fire(self._timers.retries())
        # One timer may serve for transfers and for the quorum, so a heartbeat comes between them.
        for timers in ((), (TransferTimeout(),), (QuorumCheck(), LeaseExpired(ALL_ROUNDS))):
            if timers:  # the next heartbeats answer the fetches that are sent again
                self._fire(self._timers.requests(only_silent=QuorumCheck() in timers))
            self._fire(self._timers.heartbeats())
            self._request_goals()
            for timer in timers:
                for leader in filter(goals.leaders().__contains__, leaders):
                    self._trigger(leader, timer)
        self._fire(self._timers.next_election())
        if self._fires_uncertain:
            self._fire_uncertain()
        goals.end_period(first_leader)
        self._request_goals()

    def _fire(self, timeouts: Iterable[Timeout]) -> None:
        for node, event in timeouts:
            self._trigger(node, event)

    def _request_goals(self) -> None:
        """Send the request that each unmet goal needs, once. End the phase if all goals are met."""
        asked = set()
        while (unmet := self._goals.unmet()) is not None:
            self._unmet = unmet
            if self._stalled and unmet.request is not None and unmet != self._stalled[1]:
                self._stalled = None  # a later request, such as a transfer, may change the leader
            if unmet.key in ("transfer-refused", "leader-deposed"):
                self._outlasting = unmet
            if unmet.server is None or unmet.request is None or unmet in asked:
                return
            asked.add(unmet)
            self._trigger(unmet.server, unmet.request)
        raise _End

    # --- messages and writes ---------------------------------------------------------------------

    def _repair_disks(self) -> bool:
        """End the faults of disks, restart the servers that have had an error, and return whether
        there was any such work."""
        start = len(self._run.moves)
        for move in repairs(self._run, self._linked):
            self._take(move)
        return len(self._run.moves) > start

    def _trigger(self, node: NodeId, event: EnvironmentEvent) -> None:
        """Give a server a timeout or a request, and then deliver all resulting messages."""
        self._events += 1
        for move in self._run.moves_for(node, event):
            self._take(move)
        self._stabilize(node if isinstance(event, _OTHER_LEADER_TIMERS) else None)

    def _stabilize(self, timed_out: NodeId | None = None) -> None:
        """Let disks and threads finish, and deliver all messages. If the server that has just
        ``timed_out`` is a removed leader that counts as shut down, its messages are lost."""
        run = self._run
        start = -1
        end = Stabilized.LIMIT
        # The limit on moves is renewed as long as some server makes progress within it.
        while end is Stabilized.LIMIT and self._last_progress > start:
            start = len(run.moves)
            met = defaultdict[MessageT, deque[NodeState]](lambda: deque(maxlen=LONGEST_CIRCLE))
            take = partial(self._take_unless_circular, start, met, timed_out)
            end = stabilize(run, self._timers.turns, limit=self._limits.moves, take=take)
        if end is Stabilized.LIMIT:
            # If the servers append entries without end, that is a finding at once.
            if self._limits.is_overgrown(self._events):
                self._is_endless = True
                raise GoalMissed(UnmetGoal("log-grows", LOGS_GROW))
            # Otherwise the exchange is cut off, at the cost of a period.
            self._periods_left = self._periods_left - 1
            self._is_endless = True
            counts = Counter(exemptions.arrived(run.moves[start:]))
            self._circling.update(Receive(it) for it in counts if counts[it] >= LONGEST_CIRCLE)
            self._lose([sent for sent in run.pending if self._linked.issuperset(sent.link)])
        elif run.network != "fifo":
            run.links.discard(
                sent for sent in run.pending if not self._linked.issuperset(sent.link)
            )

    def _take_unless_circular(
        self,
        start: int,
        met: dict[MessageT, deque[NodeState]],
        timed_out: NodeId | None,
        move: RunMove[MessageT],
    ) -> None:
        """Take a move, but lose a message that reaches its server in the same state for the third
        time. Some correct servers poll each other without end, and timers must still get their
        turn."""
        run = self._run
        sent_message = move.sent_message
        if sent_message and (
            (poll_in(sent_message) and self._timers.is_stopped(move.node))
            or (sent_message.link[0] == timed_out and self._timers.is_stopped(timed_out))
        ):
            # A removed leader counts as shut down after its last heartbeats. If it still answered
            # fetches, or sent heartbeats on another timer, its followers would not time out.
            self._lose([sent_message])
            return
        # Hashing messages is slow, so look for loops only after an unusual 8 moves per server.
        if sent_message is not None and len(run.moves) - start > 8 * len(run.states):
            states = met[sent_message.message]
            states.append(run.states[move.node - 1])
            if states.count(states[-1]) > 2 or sent_message.arrival in self._circling:
                self._is_endless = True
                self._lose([sent_message])
                return
        self._take(move)

    def _lose(self, messages: Iterable[SentMessage[MessageT]]) -> None:
        """Lose messages. If the links lose none, an endless exchange cannot be ended."""
        run = self._run
        for sent_message in messages:
            if run.network != "fifo":
                run.links.discard([sent_message])
            elif run.servers.setup.loss:
                run.take(RunMove(sent_message.link[1], None, sent_message, is_loss=True))
            else:
                raise _End(exemptions.ENDLESS)

    def _take(self, move: RunMove[MessageT]) -> None:
        """Take one move, and record its effect on the goals, the limits and the leader contacts."""
        run = self._run
        self._before_each()
        step = run.take(move)
        if step is None or run.violated:
            raise _End
        if self._stalled and self._goals.leader() != self._stalled[0]:
            raise _Deposed
        self._goals.notice(step)
        # A server that has got over an error of its disk gets the whole time again.
        is_repaired = storage_of(step.before).has_error and not storage_of(step.after).has_error
        if self._limits.makes_progress(step, move.sent_message) or is_repaired:
            self._restart_time_limit()
        self._timers.notice(move, step)

    def _restart_time_limit(self) -> None:
        """Start the time limit again, after progress or for another attempt to end a stall."""
        self._periods_left = self._limits.periods
        self._last_progress = len(self._run.moves)
        self._period_ends.clear()
        self._circling.clear()
        if self._last_progress - self._begins > self._most_steps:
            raise _End(exemptions.STILL_CATCHING_UP)
