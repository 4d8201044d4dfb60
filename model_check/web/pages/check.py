"""The page of ``raft-ref check``: its answer, with the whole run of each cause."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from model_check.present.text.answer import ShortAnswer
from model_check.present.text.check_answer import WorstFindings, explained_runs
from model_check.web.pages.environment import write_page
from model_check.web.pages.runs import PageRun, page_steps


def write_check(answer: ShortAnswer, worst: WorstFindings, name: str, path: Path) -> None:
    """Write the ``answer`` on the core called ``name``, with the runs of its ``worst`` findings, to
    ``path``; see `write_page`."""
    word, _, reason = answer.headline.partition(": ")
    rows = [("checked", answer.checked), *((label, whole) for label, whole, *_ in answer.caveats)]
    write_page(
        path,
        "verdict",
        command="check",
        name=name,
        word=word,
        reason=reason,
        is_pass=answer.is_pass,
        causes=len(answer.causes),
        runs=[*_runs(answer, worst)],
        hidden=(),
        rows=[*answer.explanation, *rows, ("next", answer.advice)],
    )


def _runs(answer: ShortAnswer, worst: WorstFindings) -> Iterator[PageRun]:
    causes = zip(answer.causes, explained_runs(worst), answer.runs.values(), strict=True)
    for number, (shown, explained, report) in enumerate(causes, start=1):
        file = f"run-{number}.json"
        commands = f"raft-ref check replay {file}", f"raft-ref explore --replay {file}"
        steps, blamed = page_steps(explained.run, shown), explained.blamed
        breaches = filter(None, (blamed.breach, *blamed.candidates, *blamed.needless))
        first = min(breaches, key=lambda breach: breach.action, default=None)
        yield PageRun(number, shown, steps, commands, file, report, explained, first)
