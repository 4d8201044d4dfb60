"""Plays runs on the servers of one adapter process.

A *script* is a function that takes the moves of one run through a `RecordingDriver`. `Player.drive`
resets the servers, and runs one script up to a violation, which `recheck` then checks
independently. The other methods build on that:

- `play` plays a selected run. That is a seeded random run, or a run of the core, whose actions are
  translated for the implementation. `scripts` gives several ways to play it, such as with a slow
  disk, and each is driven in turn.
- `take` takes a given list of actions, as for shortening.

`perform` runs a script on a run that the caller has begun, and that may go on past violations.

The *core* is raft-ref's own Raft, and a *mutant* is that core with a planted bug. A *promise* is a
guarantee in the library's documentation. A violation is *accepted* if the user's baseline lists it.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import lru_cache, partial
from itertools import filterfalse
from random import Random
from typing import cast

from model_check.encoding.messages import AdapterMessage
from model_check.findings.promises import is_promise
from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import Replay
from model_check.raft.system import RaftAction
from model_check.simulator.choosers.custom import CustomEventMixer
from model_check.simulator.choosers.phases.kinds import SeededRun
from model_check.simulator.consequences.guides import GuideFollower, guide_for
from model_check.simulator.goals import RunEnded
from model_check.simulator.run import Run
from model_check.simulator.run_checker import PropertyChecker
from model_check.stepped.confirming.confirm import confirm
from model_check.stepped.confirming.finding import ReplayedViolation, finding_in
from model_check.stepped.confirming.memoized_monitor import MOST_STEPS
from model_check.stepped.confirming.promises import promise_finding
from model_check.stepped.confirming.recheck import Rechecked, recheck
from model_check.stepped.confirming.step import can_occur
from model_check.stepped.coverage import Coverage
from model_check.stepped.play.pulling import cause_divergence, has_pulled
from model_check.stepped.play.recording import RecordingDriver
from model_check.stepped.play.selection import SelectedRun
from model_check.stepped.play.translation import Translation, may_wait
from model_check.stepped.protocol.observed import AdapterMoment, AdapterReplay
from model_check.stepped.protocol.schedule import AdapterAction
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import ChangeRequest, ClientRequest, Compact, InstallSnapshot, ReadRequest
from raft_ref.events import ExtensionEvent
from raft_ref.features import events_of
from raft_ref.messages import BasicMessage, ReadMessage
from spec.milestones import RaftMilestone
from spec.monitor.run import MonitoredStep, RuleViolation
from spec.observation.extensions.disk import from_durable_state
from spec.properties import RaftStep
from spec.rules import RULES_BY_ID

type Script = Callable[[RecordingDriver], None]
"""Takes the moves of one run."""


@dataclass(frozen=True)
class Played:
    """The result of playing a run."""

    run: AdapterReplay
    """The run as it happened, up to the first violation of a property or a rule."""
    breach: RuleViolation | None
    """The first rule that was broken."""
    coverage: Coverage
    """How much of the run could be played, and what it reached."""

    @property
    def finding(self) -> ReplayedViolation | None:
        """The violation at the end of the run, if there is one."""
        return finding_in(self.run, self.breach)


class Player:
    """Plays runs, one after another, on the servers of one adapter process.

    Raises:
        AdapterFailed: here or later, if the adapter is at fault.
    """

    def __init__(
        self,
        setup: AdapterSetup,
        *,
        asks_for_leader: bool = False,
        kind: type[AdapterServers] = AdapterServers,
    ) -> None:
        """With ``asks_for_leader``, a client sends a command to each non-leader at the end of a
        run.

        In runs of the core, clients send commands only to leaders, so redirections would never be
        observed.
        """
        bounds = replace(setup.space.bounds, servers=setup.adapter.servers)
        setup = replace(setup, space=replace(setup.space, bounds=bounds))
        self._asks_for_leader = asks_for_leader
        self._kind = kind
        self._servers: AdapterServers | None = kind(setup)
        self.reader = self._servers.reader
        self.setup = setup.declaring(self.reader.init.features)
        milestones = self._servers.checks.milestones
        self._reached_by = lru_cache(MOST_STEPS)(partial(_reached_by, milestones))
        """The milestones of a step. Played runs repeat most of their steps."""
        self.initial_violation = self._rechecked(()).run.violation

    @property
    def servers(self) -> AdapterServers:
        """The servers; after `close`, those of a new process."""
        self._servers = self._servers or self._kind(self.setup)
        return self._servers

    def close(self) -> None:
        """End the process. A further run would start a new one."""
        if self._servers is not None:
            self._servers.close()
            self._servers = None

    def confirm(self, run: AdapterReplay, before_each: Callable[[], None] = lambda: None) -> None:
        """End the process, and repeat a run that was played on a new one.

        Raises:
            AdapterFailed: if a step has another outcome there.
        """
        self.close()
        confirm(self.setup.adapter, self.reader, run, before_each)

    def perform(
        self,
        script: Script,
        run: Run[AdapterMessage],
        before_each: Callable[[], None],
        goes_on: Callable[[Run[AdapterMessage]], bool],
    ) -> RecordingDriver:
        """Let ``script`` take moves on ``run``, and return their record. At each violation,
        ``goes_on`` says whether the run continues."""
        driver = RecordingDriver(run, before_each, goes_on, self._reached_by)
        with suppress(RunEnded):
            script(driver)
        return driver

    def drive(
        self,
        script: Script,
        before_each: Callable[[], None] = lambda: None,
        *,
        passes_rules: bool = False,
    ) -> Played:
        """Reset the servers, and let ``script`` take moves up to a violation. With
        ``passes_rules``, the run continues past broken rules, up to a violated property."""
        before_each()
        run = Run(self.servers).resume()
        violated = []
        if not self.setup.space.rules:
            run.checker = PropertyChecker(run.servers.checks, run.servers.initial)
        run.violated = self.initial_violation.property if self.initial_violation else None

        def goes_on(run: Run[AdapterMessage]) -> bool:
            # A broken promise ends no run. It is reported below, if nothing worse follows.
            if is_promise(run.violated):
                return True
            violated.append(run.violated)
            return passes_rules and run.violated in RULES_BY_ID

        driver = self.perform(script, run, before_each, goes_on)
        coverage = driver.coverage
        moments = tuple(driver.moments)
        coverage.accepted |= run.checker.baseline_monitor.seen
        if not violated:
            replay = Replay(self.reader.initial, moments, self.initial_violation, None)
            broken = None if passes_rules else promise_finding(replay, self.setup)
            return Played(broken.run if broken else replay, None, coverage)
        replay, breach, more = self._rechecked(moments)
        assert replay.violation or breach or more.accepted, f"a replay does not violate {violated}"
        coverage.add(more)
        return Played(replay, breach, coverage)

    def _rechecked(self, moments: Sequence[AdapterMoment]) -> Rechecked:
        outcomes = (each.outcome for each in moments if each.outcome is not None)
        actions = (each.action for each in moments)
        return recheck(self.setup, self.reader, actions, lambda *_: next(outcomes))

    def play(
        self,
        run: SelectedRun,
        before_each: Callable[[], None] = lambda: None,
        *,
        is_known: bool = False,
    ) -> Played:
        """Take the `scripts` of a run, up to a violation.

        ``before_each`` is called before each action, and may raise an exception.
        """
        scripts = self.scripts(run, is_known=is_known)
        played = self.drive(next(scripts), before_each)
        coverage = played.coverage
        while played.finding is None and (script := next(scripts, None)):
            played = self.drive(script, before_each)
            coverage.add(played.coverage)
        return replace(played, coverage=coverage)

    def scripts(self, run: SelectedRun, *, is_known: bool) -> Iterator[Script]:
        """Yield the ways to play a run, in this order:

        - As closely as the implementation allows, with fast disks and apply threads.
        - The same with slow disks and apply threads, if the servers have any.
        - *Literally*, if servers ignore candidates while they have a leader. The first script ends
          that contact before a vote request, so that a run of Figure 2 gets its votes; this script
          does not.
        - By its goals instead of its messages, if the run ``is_known`` to expose a mutant. One
          extra no-op entry changes what the same messages achieve.
        """
        others: list[Script] = []
        if isinstance(run, SeededRun):
            closely = partial(_choose, run)
        else:
            is_literal = any(map(_is_of_election_feature, run))
            closely = partial(_translate, run, is_literal=is_literal)
            if "contact_lost" in events_of(self.setup.features) and not is_literal:
                others.append(partial(_translate, run, is_literal=True))
            if is_known:
                others.append(partial(_follow, run))
        if not self.reader.init.provided.isdisjoint({"disk", "apply_turn"}):
            others.insert(0, partial(_slowly, closely))
        yield partial(self._completed, closely)
        yield from (partial(self._varied, each) for each in others)

    def _varied(self, script: Script, driver: RecordingDriver) -> None:
        """Take a variation of the run. Its skipped deliveries are not counted."""
        try:
            self._completed(script, driver)
        finally:
            own = driver.coverage
            driver.coverage = Coverage(
                steps=own.steps,
                sent=own.sent,
                contests=own.contests,
                reached=own.reached,
                undecided=own.undecided,
                unread_truncations=own.unread_truncations,
            )

    def _completed(self, script: Script, driver: RecordingDriver) -> None:
        """Take ``script``, finish pending writes and applies, and send non-leaders a command."""
        script(driver)
        for node in driver.run.nodes:
            driver.complete_writes(node)
        for node in driver.run.nodes:
            driver.apply_backlog(node)
        if self._asks_for_leader and self.reader.hidden.isdisjoint({"redirect", "role"}):
            for node in filterfalse(driver.leads, driver.run.nodes):
                for move in driver.run.moves_for(node, ClientRequest("v1")):
                    driver.take_alone(move)

    def take(
        self,
        actions: Iterable[AdapterAction],
        before_each: Callable[[], None] = lambda: None,
        *,
        expires_leases: bool = False,
    ) -> Played:
        """Take exactly these actions, as far as they are enabled, up to a violation. With
        ``expires_leases``, leases also expire where bounded clock drift demands it."""

        def script(driver: RecordingDriver) -> None:
            for move in filter(None, map(driver.move_of, actions)):
                if move.event is None:
                    driver.take_alone(move)
                elif can_occur(move.event, driver.state(move.node)):
                    for each in driver.run.moves_for(move.node, move.event):
                        if type(each.event) is type(move.event):
                            driver.take_alone(move)
                        elif expires_leases:
                            driver.take_alone(each)

        return self.drive(script, before_each)


def _reached_by(milestones: Iterable[RaftMilestone], step: MonitoredStep) -> list[str]:
    visible = cast(RaftStep, from_durable_state(step))
    return [each.name for each in milestones if each.reached_by(visible)]


def _slowly(script: Script, driver: RecordingDriver) -> None:
    driver.writes_wait = may_wait
    driver.applies_wait = True
    script(driver)


def _choose(run: SeededRun, driver: RecordingDriver) -> None:
    chooser = run.chooser(driver.run)
    mixer = CustomEventMixer(driver.run, Random(f"custom {run}"))  # noqa: S311 - no secret
    for move in mixer.mixed(chooser.moves):
        driver.coverage.actions += 1
        driver.take(move)
    driver.coverage.unsupported.update(filter(None, map(driver.unsupported, chooser.unsupported)))


def _translate(actions: Iterable[RaftAction], driver: RecordingDriver, *, is_literal: bool) -> None:
    translation = Translation(driver, is_literal=is_literal)
    for action in actions:
        driver.coverage.actions += 1
        translation.take(action)


def _follow(actions: Sequence[RaftAction], driver: RecordingDriver) -> None:
    guide = guide_for(tuple(actions))
    guide_follower = GuideFollower(driver, driver.others, is_literal=guide.is_literal)
    for guide_step in guide.steps:
        guide_follower.take(guide_step)
    if has_pulled(driver):
        cause_divergence(driver, variant=len(actions))


def _is_of_election_feature(action: RaftAction) -> bool:
    """Whether the action belongs to an extension of elections, such as pre-votes or transfers."""
    if isinstance(action, Occur):
        return isinstance(action.event, ExtensionEvent) and not isinstance(
            action.event, Compact | ReadRequest | ChangeRequest
        )
    return not isinstance(action.message, BasicMessage | InstallSnapshot | ReadMessage)
