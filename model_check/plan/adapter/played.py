"""Plays prepared schedules on an external Raft implementation, and collects all their violations.

The schedules are the recorded runs of known bugs (``mutants``), or generated runs such as random
walks and partitions. `PlayedSearch` puts them in the place of the random runs of a
`ContinuingSearch`, which checks each step, continues after a violation, and keeps the simplest run
for each violation.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from model_check.encoding.messages import ForeignMessage
from model_check.kernel.deadline import Deadline
from model_check.runs.goals import RunEnded
from model_check.runs.guided.continuing import ContinuingSearch
from model_check.runs.guided.large import Stratum
from model_check.runs.run import Run
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.play.campaign import PLAYING, Campaign, CampaignProgress, campaign_of
from model_check.stepped.play.player import Player, Script
from model_check.stepped.play.recording import RecordingDriver
from model_check.stepped.play.selection import RunSelection, SelectedRun, jobs


class PlayedSearch(ContinuingSearch[ForeignMessage]):
    """A search whose runs are those of ``selection``, which ``player`` adapts to its servers."""

    monitor = MemoizedMonitor
    """The class that checks the rules. It caches verdicts, since the schedules share many steps."""

    def __init__(
        self,
        player: Player,
        selection: RunSelection,
        deadline: Deadline,
        before_each: Callable[[], None],
    ) -> None:
        super().__init__(player.servers, str(selection.seed), before_each)
        setup = player.setup
        self._selection = replace(
            selection.for_features(setup.features), voters=setup.adapter.voters
        )
        self._player, self._deadline, self._progress = player, deadline, CampaignProgress()
        self._start = self._begin(player.servers)

    def campaign(self) -> Campaign:
        """Return the statistics and the coverage of the runs so far, without the findings."""
        return campaign_of(self._player.setup, self._selection, self._player.reader, self._progress)

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[ForeignMessage]]:
        """Play each distinct schedule, and yield its runs. ``steps`` and ``strata`` are unused."""
        played = set[SelectedRun]()
        for job in jobs(self._selection, len(self._servers.initial), self._deadline):
            for run in job.runs:
                self._progress.runs[job.kind] += 1
                if run in played:  # one run may expose several bugs
                    continue
                played.add(run)
                scripts = self._player.scripts(run, is_known=job.kind == "mutants")
                yield from map(self._play, scripts)

    def _play(self, script: Script) -> Run[ForeignMessage]:
        """Play ``script`` from the initial state, count its coverage, and return the run."""
        started, run = time.monotonic(), self._start.resume()
        driver = RecordingDriver(
            run, self._before_each, self._goes_on_after, self._player.reached_by
        )
        with suppress(RunEnded), self._deadline.phase(PLAYING):
            script(driver)
        self._progress.add(driver.coverage)
        self._progress.seconds += time.monotonic() - started
        return run
