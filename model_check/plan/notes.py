"""The notes and warnings that a user should read before relying on the verdict of a plan.

`plan_notes` yields those of any check, and `implementation_notes` adds those on an adapter. A
note's ``caveat`` is its row in the default output: a label, a text, and perhaps a briefer wording.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator

from model_check.explain.causes import harmful_rules
from model_check.explain.deviations import notes_on_deviations
from model_check.explain.exploration import describe_vacuous, notes_on_limits
from model_check.explain.notes import HarmfulDeviationNote, Note, UntestedNote, notes_on_unsent
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.results import CounterexampleT
from model_check.plan.subject import Subject
from model_check.plan.verdict import PlanResult
from model_check.present.text.left_out import notes_on_left_out
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.setup import judged_vacuously
from spec.extensions.timers.milestones import RESET_BY_REFUSED_CANDIDATE


def plan_notes(result: PlanResult[CounterexampleT]) -> Iterator[Note]:
    """Yield the notes that apply to both ``check`` and ``conform``."""
    if unshortened := [finding.names[0] for finding in result.findings if not finding.is_shortened]:
        yield _unshortened_note(unshortened)
    if stored := sorted({found.stored_run for found in result.findings if found.stored_run}):
        text = f"stored runs stand in for the long runs that found known bugs: {', '.join(stored)}"
        yield Note(text, caveat=("note", text, "some known bugs are shown by their stored runs"))
    if result.is_tolerated:
        text = f"no finding is bad enough for --fail-on {result.consequences[0].fail_on}"
        if reason := result.why_worse_may_be_missed:
            text += f", but a worse one may have been missed: {reason}"
        yield Note(text, is_verbose_only=True)  # the first line says so
    yield from profile_notes(result)
    if result.outcome == "passed":
        yield from notes_on_limits(result.subject.features)
        if result.subject.kind == "core" and (tested := result.adequacy).allowed:
            yield UntestedNote(tested.caveat, "warning", names=[*tested.allowed])


def _unshortened_note(violated: list[str]) -> Note:
    """Return the note on runs that were not fully shortened, given what each ``violated``."""
    names = [*dict.fromkeys(violated)]
    if len(names) > 1:
        runs = f"a run to each of {', '.join(names)}"
    else:
        runs = f"{'a' if len(violated) > 1 else 'the'} run to {names[0]}"
    return Note(
        f"{runs} was not shortened to the end, and may have actions that it does not need",
        caveat=("note", f"{runs} may have needless actions", "some runs are not shortened"),
    )


def profile_notes(result: PlanResult[CounterexampleT]) -> Iterator[Note]:
    """Yield the allowed deviations, the harmful runs that use any, and which were not asked for."""
    harmful = harmful_rules(result.consequences)
    for cause, consequence in zip(result.causes, result.consequences, strict=True):
        for rule in consequence.tolerated:
            text = (
                f"the profile tolerates a deviation from {rule}, but it is part of the "
                f"run that {consequence.worst_text} (cause {cause.number})"
            )
            yield HarmfulDeviationNote(text, "warning", rule=rule, cause=cause.number)
    for rule in dict.fromkeys(finding.names[-1] for finding in result.subject.tolerated):
        if rule not in harmful:
            yield Note(
                f"a run breaks {rule} in a way that is known to be safe; "
                "--profile strict shows such a run as a finding",
                is_verbose_only=True,
            )
    yield from notes_on_deviations(result.subject.profile, harmful)
    yield from notes_on_uncombined(result.subject, harmful)


def notes_on_uncombined(
    subject: Subject[CounterexampleT], harmful: Collection[str] = ()
) -> Iterator[Note]:
    """Yield a note for each finding that is a deviation known to be safe alone, and is reported
    only because it was never explored together with the deviations already allowed."""
    for rule, alone in subject.uncombined:
        if rule in harmful:
            continue
        # The ids of the deviations that are allowed now, and of those that allow the finding alone.
        own, needed = (
            [deviation.id for deviation in (*it.safety_deviations, *it.borrowed)]
            for it in (subject.profile, alone)
        )
        if {*needed} <= {*own}:  # no exploration is missing
            text = (
                f"{rule} is broken in a way that is allowed alone, but a run then breaks a side "
                "condition of the allowed deviations"
            )
            brief = f"breaking {rule} this way conflicts with the other allowed deviations"
        else:
            ids = json.dumps([*dict.fromkeys([*own, *needed])])
            text = (
                f"{rule} is broken in a way that is known to be safe, but not together with the "
                f"other deviations; to explore that, put includes = {ids} at the top of "
                "raft-ref.toml, and run raft-ref rules sufficient --departure raft-ref.toml"
            )
            brief = (
                f"breaking {rule} this way is safe alone, but unexplored with the other deviations"
            )
        yield Note(text, caveat=("note", text, brief))


def implementation_notes(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> Iterator[Note]:
    """Yield the notes on the plan, and on what the adapter or the network kept it from testing."""
    # A fingerprint is the adapter's digest of a server's state, by which states are merged.
    for warning in subject.tested.endless_fingerprints:
        brief = "a fingerprint keeps changing, so an exploration may never end"
        yield Note(str(warning), "warning", caveat=("warning", warning.problem, brief))
    if result.results and (result.is_tolerated or not result.search_findings):
        provided = subject.init.provided.union(*(search.provided for search in result.results))
        yield from notes_on_left_out(provided, subject.init.left_out)
    yield from plan_notes(result)
    if (habit := RESET_BY_REFUSED_CANDIDATE).name in result.reached:
        # The default output has it as a limit of availability, if a run shows the stall.
        risk = "without pre-votes, such a candidate can keep the others from campaigning"
        yield Note(f"{habit.name}: {habit.description}; {risk}", is_verbose_only=True)
    if subject.failure is not None:
        failed = f"has failed, too: {subject.failure.reason}"
        yield Note(f"the adapter {failed}", "warning", caveat=("adapter", failed))
    if result.outcome != "passed":
        return
    yield from _notes_on_unreached(result, subject)
    space = subject.setup.space
    if space.network != "replayable":
        risk = f"--network {space.network} may hide bugs"
        yield Note(
            "detection was measured on the replayable network; bugs that need a message "
            f"to be repeated or overtaken may not show on {space.network}",
            caveat=("limits", f"{risk} that need repeated or reordered messages", risk),
        )
    # A check is vacuous if no run got far enough for it to be able to fail.
    vacuous = judged_vacuously(space, subject.tested.hidden, result.reached)
    yield from describe_vacuous(vacuous, "these searches")
    yield from notes_on_unsent(rules_without_messages(space, result.sent), vacuous, result.unjudged)


def _notes_on_unreached(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> Iterator[Note]:
    """Yield a note on the situations that no scene has brought about, and on the adapter's own
    faults that never occurred. An event that a server must offer may not apply to it."""
    drawn = {event.name for event in subject.init.events if not event.listed_only}
    events = [name for name, times in result.custom_events.items() if name in drawn and not times]
    if listed := ", ".join([*result.missed_scenes, *events]):
        yield Note(f"no checked run reached {listed}", caveat=("not reached", listed))
