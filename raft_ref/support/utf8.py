"""Refuses a file that is not text in UTF-8, and says how to convert it. No encoding is guessed."""

import codecs
import re
from collections.abc import Iterable, Iterator

from raft_ref.support.errors import NotText, NotUtf8

_UTF16_MARKS = codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE
_CONTROL = re.compile(rb"[\x01-\x06\x0e-\x19]")
"""Bytes that a text has in no usual encoding of Latin letters."""


def require_utf8(chunks: Iterable[bytes], file: str) -> Iterator[bytes]:
    """Pass on the contents of the file named ``file``, without a byte order mark at its start.

    The file may end within a character, as it does if its writer was killed.

    Raises:
        NotUtf8: if it is not UTF-8, or has a zero byte. Text in UTF-16 is often valid UTF-8, and
            only its zero bytes show that its lines would not be understood.
    """
    decoder = codecs.getincrementaldecoder("utf-8-sig")()
    for number, chunk in enumerate(chunks):
        head = chunk[:1024] if number == 0 else b""
        try:
            text = decoder.decode(chunk)
        except UnicodeDecodeError as error:
            raise _refusal(file, head, error.object, error.start) from None
        if 0 in chunk:
            raise _refusal(file, head, chunk, chunk.index(0))
        yield text.encode()
    unfinished_character, _ = decoder.getstate()
    yield unfinished_character.decode(errors="replace").encode()


def _refusal(file: str, head: bytes, chunk: bytes, index: int) -> NotUtf8:
    """The error for the byte ``chunk[index]``. ``head`` is the start of the file, if ``chunk`` is
    its first."""
    if head.startswith(_UTF16_MARKS):
        cause = "it is not UTF-8, but begins like UTF-16"
        return NotUtf8(cause, "convert it with iconv -f UTF-16 -t UTF-8", file=file)
    if _CONTROL.search(head):
        remedy = "check its name, and unpack it if it is an archive such as zip"
        return NotText("it is not a text file", remedy, file=file)
    if chunk[index] == 0:
        remedy = (
            "convert it with iconv if it is UTF-16, unpack it if it is a tar archive, or remove "
            "the zeros that a crash has left with tr -d '\\000'"
        )
        return NotUtf8("it has zero bytes, so it is not text in UTF-8", remedy, file=file)
    line_start = chunk.rfind(b"\n", 0, index) + 1
    return NotUtf8(
        f"it is not UTF-8: it has the byte {chunk[index]:#x}",
        "convert it, for example with iconv -f WINDOWS-1252 -t UTF-8",
        file=file,
        line=chunk[line_start:].partition(b"\n")[0],
        column=index - line_start,
    )
