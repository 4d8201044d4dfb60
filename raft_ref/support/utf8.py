"""Refuses a file that is not text in UTF-8, and says how to convert it. No encoding is guessed.

A log may have *stray bytes*, which are no UTF-8 or are single zeros, since programs log whatever
they are sent. Its reader refuses them only within a record.
"""

import codecs
import re
from collections.abc import Iterable, Iterator

from raft_ref.support.errors import NotText, NotUtf8

STRAY = re.compile("[\0\udc80-\udcff]")
"""A stray byte in the result of `decoded`."""

_UTF16_MARKS = codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE
_CONTROL = re.compile(rb"[\x01-\x06\x0e-\x19]")
"""Bytes that a text has in no usual encoding of Latin letters. They are 7% of random bytes."""
_ZEROS = re.compile(rb"\0.?\0", re.DOTALL)
"""As UTF-16 has them, and the hole that a crash leaves."""
_COMPRESSED = re.compile(
    rb"\x1f\x8b\x08|\x28\xb5\x2f\xfd|\xfd7zXZ|BZh[1-9]1AY&SY|PK\x03\x04|\x04\x22\x4d\x18"
)
"""The beginnings of gzip, zstd, xz, bzip2, zip and LZ4."""
_OVERLAP = 10
"""The number of bytes of the previous chunk that are searched again."""


def decoded(data: bytes) -> str:
    """The text of some bytes, in which each stray byte is kept as a character."""
    return data.decode(errors="surrogateescape")


def has_stray_bytes(data: bytes) -> bool:
    """Whether some bytes are no text in UTF-8."""
    if 0 in data:
        return True
    try:
        data.decode()
    except UnicodeDecodeError:
        return True
    return False


def after_stray_bytes(data: bytes) -> bytes:
    """Some bytes without the stray ones at their beginning."""
    return re.sub(f"^{STRAY.pattern}+", "", decoded(data)).encode(errors="surrogateescape")


def stray_byte_error(text: str, file: str, number: int) -> NotUtf8:
    """The error for the first stray byte in a `decoded` line, which has this number."""
    found = STRAY.search(text)
    assert found is not None
    line, before = (it.encode(errors="surrogateescape") for it in (text, text[: found.start()]))
    byte = line[len(before)]
    remedy = "convert it, for example with iconv -f WINDOWS-1252 -t UTF-8"
    return NotUtf8(
        f"it is not UTF-8: it has the byte {byte:#x}",
        remedy if byte else "remove that byte",
        file=file,
        number=number,
        line=line,
        column=len(before),
    )


def require_utf8(data: bytes, file: str) -> str:
    """The text of the file named ``file``, without a byte order mark.

    Raises:
        NotUtf8: if it has a stray byte, and as `require_text` does.
    """
    text = decoded(b"".join(require_text([data], file))).removeprefix("\ufeff")
    if found := STRAY.search(text):
        before = text[: found.start()].split("\n")
        line = before[-1] + text[found.start() :].partition("\n")[0]
        raise stray_byte_error(line, file, len(before))
    return text


def require_text(chunks: Iterable[bytes], file: str) -> Iterator[bytes]:
    """Pass on the contents of the file named ``file``, which may have stray bytes.

    Raises:
        NotUtf8: if a part of it is binary, compressed or UTF-16, and so could hide lines.
    """
    earlier = b""
    for chunk in chunks:
        if has_stray_bytes(both := earlier + chunk):
            _require_no_binary(both, file, b"" if earlier else chunk[:1024])
        earlier = both[-_OVERLAP:]
        yield chunk


def _require_no_binary(data: bytes, file: str, head: bytes) -> None:
    """``head`` is the start of the file, if ``data`` begins there."""
    if head.startswith(_UTF16_MARKS):
        cause = "it is not UTF-8, but begins like UTF-16"
        raise NotUtf8(cause, "convert it with iconv -f UTF-16 -t UTF-8", file=file)
    controls = len(_CONTROL.findall(head))
    if controls > 1 + len(head) / 40 or (controls and _ZEROS.search(head)):
        remedy = "check its name, and unpack it if it is an archive such as zip"
        raise NotText("it is not a text file", remedy, file=file)
    if _COMPRESSED.search(data):
        remedy = "unpack it, and join files only after they are unpacked"
        raise NotUtf8("a part of it is compressed", remedy, file=file)
    if _ZEROS.search(data):
        remedy = (
            "convert it with iconv if it is UTF-16, unpack it if it is a tar archive, or remove "
            "the zeros that a crash has left with tr -d '\\000'"
        )
        raise NotUtf8("it has zero bytes, so it is not text in UTF-8", remedy, file=file)
