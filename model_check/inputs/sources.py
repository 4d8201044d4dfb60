"""Reads a user's log line by line, without holding the whole file in memory.

The file must be UTF-8, but for stray bytes. It may be compressed with gzip or zstd, which is
recognised by its contents, so standard input may be compressed, too. Lines stay bytes, for the JSON
decoder.
"""

import codecs
import re
from collections.abc import Iterator
from functools import partial
from io import BufferedIOBase, BufferedReader, RawIOBase
from itertools import chain
from operator import itemgetter
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, BinaryIO

from raft_ref.support.documents import opened
from raft_ref.support.errors import InputError, file_name
from raft_ref.support.limits import MAX_LINE, size
from raft_ref.support.utf8 import decoded, has_stray_bytes, require_text, stray_byte_error

COMPRESSED_SUFFIXES = (".gz", ".zst", ".bz2", ".xz")
_ARCHIVE_SUFFIXES = (
    *(".zip", ".tar", ".tar.gz", ".tgz", ".tar.zst", ".7z", ".rar"),
    *(".lz4", ".lz", ".lzma", ".lzo", ".br", ".sz", ".Z"),
)
"""Those of files that may hold a log, and so must not be skipped as binary."""
_OPENERS = {
    rb"\x1f\x8b": "compression.gzip:open",
    rb"\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18": "compression.zstd:open",  # or a skippable frame
}
"""By the first bytes of a file. These read all its parts, and raise an error for anything else."""
_REFUSED = {rb"\xfd7zXZ": "xz", rb"BZh[1-9](?:1AY&SY|\x17rE8P)": "bzip2"}
"""Python's readers of these formats stop silently at padding, or at a damaged later part."""
_CHUNK = 1 << 18


class InputFile:
    """A file to read; the path ``-`` is standard input.

    Its methods raise `InputError` if it is damaged, no text or past a limit, and `OSError` if it
    cannot be read.
    """

    def __init__(self, path: Path) -> None:
        self.path = path
        self.name = file_name(path)
        self.count = 0
        """The number of lines so far, with the blank ones."""
        self.position = 0
        """The bytes read so far, before unpacking."""
        self.is_open_ended = False
        """Whether the last line has no line end. It is set before that line is given."""
        self.has_stray_bytes = False
        """Whether the line that `lines` has just given may have any."""
        self._recent: list[bytes] = []

    def error(
        self, cause: str, remedy: str = "", number: int = 0, line: bytes = b"", column: int = 0
    ) -> InputError:
        """An error in this file."""
        return InputError(cause, remedy, file=self.name, number=number, line=line, column=column)

    def require_utf8(self, record: bytes, number: int) -> None:
        """Refuse a record in the line with this number if it has a stray byte."""
        if has_stray_bytes(record):
            raise stray_byte_error(decoded(record), self.name, number)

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
        for number, chunk in enumerate(require_text(self._unpacked(), self.name)):
            text = held + chunk if number else chunk.removeprefix(codecs.BOM_UTF8)
            held = b"\r" * text.endswith(b"\r")
            yield self._with_line_feeds(text.removesuffix(held))
        yield self._with_line_feeds(held)

    def _with_line_feeds(self, text: bytes) -> bytes:
        return text.replace(b"\r\n", b"\n").replace(b"\r", b"\n") if b"\r" in text else text

    def _batches(self) -> Iterator[Iterator[tuple[int, bytes]]]:
        """The whole lines of each chunk. Splitting many lines at once is faster than `readline`."""
        self.count = 0
        begun: list[bytes] = []  # the pieces of the line that has no end yet
        line_length = 0
        blank_length = 0  # of the blank lines in a row so far
        for chunk in self.chunks():
            end = chunk.find(b"\n")
            line_length += len(chunk) if end < 0 else end
            if line_length > MAX_LINE:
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
            begun = [rest]
            line_length = len(rest)
            if not text.isspace():
                blank_length = 0
                yield self._numbered(text)
                continue
            blank_length += len(text)
            self._recent = []
            self.count += text.count(b"\n") + 1
            if blank_length > MAX_LINE:
                cause = f"more than {size(MAX_LINE)} of blank lines in a row, which is the limit"
                raise self.error(cause, "remove them", self.count)
        if line_length:
            self.is_open_ended = True
            yield self._numbered(b"".join(begun))

    def _numbered(self, text: bytes) -> Iterator[tuple[int, bytes]]:
        if codecs.BOM_UTF8[0] in text:  # files that were joined have marks in their middle
            text = text.removeprefix(codecs.BOM_UTF8).replace(b"\n" + codecs.BOM_UTF8, b"\n")
        self.has_stray_bytes = has_stray_bytes(text)
        self._recent = lines = text.split(b"\n")
        numbered = enumerate(lines, self.count + 1)
        self.count += len(lines)
        if any(map(bytes.isspace, lines)):
            return (each for each in numbered if each[1].strip())
        return filter(itemgetter(1), numbered)

    def _unpacked(self) -> Iterator[bytes]:
        if self.path.name.endswith(_ARCHIVE_SUFFIXES):
            raise self.error("it is an archive", "unpack it first")
        self.position = 0
        with opened(self.path) as file:
            contents = self._contents(BufferedReader(_Counted(file, self)))
            yield from iter(partial(self._next_chunk, contents), b"")

    def _contents(self, file: BufferedReader) -> BufferedIOBase:
        """Open the file by its first bytes, since a browser may have unpacked a .gz in place."""
        head = file.peek()
        for magic, tool in _REFUSED.items():
            if re.match(magic, head):
                cause = f"it is compressed with {tool}, and only gzip and zstd are read"
                raise self.error(cause, f"unpack it with {tool} -dk")
        for magic, opener in _OPENERS.items():
            if re.match(magic, head):
                contents: BufferedIOBase = resolve_name(opener)(file)
                return contents
        return file

    def _next_chunk(self, contents: BufferedIOBase) -> bytes:
        try:
            return contents.read(_CHUNK)
        except EOFError:
            remedy = "copy it again; if its writer was killed, unpack what it has, as by gzip -dc"
            raise self.error("the compressed file is damaged (it is cut off)", remedy) from None
        except Exception as error:  # each decompressor has its own class of errors
            if isinstance(error, OSError) and error.errno:
                raise
            cause = f"the compressed file is damaged ({error})"
            raise self.error(cause, "copy or compress it again") from None


class _Counted(RawIOBase):
    """The bytes of an open file. It counts them in `InputFile.position`."""

    def __init__(self, file: BinaryIO, source: InputFile) -> None:
        self._file = file
        self._source = source

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        data = self._file.read(len(buffer))
        buffer[: len(data)] = data
        self._source.position += len(data)
        return len(data)
