"""Saves what the default output refers to: the uncapped text of an answer, and its runs."""

import os
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from model_check.output.answer import Answer, Replay
from model_check.output.rows import INDENT
from model_check.output.shell import command_lines, shell_words
from model_check.output.text import WIDTH, answer_text
from model_check.support.user_cache import new_result_directory
from raft_ref.entry import FINDINGS_DIRECTORY
from raft_ref.support.checksums import record
from raft_ref.support.text import printable

DETAILS = "details.txt"
SCRIPT = "replay.sh"
MOST_COMMAND_LINES = 3
"""A longer command is saved as a script."""


class SavedAnswer(NamedTuple):
    """An answer whose files are saved."""

    answer: Answer
    """The answer to print. Its first command may be replaced by a script."""
    directory: Path


def save_answer(answer: Answer) -> SavedAnswer:
    """Save the details and runs of ``answer`` in a new directory of the user's cache. If it has
    runs and the environment names a directory for findings, use that.

    Raises:
        OSError: if they cannot be written.
    """
    runs = {replay.file: replay.content for replay in answer.replays() if replay.is_unsaved}
    chosen = os.environ.get(FINDINGS_DIRECTORY) if runs else None
    directory = Path(chosen) if chosen else new_result_directory("runs")
    details = answer_text(answer, is_capped=False, directory=directory).lines
    directory.mkdir(parents=True, exist_ok=True)
    for name, text in {DETAILS: "\n".join(details) + "\n", **runs}.items():
        (directory / name).write_text(text, "utf-8", errors="backslashreplace")
        record(directory / name)
    first = answer.causes[0].worst.replay if answer.causes else answer.replay
    words = shell_words(first, directory) if first else []
    if words and (chosen or not _can_be_copied(words)):
        (directory / SCRIPT).write_bytes(os.fsencode(" ".join(words) + "\n"))
        record(directory / SCRIPT)
        answer = _with_first_replay(answer, Replay(["sh", SCRIPT], SCRIPT))
    return SavedAnswer(answer, directory)


def _can_be_copied(words: list[str]) -> bool:
    """Whether the command is short, and a terminal shows it as it is."""
    lines = command_lines(words, WIDTH - INDENT)
    is_plain = all(INDENT + len(line) <= WIDTH and line == printable(line) for line in lines)
    return is_plain and len(lines) <= MOST_COMMAND_LINES


def _with_first_replay(answer: Answer, replay: Replay) -> Answer:
    if not answer.causes:
        return replace(answer, replay=replay)
    first, *others = answer.causes
    findings = [replace(first.worst, replay=replay), *first.findings[1:]]
    return replace(answer, causes=[replace(first, findings=findings), *others])
