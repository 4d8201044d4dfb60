"""Reads a file whole: as text, as JSON or as TOML.

All functions raise `InputError` if the file has another format or exceeds a limit, and `OSError` if
it cannot be read.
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
            raise _too_large(source, most)
    text = decoded(b"".join(chunks)).removesuffix("\x1a")
    if text.startswith("```") and text.rstrip().endswith("\n```"):  # as copied from Markdown
        return text[text.index("\n") :].rstrip().removesuffix("```")
    return text


def read_json(path: Path, most: int = MAX_DOCUMENT) -> bytes:
    """The text of a JSON file, for a decoder. If that fails, `require_json` may say why."""
    return _as_json(read_text(path, most), path)


def _as_json(text: str, path: Path) -> bytes:
    data = text.encode()
    if is_too_deep(data):
        raise InputFile(path).error(*TOO_DEEP)
    return data


def read_json_or_text(path: Path) -> bytes | str:
    """As `read_json` if the file has an object, and otherwise as `read_text`."""
    text = read_text(path, MAX_DOCUMENT)
    return _as_json(text, path) if text.lstrip().startswith("{") else text


def _too_large(source: InputFile, most: int) -> InputError:
    cause = f"it is longer than {size(most)}, which is the limit for such a file"
    return source.error(cause, "check its name, or shorten it")


def require_json(data: bytes, path: Path) -> None:
    """Say where and why the result of `read_json` is no JSON, if it is none."""
    text, file = data.decode(), InputFile(path).name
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
    text, file = read_text(path), InputFile(path).name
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
