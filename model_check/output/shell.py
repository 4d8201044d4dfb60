"""Writes commands and paths so that the user can copy them into a shell."""

import os
import shlex
from collections.abc import Sequence
from pathlib import Path

from model_check.output.answer import Replay


def shell_path(path: Path) -> str:
    """Return ``path`` quoted, with ``~`` for the user's home."""
    if os.name != "posix":
        return f'"{path}"'
    home = os.environ.get("HOME")
    if home and path.is_relative_to(home):
        return f"~/{shlex.quote(str(path.relative_to(home)))}"
    return shlex.quote(str(path))


def shell_words(replay: Replay, directory: Path | None) -> list[str]:
    """Return the quoted words of ``replay``, whose file is saved in ``directory``.

    The list is empty if the command needs a file and there is no directory.
    """
    words = [shlex.quote(word) for word in replay.command]
    if replay.file not in replay.command or not replay.file:
        return words
    position = replay.command.index(replay.file)
    if replay.path:
        words[position] = shlex.quote(replay.path)
    elif directory is not None:
        words[position] = shell_path(directory / replay.file)
    else:
        return []
    return words


def command_lines(words: Sequence[str], width: int) -> list[str]:
    r"""Return quoted ``words`` as one command, continued with backslashes after ``width`` columns.

    No word is split, and an option stays with its value.

    >>> command_lines(["raft-ref", "check", "--seed", "1"], 20)
    ['raft-ref check \\', '--seed 1']
    """
    units: list[str] = []
    awaits_value = False
    for word in words:
        if awaits_value and not word.startswith("-"):
            units[-1] += f" {word}"
        else:
            units.append(word)
        awaits_value = word.startswith("--") and "=" not in word
    lines = units[:1]
    for unit in units[1:]:
        if len(f"{lines[-1]} {unit} \\") <= width:
            lines[-1] += f" {unit}"
        else:
            lines[-1] += " \\"
            lines.append(unit)
    return lines
