"""Plays prepared runs on a user's Raft, as one search of ``raft-ref conform``.

The runs, or *schedules*, are those that expose the bugs planted in the reference Raft, or generated
ones. `PlayedSearch` only supplies them. Its base class keeps a *witness*, the simplest run so far,
for each kind of violation. `model_check.plan.adapter.searches` creates it.

A schedule takes three forms. A `SelectedRun` says what to play: actions of the reference Raft, or a
seed. These come in *jobs*, batches of one kind. The `Player` makes one or more `Script`s of each:
functions that take its moves on the user's Raft, for example with fast or with slow disks. A `Run`
is what has happened when a script was played. All runs of a selection form a *campaign*.
"""

import time
from collections.abc import Callable, Iterator, Sequence

from model_check.encoding.messages import AdapterMessage
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.large import Stratum
from model_check.simulator.run import Run
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.play.campaign import PLAYING, Campaign, CampaignProgress, campaign_of
from model_check.stepped.play.player import Player, Script
from model_check.stepped.play.selection import RunSelection, SelectedRun, jobs
from model_check.support.deadline import Deadline


class PlayedSearch(ContinuingSearch[AdapterMessage]):
    """A `ContinuingSearch` whose runs are not random, but those of ``selection``. With
    ``first_only``, it keeps only the first violation, and ends its run there."""

    monitor = MemoizedMonitor
    """The class that checks the rules. It caches verdicts, since the schedules share many steps."""

    def __init__(
        self,
        player: Player,
        selection: RunSelection,
        deadline: Deadline,
        before_each: Callable[[], None],
        *,
        first_only: bool,
    ) -> None:
        super().__init__(player.servers, str(selection.seed), before_each)
        self._selection = selection.for_setup(player.setup)
        self._first_only = first_only
        self._player = player
        self._deadline = deadline
        self._progress = CampaignProgress()
        self._start = self._begin(player.servers)

    def campaign(self) -> Campaign:
        """Return the statistics and the coverage of the runs so far, without the findings."""
        return campaign_of(self._player.setup, self._selection, self._player.reader, self._progress)

    def _runs(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[Run[AdapterMessage]]:
        """Play each distinct schedule, and yield its runs. ``steps`` and ``strata`` are unused."""
        played = set[SelectedRun]()
        for job in jobs(self._selection, len(self._servers.initial), self._deadline):
            for run in job.runs:
                self._progress.runs[job.kind] += 1
                if run in played:  # one run may expose several bugs
                    continue
                played.add(run)
                # A run that is known to expose a planted bug gets one more script, which pursues
                # its goals, such as an election, instead of repeating its messages.
                scripts = self._player.scripts(run, is_known=job.kind == "mutants")
                yield from map(self._play, scripts)

    def _play(self, script: Script) -> Run[AdapterMessage]:
        """Play ``script`` from the initial state, count its coverage, and return the run."""
        started = time.monotonic()
        run = self._start.resume()
        # At a violation, the inherited `_goes_on_after` records it, and says whether to play on.
        with self._deadline.phase(PLAYING):
            driver = self._player.perform(script, run, self._before_each, self._goes_on_after)
        self._progress.add(driver.coverage)
        self._progress.seconds += time.monotonic() - started
        return run

    def _offer_witness(self, run: Run[AdapterMessage], earlier: frozenset[str]) -> None:
        if not self._has_first_witness:  # one step may violate several properties and rules
            super()._offer_witness(run, earlier)

    def _has_shown_enough(self) -> bool:
        return self._has_first_witness or super()._has_shown_enough()

    @property
    def _has_first_witness(self) -> bool:
        return self._first_only and bool(self.witnesses)
