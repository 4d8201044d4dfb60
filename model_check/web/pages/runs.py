"""The runs on the page of a verdict: each step once, with what the servers print beside it."""

from __future__ import annotations

import shlex
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from model_check.conform.output.views import view_of
from model_check.conform.output.views.stepped import explained
from model_check.conform.stepped import SteppedOutcome
from model_check.explain.causes import ExplainedRun
from model_check.explain.commands import explore_command, replay_command
from model_check.explain.runs import exact_steps
from model_check.present.text.answer import AnswerCause, KeyStep, short_cause
from model_check.present.text.known import shown_cause
from model_check.stepped.describe import AnyReplay
from model_check.stepped.schedules.writer import schedule_text
from spec.monitor.run import RuleViolation

if TYPE_CHECKING:
    from model_check.conform.threads import ThreadedOutcome


class PageStep(NamedTuple):
    """A step with its exact event and effects, and with the output of the servers."""

    step: KeyStep
    details: Sequence[str] = ()
    printed: Sequence[str] = ()


class PageRun(NamedTuple):
    """A run of the cause with this ``number``. ``commands`` repeat it from the saved ``file``."""

    number: int
    shown: AnswerCause
    steps: Sequence[PageStep]
    commands: Sequence[str]
    file: str = ""
    content: str = ""
    drawn: ExplainedRun | None = None
    first_breach: RuleViolation | None = None


def stepped_runs(outcome: SteppedOutcome) -> Iterator[PageRun]:
    """Yield the worst run of each cause, and then the other runs."""
    view, setup = view_of(outcome), outcome.setup
    others = [finding for cause in outcome.causes for finding in cause.findings[1:]]
    for number, finding in enumerate([*(it.worst for it in outcome.causes), *others], start=1):
        cause, run = outcome.cause_of(finding), explained(outcome, finding)
        shown = (
            shown_cause(view.described(cause), cause)
            if finding is cause.worst
            else short_cause(run.finding())
        )
        file = f"schedule-{number}.txt"
        commands = [shlex.join(it(setup, file)) for it in (replay_command, explore_command)]
        steps, content = page_steps(finding.run, shown), schedule_text(setup, finding.run)
        yield PageRun(cause.number, shown, steps, commands, file, content, run, finding.breach)


def page_steps(run: AnyReplay, shown: AnswerCause) -> list[PageStep]:
    """Return each step of ``run``, in the words of ``shown`` if that tells it."""
    told, steps = {step.place: step for step in shown.steps}, []
    for move, row in exact_steps(run, [int(step.place) for step in shown.steps if step.mark]):
        # The servers of a folded burst share its place.
        step = None if move.summary else told.get(row.place)
        details = [*[row.text] * bool(step), *row.changes, *row.outputs]
        steps.append(PageStep(step or row, details, row.printed))
    return steps


def threaded_runs(outcome: ThreadedOutcome) -> Iterator[PageRun]:
    """Yield the run of each cause. A step has the lines that were printed since the last one."""
    from model_check.conform.output.views import printed, story  # slow to load

    view = view_of(outcome)
    for cause in outcome.causes:
        shown, group = shown_cause(view.described(cause), cause), cause.worst
        timed = story.timed_steps(group)
        times, beside = [time for time, _ in timed], [list[str]() for _ in timed]
        for time, server, text in printed.printed_lines(group.run, times[-1]) if timed else ():
            beside[bisect_left(times, time)].append(f"{time / 1000:.3f} s, server {server}: {text}")
        steps = [PageStep(step, (), lines) for (_, step), lines in zip(timed, beside, strict=True)]
        steps = steps or [*map(PageStep, shown.steps)]
        if traceback := story.traceback_of(group.finding):
            steps[-1] = steps[-1]._replace(printed=[*steps[-1].printed, traceback])
        saved = (group.saved.name, group.saved.read_text("utf-8")) if group.saved else ("", "")
        yield PageRun(
            cause.number, shown, steps, [shlex.join(view.replay(cause, saved[0]))], *saved
        )
