"""Repeats the run of a finding with a changed schedule, and tells whether the finding remains.

This is the test step of shortening; `model_check.world.examples.shorten` chooses the
changes. The *example* of a group of similar violations is the one run that is shown for them. Its
*schedule* has the faults and commands, or *items*, that the world has injected.
"""

from collections.abc import Callable, Iterable
from dataclasses import replace

from model_check.findings.base import kind_of
from model_check.world.judges.notes import LossNote, RunSchedule
from model_check.world.runs import HarnessRun
from model_check.world.tally import SimilarViolations

type PlayRun = Callable[[RunSchedule], HarnessRun]
"""Makes the run of the finding's seed with a schedule, in files of its own."""
MILLISECOND = 1_000_000
"""A millisecond in the unit of a schedule."""
_SHORT_PATIENCE = 15
"""The election timeouts that an attempt gives each step of the recovery."""


class Attempts:
    """Makes the runs for shortening one example, within a budget.

    To save time, an attempt gives the cluster only a short time to recover. It may then show a
    stall that is none, so the caller must `confirm` an example before it reports it.
    """

    def __init__(self, play: PlayRun, repeat: PlayRun) -> None:
        self._play = play
        self._repeat = repeat
        self._tried: list[RunSchedule] = []
        self.patience = _SHORT_PATIENCE
        """The `RunSchedule.patience` of an attempt; 0 is the full one."""
        self.runs = 0
        """The number of runs so far. A long run counts as several."""
        self.limit = 0
        """The number of `runs` from which every attempt fails without a run."""

    @property
    def has_runs(self) -> bool:
        """Whether the `limit` allows another run."""
        return self.runs < self.limit

    def example_with(
        self, schedule: RunSchedule, group: SimilarViolations
    ) -> SimilarViolations | None:
        """Return ``group`` with the run of ``schedule`` as its example; None if that lacks the
        finding, was tried before, or exceeds the `limit`."""
        if schedule in self._tried or not self.has_runs:
            return None
        self._tried.append(schedule)
        run = self._play(schedule._replace(patience=self.patience))
        self.runs += run.world.cost if run.world else 1
        found = shown_by(run, group)
        if found is None:
            run.discard()
        return found

    def confirm(self, group: SimilarViolations) -> SimilarViolations | None:
        """Repeat the example, with the full patience if it `needs_patience`. If the finding is
        gone, return None, and give all further attempts the full patience."""
        confirmed = shown_by(self._repeat(repetition_of(group)), group)
        if confirmed is None:
            self.patience = 0
            self._tried = []
        return confirmed


def shown_by(run: HarnessRun, group: SimilarViolations) -> SimilarViolations | None:
    """Return ``group`` with ``run`` as its example, if that has the same finding with at least as
    bad a consequence."""
    wanted = group.finding.signature
    for finding in run.findings:
        found = finding.signature
        other = replace(group.with_example(run, finding), needs=group.needs & found.needs)
        # A further unusual condition, such as a torn write, may mean another bug.
        is_alike = kind_of(found) == kind_of(wanted) and found.needs & run.unusual <= wanted.needs
        if is_alike and other.severity <= group.severity:
            losses = losses_of(other)
            if not losses:
                return replace(other, lost_files=())
            # In another run, a loss of the same file may be idle.
            is_same = schedule_of(other) == schedule_of(group) and losses == losses_of(group)
            return other if is_same else replace(other, lost_files=None)
    return None


def sparing(run: HarnessRun, forms: Iterable[str]) -> RunSchedule:
    """Return the schedule of a run of the world, in which no crash loses these kinds of files."""
    assert run.world is not None
    schedule = run.world.schedule
    assert schedule is not None
    spared = {"spares": sorted(forms)}
    items = (it | spared if it["kind"] in ("power", "torn-record") else it for it in schedule.items)
    return schedule._replace(items=tuple(items))


def schedule_of(group: SimilarViolations) -> RunSchedule:
    """Return the schedule of the example, which the world must have made."""
    assert group.run.world is not None
    assert group.run.world.schedule is not None
    return group.run.world.schedule


def shown_at(group: SimilarViolations) -> int:
    """Return the time in the schedule at which the example shows its worst violation."""
    return int((group.finding.harm or group.finding).time * MILLISECOND)


def needs_patience(group: SimilarViolations) -> bool:
    """Return whether the example shows its violation so late that the patience may matter. Until a
    wait of the recovery has used up the short patience, a run is the same with the full one."""
    assert group.run.world is not None
    waited = (shown_at(group) - schedule_of(group).end) / MILLISECOND
    return waited >= _SHORT_PATIENCE * group.run.world.election_timeout


def repetition_of(group: SimilarViolations) -> RunSchedule:
    """Return the schedule that repeats the example, and does not wait out a later stall."""
    return schedule_of(group)._replace(patience=0 if needs_patience(group) else _SHORT_PATIENCE)


def losses_of(group: SimilarViolations) -> tuple[LossNote, ...]:
    """Return the unsynced changes that crashes have taken until the example shows its violation."""
    losses = group.run.world.losses if group.run.world else ()
    return tuple(loss for loss in losses if loss.at <= shown_at(group))
