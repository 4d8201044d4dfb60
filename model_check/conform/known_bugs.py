"""Gives the causes that a check has found in a target the names of its known bugs.

The *target* is the Raft under test, and a *cause* is one presumed bug with its findings. A shipped
library or a project may list the bugs of its releases. `with_names` matches the *signatures* of
each cause (what is violated, under which conditions) with those on record, merges causes that are
the same bug, and puts unknown causes first. Before the search, `bugs_to_pass_over` tells a quick
check which bugs deserve less of its time.

A new bug can have the signature of a known one. So in a checkout, or in a release that was not
tested, `BugNames` builds a release that has the bug and tries the finding on it: only if it shows
there is the name *confirmed*. A project's releases are Git revisions.

An unknown violation that follows a bug which corrupts state is *inferred* to be its consequence.
Nothing else ties it to that bug, so it loses the name unless the release shows every violation of
its run.
"""

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial

from model_check.building.errors import TargetError
from model_check.building.known_bugs import (
    KnownBug,
    matching_bugs,
    races_before,
    without_chance_races,
)
from model_check.building.session import BuildSession
from model_check.building.target import Target, target_of
from model_check.findings.base import kind_of
from model_check.findings.consequence import CASCADING_VIOLATIONS, DATA_DAMAGE, Consequence
from model_check.findings.grouping import ViolationGroup, grouped, numbered
from model_check.findings.known import KnownMatch, unknown_first
from model_check.findings.races import accepts
from model_check.findings.settings import SettingValue
from model_check.findings.signature import Signature
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.checking import PlanSettings
from model_check.plan.consequences import CUT_SHORT
from model_check.plan.known import BugsOfRelease, signatures_to_explain
from model_check.plan.results import SearchFinding
from model_check.plan.verdict import PlanResult
from model_check.simulator.against.comparison import BaseComparison
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.against import comparison_with
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline

type _Cause = ViolationGroup[SearchFinding[ReplayedViolation]]


class BugNames:
    """Names the causes in ``target``. Its releases are built only if they are needed."""

    def __init__(
        self, target: Target, settings: Adapter, session: BuildSession, deadline: Deadline
    ) -> None:
        self._built = partial(target.release, settings=settings, session=session)
        self._is_tested = target.is_tested
        self._unusual = target.unusual_conditions
        self._bugs = target.possible_bugs
        self._say = session.say
        self._deadline = deadline
        self._commands: dict[str, tuple[str, ...]] = {}
        """The adapters of releases by version; empty for a release that cannot be built."""

    def of_cause(
        self,
        findings: Sequence[tuple[Signature, Sequence[SettingValue]]],
        is_shown_by: Callable[[tuple[str, ...]], bool],
        *,
        is_inferred: bool = False,
    ) -> tuple[KnownMatch, ...]:
        """Return the known bugs that match a cause, given the signatures and settings of its
        ``findings``. ``is_shown_by`` tries the cause on the adapter or harness with some
        command."""
        matches = []
        for bug in matching_bugs(self._bugs, findings, self._unusual):
            is_shown = self._is_tested or self._confirms(bug, is_shown_by)
            if is_inferred and is_shown is False:
                return ()
            matches.append(KnownMatch(bug.name, bug.kind, bool(is_shown)))
        return tuple(matches)

    def of_threaded_cause(
        self,
        found: Signature,
        settings: Sequence[SettingValue],
        seen: Collection[Signature],
        is_shown_by: Callable[[tuple[str, ...]], bool],
    ) -> tuple[tuple[KnownMatch, ...], tuple[str, ...]]:
        """Return the known bugs for a finding in a library with threads, or else the candidates.

        A known race is recognized by a condition that the run met before the violation. A run can
        meet several by chance, so if ``found`` matches no bug, it is tried again without the
        conditions that the findings ``seen`` in all runs show to be incidental. If that fails too,
        the second item names the races that may explain it.
        """
        races = races_before(self._bugs, found, settings, self._unusual)
        for signature in found, without_chance_races(races, found, seen, self._unusual):
            if known := self.of_cause([(signature, settings)], is_shown_by):
                return known, ()
        if any(accepts(entry, found, self._unusual) for bug in races for entry in bug.signatures):
            return (), tuple(sorted(bug.name for bug in races))
        return (), ()

    def recorded_harm(self, matches: Sequence[KnownMatch]) -> tuple[str, ...]:
        """Return the consequence that is on record for the confirmed ``matches``, as plain text."""
        names = {match.name for match in matches if match.is_confirmed}
        return tuple(bug.harm.replace("`", "") for bug in self._bugs if bug.name in names)

    def to_explain(
        self, finding: SearchFinding[ReplayedViolation]
    ) -> list[tuple[Signature, Sequence[SettingValue]]]:
        """Return the signatures by which ``finding`` is named, with the settings of its run."""
        return signatures_to_explain(self._bugs, finding)

    def _confirms(
        self, bug: KnownBug, is_shown_by: Callable[[tuple[str, ...]], bool]
    ) -> bool | None:
        """Whether a release with ``bug`` shows the cause; None if none can be consulted."""
        try:
            self._deadline.check()
            if any(map(self._command, bug.versions)):
                return any(map(is_shown_by, filter(None, map(self._command, bug.versions))))
        except KeyboardInterrupt as interrupt:  # the findings must not be lost
            self._deadline.interrupted(interrupt)
        except (AdapterFailed, TargetError) as error:
            self._say(f"warning: cannot confirm {bug.name} on a release: {error}")
        return None

    def _command(self, version: str) -> tuple[str, ...]:
        if version not in self._commands:
            try:
                command = self._built(version)
            except TargetError as error:
                self._say(f"warning: cannot confirm known bugs: {error}")
                command = ()
            self._commands[version] = command
        return self._commands[version]


def bugs_to_pass_over(
    setup: AdapterSetup, plan: PlanSettings, session: BuildSession, *, uses_stored_runs: bool
) -> BugsOfRelease | None:
    """Return the known bugs on which a quick check spends less time; None if the exit code depends
    on their consequences. For a checkout, this builds the newest tested release."""
    if setup.base or (plan.depth, plan.fail_on) != ("quick", "any"):
        return None
    target = target_of(setup.adapter)
    release = tuple[str, ...]()
    may_need_no_release = plan.stop_at_first or bool(setup.baseline)
    if (may_need_no_release and not target.is_tested) or not (found := target.reference_release()):
        return None
    version, bugs = found
    if not target.is_tested:
        try:
            release = target.release(version, setup.adapter, session)
        except TargetError:  # `with_names` warns of that
            return None
    known = BugsOfRelease(target, bugs, release, uses_stored_runs)
    # The runs that come with a shipped adapter are tested.
    for path, error in known.damaged_runs() if target.has_own_adapter else ():
        session.say(f"warning: {path} is not used: {error}. Correct it, or save it again")
    return known


def with_names(
    result: PlanResult[ReplayedViolation],
    subject: AdapterSubject,
    session: BuildSession,
    deadline: Deadline,
) -> PlanResult[ReplayedViolation]:
    """Return ``result`` with the known causes named, and numbered after the unknown ones. With a
    base, no cause is named: those that resemble its bugs come last instead."""
    if subject.base is not None:
        return replace(result, causes=numbered(_with_old_kinds_last(result, subject.base)))
    adapter = subject.setup.adapter
    if (target := target_of(adapter)).known_bugs_file is None:
        return result
    names = BugNames(target, adapter, session, deadline)
    named = map(partial(_named, names, subject, deadline), result.causes)
    return replace(result, causes=numbered(sorted(_one_for_each_bug(named), key=_place_in_report)))


def _named(names: BugNames, subject: AdapterSubject, deadline: Deadline, cause: _Cause) -> _Cause:
    """Return ``cause`` with its known bugs, and their recorded consequence if none was sought."""
    consequence = _consequence_of(cause)
    findings = cause.findings
    signatures = [pair for finding in findings for pair in names.to_explain(finding)]
    is_inferred = [found for found, _ in signatures] != _signatures_of(cause)
    is_shown_by = partial(_are_shown_by, findings, subject, deadline, is_exact=is_inferred)
    known = names.of_cause(signatures, is_shown_by, is_inferred=is_inferred)
    consequences = {*consequence.violated}.intersection(CASCADING_VIOLATIONS).difference(
        dict(consequence.lesser)
    )
    if consequences and all(match.kind == "harmless deviation" for match in known):
        known = ()  # a signature does not tell a leader that nobody saw from a real one
    recorded = names.recorded_harm(known) if consequence.stopped_by == CUT_SHORT else ()
    return replace(cause, known=known, consequence=replace(consequence, recorded_harm=recorded))


def _consequence_of(cause: _Cause) -> Consequence:
    assert cause.consequence is not None  # the plan has searched for consequences
    return cause.consequence


def _signatures_of(cause: _Cause) -> list[Signature]:
    return [found for finding in cause.findings for found in finding.signatures.of_finding]


def _with_old_kinds_last(
    result: PlanResult[ReplayedViolation], base: BaseComparison
) -> list[_Cause]:
    """Return the new causes, beginning with those that resemble no old bug.

    A new bug leads to runs that the base cannot follow, so an old bug in such a run counts as new.
    It may have a worse consequence than the new bug, but says less about the change.
    """
    old = {kind for kind, _ in result.old}

    def resembles_old(cause: _Cause) -> bool:
        return all(kind_of(it) in old or base.is_known_bug(it) for it in _signatures_of(cause))

    marked = (replace(cause, resembles_old=resembles_old(cause)) for cause in result.causes)
    return sorted(marked, key=lambda cause: (not cause.fails, cause.resembles_old))


def _place_in_report(cause: _Cause) -> tuple[object, ...]:
    """Return a sort key. Damage to data that is only on record still comes before a crash."""
    consequence = _consequence_of(cause)
    is_grave = consequence.kind == "safety" or any(
        damage in text for damage in DATA_DAMAGE.values() for text in consequence.recorded_harm
    )
    return not cause.fails, unknown_first(cause.known), not is_grave


def _one_for_each_bug(causes: Iterable[_Cause]) -> list[_Cause]:
    """Merge the ``causes`` that have the same confirmed names, and keep the worst run first."""

    def same_bug(new: _Cause, worse_causes: Sequence[_Cause]) -> list[_Cause]:
        if not (new.known and all(match.is_confirmed for match in new.known)):
            return []
        namesakes = (it for it in worse_causes if {*it.known} == {*new.known})
        # One cause's rule and another's unseen leader must not add up to a consequence.
        return [
            it
            for it in namesakes
            if _consequence_of(it.merged(new)).order == _consequence_of(it).order
        ][:1]

    def worst_first(cause: _Cause) -> tuple[object, ...]:
        consequence = _consequence_of(cause)
        return consequence.order, len(consequence.lesser)

    return grouped(sorted(causes, key=worst_first), same_bug)


def _are_shown_by(
    findings: Sequence[SearchFinding[ReplayedViolation]],
    subject: AdapterSubject,
    deadline: Deadline,
    command: tuple[str, ...],
    *,
    is_exact: bool,
) -> bool:
    """Whether the release that ``command`` starts shows all ``findings``; with ``is_exact``, also
    every broken rule on the way."""
    with closing(comparison_with(command)) as release:
        release.begin(deadline, presumes=not is_exact)
        return all(
            subject.is_shown_by(release, finding, with_breaches=is_exact) for finding in findings
        )
