"""The summary of the default check of ``raft-ref conform``, which runs the *plan*.

The plan is a fixed list of searches, and the *summary* is the part of the answer that says what
they have done and left undone. The *adapter* is the program through which they step the user's
Raft.

Most words are those of `model_check.plan.answer`, which ``raft-ref check`` has too. This module
adds what the adapter or the network has kept the plan from testing.
"""

import shlex
from collections.abc import Iterator

from model_check.building.target import target_of
from model_check.conform.answer.left_out import notes_on_left_out
from model_check.conform.answer.stepped.summary import CHECK_ADAPTER, SearchSummary, rules_row
from model_check.explain.advice import advice_after_stop
from model_check.explain.bounds import NETWORK_FAULTS
from model_check.explain.exploration import describe_vacuous
from model_check.explain.notes import Note, notes_on_unsent
from model_check.output.answer import Row
from model_check.output.rows import count
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.answer.figures import work_rows
from model_check.plan.answer.notes import plan_notes
from model_check.plan.answer.words import (
    advice_after_pass,
    describe_effort,
    limit_caveats,
    reason_without_findings,
    search_cases,
)
from model_check.plan.progress import simulates_slowly
from model_check.plan.verdict import PlanResult
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.protocol.settings import free_settings, preset_names
from model_check.stepped.setup import judged_vacuously
from model_check.support.caller import for_caller
from spec.extensions.timers.milestones import RESET_BY_REFUSED_CANDIDATE


def plan_summary(result: PlanResult[ReplayedViolation], subject: AdapterSubject) -> SearchSummary:
    """Return the summary of the plan's searches on an adapter."""
    setup = subject.setup
    advice = advice_after_stop(result.stopped_by, CHECK_ADAPTER)
    if result.stopped_by and simulates_slowly(result):
        advice += "; or declare a lower simulation speed: see raft-ref adapter test"
    size = f"only {count(subject.fixed_servers, 'server')}, " if subject.fixed_servers else ""
    scope = f"{for_caller('depth', result.depth)}, {size}{NETWORK_FAULTS[setup.space.network]}"
    if subject.why_unsearchable:
        scope = "only the self-test"
    return SearchSummary(
        reason=reason_without_findings(result),
        checked=scope + describe_effort(result),
        rows=[
            ("settings", _describe_drawn_settings(subject)),
            *work_rows(result),
            rules_row(setup, result.unjudged, sent=result.sent, provided=subject.init.provided),
        ],
        caveats=[*_share_caveats(result, subject), *limit_caveats(result)],
        notes=[*_notes(result, subject)],
        advice=_advice_on_proof(subject) + advice_after_pass(result),
        advice_if_undecided=advice,
        searches=search_cases(result),
    )


def _advice_on_proof(subject: AdapterSubject) -> str:
    """Return the words that lead to ``raft-ref prove``; empty if it cannot take this adapter."""
    adapter = subject.setup.adapter
    if not target_of(adapter).seems_provable:
        return ""
    options = (f"--option={name}={value}" for name, value in adapter.options)
    command = shlex.join(["raft-ref", "prove", *options, *adapter.arguments])
    return f"{for_caller('prove', command)} tries to prove it safe in all runs; "


def _share_caveats(result: PlanResult[ReplayedViolation], subject: AdapterSubject) -> Iterator[Row]:
    """Yield the row on a shorter plan, unless the check has failed anyway."""
    share = subject.share_at(result.depth)
    if share < 1 and result.planned and (result.is_tolerated or not result.search_findings):
        steps = f"{100 * share:.3g} % of the usual random steps"
        yield "limits", f"only {steps}; quick_share = 1 takes all"


def _describe_drawn_settings(subject: AdapterSubject) -> str:
    """Return the settings and presets that guided runs draw from; empty if there are none."""
    free = free_settings(subject.init.settings, dict(subject.setup.adapter.options))
    names = ", ".join(setting.name or setting.option for setting in free if setting.draw)
    presets = ", ".join(preset_names(free))
    parts = names and f"drawn for each guided run: {names}", presets and f"presets: {presets}"
    return "; ".join(filter(None, parts))


def _notes(result: PlanResult[ReplayedViolation], subject: AdapterSubject) -> Iterator[Note]:
    """Yield the notes on the plan, and on what the adapter or the network kept it from testing."""
    # A fingerprint is the adapter's digest of a server's state, by which states are merged.
    for warning in subject.tested.endless_fingerprints:
        yield Note(str(warning), "warning")
    if result.results and (result.is_tolerated or not result.search_findings):
        provided = subject.init.provided.union(*(search.provided for search in result.results))
        yield from notes_on_left_out(provided, subject.init.left_out)
    yield from plan_notes(result)
    habit = RESET_BY_REFUSED_CANDIDATE
    if habit.name in result.reached:
        # The default output has it as a limit of availability, if a run shows the stall.
        risk = "without pre-votes, such a candidate can keep the others from campaigning"
        yield Note(f"{habit.name}: {habit.description}; {risk}", is_verbose_only=True)
    if subject.failure is not None:
        yield Note(f"has failed, too: {subject.failure.reason}", "warning", label="adapter")
    if result.outcome == "passed":
        yield from _notes_on_pass(result, subject)


def _notes_on_pass(
    result: PlanResult[ReplayedViolation], subject: AdapterSubject
) -> Iterator[Note]:
    """Yield the notes on what the runs of a pass have not put to the test."""
    # An event that a server must offer may not apply to it, so only the drawn ones are missed.
    drawn = {event.name for event in subject.init.events if not event.listed_only}
    events = [name for name, times in result.custom_events.items() if name in drawn and not times]
    scenes = (f"{scene.name} ({scene.goal})" for scene in result.missed_scenes)
    unreached = ", ".join([*scenes, *events])
    if unreached:
        yield Note(unreached, label="not reached")
    space = subject.setup.space
    if space.network != "replayable":
        risk = f"--network {space.network} may hide bugs that need repeated or reordered messages"
        yield Note(risk, label="limits")
    # A check is vacuous if no run got far enough for it to be able to fail.
    vacuous = judged_vacuously(space, subject.tested.hidden, result.reached)
    yield from describe_vacuous(vacuous, "these searches")
    yield from notes_on_unsent(rules_without_messages(space, result.sent), vacuous, result.unjudged)
