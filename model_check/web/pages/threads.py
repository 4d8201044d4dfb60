"""The page with the verdict on a Raft with threads: each cause, with the story of its run."""

from __future__ import annotations

import re
import shlex
from pathlib import Path
from typing import NamedTuple

from model_check.conform.output.threads import text
from model_check.conform.output.threads.story import whole_story
from model_check.conform.threads import ThreadedOutcome
from model_check.findings.cause import Cause
from model_check.findings.settings import settings_phrase
from model_check.present.text.availability import limit_rows
from model_check.recorded.threaded.causes import FindingGroup
from model_check.recorded.threaded.sources import Crash
from model_check.recorded.threaded.world.story import StoryEvent, time_text
from model_check.web.pages.environment import environment
from model_check.web.pages.verdict import link_to

_SERVERS = re.compile(r"\bservers? (\d+(?:(?:, | and | from |,)\d+)*)")


class StoryRow(NamedTuple):
    """An event, and the servers that it names."""

    event: StoryEvent
    servers: list[int]


def write_threaded_verdict(outcome: ThreadedOutcome, path: Path) -> None:
    """Write ``outcome`` to ``path`` as one self-contained page, without network or scripts.

    Raises:
        OSError: if it cannot be written.
    """
    word, _, reason = text.threaded_headline(outcome).partition(": ")
    page = (
        environment()
        .get_template("threads.html.j2")
        .render(
            outcome=outcome,
            name=outcome.target.title or outcome.target.description,
            word=word,
            reason=reason,
            rows=text.verdict_rows(outcome),
            notes=text.threaded_notes(outcome),
            shown=lambda cause: text.answer_cause(cause, outcome, is_brief=False),
            story_of=_story_rows,
            traceback_of=_traceback,
            command_of=lambda group, file: shlex.join(outcome.replay_command(group, file)),
            settings_phrase=settings_phrase,
            limit_rows=limit_rows,
            time_text=time_text,
            link_to=link_to,
        )
    )
    path.write_text(page, "utf-8", errors="backslashreplace")


def _story_rows(cause: Cause[FindingGroup]) -> list[StoryRow]:
    return [
        StoryRow(
            event, [int(it) for it in re.findall(r"\d+", " ".join(_SERVERS.findall(event.text)))]
        )
        for event in (whole_story(cause.worst) if cause.worst.run.world else ())
    ]


def _traceback(cause: Cause[FindingGroup]) -> str:
    findings = filter(None, (cause.worst.finding, cause.worst.finding.harm))
    return "".join(it.evidence.traceback for it in findings if isinstance(it.evidence, Crash))
