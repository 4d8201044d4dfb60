"""Reads a small file that people edit, such as settings or a profile, as text or as TOML.

All functions raise `InputError` if the file has another format or exceeds a limit, and `OSError` if
it cannot be read.
"""

import io
import re
import sys
import tomllib
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, BinaryIO

from raft_ref.support.errors import TOO_DEEP, InputError, file_name, too_large
from raft_ref.support.limits import MAX_NESTING, MAX_TEXT
from raft_ref.support.utf8 import require_utf8

_TOML_PLACE = re.compile(r"(.*) \(at line (\d+), column (\d+)\)", re.DOTALL)
_LONG_KEY = re.compile(
    rf"""^[ \t\[]*+(?:(?:[\w-]++|"[^"\n]*+"|'[^'\n]*+')[ \t]*+\.[ \t]*+){{{MAX_NESTING}}}""",
    re.MULTILINE,
)


def read_text(path: Path) -> str:
    """The text of a file, with line feeds as line ends. The path ``-`` is standard input."""
    with opened(path) as file:
        data = file.read(MAX_TEXT + 1)
    if len(data) > MAX_TEXT:
        raise too_large(path, MAX_TEXT)
    return io.StringIO(require_utf8(data, file_name(path)), newline=None).read()


@contextmanager
def opened(path: Path) -> Iterator[BinaryIO]:
    """Open a file to read its bytes. The path ``-`` is standard input, which is left open."""
    if str(path) != "-":
        with path.open("rb") as file:
            yield file
    elif sys.stdin is None:
        raise InputError("it is closed", "give a file", file=file_name(path))
    else:
        yield sys.stdin.buffer


def read_toml(path: Path) -> dict[str, Any]:
    """The tables of a TOML file."""
    text = read_text(path)
    file = file_name(path)
    try:
        # The parser takes quadratic time for a key with many dots.
        tables = None if _LONG_KEY.search(text) else tomllib.loads(text)
    except RecursionError:
        tables = None
    except ValueError as error:
        found = _TOML_PLACE.fullmatch(str(error))
        cause, number, column = (found[1], int(found[2]), int(found[3])) if found else (error, 0, 0)
        line = text.split("\n")[number - 1].encode() if number else b""
        is_typeset = re.search("[“”„‘’\xa0]", line.decode())
        raise InputError(
            f"it is not valid TOML: {cause}",
            "replace its typographic quotes or no-break spaces" if is_typeset else "correct it",
            file=file,
            number=number,
            line=line,
            column=column,
        ) from None
    if tables is None or _is_deeper(tables, MAX_NESTING):
        raise InputError(TOO_DEEP[0], "correct it", file=file)
    return tables


def _is_deeper(value: object, most: int) -> bool:
    if not isinstance(value, dict | list):
        return False
    inner = value.values() if isinstance(value, dict) else value
    return most == 0 or any(_is_deeper(each, most - 1) for each in inner)
