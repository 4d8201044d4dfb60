"""Gives the `Answer` of a check in every form that the options ask for.

An `Answer` is the result of any check as one value: its verdict, findings and caveats. Its forms
are the text, the JSON report, the HTML page, JUnit and GitHub's annotations.

A command that checks something ends with ``return give_answer(answer, report, ...)``.
"""

import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING

import click

from model_check.cli.github import wants_annotations
from model_check.cli.output import write_json
from model_check.cli.output_files import save
from model_check.cli.verbose import is_verbose
from model_check.output.annotations import annotations_of
from model_check.output.answer import Answer
from model_check.output.details import DETAILS, SavedAnswer, save_answer
from model_check.output.files.failures import saving
from model_check.output.files.kinds import JUNIT
from model_check.output.rows import as_rows
from model_check.output.shell import shell_path
from model_check.output.text import answer_text
from raft_ref.support.text import shortened

if TYPE_CHECKING:
    from model_check.output.report import Report


def give_answer(
    answer: Answer,
    report: Report | Callable[[], Report] | None = None,
    *,
    json_path: Path | None = None,
    html_path: Path | None = None,
    junit_path: Path | None = None,
    to_stderr: bool = False,
) -> int:
    """Write the files, print ``answer`` and any annotations, and return the exit code.

    ``report`` is the command's own part of the JSON, or a function that builds it. If the JSON goes
    to standard output, only an error is printed, on standard error. ``to_stderr`` keeps standard
    output free for something else, such as a diagram; the answer on unusable input always goes
    there.
    """
    if json_path is not None and report is not None:
        _write_report(answer, report() if callable(report) else report, json_path)
    if html_path is not None:
        _write_page(answer, html_path)
    directory = None
    has_report_on_stdout = str(json_path) == "-"
    is_error = answer.status in ("malformed", "adapter-failed")
    if not has_report_on_stdout:
        directory = _print(answer, to_stderr=to_stderr or answer.status == "malformed")
    elif is_error:
        directory = _print(answer, to_stderr=True)
    if junit_path is not None:
        write_junit(answer, junit_path, directory)
    if wants_annotations():
        for line in annotations_of(answer, directory):
            click.echo(line, err=to_stderr or has_report_on_stdout)
    return answer.exit_code


def write_junit(answer: Answer, path: Path, directory: Path | None = None) -> None:
    """Write ``answer`` to ``path`` as JUnit XML. ``directory`` holds its saved runs."""
    from model_check.output.junit import as_junit  # few commands need it

    save(path, JUNIT, as_junit(answer, directory))


def _write_report(answer: Answer, report: Report, path: Path) -> None:
    from msgspec import structs

    from model_check.output.report import answer_part

    write_json(structs.replace(report, answer=answer_part(answer)), path)


def _write_page(answer: Answer, path: Path) -> None:
    from model_check.pages.answer import write_answer  # templates take long to load

    _program, _, command = click.get_current_context().command_path.partition(" ")
    with saving(path):
        write_answer(answer, command, path)


def _print(answer: Answer, *, to_stderr: bool) -> Path | None:
    """Print ``answer``, and return the directory of its saved details and runs, if there is one.

    They are saved unless the answer is a pass whose details add only figures. ``--verbose`` saves
    only the run of a failed adapter.
    """
    is_error = answer.status in ("malformed", "adapter-failed") and not answer.causes
    is_capped = not (is_verbose() or is_error)
    saved, details = _saved(answer) if _needs_files(answer, is_capped=is_capped) else (None, "")
    directory = saved.directory if saved else None
    lines = answer_text(
        saved.answer if saved else answer,
        is_capped=is_capped,
        directory=directory,
        is_coloured=not os.environ.get("NO_COLOR"),
    ).lines
    lines += as_rows([("details", details)])
    click.echo("\n".join(lines).rstrip("\n"), err=to_stderr)
    return directory


def _needs_files(answer: Answer, *, is_capped: bool) -> bool:
    if not is_capped:  # only a run that no option can save, and whose steps the text lacks
        replays = [answer.replay, *(it.replay for it in answer.sections if it.is_shown)]
        return any(replay.is_unsaved for replay in replays if replay)
    has_runs = any(replay.is_unsaved for replay in answer.replays())
    has_more = any(section.title and not section.is_shown for section in answer.sections)
    return has_runs or has_more or not answer.is_pass or answer_text(answer, is_capped=True).is_cut


def _saved(answer: Answer) -> tuple[SavedAnswer | None, str]:
    """Try to save ``answer``. Also return the words that say where its details are."""
    try:
        saved = save_answer(answer)
    except OSError as error:
        reason = shortened(str(error.strerror), 25)
        return None, f"not saved ({reason}): set XDG_CACHE_HOME, or use --verbose"
    return saved, shell_path(saved.directory / DETAILS)
