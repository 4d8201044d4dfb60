"""Playing runs of the core on the servers of one adapter process."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from model_check.kernel.actions import Occur
from model_check.oracle.adapter.cluster import Adapter, Cluster
from model_check.oracle.adapter.observed import ForeignReplay
from model_check.oracle.adapter.schedule import ForeignAction
from model_check.oracle.baseline.signature import Baseline
from model_check.oracle.coverage import Coverage
from model_check.oracle.foreign.confirm import confirm
from model_check.oracle.foreign.failures import waste_of
from model_check.oracle.foreign.finding import Finding, finding_in
from model_check.oracle.foreign.live_servers import LiveServers
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.servers import foreign_system
from model_check.oracle.play.goals import Steering
from model_check.oracle.play.live_run import LiveRun
from model_check.oracle.play.translation import Translation
from model_check.oracle.setup import foreign_checker, judgeable, with_features
from model_check.raft.check import Setup
from model_check.raft.system import RaftAction
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    InstallSnapshot,
    Leader,
    ReadRequest,
)
from raft_ref.events import ExtensionEvent
from raft_ref.features import events_of
from raft_ref.messages import BasicMessage, ReadMessage
from spec.monitor.profiles import Profile, ProfileError
from spec.monitor.run import RuleViolation


class PlayStyle(NamedTuple):
    """One of the ways in which a run is played; see `Player.play`."""

    slow_disks: bool = False
    is_literal: bool = False
    is_steered: bool = False


@dataclass(frozen=True)
class Played:
    """The result of playing a run."""

    run: ForeignReplay
    """The run as it happened, up to the first violation of a property or a rule."""
    breach: RuleViolation | None
    """The first rule that was broken."""
    coverage: Coverage
    """How much of the run could be played, and what it reached."""
    style: PlayStyle = field(default_factory=PlayStyle)

    @property
    def finding(self) -> Finding | None:
        """The violation at the end of the run, if there is one."""
        return finding_in(self.run, self.breach)


class Player:
    """Plays one run after the other on the servers of one adapter process.

    Raises:
        AdapterFailed: here or later, if the adapter is at fault.
    """

    def __init__(
        self,
        adapter: Adapter,
        space: Setup,
        profile: Profile,
        *,
        asks_for_leader: bool = False,
        baseline: Baseline = (),
    ) -> None:
        """With ``asks_for_leader``, a client sends a command to each non-leader at the end of a
        run.

        In runs of the core, clients send commands only to leaders, so redirections would never be
        observed.
        """
        self._adapter = adapter
        self._asks_for_leader = asks_for_leader
        self._space = space
        self._profile, self._baseline = profile, baseline
        self._cluster: Cluster | None = None
        self.waste = 0
        """The time that failures have taken so far, in steps."""
        self._start()

    def _start(self) -> None:
        cluster = self._adapter.start()
        self.reader = StepReader.of(self._adapter, cluster)
        hidden = self.reader.hidden
        features = frozenset(self.reader.init.features)
        self._space = replace(self._space, bounds=with_features(self._space.bounds, features))
        try:
            checker = foreign_checker(self._space, self._profile, hidden)
        except ProfileError:
            cluster.close()
            raise
        self._cluster = cluster
        self._checker = checker if self._space.rules else None
        self._servers = LiveServers(cluster, self.reader)
        judged, _ = judgeable(self._space.chosen_properties, hidden)
        # A live step cannot be taken back. So leases expire before it: `LiveRun.expiries`.
        bounds = replace(self._space.bounds, clocks="arbitrary")
        self._system = foreign_system(self._servers, replace(self._space, bounds=bounds), judged)
        self._first_term = max(state.current_term for state in self.reader.initial)

    def close(self) -> None:
        """End the process. A further run would start a new one."""
        if self._cluster is not None:
            self._cluster.close()
            self._cluster = None

    def confirm(self, run: ForeignReplay, before_each: Callable[[], None] = lambda: None) -> None:
        """End the process, and repeat a run that was played on a new one.

        Raises:
            AdapterFailed: if a step has another outcome there.
        """
        self.close()
        confirm(self._adapter, self.reader, run, before_each)

    def begin(self, before_each: Callable[[], None] = lambda: None) -> LiveRun:
        """Reset the servers, and begin a run."""
        if self._cluster is None:
            self._start()
        return LiveRun(self._system, self._servers, self._checker, before_each, self._baseline)

    def play(
        self,
        actions: Sequence[RaftAction],
        before_each: Callable[[], None] = lambda: None,
        *,
        is_known: bool = False,
    ) -> Played:
        """Play a run of the core as closely as the implementation allows, up to a violation.

        Servers with asynchronous disks, or a thread that applies, play it twice: with fast ones,
        then with slow ones. Sticky servers also play a run of Figure 2 literally, in which they
        must ignore some candidates.
        A run that ``is_known`` to expose a bug is also steered to its goals (`goals`).
        ``before_each`` is called before each action, and may raise an exception.
        """
        is_literal = any(map(_is_of_election_feature, actions))
        may_lag = not self.reader.init.provided.isdisjoint({"disk", "apply_turn"})
        styles = [PlayStyle(slow_disks=True, is_literal=is_literal)] if may_lag else []
        if "contact_lost" in events_of(self._space.bounds.features) and not is_literal:
            styles.append(PlayStyle(is_literal=True))
        if is_known:
            styles.append(PlayStyle(is_literal=is_literal, is_steered=True))
        style = PlayStyle(is_literal=is_literal)
        played = self.play_in(style, actions, before_each)
        coverage = played.coverage
        while styles and played.finding is None:
            played = self.play_in(style := styles.pop(0), actions, before_each)
            # This style takes the servers away from the run, so skipped deliveries are no fault.
            more = played.coverage
            coverage.add(Coverage(steps=more.steps, reached=more.reached, undecided=more.undecided))
            coverage.known |= more.known
        return replace(played, coverage=coverage, style=style)

    def play_in(
        self, style: PlayStyle, actions: Iterable[RaftAction], before_each: Callable[[], None]
    ) -> Played:
        """As `play`, but in one style alone."""
        slow_disks, is_literal, is_steered = style
        run = self.begin(before_each)
        translation = Translation(
            run, self._first_term, slow_disks=slow_disks, is_literal=is_literal
        )
        steering = Steering(run, translation, self._space.bounds) if is_steered else translation
        for action in actions:
            run.coverage.actions += 1
            if not all(run.take(each) for each in steering.actions_for(action)):
                return self._result(run)
        nodes = range(1, self._servers.count + 1)
        due = (each for work in (run.writes, run.apply_turns) for n in nodes for each in work(n))
        if all(map(run.take, due)) and self._asks_for_leader:
            all(run.take(each) for each in self._requests_to_non_leaders(run))
        return self._result(run)

    def _requests_to_non_leaders(self, run: LiveRun) -> Iterator[ForeignAction]:
        """A client's command for each non-leader, if the adapter reports redirections."""
        if "redirect" in self.reader.hidden or "role" in self.reader.hidden:
            return
        request = ClientRequest("v1")
        if self._servers.unsupported(request) is not None:
            return
        for node in range(1, self._servers.count + 1):
            if not isinstance(run.nodes[node - 1].role, Leader):
                yield Occur(node, request)

    def take(
        self,
        actions: Iterable[ForeignAction],
        before_each: Callable[[], None] = lambda: None,
        *,
        expires_leases: bool = False,
    ) -> Played:
        """Take exactly these actions, as far as they are enabled, up to a violation. If it
        ``expires_leases``, also those that bounded clock drift demands."""
        run = self.begin(before_each)
        for action in actions:
            if not all(map(run.take, (*(run.expiries(action) if expires_leases else ()), action))):
                break
        return self._result(run)

    def _result(self, run: LiveRun) -> Played:
        replay = run.so_far()
        failed, self._servers.failed = self._servers.failed, None
        if failed is not None and not failed.is_alive:
            self.waste += waste_of(failed)
            self.close()
        return Played(replay, run.breach, run.coverage)


def _is_of_election_feature(action: RaftAction) -> bool:
    if isinstance(action, Occur):
        return isinstance(action.event, ExtensionEvent) and not isinstance(
            action.event, Compact | ReadRequest | ChangeRequest
        )
    return not isinstance(action.message, BasicMessage | InstallSnapshot | ReadMessage)
