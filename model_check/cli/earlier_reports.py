"""Removes the reports that a command line is about to replace, before anything can fail.

A command that fails, or is killed, writes no report. An earlier one in its place would then pass
for its result. The words are not left to click, since they may be what is wrong.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from itertools import takewhile
from pathlib import Path

from model_check.output.files.kinds import JUNIT, PAGE, REPLAY_REPORT, REPORT
from model_check.output.files.writer import remove_earlier

_KINDS = {"--json": REPORT, "--html": PAGE, "--junit": JUNIT}
_HELP = frozenset({"-h", "--help", "--help-all", "--version"})
_READERS = (["check", "replay"], ["schedule"], ["explore"])
"""The commands whose input may be a JSON report."""
_INDEX = "index.html"
"""The page with the verdict, if ``--html`` names a directory."""


def remove_earlier_reports(arguments: Sequence[str]) -> None:
    """Remove each earlier report that an option names, unless the command may also read it."""
    own = [*takewhile("--".__ne__, arguments)]
    if not _HELP.isdisjoint(own):
        return
    kinds = _KINDS | {"--json": REPLAY_REPORT} if own[:2] == ["check", "replay"] else _KINDS
    words = [part for word in arguments for part in _split(word)]
    named = [it for it in range(1, len(words)) if words[it - 1] in kinds]
    outputs = [it for it in named if "--" not in words[:it]]
    reads_reports = any(own[: len(command)] == command for command in _READERS)
    # What follows "--" may be another program, which may read anything.
    first = 0 if reads_reports else [*words, "--"].index("--")
    inputs = [Path(words[it]) for it in range(first, len(words)) if it not in outputs]
    for index in outputs:
        with suppress(OSError, ValueError):  # the guard of outputs says what is wrong with it
            path = Path(words[index])
            path = path / _INDEX if path.is_dir() else path
            option = words[index - 1]
            if option != "--json" or not any(_is_same(path, other) for other in inputs):
                remove_earlier(path, kinds[option])


def _split(word: str) -> list[str]:
    return word.split("=", 1) if re.match(r"--[\w-]+=", word) else [word]


def _is_same(path: Path, other: Path) -> bool:
    try:
        return path.samefile(other)
    except OSError, ValueError:  # most words are no paths
        return False
