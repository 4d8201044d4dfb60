"""Saves the time that a check would spend on explaining a library's known bugs again.

A shipped library lists the bugs of its releases, each with a stored run. A search must still find
the bug. `BugsOfRelease.stored_finding` then matches the *signatures* at the end of the run, its
violations with their conditions, against the known bugs. If exactly one bug fits, its stored
schedule is played up to the same violation, and replaces the run, which so needs no shortening.
`BugsOfRelease.includes` recognizes a finished finding as known, so that its search for consequences
can be skipped.

In a checkout, a new bug may look like a known bug. So a violation counts as known there only if a
release shows it in the same run, or in a variation of it.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from pathlib import Path
from typing import Any

from model_check.building.known_bugs import KnownBug, matching_bugs, without_consequences
from model_check.building.target import Target
from model_check.encoding.messages import AdapterMessage
from model_check.findings.base import kind_of
from model_check.findings.settings import SettingValue
from model_check.findings.signature import Signature
from model_check.findings.stall import Stall
from model_check.plan.adapter.setups import setup_for
from model_check.plan.adapter.subject import AdapterSubject, KnownBugs
from model_check.plan.results import SearchFinding
from model_check.raft.age import OLD, age_of
from model_check.raft.bounds import Bounds
from model_check.simulator.guided.continuing import ContinuingChecker
from model_check.simulator.healing.phase import with_phase_of
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.settings import BASE, options_for
from model_check.stepped.schedules.interpreter import play_once
from model_check.stepped.schedules.parser import ScheduleError, parse_text_schedule
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import comparison_with
from model_check.support.deadline import Deadline
from spec.properties import PROPERTY_NAMES

_UNREADABLE = ScheduleError, OSError, UnicodeError


def signatures_to_explain(
    bugs: Sequence[KnownBug], finding: SearchFinding[ReplayedViolation]
) -> list[tuple[Signature, Sequence[SettingValue]]]:
    """Return the signatures by which ``finding`` is named, with the settings of its run."""
    settings = settings_of(finding.counterexample.run.initial)
    signatures = finding.signatures.of_finding
    if finding.is_shortened:  # a longer run may pass a known bug by chance
        signatures = without_consequences(bugs, finding.signatures, settings)
    return [(signature, settings) for signature in signatures]


@dataclass
class BugsOfRelease(KnownBugs):
    """The ``bugs`` of one release or revision of a ``target``."""

    target: Target
    bugs: Sequence[KnownBug]
    release: tuple[str, ...] = ()
    """The command of that release's adapter; empty if the release itself is checked."""
    uses_stored_runs: bool = True
    _compared: list[tuple[ReplayedViolation, bool]] = field(default_factory=list)
    """The findings that were tried on the release, and whether it has shown them."""

    def includes(
        self, finding: SearchFinding[ReplayedViolation], subject: AdapterSubject, deadline: Deadline
    ) -> bool:
        """Return whether the entries of the bugs fit ``finding``, and the release shows it."""
        matches = matching_bugs(self.bugs, signatures_to_explain(self.bugs, finding))
        return bool(matches) and self._release_shows(finding, subject, deadline)

    def stored_finding(
        self, run: Run[AdapterMessage], subject: AdapterSubject, deadline: Deadline
    ) -> SearchFinding[ReplayedViolation] | None:
        """Return the finding of the stored run that stands in for ``run``. Return None unless
        exactly one known bug fits, and has a stored run to the same violation."""
        signatures = _last_signatures(run) if self.uses_stored_runs else []
        if len({kind_of(signature) for signature in signatures}) != 1:
            return None
        found = [(signature, run.servers.settings) for signature in signatures]
        # Only one bug may fit any of the signatures, and that bug must explain them together.
        bugs = [bug for bug in self.bugs if any(matching_bugs([bug], [each]) for each in found)]
        if len(bugs) != 1 or not matching_bugs(bugs, found):
            return None
        if not (stored := self._replayed(bugs[0], run, signatures[0], subject, deadline)):
            return None
        if self.release:
            own = subject.with_signatures(subject.confirmed(run))
            if not self._release_shows(own, subject, deadline):
                return None
        return stored

    def damaged_runs(self) -> Iterator[tuple[Path, Exception]]:
        """Yield the stored runs that cannot be used, each with its error."""
        for path in chain.from_iterable(map(self._runs_of, self.bugs)):
            try:
                age = _schedule_in(path).age
            except _UNREADABLE as error:
                yield path, error
                continue
            if age and max(age.term, age.index) < OLD:
                yield path, ValueError(f"its age needs a term or an index of at least {OLD}")

    def _runs_of(self, bug: KnownBug) -> list[Path]:
        paths = self.target.schedules
        return [paths[name] for name in (bug.name, *bug.more_schedules) if name in paths]

    def _release_shows(
        self, finding: SearchFinding[ReplayedViolation], subject: AdapterSubject, deadline: Deadline
    ) -> bool:
        if not self.release:
            return True
        for earlier, is_shown in self._compared:
            if earlier is finding.counterexample:
                return is_shown
        is_shown = False
        # If the release cannot be asked, the finding gets the full work.
        with suppress(AdapterFailed), closing(comparison_with(self.release)) as release:
            release.begin(deadline, presumes=False)
            is_shown = subject.is_shown_by(release, finding, with_breaches=True)
        self._compared.append((finding.counterexample, is_shown))
        return is_shown

    def _replayed(
        self,
        bug: KnownBug,
        like: Run[AdapterMessage],
        found: Signature,
        subject: AdapterSubject,
        deadline: Deadline,
    ) -> SearchFinding[ReplayedViolation] | None:
        """Return the first finding in the stored runs of ``bug`` that has the label of the run
        ``like``, and the rule and key of the signature ``found``."""
        for path in self._runs_of(bug):
            # If a schedule is damaged, or no longer fits a checkout, the found run is shown.
            with suppress(AdapterFailed, *_UNREADABLE):
                if finding := _finding_in(_schedule_in(path), like, subject, deadline):
                    (own, *_) = subject.with_signatures(finding).signatures.of_finding
                    # Another broken rule would count as found, although no search has found it.
                    is_alone = {*finding.labels} <= {like.label, found.violates}
                    if is_alone and kind_of(own) == kind_of(found):
                        return replace(finding, stored_run=path.stem)
        return None


def _schedule_in(path: Path) -> TextSchedule:
    return parse_text_schedule(path.read_text(encoding="utf-8-sig"))


def _last_signatures(run: Run[AdapterMessage]) -> list[Signature]:
    """Return the signature of the crash, stall, broken promise or broken rule that ends ``run``.
    For a violated property, return the signatures of all broken rules that can explain it."""
    checker = run.checker
    if not isinstance(checker, ContinuingChecker):
        return []
    # The run ends in a checked step, and not in a crash, a stall or its fault-free phase.
    if run.ending is None and run.is_checked:
        if run.label in PROPERTY_NAMES:
            return checker.baseline_monitor.of_property(run.label)
        if breach := checker.breaches.get(run.label):
            return [breach]
    if checker.is_corrupted:  # even correct code then fails in many ways
        return []
    for promise in run.servers.promises.values():
        if promise.label == run.label:
            return [checker.baseline_monitor.of_promise(promise)]
    return [run.ending] if run.ending else []


def _finding_in(
    schedule: TextSchedule, like: Run[AdapterMessage], subject: AdapterSubject, deadline: Deadline
) -> SearchFinding[ReplayedViolation] | None:
    """Play ``schedule`` up to the violation of the run ``like``, and return its finding, if any."""
    bounds = Bounds(servers=schedule.servers, voters=schedule.voters)
    setup = setup_for(subject.setup, bounds).aged(schedule.age)
    if schedule.network.name != setup.space.network:
        return None
    adapter = replace(setup.adapter, options=(*schedule.options.items(),))
    played = play_once(replace(setup, adapter=adapter), schedule).replay.uncut
    # A finding is saved with the age that its states show, and a low age looks like a new cluster.
    if schedule.age and schedule.age != age_of(played.initial):
        return None
    stall = played.violation if isinstance(played.violation, Stall) else None
    moments = played.moments[: stall.begins if stall else None]
    actions: list[Any] = [moment.action for moment in moments]
    settings = settings_of(played.initial)  # an adapter without any may refuse their option
    adapter = replace(setup.adapter, settings=options_for(settings) if settings else ())
    with closing(AdapterServers(replace(setup, adapter=adapter))) as servers:
        run = with_phase_of(stall if like.stall else None, Run.of(servers, actions, like.violated))
        if run.label != like.label:
            return None
        if BASE not in schedule.options:  # most of the adapter's fixed settings are needless
            run, _ = shortened_within(run, deadline, is_hasty=True)
    return subject.confirmed(run)
