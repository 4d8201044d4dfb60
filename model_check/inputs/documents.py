"""Reads a user's file whole, such as a saved run, a report or test vectors. It may be compressed.

Logs can be far larger, and are read line by line instead (`sources`).

All functions raise `InputError` if the file has another format or exceeds a limit, and `OSError` if
it cannot be read.
"""

import re
from pathlib import Path

from model_check.inputs.sources import InputFile
from model_check.inputs.syntax import NotJson, parse_at
from raft_ref.support.errors import TOO_DEEP, InputError, file_name, too_large
from raft_ref.support.limits import MAX_DOCUMENT, is_too_deep
from raft_ref.support.utf8 import has_stray_bytes, require_utf8

_COMMENT = re.compile(rb"^[ \t]*#.*", re.MULTILINE)


def read_document(path: Path, most: int = MAX_DOCUMENT) -> bytes:
    """The text of a file of at most this many bytes, with line feeds as line ends."""
    text = bytearray()
    for chunk in InputFile(path).chunks():
        text += chunk
        if len(text) > most:
            raise too_large(path, most)
    data = bytes(text)
    if not has_stray_bytes(data):
        return data
    # An editor may have saved a comment of a schedule in another encoding.
    data = _COMMENT.sub(lambda it: it[0].decode(errors="replace").replace("\0", "").encode(), data)
    return require_utf8(data, file_name(path)).encode()


def read_json(path: Path, most: int = MAX_DOCUMENT) -> bytes:
    """The text of a JSON file, for a decoder. If that fails, `require_json` may say why."""
    return _shallow(read_document(path, most), path)


def read_json_or_text(path: Path) -> bytes | str:
    """As `read_json` if the file has an object, and otherwise its text."""
    data = read_document(path)
    return _shallow(data, path) if data.lstrip().startswith(b"{") else data.decode()


def _shallow(json: bytes, path: Path) -> bytes:
    if is_too_deep(json):
        raise InputError(*TOO_DEEP, file=file_name(path))
    return json


def require_json(data: bytes, path: Path) -> None:
    """Say where and why the result of `read_json` is no JSON, if it is none."""
    text = data.decode()
    file = file_name(path)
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
