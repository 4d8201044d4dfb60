"""Reads a file whole: as text, as JSON or as TOML.

All functions raise `InputError` if the file is not that or is past a limit, and `OSError` if it
cannot be read.
"""

from __future__ import annotations

import re
import tomllib
from pathlib import Path
from typing import Any

from raft_ref.files.errors import TOO_DEEP, InputError
from raft_ref.files.limits import MAX_DOCUMENT, MAX_NESTING, MAX_TEXT, is_too_deep, size
from raft_ref.files.sources import InputFile, decoded
from raft_ref.files.syntax import NotJson, parse_at

_TOML_PLACE = re.compile(r"(.*) \(at line (\d+), column (\d+)\)", re.DOTALL)
_LONG_KEY = re.compile(
    rf"""^[ \t\[]*+(?:(?:[\w-]++|"[^"\n]*+"|'[^'\n]*+')[ \t]*+\.[ \t]*+){{{MAX_NESTING}}}""",
    re.MULTILINE,
)


def read_text(path: Path, most: int = MAX_TEXT) -> str:
    """The text of a file of at most this many bytes, with line feeds as line ends."""
    source, chunks, length = InputFile(path), [], 0
    for chunk in source.chunks():
        chunks.append(chunk)
        length += len(chunk)
        if length > most:
            cause = f"it is larger than {size(most)}, which is the limit for such a file"
            raise source.error(cause, "check its name, or shorten it")
    if source.is_truncated:
        raise source.error("the compressed file is cut off", "copy or compress it again")
    return decoded(b"".join(chunks)).removesuffix("\x1a")


def read_json(path: Path) -> bytes:
    """The text of a JSON file, for a decoder. If that fails, `require_json` may say why."""
    return within_limits(read_text(path, MAX_DOCUMENT), InputFile(path).name)


def within_limits(text: str, file: str) -> bytes:
    """A JSON text, for a decoder, unless it is nested too deep."""
    data = text.encode()
    if is_too_deep(data):
        raise InputError(*TOO_DEEP, file=file)
    return data


def require_json(data: bytes, file: str) -> None:
    """Say where and why the result of `read_json` is no JSON, if it is none."""
    text = data.decode()
    if not text.strip():
        raise InputError("it is empty", "check its name", file=file)
    try:
        _, end = parse_at(text, len(text) - len(text.lstrip()))
        if rest := text[end:].lstrip():
            raise NotJson("more follows after the JSON", "remove it", text, len(text) - len(rest))
    except NotJson as error:
        before, line, column = error.place
        raise InputError(
            error.cause, error.remedy, file=file, number=before + 1, line=line, column=column
        ) from None


def read_toml(path: Path) -> dict[str, Any]:
    """The tables of a TOML file."""
    return parse_toml(read_text(path), InputFile(path).name)


def parse_toml(text: str, file: str) -> dict[str, Any]:
    """The tables in the text of a file."""
    try:
        # The parser takes quadratic time for a key with many dots.
        tables = None if _LONG_KEY.search(text) else tomllib.loads(text)
    except RecursionError:
        tables = None
    except ValueError as error:
        found = _TOML_PLACE.fullmatch(str(error))
        cause, number, column = (found[1], int(found[2]), int(found[3])) if found else (error, 0, 0)
        line = text.split("\n")[number - 1].encode() if number else b""
        remedy = 'write " for typographic quotes' if re.search("[“”„]", line.decode()) else ""
        raise InputError(
            f"it is not valid TOML: {cause}",
            remedy or "correct it",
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
