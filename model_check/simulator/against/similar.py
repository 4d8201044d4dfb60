"""Searches for a violation in other runs of the base, after a replay there has not shown it.

With ``--against``, a check reports only the violations that a change has caused. The *base* is the
build before the change, and a violation that it shows too is *old*. An `Occurrence` is a violation
on the changed build, with the moves that led to it.

`SimilarRuns.evidence` is the entry point. The violation is old as soon as the base shows it in one
of these steps, and otherwise new:

1. A few `nearby` runs are tried: the same moves, with other timing.
2. The run is shortened on the changed build, and the result is replayed on the base.
3. Many runs near the short run are tried, and other sizes of its `batches`.

Shortening asks the comparison about each violation that it meets, and so calls back into this
class. The methods that shorten set private flags, which decide the answers of `passes_over` and
`is_old_while_shortening` in the meantime.

A violation may also be *presumed* old, and the verdict then says so:

- Shortening takes seconds, so it is sampled. Say that the base cannot follow a run move by move,
  and that an occurrence with the same conditions, event and `StepEffect` was old once shortened.
  Then only the 1st, 2nd, 4th, 8th... repetition is shortened, and the others are presumed old.
- The base may be unable to finish the run, because it crashes earlier or batches differently. The
  violation is presumed old if the base shows it in a shorter run.
"""

from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Protocol, cast

from model_check.findings.base import OldEvidence, kind_of
from model_check.findings.conditions import essential
from model_check.findings.signature import Signature
from model_check.kernel.monitor import TOTALITY
from model_check.simulator.against.batch_crashes import evidence_for_crash
from model_check.simulator.against.batches import BatchComparison
from model_check.simulator.against.build import Build
from model_check.simulator.against.last_step import StepEffect, effect_of, shortened_to_last_step
from model_check.simulator.against.nearby import NearbySearch
from model_check.simulator.against.replay import Occurrence, TolerantReplay
from model_check.simulator.healing.phase import with_phase_of
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.support.deadline import Deadline

FIRST_STEPS = 600
NEARBY_STEPS = 12_000
"""The step budgets of the search near a run, before and after the run is shortened. A run that the
base takes literally has few variations, and gets all steps at once."""


def evidence_by(replay: TolerantReplay, *, presumes: bool) -> OldEvidence | None:
    """Run ``replay``, and return why its violation is old; None if the base does not show it.
    If the base stalls with another symptom, the stall is at most presumed old."""
    if not replay.shows_violation():
        return None
    if (stall := replay.occurrence.stall) and stall.label != replay.run.label:
        return "presumed" if presumes else None
    return "same run"


class SimilarRuns:
    """The search for the violations of the ``changed`` build. ``replay_of`` prepares a replay on
    the base. Without ``presumes``, a violation is old only if the base has really shown it."""

    def __init__(
        self,
        replay_of: Callable[[Occurrence], TolerantReplay | None],
        changed: Build,
        deadline: Deadline,
        *,
        presumes: bool,
    ) -> None:
        self._replay = replay_of
        self._changed = changed
        self._deadline = deadline
        self._presumes = presumes
        self.new_runs: dict[str, tuple[Run[Any], bool]] = {}
        """By label, the shortened run to each new violation, and whether it is minimal."""
        self._repetitions: dict[StepEffect | None, Counter[Signature]] = {}
        """For each effect of a step: the conditions of the occurrences that were old once
        shortened, each with the number of later occurrences that had these conditions."""
        self._is_suspended = False
        """Whether every violation counts as new, so that a run is shortened as without a base."""
        self._varies_all = False
        """Whether nearby runs are tried even for the violations that shortening meets."""
        self._sought: Signature | None = None
        """If set, shortening passes over the violations that it does not cover."""
        self._least_moves = 0
        """A repeated run passes over all violations before it has this many moves."""

    def passes_over(self, occurrence: Occurrence) -> bool | None:
        """Return whether a run that is being shortened goes on after this violation; None if that
        depends on the base."""
        if self._sought and not self._sought.covers(occurrence.signature):
            return True
        return len(occurrence.moves) < self._least_moves if self._is_suspended else None

    def is_old_while_shortening(self, replay: TolerantReplay) -> bool:
        """Return whether a nearby run shows the violation on the base; False unless `_varies_all`
        is set. The changed build is left at the end of the same moves, so its run can go on."""
        return self._varies_all and self._is_found_near(replay, FIRST_STEPS)

    def evidence(self, replay: TolerantReplay, *, is_unexpected: bool) -> OldEvidence | None:
        """Return why a violation is old although its ``replay`` has not shown it, after varying and
        shortening the run; None if it is new. It ``is_unexpected`` if the base is not known to
        have any violation of its kind."""
        occurrence = replay.occurrence
        if self._is_found_near(replay, NEARBY_STEPS if replay.is_literal else FIRST_STEPS):
            return "similar run"
        # The base has survived the very same moves, so the violation is probably new.
        if is_unexpected and replay.is_literal:
            new_run = self._shortened_if_new(occurrence)
            if new_run is not None:
                self.new_runs.setdefault(new_run[0].label, new_run)
                return None
        # Sample the repetitions of occurrences that were old before; see the module's docstring.
        effect = None if replay.is_literal else self._effect_of(occurrence)
        earlier = self._repetitions.setdefault(effect, Counter())
        alike = [old for old in earlier if old.covers(occurrence.signature)]
        if alike and self._presumes and not replay.is_literal:
            earlier[alike[0]] += 1
            # Shorten only if the count of repetitions is a power of two.
            if earlier[alike[0]].bit_count() > 1:
                return "presumed"
        if (run := self._repeated(occurrence)) is None:
            # The changed build does not repeat its own run. That is reported as a fault of the
            # adapter when the finding is confirmed.
            return None
        # The run may have ended at an earlier violation, which only a variation shows on the base.
        is_whole = len(run.moves) >= len(occurrence.moves)
        # Shortening accepts a shorter run only if a replay on the base still misses the violation.
        past_earlier = None if is_whole else self._shortened_whole(occurrence)
        if not (is_whole or past_earlier) and occurrence.is_of_one_server:
            past_earlier = self._shortened_to_last_step(occurrence)
            if past_earlier is None:
                return None
        is_whole |= past_earlier is not None
        run, is_minimal = past_earlier or shortened_within(run, self._deadline)
        short = _last_new_in(run)
        evidence = self._evidence_when_short(short) if short else None
        if short and evidence and (is_whole or self._presumes):
            # Adding 0 enters these conditions in the counter, and keeps a count that they have.
            earlier[replace(conditions_of(short.signature), step=_event_of(occurrence))] += 0
            return evidence if is_whole else "presumed"
        self.new_runs.setdefault(run.label, (run, is_minimal))
        return None

    def _shortened_if_new(self, occurrence: Occurrence) -> tuple[Run[Any], bool] | None:
        """Shorten the run without the base, which saves a replay for each removed piece. If the
        result is new, return it, and whether it is minimal. An old result proves nothing: it may
        show another bug."""
        self._is_suspended = True
        self._sought = kind_of(occurrence.signature)
        try:
            if (run := self._repeated(occurrence)) is None:
                return None
            run, is_minimal = shortened_within(run, self._deadline)
        finally:
            self._is_suspended = False
            self._sought = None
        if (short := _last_new_in(run)) is None or self._evidence_when_short(short):
            return None
        return run, is_minimal

    def _shortened_whole(self, occurrence: Occurrence) -> tuple[Run[Any], bool] | None:
        """Shorten the run to ``occurrence``, removing earlier violations that the base shows only
        in variations of the run. Return None if the run still ends at such a violation.

        Violations with another key, or on another kind of event, are simply passed over. To tell
        the others from the occurrence, each attempt needs a search on the base.
        """
        self._sought = replace(kind_of(occurrence.signature), step=_event_of(occurrence))
        try:
            for varies_all in False, True:
                self._varies_all = varies_all
                run = self._repeated(occurrence)
                if run is not None and len(run.moves) >= len(occurrence.moves):
                    return shortened_within(run, self._deadline, is_hasty=varies_all)
            return None
        finally:
            self._sought = None
            self._varies_all = False

    def _shortened_to_last_step(self, occurrence: Occurrence) -> tuple[Run[Any], bool] | None:
        """Shorten the run to ``occurrence``, passing earlier violations with the same key and kind
        of event: they may be old while the occurrence is new. Return None if the run cannot be
        repeated."""
        if (changed := self._changed.like(occurrence.servers)) is None:
            return None
        short = shortened_to_last_step(occurrence, changed, self._deadline.check)
        self._is_suspended = True
        self._least_moves = len(short.moves)
        try:
            run = self._repeated(short)
        finally:
            self._is_suspended = False
            self._least_moves = 0
        return None if run is None else (run, False)

    def _effect_of(self, occurrence: Occurrence) -> StepEffect | None:
        has_effect = occurrence.is_of_one_server and occurrence.checked != TOTALITY
        changed = self._changed.like(occurrence.servers) if has_effect else None
        return None if changed is None else effect_of(occurrence, changed, self._deadline.check)

    def _evidence_when_short(self, short: Occurrence) -> OldEvidence | None:
        """Return why the violation of a shortened run is old; None if it is new."""
        if (replay := self._replay(short)) is None:
            return None
        evidence = evidence_by(replay, presumes=self._presumes)
        if evidence or self._is_found_near(replay, NEARBY_STEPS):
            return "presumed" if evidence == "presumed" else "similar run"
        # A crash of the base, or other batch sizes, may hide the violation there.
        may_be_masked = replay.run.failure is not None
        if changed := self._changed.like(short.servers):
            batches = BatchComparison(short, replay.run.servers, changed, self._deadline.check)
            if batches.is_shown_with_other_limit():
                return "similar run"
            if evidence := evidence_for_crash(
                short, replay.run.servers, changed, self._deadline.check, presumes=self._presumes
            ):
                return evidence
            may_be_masked |= batches.differs
        return "presumed" if self._presumes and may_be_masked and self._is_masked(short) else None

    def _is_masked(self, short: Occurrence) -> bool:
        """Return whether the base has the violation in a shorter run.

        Shortening rejects old runs, so it may have kept needless moves that crash the base or
        overfill a batch. The run is therefore shortened again, without asking the base.
        """
        self._is_suspended = True
        try:
            run = self._repeated(short)
            if run is None or len(run.moves) < len(short.moves):
                return False  # it ends at an earlier, old violation, which says nothing of this one
            shorter = _last_new_in(shortened_within(run, self._deadline)[0])
        finally:
            self._is_suspended = False
        replay = self._replay(shorter) if shorter and short.is_like(shorter.signature) else None
        return replay is not None and replay.shows_violation()

    def _is_found_near(self, replay: TolerantReplay, steps: int) -> bool:
        if (changed := self._changed.like(replay.occurrence.servers)) is None:
            return False
        search = NearbySearch(replay.occurrence, changed, self._deadline.check)
        return search.finds(replay.run.servers, steps, is_literal=replay.is_literal)

    def _repeated(self, occurrence: Occurrence) -> Run[Any] | None:
        """Return the run on a second process of the changed build, if it has the violation."""
        if (servers := self._changed.like(occurrence.servers)) is None:
            return None
        stall = occurrence.stall
        name = occurrence.checked
        run = Run.of(servers, [move.action for move in occurrence.moves], name)
        run = with_phase_of(stall, run, self._deadline.check)
        return None if run.violated is None or run.is_accepted() else run


class _ComparedRun(Protocol):
    last_new: Occurrence | None


def _last_new_in(run: Run[Any]) -> Occurrence | None:
    return cast(_ComparedRun, run.checker.baseline_monitor.base).last_new


def conditions_of(signature: Signature) -> Signature:
    """Return the rule and the key of ``signature``, with the conditions that tell causes apart."""
    return replace(kind_of(signature), needs=essential(signature.needs))


def _event_of(occurrence: Occurrence) -> frozenset[tuple[str, str]]:
    """Return the kind of event on which one server has a violation, as a `Signature.step`."""
    events = occurrence.signature.values("event") if occurrence.is_of_one_server else ()
    return frozenset(("event", event) for event in events)
