"""Workflow commands, which GitHub Actions shows as annotations of a run."""

import sys
from collections.abc import Sequence
from itertools import takewhile

from raft_ref.support.text import printable_lines

_ESCAPES = str.maketrans({"%": "%25", "\r": "%0D", "\n": "%0A"})
_PROPERTY_ESCAPES = _ESCAPES | str.maketrans({":": "%3A", ",": "%2C"})


def annotation(
    verdict: str, text: str, *, is_error: bool = True, place: tuple[str, int] | None = None
) -> str:
    """The line that shows ``text`` as an error, or else as a warning, at any file and line."""
    level = "error" if is_error else "warning"
    at = f"file={place[0].translate(_PROPERTY_ESCAPES)},line={place[1]}," if place else ""
    return f"::{level} {at}title=raft-ref {verdict}::{printable_lines(text).translate(_ESCAPES)}"


def annotate_failure(arguments: Sequence[str], verdict: str, text: str) -> None:
    """Print an annotation if the command line has ``--github``, even if it cannot be parsed.

    It goes to standard error, which GitHub reads too: standard output may hold a report.
    """
    if "--github" in takewhile(lambda word: word != "--", arguments):
        print(annotation(verdict, text), file=sys.stderr)
