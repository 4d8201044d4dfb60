"""A campaign: many runs played on an implementation, until one of them violates something.

It reaches implementations, and behaviour, that an exhaustive exploration cannot. `run_campaign`
gives *jobs*, or batches of runs, to workers that each have a `Player`. It takes their results in
order, so the finding does not depend on the workers. The first violating run is shortened and
confirmed. If it only breaks a rule, a further search tries to turn that into a violated property.

If the mutants' runs have caused no contested election, a last scripted run tries to (`_contest`).

A *mutant* is raft-ref's own Raft with a planted bug; the run that exposes it is played here on the
implementation. A *milestone* is a kind of step, such as a commit, that runs must reach for a pass
to mean much.
"""

import os
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future, wait
from contextlib import ExitStack, closing
from dataclasses import dataclass, field, replace
from functools import partial

from model_check.simulator.run import delivery_of
from model_check.stepped.confirming.determinism import (
    NotDeterministic,
    NotRepeated,
    as_nondeterminism,
)
from model_check.stepped.confirming.fallbacks import needs_escalation
from model_check.stepped.confirming.finding import ReplayedViolation, verdict_on
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.result import AdapterResult
from model_check.stepped.coverage import (
    Coverage,
    Shortfall,
    open_questions,
    play_shortfalls,
    untested,
)
from model_check.stepped.exploring.escalation import escalation
from model_check.stepped.play.player import Player
from model_check.stepped.play.recording import RecordingDriver
from model_check.stepped.play.selection import Job, RunSelection, ScheduleKind, jobs
from model_check.stepped.play.shortening import confirmed_finding
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup, ConformanceVerdict, judged_vacuously, unjudged
from model_check.stepped.unreported import unreported
from model_check.support.deadline import Deadline
from model_check.support.worker_processes import leaving_interrupts_to_the_parent, workers
from raft_ref import ElectionTimeout
from spec.rules import RULES_BY_ID

PLAYING = "playing runs"
CONTEST_DELIVERIES = 24
"""The number of deliveries in a contested election: enough for the pre-votes and votes of two
candidates among three servers."""


@dataclass(kw_only=True)
class CampaignProgress(Coverage):
    """The progress of a campaign."""

    runs: Counter[ScheduleKind] = field(default_factory=Counter)
    """The number of runs played, by kind."""
    seconds: float = 0.0


@dataclass(frozen=True, kw_only=True)
class Campaign(AdapterResult):
    """The result of a campaign.

    Its finding is the first run with a violation, shortened and confirmed. If that only breaks a
    rule, a run that also violates a property comes before it, if one was found.
    """

    selection: RunSelection
    progress: CampaignProgress
    stopped_by: str | None = None
    """The reason why the campaign ended early."""

    @property
    def shortfalls(self) -> tuple[Shortfall, ...]:
        """Events that did not happen, so that finding no violation means little."""
        if self.findings or self.unconfirmed is not None:
            return ()
        setup = self.setup
        found = play_shortfalls(self.progress, self.hidden, setup.space, setup.allow_untested)
        lacking = untested(unreported(setup, self.progress.reached))
        return *open_questions(setup.fallbacks), *found, *lacking

    @property
    def vacuous(self) -> dict[str, tuple[str, ...]]:
        """The properties and rules that could not have been violated, each with the milestones that
        were not reached."""
        if self.findings or self.unconfirmed is not None:
            return {}
        return judged_vacuously(self.setup.space, self.hidden, self.progress.reached)

    @property
    def verdict(self) -> ConformanceVerdict:
        """The verdict on the implementation."""
        is_complete = self.stopped_by is None and not self.shortfalls
        return verdict_on(self.findings, conforms=is_complete)


def _lacks_contest(setup: AdapterSetup, selection: RunSelection, coverage: Coverage) -> bool:
    """Whether no term had two candidates, although the mutants' runs on three voters should cause
    that. A further run then tries."""
    has_three = setup.adapter.servers == len(setup.adapter.initial_voters) == 3
    is_wanted = (
        has_three and "mutants" in selection.kinds and "ElectionSafety" in setup.space.properties
    )
    return is_wanted and not coverage.contests and "contested_election" not in coverage.reached


def _contest(driver: RecordingDriver) -> None:
    """Let two servers time out, then deliver messages in the order of their sending.

    In a translated run, pre-votes may stop the second candidate. Here both win their pre-votes.
    """
    run = driver.run
    for node in (1, 2):
        for move in run.moves_for(node, ElectionTimeout()):
            driver.take(move)
    for _ in range(CONTEST_DELIVERIES):
        for oldest in run.deliverable()[:1]:
            driver.take(delivery_of(oldest))


def run_campaign(
    setup: AdapterSetup,
    selection: RunSelection,
    on_progress: Callable[[CampaignProgress], None] = lambda _: None,
    deadline: Deadline | None = None,
) -> Campaign:
    """Play the runs of ``selection`` up to the first violation, and confirm that on a new process.

    When the deadline passes, or on an interrupt, the campaign ends with what was done by then. A
    finding may then have actions that it does not need.

    Raises:
        AdapterFailed: if the adapter is at fault.
    """
    started = time.monotonic()
    deadline = deadline or Deadline()
    progress = CampaignProgress()
    violating: ReplayedViolation | None = None
    with deadline.phase("starting the adapter"):
        first = player_for(setup)
    with closing(first) as player:
        setup = setup.declaring(player.reader.init.features)
        selection = selection.for_setup(setup)
        with deadline.interruptible():
            for done in _in_order(setup, selection, player, deadline):
                progress.runs[done.kind] += done.runs
                progress.add(done.coverage)
                progress.seconds = time.monotonic() - started
                on_progress(progress)
                violating = done.violating
                if violating is not None:
                    break
                with deadline.phase(PLAYING):
                    pass  # raises if the deadline has passed
            if violating is None and _lacks_contest(setup, selection, progress):
                played = player.drive(_contest, deadline.check)
                progress.add(played.coverage)
                violating = played.finding
        findings, nondeterminism = (
            ((), None) if violating is None else _findings(setup, player, violating, deadline)
        )
    return replace(
        campaign_of(setup, selection, player.reader, progress),
        findings=findings,
        nondeterminism=nondeterminism,
        unconfirmed=None if findings else violating,
        stopped_by=deadline.ended,
    )


def campaign_of(
    setup: AdapterSetup, selection: RunSelection, reader: StepReader, progress: CampaignProgress
) -> Campaign:
    """The result of runs that have found nothing."""
    not_observable = unjudged(setup.space, reader.hidden)
    # What is not observable comes first, in the order of the specification.
    not_judged = not_observable | progress.undecided | not_observable
    return Campaign(
        setup=setup,
        selection=selection,
        name=reader.init.name,
        progress=progress,
        judged=tuple(each for each in setup.space.applicable_properties if each not in not_judged),
        unjudged=not_judged,
        hidden=reader.hidden,
        provided=reader.init.provided,
        findings=(),
        sent=frozenset(progress.sent),
    )


# --- the work ------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _JobDone:
    """The result of a job, which ends with the first run that violates something."""

    kind: ScheduleKind
    runs: int
    coverage: Coverage
    violating: ReplayedViolation | None


def _in_order(
    setup: AdapterSetup, selection: RunSelection, player: Player, deadline: Deadline
) -> Iterator[_JobDone]:
    """The results of all jobs in their order, whichever worker finishes first."""
    count = selection.workers or os.cpu_count() or 1
    if count == 1 and selection.engine == "local":
        for job in jobs(selection, setup.adapter.servers, deadline):
            with deadline.phase(PLAYING):
                done = _play(job, player, deadline.check)
            yield done
        return
    with ExitStack() as stack:
        pool: Executor
        if selection.engine == "ray":
            from model_check.kernel.distributed.pool import actor_pool

            actors = stack.enter_context(
                actor_pool(selection.address, selection.workers, partial(_set_up, setup), deadline)
            )
            pool = actors
            count = actors.count
        else:
            pool = stack.enter_context(workers(count, partial(_set_up, setup)))
        pending: deque[Future[_JobDone | AdapterFailed]] = deque()
        for job in jobs(selection, setup.adapter.servers, deadline):
            with leaving_interrupts_to_the_parent():
                pending.append(pool.submit(_do, job))
            # The runs of the next kind may take long to generate: the results come first.
            while pending and (job.is_last or len(pending) > 2 * count):
                yield _result(pending.popleft(), deadline)
        while pending:
            yield _result(pending.popleft(), deadline)


def _result(future: Future[_JobDone | AdapterFailed], deadline: Deadline) -> _JobDone:
    with deadline.phase(PLAYING):
        while not future.done():
            wait([future], deadline.left)
            deadline.check()
    result = future.result()
    if isinstance(result, AdapterFailed):
        raise result
    return result


_PLAYER: list[Player] = []
"""The player of this worker process; empty until the first job."""
_SETUP: list[AdapterSetup] = []
"""The setup of this worker process."""


def _set_up(setup: AdapterSetup) -> None:
    _SETUP.append(setup)


def _do(job: Job) -> _JobDone | AdapterFailed:
    try:
        if not _PLAYER:
            _PLAYER.append(player_for(_SETUP[0]))
        return _play(job, _PLAYER[0])
    except AdapterFailed as failed:
        return failed


def _play(job: Job, player: Player, before_each: Callable[[], None] = lambda: None) -> _JobDone:
    coverage = Coverage()
    played_runs = 0
    violating: ReplayedViolation | None = None
    for run in job.runs:
        played = player.play(run, before_each, is_known=job.kind == "mutants")
        played_runs += 1
        coverage.add(played.coverage)
        if played.finding is not None:
            violating = played.finding
            break
    return _JobDone(job.kind, played_runs, coverage, violating)


def player_for(setup: AdapterSetup, kind: type[AdapterServers] = AdapterServers) -> Player:
    """The player of a campaign, on servers of this ``kind``."""
    return Player(setup, asks_for_leader=True, kind=kind)


# --- what was found ------------------------------------------------------------------------------


def _findings(
    setup: AdapterSetup,
    player: Player,
    violating: ReplayedViolation,
    deadline: Deadline,
) -> tuple[tuple[ReplayedViolation, ...], NotDeterministic | None]:
    """Return the confirmed findings, and any nondeterminism that was met. A run in which the broken
    rule violates a property comes first, if such a run is found. Without time to confirm, there are
    no findings."""
    finding: ReplayedViolation | None = None
    try:
        finding = confirmed_finding(player, violating, deadline)
        is_rule = finding.violation.property in RULES_BY_ID
        if not (is_rule and needs_escalation(finding, setup, player.reader.hidden)):
            return (finding,), None
        consequence = escalation(RULES_BY_ID[finding.label], finding.run, setup, deadline)
        return ((finding,) if consequence is None else (consequence, finding)), None
    except NotRepeated as failed:
        if finding is None:
            raise
        return (finding,), as_nondeterminism(failed)
    except KeyboardInterrupt as interrupt:
        deadline.interrupted(interrupt)
        return (() if finding is None else (finding,)), None
