"""Printing the default answer of a command, and saving its details in the user's cache.

The default answer fits one screen. Unless it is a pass with nothing left out, `show_answer` also
captures what ``--verbose`` would print, and saves that and the runs in a new directory of the
cache. It then lays the answer out again, with the path of the details and a command that replays
the first run.
"""

from __future__ import annotations

import io
import os
import re
import shlex
from collections.abc import Callable, Iterable, Mapping
from contextlib import redirect_stdout
from pathlib import Path

import click

from model_check.cli.verbose import is_verbose
from model_check.kernel.user_cache import new_result_directory
from model_check.present.text.answer import ShortAnswer
from model_check.present.text.layout import command_lines, fitted_answer
from model_check.present.text.paragraph import INDENT, WIDTH
from raft_ref.entry import FINDINGS_DIRECTORY
from raft_ref.files.text import printable, shortened

MOST_COMMAND_LINES = 3
"""A longer command is saved as a script."""
DETAILS, SCRIPT = "details.txt", "replay.sh"

_COLOURS = {
    "SAFETY BUG": "red",
    "CRASH": "red",
    "EXCEPTION": "red",
    "PROGRESS BUG": "magenta",
    "minor": "green",
}


def show_answer(answer_of: Callable[[], ShortAnswer], show_all: Callable[[], None]) -> None:
    """Print the default answer, or with ``--verbose`` call ``show_all``.

    The output of ``show_all`` is saved unless the answer is a pass that fits its lines.
    """
    if is_verbose():
        show_all()
        return
    answer = answer_of()
    lines, is_cut = fitted_answer(answer)
    if is_cut or answer.is_abridged or answer.limit_runs or not answer.is_pass:
        with redirect_stdout(io.StringIO()) as details:
            show_all()
        lines = _with_files(answer, details.getvalue())
    click.echo("\n".join(lines if os.environ.get("NO_COLOR") else map(_coloured, lines)))


def show_lines(
    answer_of: Callable[[], ShortAnswer], lines: Iterable[str], *, is_error: bool = False
) -> None:
    """`show_answer` for a command whose verbose text is ``lines``. An error is printed whole."""
    if is_error:
        click.echo("\n".join(lines), err=True)
        return
    show_answer(answer_of, lambda: click.echo("\n".join(lines)))


def _coloured(line: str) -> str:
    if found := re.match(r"\[\d\] ([\w ]+):", line):
        colour = _COLOURS.get(found[1], "yellow")
        return click.style(found[0], fg=colour, bold=True) + line[found.end() :]
    return line


def _with_files(answer: ShortAnswer, verbose: str) -> list[str]:
    """Save the runs and the ``verbose`` text, and return the answer's lines with their paths."""
    try:
        kept = os.environ.get(FINDINGS_DIRECTORY) if answer.runs else None
        files = {DETAILS: verbose, **answer.runs, **answer.limit_runs}
        directory = _saved_in(Path(kept), files) if kept else saved_in_cache(files)
        replay = _replay_lines(answer, directory, needs_script=bool(kept))
        details = [_shell_path(directory / DETAILS)]
        if len(names := [*answer.runs]) > 1:
            details.append(f"to replay another cause, use its number: {names[0]} to {names[-1]}")
    except OSError as error:
        replay = [] if answer.runs else command_lines([*map(shlex.quote, answer.replay)])
        replay = replay if _fits(replay) else []
        reason = shortened(str(error.strerror), 25)
        details = [f"not saved ({reason}): set XDG_CACHE_HOME, or use --verbose"]
    return fitted_answer(answer, [*map(printable, replay)], [*map(printable, details)]).lines


def _replay_lines(answer: ShortAnswer, directory: Path, *, needs_script: bool) -> list[str]:
    words = [*map(shlex.quote, answer.replay)]
    if (name := next(iter(answer.runs), None)) and name in words:
        words[words.index(name)] = _shell_path(directory / name)
    if _fits(lines := command_lines(words)) and not needs_script:
        return lines
    (directory / SCRIPT).write_bytes(os.fsencode(" ".join(words) + "\n"))
    return [f"sh {_shell_path(directory / SCRIPT)}"]


def _fits(command: list[str]) -> bool:
    is_plain = all(INDENT + len(line) <= WIDTH and line == printable(line) for line in command)
    return is_plain and len(command) <= MOST_COMMAND_LINES


def _shell_path(path: Path) -> str:
    if os.name != "posix":
        return f'"{path}"'
    if (home := os.environ.get("HOME")) and path.is_relative_to(home):
        return f"~/{shlex.quote(str(path.relative_to(home)))}"
    return shlex.quote(str(path))


def saved_in_cache(files: Mapping[str, str]) -> Path:
    """Write ``files`` to a new private directory in the user's cache, and return it."""
    return _saved_in(new_result_directory("runs"), files)


def _saved_in(directory: Path, files: Mapping[str, str]) -> Path:
    directory.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (directory / name).write_text(text, "utf-8", errors="backslashreplace")
    return directory
