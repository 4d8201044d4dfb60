"""Workflow commands, which GitHub Actions shows as annotations of a run."""

import sys
from bisect import bisect_right
from collections.abc import Sequence
from itertools import accumulate, takewhile

from raft_ref.support.text import printable_lines

MOST_CHARACTERS = 4096
"""GitHub drops the rest of an annotation's message."""
_GAP = "\n... (the log has the rest)\n"
_ESCAPES = str.maketrans({"%": "%25", "\r": "%0D", "\n": "%0A"})
_PROPERTY_ESCAPES = _ESCAPES | str.maketrans({":": "%3A", ",": "%2C"})


def annotation(
    verdict: str, text: str, *, is_error: bool = True, place: tuple[str, int] | None = None
) -> str:
    """The line that shows ``text`` as an error, or else as a warning, at any file and line."""
    level = "error" if is_error else "warning"
    at = f"file={place[0].translate(_PROPERTY_ESCAPES)},line={place[1]}," if place else ""
    message = _within_limit(printable_lines(text)).translate(_ESCAPES)
    return f"::{level} {at}title=raft-ref {verdict}::{message}"


def _within_limit(text: str) -> str:
    """``text`` without its middle if it is too long. Its end has the command that replays a run."""
    if _length(text) <= MOST_CHARACTERS:
        return text
    room = (MOST_CHARACTERS - _length(_GAP)) // 2
    start, end = (_fitting(each, room) for each in (text, text[::-1]))
    return start + _GAP + end[::-1]


def _fitting(text: str, room: int) -> str:
    """The longest beginning of ``text`` that fits, in whole lines if it has several."""
    start = text[: bisect_right([*accumulate(map(_length, text[:room]))], room)]
    return start.rpartition("\n")[0] or start


def _length(text: str) -> int:
    """The characters in the workflow command. The runner counts those of UTF-16."""
    return len(text.translate(_ESCAPES).encode("utf-16-le", "surrogatepass")) // 2


def annotate_failure(arguments: Sequence[str], verdict: str, text: str) -> None:
    """Print an annotation if the command line has ``--github``, even if it cannot be parsed.

    It goes to standard error, which GitHub reads too: standard output may hold a report.
    """
    if "--github" in takewhile(lambda word: word != "--", arguments):
        print(annotation(verdict, text), file=sys.stderr)
