"""A campaign that goes on after a violation, and so has a finding for each.

All runs are played up to their first violation. Only those that have one are played again, without
what was found. So a finding comes from a run that breaks as few other rules as possible.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from dataclasses import replace
from typing import NamedTuple

from model_check.kernel.deadline import Deadline
from model_check.oracle.foreign.failures import MOST_WASTE, TOO_MANY, is_known
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.play.campaign import (
    PLAYING,
    Campaign,
    CampaignProgress,
    campaign_of,
    confirmed_finding,
)
from model_check.oracle.play.plan import Plan, ScheduleKind, jobs, runs_of
from model_check.oracle.play.player import Player
from model_check.oracle.setup import ForeignSetup
from model_check.raft.system import RaftAction


class _PlannedRun(NamedTuple):
    kind: ScheduleKind
    actions: Sequence[RaftAction]


class _Ended(Exception):
    """No further run is to be played."""


def survey_campaign(
    setup: ForeignSetup, plan: Plan, deadline: Deadline, is_cleared: Callable[[Finding], bool]
) -> Campaign:
    """Play all runs of ``plan`` in this process; ``setup`` must declare the features.

    ``is_cleared`` gets the first run with each violation. If it is true, the survey ends.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    plan = replace(plan.for_features(setup.features), voters=setup.adapter.voters)
    return _PlayedSurvey(setup, plan, deadline, is_cleared).result()


class _PlayedSurvey:
    def __init__(
        self,
        setup: ForeignSetup,
        plan: Plan,
        deadline: Deadline,
        is_cleared: Callable[[Finding], bool],
    ) -> None:
        self._setup, self._plan, self._deadline = setup, plan, deadline
        self._is_cleared = is_cleared
        self._known = setup.space.ignored
        self._progress = CampaignProgress()
        self._findings: list[Finding] = []
        self._unconfirmed: Finding | None = None
        self._waste = 0

    def result(self) -> Campaign:
        started, deadline, servers = time.monotonic(), self._deadline, self._setup.adapter.servers
        with deadline.phase("starting the adapter"):
            player = self._player()
        reader: StepReader = player.reader
        planned = jobs(self._plan, servers, deadline)
        runs = (_PlannedRun(job.kind, run) for job in planned for run in runs_of(job, servers))
        try:
            left = self._round(player, runs)
            while left and deadline.ended is None:
                left = self._round(self._player(), left)
        except KeyboardInterrupt as interrupt:
            deadline.interrupted(interrupt)
        except _Ended:
            pass
        self._progress.seconds = time.monotonic() - started
        return replace(
            campaign_of(self._setup, self._plan, reader, self._progress),
            findings=tuple(self._findings),
            unconfirmed=None if self._findings else self._unconfirmed,
            stopped_by=deadline.ended or (TOO_MANY if self._waste >= MOST_WASTE else None),
        )

    def _player(self) -> Player:
        setup = self._setup
        space = replace(setup.space, ignored=self._known)
        return Player(
            setup.adapter, space, setup.profile, asks_for_leader=True, baseline=setup.baseline
        )

    def _round(self, player: Player, runs: Iterable[_PlannedRun]) -> list[_PlannedRun]:
        """Play ``runs``, and add their findings. Returns those that can now go further."""
        deadline, stopped = self._deadline, []
        witnesses: dict[str, tuple[Finding, _PlannedRun]] = {}
        with closing(player):
            try:
                for run in runs:
                    if self._waste + player.waste >= MOST_WASTE:
                        break
                    if (finding := self._play(player, run)) is None:
                        continue
                    label = finding.label
                    if is_known(label, self._known.union(witnesses.keys() - {label})):
                        continue
                    if label not in witnesses and self._is_cleared(finding):
                        raise _Ended
                    best, _ = witnesses.setdefault(label, (finding, run))
                    if len(finding.run.moments) < len(best.run.moments):
                        witnesses[label] = finding, run
                    stopped += [] if finding.is_failure else [run]
            except KeyboardInterrupt as interrupt:
                deadline.interrupted(interrupt)
            self._waste += player.waste
            for self._unconfirmed, run in witnesses.values():
                found = confirmed_finding(
                    player, run.actions, deadline, is_known=run.kind == "mutants"
                )
                self._findings.append(found)
                self._known = self._known.union(found.labels)
        self._known = self._known.union(witnesses)
        return stopped

    def _play(self, player: Player, run: _PlannedRun) -> Finding | None:
        with self._deadline.phase(PLAYING):
            played = player.play(run.actions, self._deadline.check, is_known=run.kind == "mutants")
        self._progress.runs[run.kind] += 1
        self._progress.add(played.coverage)
        return played.finding
