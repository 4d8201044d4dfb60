"""The error of a file that cannot be read."""

from pathlib import Path

from raft_ref.support.limits import MAX_NESTING, size
from raft_ref.support.text import abridged, printable, shortened


class InputError(ValueError):
    """A file cannot be read. The message is one line of text.

    >>> print(InputError("a comma is missing", "add it", file="a.json", number=3, line=b"[1 2]"))
    a.json, line 3: a comma is missing; add it. The line: [1 2]

    Args:
        cause: what is wrong.
        remedy: what to do.
        file: the name of the file, if it is known.
        number: that of the line, from 1; 0 if the error is about the whole file.
        line: its text, which is shown shortened.
        column: the index of the byte in ``line`` that must be among those shown.
    """

    def __init__(
        self,
        cause: str,
        remedy: str = "",
        *,
        file: str = "",
        number: int = 0,
        line: bytes = b"",
        column: int = 0,
    ) -> None:
        place = ", ".join(filter(None, (printable(file), f"line {number}" if number else "")))
        message = f"{place}: " * bool(place) + abridged(cause) + f"; {remedy}" * bool(remedy)
        super().__init__(f"{message}. The line: {excerpt(line, column)}" if line else message)

    def __reduce__(self) -> tuple[object, ...]:
        return type(self).__new__, (type(self), *self.args)  # the message is complete


class NotUtf8(InputError):
    """A file is not text in UTF-8."""


class NotText(NotUtf8):
    """A file is binary, and not a text in another encoding. In a directory it may be skipped."""


TOO_DEEP = (
    f"it is nested more than {MAX_NESTING} levels deep, which is the limit",
    "write deep values as strings",
)
"""The cause and the remedy."""


def file_name(path: Path) -> str:
    """The name of a file for a message. The path ``-`` is standard input."""
    return "standard input" if str(path) == "-" else str(path)


def too_large(path: Path, most: int) -> InputError:
    """The error for a file that has more than ``most`` bytes."""
    cause = f"it is longer than {size(most)}, which is the limit for such a file"
    return InputError(cause, "check its name, or shorten it", file=file_name(path))


def excerpt(line: bytes, column: int = 0) -> str:
    """The part of a line around the byte with the index ``column``."""
    start = max(0, column - 500)
    text = line[start : column + 500].decode(errors="replace")
    return shortened(text, around=len(line[start:column].decode(errors="replace")))
