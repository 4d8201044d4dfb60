"""Opens a file, and gives its lines in UTF-8, without holding the whole file in memory.

The contents decide how it is read, not the name, so standard input may be compressed, too.
A file that switches midway from UTF-16 to UTF-8, or from text to gzip, is refused.
"""

from __future__ import annotations

import codecs
import re
import sys
import zlib
from collections.abc import Iterator
from contextlib import nullcontext
from functools import partial
from itertools import chain
from operator import itemgetter
from pathlib import Path

from raft_ref.files.errors import InputError, NotText, PackedFile
from raft_ref.files.limits import MAX_LINE, size

_CHUNK = 1 << 18
_GZIP = b"\x1f\x8b"
_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # it begins like the next but one
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_PACKINGS = (
    (0, b"PK\x03\x04", "zip"),
    (0, b"\x28\xb5\x2f\xfd", "zstd"),
    (0, b"\xfd7zXZ\x00", "xz"),
    (4, b"1AY&SY", "bzip2"),
    (0, b"7z\xbc\xaf\x27\x1c", "7z"),
    (0, b"\x04\x22\x4d\x18", "lz4"),
    (257, b"ustar\x00", "tar"),
    (257, b"ustar  \x00", "tar"),
    (0, _GZIP, "gzip a second time"),
)
"""The offset and the bytes by which each is known."""
_NARROW = re.compile(rb'\w\w": ?[\w"{\[]|:(?:invoke|ok|info)[\s,}]')
"""A part of a record in UTF-8. In UTF-16, it would be characters that no text has together."""
_ONE_ENCODING = "convert each part to UTF-8, and then join them"
_CONTROLS = bytes(set(range(1, 32)) - set(b"\a\b\t\n\v\f\r\x1a\x1b\x1e"))


class InputFile:
    """A file to read; the path ``-`` is standard input.

    Its methods raise `InputError` if it is damaged, no text or past a limit, and `OSError` if it
    cannot be read.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.name = "standard input" if str(path) == "-" else str(path)
        self.count = 0
        """The number of lines so far, with the blank ones."""
        self.position = 0
        """The bytes read so far, before unpacking."""
        self.is_open_ended = False
        """Whether the last line has no line end. It is set before that line is given."""
        self._recent: list[bytes] = []

    def error(
        self, cause: str, remedy: str = "", number: int = 0, line: bytes = b"", column: int = 0
    ) -> InputError:
        """An error in this file."""
        return InputError(cause, remedy, file=self.name, number=number, line=line, column=column)

    def lines(self) -> Iterator[tuple[int, bytes]]:
        """The lines that are not blank, without their ends, each after its number."""
        return chain.from_iterable(self._batches())

    def recent_line(self, number: int) -> bytes:
        """A line that `lines` has just given, for a message; empty if it is no longer at hand."""
        back = self.count - number
        return self._recent[-1 - back] if 0 <= back < len(self._recent) else b""

    def chunks(self) -> Iterator[bytes]:
        """The text in pieces, in which every line ends with a line feed alone."""
        held = b""
        for chunk in self._encoded(self._unpacked(self._raw())):
            text = held + chunk
            held = b"\r" * text.endswith(b"\r")
            yield self._with_line_feeds(text.removesuffix(held))
        yield self._with_line_feeds(held)

    def _with_line_feeds(self, text: bytes) -> bytes:
        return text.replace(b"\r\n", b"\n").replace(b"\r", b"\n") if b"\r" in text else text

    def _batches(self) -> Iterator[Iterator[tuple[int, bytes]]]:
        begun: list[bytes] = []
        length = blank = self.count = 0
        for chunk in self.chunks():
            end = chunk.find(b"\n")
            length += len(chunk) if end < 0 else end
            if length > MAX_LINE:
                raise self.error(
                    f"the line is longer than {size(MAX_LINE)}, which is the limit",
                    "write one record a line, and a digest in place of a large value",
                    self.count + 1,
                    begun[0] or begun[1],
                )
            begun.append(chunk)
            if end < 0:
                continue
            text, _, rest = b"".join(begun).rpartition(b"\n")
            begun, length = [rest], len(rest)
            if not text.isspace():
                blank = 0
                yield self._numbered(text)
                continue
            blank, self._recent = blank + len(text), []
            self.count += text.count(b"\n") + 1
            if blank > MAX_LINE:
                cause = f"more than {size(MAX_LINE)} of blank lines in a row, which is the limit"
                raise self.error(cause, "remove them", self.count)
        if length:
            self.is_open_ended = True
            yield self._numbered(b"".join(begun))

    def _numbered(self, text: bytes) -> Iterator[tuple[int, bytes]]:
        if codecs.BOM_UTF8[0] in text:  # files that were joined have marks in their middle
            text = text.removeprefix(codecs.BOM_UTF8).replace(b"\n" + codecs.BOM_UTF8, b"\n")
        self._recent = lines = text.split(b"\n")
        numbered = enumerate(lines, self.count + 1)
        self.count += len(lines)
        if any(map(bytes.isspace, lines)):
            return (each for each in numbered if each[1].strip())
        return filter(itemgetter(1), numbered)

    def _raw(self) -> Iterator[bytes]:
        self.position = 0
        is_file = str(self.path) != "-"
        if not is_file and sys.stdin is None:
            raise self.error("it is closed", "give a file")
        with self.path.open("rb") if is_file else nullcontext(sys.stdin.buffer) as file:
            for chunk in iter(partial(file.read, _CHUNK), b""):
                self.position += len(chunk)
                yield chunk

    def _unpacked(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        first = next(chunks, b"")
        chunks = chain([first], chunks)
        return self._gunzipped(chunks) if first.startswith(_GZIP) else chunks

    def _gunzipped(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        """Unlike the module gzip, this needs no file that can seek, and tells damages apart."""
        member = None
        try:
            for data in chunks:
                while data := data if member else data.lstrip(b"\0"):
                    member = member or zlib.decompressobj(zlib.MAX_WBITS | 16)
                    yield member.decompress(data, _CHUNK)
                    data = member.unused_data if member.eof else member.unconsumed_tail
                    member = None if member.eof else member
            yield member.flush() if member else b""
        except zlib.error as error:
            reason = str(error).rpartition(": ")[2]
            if reason in ("incorrect data check", "incorrect length check"):
                reason = "its checksum is wrong"
            cause = f"the compressed file is damaged ({reason})"
            raise self.error(cause, "copy or compress it again") from None
        if member and not member.eof:
            remedy = "copy it again; if its writer was killed, unpack what it has with gzip -dc"
            raise self.error("the compressed file is damaged (it is cut off)", remedy)

    def _encoded(self, chunks: Iterator[bytes]) -> Iterator[bytes]:
        head = b""
        while len(head) < 1024 and (more := next(chunks, None)) is not None:
            head += more
        encoding = _wide_encoding(head)
        if encoding is None:
            self._require_text(head[:1024])
            for chunk in chain([head.removeprefix(codecs.BOM_UTF8)], chunks):
                if 0x8B in chunk and b"\n" + _GZIP + b"\x08" in chunk:
                    cause = "it begins as text, but goes on compressed with gzip"
                    raise self.error(cause, "unpack each part, and then join them")
                yield chunk
            return
        decoder = codecs.getincrementaldecoder(encoding)()
        cause, remedy = f"it begins as {encoding.upper()}, but goes on otherwise", _ONE_ENCODING
        try:
            for chunk in chain([head], chunks):
                # Two letters of ASCII are mostly a valid character in UTF-16.
                if any(each in chunk for each in (b'":', b":ok", b":in")) and _NARROW.search(chunk):
                    raise self.error(cause, remedy)
                text = decoder.decode(chunk)
                yield (text.removeprefix("\ufeff") if chunk is head else text).encode()
        except UnicodeDecodeError as error:
            raise self.error(f"{cause} ({error.reason})", remedy) from None

    def _require_text(self, head: bytes) -> None:
        for offset, magic, packing in _PACKINGS:
            if head.startswith(magic, offset):
                raise PackedFile(f"it is packed with {packing}", "unpack it first", file=self.name)
        # A log may have zeros where a crash or a rotation has left a hole.
        shown = head.replace(b"\0", b"")
        controls = len(shown) - len(shown.translate(None, _CONTROLS))
        if controls > max(2, len(shown) // 20):
            raise NotText("it is not a text file", "check its name", file=self.name)


def _wide_encoding(head: bytes) -> str | None:
    """The encoding, if it is UTF-16 or UTF-32. Without a mark, the zeros of ASCII give it away."""
    for mark, encoding in _MARKS:
        if head.startswith(mark):
            return encoding
    sample = head[: min(len(head), 256) // 4 * 4]
    if b"\0" not in sample:
        return None
    for encoding in ("utf-32-le", "utf-32-be", "utf-16-le", "utf-16-be"):
        text = sample.decode(encoding, "replace")
        if 2 * sum(" " <= each <= "~" or each in "\t\r\n" for each in text) > len(text):
            return encoding
    return None


def decoded(data: bytes) -> str:
    """Bytes as text: UTF-8 if they are, and otherwise the code page of western Windows."""
    try:
        return data.decode()
    except UnicodeDecodeError:
        return codecs.charmap_decode(data, "strict", _WINDOWS)[0]


_WINDOWS = {code: ord(bytes([code]).decode("cp1252", "ignore") or chr(code)) for code in range(256)}
