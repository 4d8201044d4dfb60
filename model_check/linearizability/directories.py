"""Chooses the files to read in a directory of Jepsen's or Maelstrom's store.

A run has its history there several times, in different formats. One of them is read, with its
rotated parts. Any other file is left out only if it has no events, or only repeats that history.
"""

import filecmp
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path

from model_check.inputs.finding import rotated_parts
from model_check.inputs.sources import COMPRESSED_SUFFIXES, InputFile
from model_check.linearizability.history_file import HistoryFile
from model_check.linearizability.jepsen.edn_values import as_text
from model_check.linearizability.signs import SIGNS
from raft_ref.support.errors import InputError, NotText
from raft_ref.support.utf8 import decoded

_STORED = ("history.edn", "history.txt", "jepsen.log")
"""The files of a run that have its history, the best first."""
_DERIVED = re.compile(
    r"(?:results\.edn|(?:test|results|history)\.(?:fressian|jepsen)|timeline\.html)(?:\.\w+)?"
)
"""Jepsen's analysis, which quotes events, and its binary copies of a run."""
_BY_KEY = "independent"
"""The directory in which Jepsen has split the history by its keys."""
_SPELLING = str.maketrans("", "", ":\"'")
"""Removes the characters by which two formats spell one value differently."""


def histories_in(path: Path) -> list[Path]:
    """``path``, unless it is a directory with runs of a store. Then these are the files to read.

    Raises:
        InputError: if a file that may have events cannot be read as text.
        OSError: if a file cannot be read.
    """
    stored: list[Path] = []
    is_directory = str(path) != "-" and path.is_dir()
    others = _search(path, stored) if is_directory else []
    return [*stored, *filter(_has_events, others)] if stored else [path]


def _search(directory: Path, stored: list[Path]) -> list[Path]:
    """Add the files to read of each run to ``stored``, and return the files outside all runs."""
    names = (directory / f"{name}{end}" for name in _STORED for end in ("", *COMPRESSED_SUFFIXES))
    best = min(filter(Path.is_file, names), key=lambda it: not it.stat().st_size, default=None)
    has_keys_apart = best is not None and (directory / _BY_KEY).is_dir() and _is_jepsens(best)
    position = len(stored)
    others: list[Path] = []
    for each in sorted(directory.iterdir()):
        if each.name.startswith(".") or (has_keys_apart and each.name == _BY_KEY):
            continue
        if each.is_file():
            others.append(each)
        elif each.is_dir() and not each.is_symlink():
            others += _search(each, stored)
    if best is None:
        return others
    stored[position:position] = _of_run(best, others)
    return []


def _of_run(best: Path, files: Sequence[Path]) -> list[Path]:
    """The history of a run, and those of its other ``files`` that add to it."""
    files = [it for it in files if not filecmp.cmp(it, best, shallow=False)]
    parts = rotated_parts(best, files)
    history = [*filter(_has_any_event, [best, *parts])] if parts else []
    history = history or [best]

    @cache
    def known() -> Counter[object]:
        return Counter(answer for part in history for answer in _answers(part))

    def is_new(path: Path) -> bool:
        try:
            if _DERIVED.fullmatch(path.name) or not _has_events(path):
                return False
        except InputError:
            if path.parent == best.parent:
                raise
            return False  # the log of a server, which a crash may have damaged
        answers: Counter[object] = Counter()
        try:
            answers.update(_answers(path))
        except InputError:
            if not path.name.startswith(_STORED):  # a history may be whole, and its copy cut off
                return True
        try:
            return not answers <= known()
        except InputError:  # reading the history will say what is wrong with it
            return False

    return [*history, *(it for it in files if it not in parts and is_new(it))]


def _answers(path: Path) -> Iterator[object]:
    """The answers to clients in a file, in a form that is the same for all of Jepsen's formats."""
    file = HistoryFile(path)
    if file.format == "raft-ref":
        return (line for _, line in file.lines())
    fields = ((it.process, it.f, it.value) for it in file.events() if it.kind == "ok")
    return (as_text(it).translate(_SPELLING) for it in fields)


def _is_jepsens(path: Path) -> bool:
    try:
        return HistoryFile(path).format != "raft-ref"
    except InputError:
        return False


def _has_events(path: Path) -> bool:
    try:
        return HistoryFile(path).has_events
    except NotText:
        return False


def _has_any_event(part: Path) -> bool:
    """Whether a part of a log has an event. It may have only completions."""
    file = HistoryFile(part)
    if file.has_events or file.format == "edn":
        return True
    texts = (decoded(line) for _, line in InputFile(part).lines())
    return any(SIGNS.part.search(text) or SIGNS.mark.search(text) for text in texts)
