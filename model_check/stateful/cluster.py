"""Takes and checks the moves that hypothesis chooses for one example.

Single random moves rarely complete an election or a replication, so some methods take a whole
series of moves. Unlike `model_check.simulator.goals`, they look only at roles and at the addresses
of messages, so they also suit an adapter that shows little.

Every move goes through `CheckedCluster._take`. At a violation, that repeats the run on new servers
with the harmless deviations that might allow it. If they do, the example continues on those
servers; otherwise it fails.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import Any, NamedTuple, cast

from model_check.kernel.actions import Action
from model_check.kernel.node import ExternalFailure
from model_check.simulator.configurations import change_towards, last_members
from model_check.simulator.run import NEW_COMMAND, Run, RunMove, SentMessage
from model_check.simulator.servers import Servers
from model_check.simulator.stabilize import Stabilized, deliveries, never, take_moves
from raft_ref import (
    Candidate,
    ChangeRequest,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    Members,
    NodeId,
    NodeState,
    RequestTimeout,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.fallbacks import FallbackChoice, Fallbacks, ViolatingRun, fits, rules_behind
from spec.monitor.profiles import REPLACING, Profile, profile_named
from spec.monitor.run import MonitoredStep
from spec.properties import RaftStep

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code

MOST_HOPS = 24
MOST_MOVES = 10_000
"""An exchange ends at these limits, even if the servers still answer each other."""


class Source(NamedTuple):
    """Starts the servers of a cluster, and says which deviations they may use."""

    servers: Callable[[str], Servers[Any]]
    """Starts servers that are checked with the profile of the given name."""
    failure: Callable[[Run[Any]], AssertionError]
    """Gives the exception for a run with a violation."""
    profile: str
    fallbacks: Fallbacks
    """The deviations that are allowed automatically if a run needs them."""
    explain: Callable[[ExternalFailure], None]
    """Adds notes to a failure that is not one of Raft, such as that of an adapter."""


class CheckedCluster:
    """The servers that ``source`` gives. Call `close` at the end.

    A move that violates a property or a rule raises `AssertionError`.
    """

    def __init__(self, source: Source) -> None:
        self._source = source
        self._choice = FallbackChoice(profile_named(source.profile), source.fallbacks)
        self._started = [source.servers(source.profile)]
        self._steps: list[RaftStep] = []
        self._has_contest = False
        self.run = run = Run(self._started[0])
        self.servers = run.nodes
        self.events = run.servers.events
        self.keeps_order = run.network == "fifo"
        self.unobserved = run.servers.checks.checker.unobserved
        self._features = run.servers.checks.checker.features

    @property
    def states(self) -> Sequence[NodeState]:
        """The state of server ``i`` is at ``i - 1``."""
        return tuple(self.run.states)

    @property
    def now(self) -> int:
        """The place of the next move."""
        return len(self.run.moves)

    def may_lead(self, server: NodeId) -> bool:
        """Whether ``server`` believes that it leads, or has a role that cannot be observed."""
        return isinstance(self.run.states[server - 1].role, Leader) or "role" in self.unobserved

    def leaders(self) -> list[NodeId]:
        """All servers that may lead, deposed or not."""
        return [*filter(self.may_lead, self.servers)]

    def reached(self) -> list[str]:
        """The names of the milestones that the run has reached."""
        milestones = self.run.servers.checks.milestones
        names = [each.name for each in milestones if any(map(each.reached_by, self._steps))]
        # The milestone itself needs a refusal, which some Rafts never send.
        return [*dict.fromkeys(names + ["contested_election"] * self._has_contest)]

    @property
    def open_question(self) -> str:
        """The reason for ``inconclusive`` if the run has needed a deviation that may be a bug."""
        return self._choice.open_question

    def close(self) -> None:
        """End the servers."""
        while self._started:
            self._started.pop().close()

    # --- single moves --------------------------------------------------------------------------

    def occur(self, server: NodeId, event: EnvironmentEvent) -> None:
        """Cause ``event``, or else the most similar event that is possible, if there is any."""
        for move in self.run.moves_for(server, event):
            self._take(move)

    def change(self, server: NodeId, goal: Members, *, at_once: bool) -> None:
        """Ask a server for the next change on the way to ``goal``, or for ``goal`` itself."""
        log = self.states[server - 1].log
        if at_once or not last_members(log).voters:
            self.occur(server, ChangeRequest(goal))
        else:
            self.occur(server, change_towards(goal, log, self._features))

    def listed_events(self, server: NodeId) -> list[EnvironmentEvent]:
        """The adapter's own events that are due or offered at a server."""
        servers = self.run.servers
        state = self.run.states[server - 1]
        offered = (kind.event(it) for kind, it in servers.offered(state) if not kind.needs_field)
        return [*servers.due(state), *offered]

    def deliver(self, sending: SentMessage[Any]) -> None:
        """Deliver a message, perhaps again."""
        self._take(RunMove(sending.link[1], None, sending))

    def lose(self, sending: SentMessage[Any]) -> None:
        """Lose the first message of a link that keeps the order."""
        self._take(RunMove(sending.link[1], None, sending, is_loss=True))

    # --- episodes ------------------------------------------------------------------------------

    def exchange(
        self,
        absent: Collection[NodeId],
        *,
        since: int = 0,
        hops: int | None = None,
        until: Callable[[], bool] = never,
    ) -> Stabilized:
        """Deliver the messages between all but the ``absent`` servers, and then their answers, for
        this many ``hops``. Messages sent before move ``since`` stay in flight, unless links are
        FIFO."""
        present = [each for each in self.servers if each not in absent]
        moves = self._hops(present, 0 if self.keeps_order else since, hops or MOST_HOPS)
        return take_moves(self.run, moves, limit=MOST_MOVES, until=until, take=self._take)

    def _hops(self, among: Sequence[NodeId], since: int, count: int) -> Iterator[RunMove[Any]]:
        """Yield ``count`` rounds of deliveries, each after the pending writes and due events. Apply
        threads are left to a hypothesis rule."""
        for _ in range(count):
            for server in among:
                while write := next(self.run.moves_for(server, WriteCompleted()), None):
                    yield write
                while due := self.run.due_move(server):
                    yield due
            start = self.now
            yield from deliveries(self.run, among, partial(_is_sent_in, range(since, start)))
            if self.now == start:
                return

    def elect(self, candidate: NodeId, absent: Collection[NodeId]) -> None:
        """The servers that are not ``absent`` lose contact with their leader, and ``candidate``
        times out. Its first messages as leader stay under way."""
        absent = {*absent} - {candidate}
        for server in self.servers:
            if server not in absent and server != candidate:
                self.occur(server, ContactLost())
        since = self.now
        has_led = self.may_lead(candidate)
        self.occur(candidate, ElectionTimeout())
        self.exchange(absent, since=since, until=lambda: self.may_lead(candidate) and not has_led)
        if absent and not self.may_lead(candidate):  # it may wait for all replies
            self.occur(candidate, RequestTimeout())

    def compete(self, server: NodeId, rival: NodeId, hops: int | None = None) -> None:
        """Two servers stand for election at once."""
        since = self.now
        self.occur(server, ElectionTimeout())
        self.occur(rival, ElectionTimeout())
        self.exchange((), since=since, hops=hops)

    def lead(self, server: NodeId) -> None:
        """``server`` stands for election, and then gets a request, all without faults."""
        self.elect(server, ())
        for requests in (0, 1, 0):
            self.replicate(server, requests, ())
            self.exchange(())

    def replicate(
        self, leader: NodeId, requests: int, absent: Collection[NodeId], hops: int | None = None
    ) -> None:
        """``leader`` gets some requests, and sends a round of heartbeats. Servers fetch again."""
        for _ in range(requests):
            self.request(leader)
        since = self.now
        self.occur(leader, RequestTimeout())  # later, it would end the calls of this round
        self.occur(leader, HeartbeatTimeout())
        # A leader that has sent nothing new relies on what it has sent before.
        if not any(each.origin >= since for each in self.run.pending[-1:]):
            since = 0
        for server in self.servers:
            if server not in absent and server != leader:
                self.occur(server, RequestTimeout())
        self.exchange({*absent} - {leader}, since=since, hops=hops)

    def settle(self) -> None:
        """Make progress without faults. If nobody leads in the latest term, the server with the
        most up-to-date log starts an election. Then the leader commits an entry of its term."""
        states = dict(zip(self.servers, self.states, strict=True))
        term = max(each.current_term for each in states.values())
        latest = [each for each in self.leaders() if states[each].current_term == term]
        logs = {
            server: (each.log.last_term, each.log.last_index) for server, each in states.items()
        }
        leader = max(latest or self.servers, key=logs.__getitem__)
        if not latest:
            self.elect(leader, ())
        state = self.states[leader - 1]
        self.replicate(leader, int(state.log.last_term < state.current_term), ())

    def request(self, server: NodeId) -> None:
        """A client sends a command that is new in the run."""
        self.occur(server, NEW_COMMAND)

    # --- checking ------------------------------------------------------------------------------

    def _take(self, move: RunMove[Any]) -> None:
        run = self.run
        try:
            if (step := run.take(move)) is not None:
                self._steps.append(cast(RaftStep, step))
                self._has_contest = self._has_contest or _is_contested(run.states)
            if run.violated is None:
                return
            again = self._with_fallbacks(run, step)
            if again.violated is not None:
                raise self._source.failure(again)
        except ExternalFailure as failed:
            self._source.explain(failed)
            raise
        # A series of moves may still use this run object and its messages, so update it in place.
        run.servers = again.servers
        run.checker = again.checker
        run.violated = None
        run.states[:] = again.states

    def _with_fallbacks(self, run: Run[Any], step: MonitoredStep | None) -> Run[Any]:
        """Return ``run``, which ends with ``step``, under the deviations that make it legal, or
        else the run to report."""
        actions = [each.action for each in run.moves]
        while (name := run.violated) is not None:
            profile = self._choice.profile
            # A copy, since later violations ask again, when the example has gone on.
            replays = _Replays(actions, step, {profile: run.copy()})
            # This replays the run under further profiles, which are sets of allowed deviations. It
            # adopts a profile that clears the violation.
            for each in replays.violated_in(run):
                is_cleared = partial(self._is_cleared, each, replays)
                if self._choice.clears(ViolatingRun(each, is_cleared)):
                    break
            if self._choice.profile == profile:
                # Shortening must not turn the fault into a harmless one.
                _, *others = replays.by_profile.values()
                return next((it for it in others if it.violated == name), run)
            run = replays.by_profile[self._choice.profile]
        return run

    def _is_cleared(self, name: str, replays: _Replays, profile: Profile) -> bool:
        """Whether a run, replayed under ``profile``, no longer violates ``name``."""
        if not fits(profile, self._features, self.unobserved):
            return False
        if profile not in replays.by_profile:
            servers = self._source.servers(profile.name)
            self._started.append(servers)
            replays.by_profile[profile] = Run.of(servers, iter(replays.actions), only=None)
        again = replays.by_profile[profile]
        is_repeated = again.violated is not None or len(again.moves) == len(replays.actions)
        return is_repeated and rules_behind(name, profile).isdisjoint(replays.violated_in(again))


class _Replays:
    """A run with a violation in its last ``step``, under each profile that has been tried."""

    def __init__(
        self,
        actions: Sequence[Action[EnvironmentEvent, Any]],
        step: MonitoredStep | None,
        by_profile: dict[Profile, Run[Any]],
    ) -> None:
        self.actions = actions
        self.by_profile = by_profile
        self._step = step

    def violated_in(self, run: Run[Any]) -> list[str]:
        """The name of the violation in ``run``, if any. Before a property that only restates a rule
        come the rules that the step breaks: properties are checked first, and end the run."""
        if run.violated is None:
            return []
        if (
            self._step is None
            or run.violated not in REPLACING
            or len(run.moves) < len(self.actions)
        ):
            return [run.violated]
        broken = run.checker.rules.copy().observe(self._step)
        return [*(rule.id for rule, _ in broken), run.violated]


def _is_contested(states: Sequence[NodeState]) -> bool:
    """Whether a candidate has a rival of its term."""
    terms = [each.current_term for each in states if isinstance(each.role, Candidate | Leader)]
    return len({*terms}) < len(terms)


def _is_sent_in(moves: range, sending: SentMessage[Any]) -> bool:
    return sending.origin in moves
