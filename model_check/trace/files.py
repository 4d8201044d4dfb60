"""Reads the files given to ``raft-ref trace``, in which a Raft's servers have logged their steps.

The result is one `Trace`, with an account of which files and lines were used or skipped.

`read_trace` groups the files into *logs*: one file, or the files of a rotated log in order. It
passes each log's records to the reader of the format, and skips all other lines. Skipped input that
may belong to the trace, such as an unreadable file while some server has no steps, becomes a
*doubt*, which rules out the verdict ``conforms``.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Any, Literal, assert_never

from model_check.inputs.finding import logs_of
from model_check.inputs.records import FRAGMENT, Loose, RecordFormat, Skipped, records
from model_check.inputs.sources import InputFile
from model_check.trace.etcd import variants as etcd
from model_check.trace.etcd.reader import read_records as read_etcd
from model_check.trace.migration import read_upgraded
from model_check.trace.native.variants import Variants, is_header
from model_check.trace.reading import FileRead
from model_check.trace.steps import EmptyTrace, MissingHeader, Place, TraceError
from model_check.trace.whole import Trace
from raft_ref.support.errors import InputError, NotText, NotUtf8, excerpt
from raft_ref.support.text import abridged, listed, printable

TraceFormat = Literal["raft-ref", "etcd"]
type OnBytesRead = Callable[[int, int | None], None]
"""Gets the bytes read so far, and the size of all files, which is None if a file is a pipe."""

_RECORDS_PER_UPDATE = 1024
_LONGEST_PATH = 300
"""The maximum length of a path in an error message. It is generous, because truncation would remove
the file name."""
_NO_LINE = "has no line of a trace"
_SET_ASIDE = ".incomplete"
"""The suffix of a trace file that a live server has abandoned. It can only be checked alone."""
_NO_LOGS = frozenset(
    {".md", ".rst", ".html", ".toml", ".yaml", ".yml", ".png", ".svg", ".py", ".sh", ".go", ".pem"}
    | {".db", ".db-wal", ".db-shm", ".db-watermark", ".lock", ".pid", ".key", _SET_ASIDE}
)
"""The suffixes of files that nobody expects to be read."""


def read_trace(
    paths: Sequence[Path], trace_format: TraceFormat, on_progress: OnBytesRead = lambda *_: None
) -> Trace:
    """The trace in a file, or in several files that the servers of a cluster have written.

    Raises:
        TraceError: if the files are not a trace in this format.
        OSError: if a file cannot be read.
    """
    variants = Variants()
    try:
        form = etcd.FORMAT if trace_format == "etcd" else variants.format
        files = _TraceFiles(paths, form, on_progress)
        return files.added_to(_read(files, trace_format, variants))
    except InputError as error:
        raise TraceError(str(error)) from None


def _read(files: _TraceFiles, trace_format: TraceFormat, variants: Variants) -> Trace:
    try:
        match trace_format:
            case "etcd":
                return read_etcd(chain.from_iterable(files.logs()))
            case "raft-ref":
                return read_upgraded(files.logs(), variants)
            case _:
                assert_never(trace_format)
    except TraceError as error:
        raise TraceError(files.explained(error, trace_format)) from None


class _OpenFile:
    """A file of a trace, while it is read."""

    def __init__(self, path: Path, log: Path) -> None:
        self.file = InputFile(path)
        self.skipped = Skipped()
        self.log = InputFile(log).name
        self.records = 0
        self.unread: str | None = None

    @property
    def account(self) -> FileRead:
        """A summary of the lines that were used and skipped."""
        first = self.skipped.first
        unread = self.unread
        if not self.records:  # its lines are not shown, since it may be any file, such as a key
            has_lines = self.skipped.count or self.skipped.cut
            first = None
            unread = unread or (_NO_LINE if has_lines else "is empty")
        shown = first and (first[0], excerpt(first[1]))
        return FileRead(self.file.name, self.log, self.records, self.skipped.count, shown, unread)

    @property
    def may_be_log(self) -> bool:
        """Whether the file gave no records, but may be a server's log in an unsupported format."""
        path = self.file.path
        is_other = path.suffix in _NO_LOGS or path.name.upper().startswith("README")
        return not (self.records or is_other) and bool(self.unread or self.skipped.count)


class _TraceFiles:
    """The files of one trace."""

    def __init__(
        self, paths: Sequence[Path], form: RecordFormat[Any], on_progress: OnBytesRead
    ) -> None:
        self._form = form
        self._is_one = len(paths) == 1
        self._on_progress = on_progress
        is_known = all(path.is_file() for path in paths)
        self._size = sum(path.stat().st_size for path in paths) if is_known else None
        self._logs = [
            [_OpenFile(path, log[0]) for path in log] for log in logs_of(paths, self._begins_log)
        ]
        self._files = list(chain.from_iterable(self._logs))

    def _begins_log(self, path: Path) -> bool:
        with suppress(InputError):
            for _, first in records(InputFile(path), self._form, Skipped()):
                if self._form is etcd.FORMAT:
                    return etcd.is_start(first)
                return isinstance(first, Loose) and is_header(first.value)
        return False

    def logs(self) -> list[Iterator[tuple[Place, Any]]]:
        """The records of each log, with their places."""
        return [self._records(log) for log in self._logs]

    def _records(self, log: Sequence[_OpenFile]) -> Iterator[tuple[Place, Any]]:
        rank = 0
        for each in log:
            name = self._name(each)
            last = 0
            if each.file.path.suffix == _SET_ASIDE and not self._is_one:
                each.unread = "was set aside by its server, and can only be checked alone"
                continue
            try:
                for number, record in records(each.file, self._form, each.skipped):
                    if number <= last:
                        rank += 1  # a further record on the same line
                    last = number
                    each.records += 1
                    if not each.records % _RECORDS_PER_UPDATE:
                        self._on_progress(sum(one.file.position for one in self._files), self._size)
                    yield Place(number, name, rank=rank), record
            except InputError as error:
                # Skip a file only if it is clearly a stray one among several files.
                is_no_log = isinstance(error, NotText) or each.file.path.suffix in _NO_LOGS
                if self._is_one or len(log) > 1 or each.records or not is_no_log:
                    raise
                each.unread = "is not a text file" if isinstance(error, NotUtf8) else _NO_LINE
            # `fragment` is a broken record within the file, and `cut` an unfinished last line.
            if each.records and each.skipped.fragment:
                raise each.file.error(*FRAGMENT, *each.skipped.fragment)
            cut = each.skipped.cut
            if cut and each is not log[-1]:
                cause = "the file is cut off here, and its log goes on in a later file"
                raise each.file.error(cause, "join the files, or leave out the later ones", *cut)
            rank += 1

    def _name(self, each: _OpenFile) -> str:
        """The file name for a `Place`; empty if the trace has only one file."""
        return "" if self._is_one else each.file.name

    def explained(self, error: TraceError, trace_format: TraceFormat) -> str:
        """The message of a reader's error, with the file and, if it is at hand, the line."""
        message = str(error)
        other = "raft-ref" if trace_format == "etcd" else "etcd"
        # Text that shows that a line belongs to the other format.
        mark = b'"raft-ref"' if trace_format == "etcd" else b'"nid"'
        place = error.place
        cause = error.problem
        for each in self._files:
            first = each.skipped.first or each.skipped.cut
            if isinstance(error, EmptyTrace) and first and (self._is_one or mark in first[1]):
                number, line = first
            elif place is not None and place.file in ("", self._name(each)):
                number = place.number
                line = each.file.recent_line(place.number)
            else:
                continue
            if mark in line:
                cause += f" (or is it --format {other}?)"
            elif isinstance(error, MissingHeader) and not self._is_one:
                cause += " (if the file goes on from another, join them, the oldest first)"
            return str(each.file.error(cause, "", number, line))
        names = listed([each.file.name for each in self._files], 3, _LONGEST_PATH)
        return f"{names}: {abridged(message)}"

    def added_to(self, trace: Trace) -> Trace:
        """Return ``trace`` with the summary of these files, and their cut-off last lines."""
        cut = ((each, each.skipped.cut) for each in self._files if not each.unread)
        reading = replace(
            trace.reading,
            files=tuple(each.account for each in self._files),
            doubt=trace.reading.doubt or next(self._doubts(trace), None),
        )
        torn = tuple(Place(line[0], self._name(each)) for each, line in cut if line)
        return replace(trace, reading=reading, torn=torn)

    def _doubts(self, trace: Trace) -> Iterator[str]:
        """Yield the reasons why skipped input may hide a violation."""
        silent = [trace.names[each] for each in sorted(trace.listed - set(trace.steps.by_server))]
        for each in self._files:
            if each.records and each.skipped.strange:
                number, line = each.skipped.strange
                yield (
                    f"at {Place(number, self._name(each))}: an object is neither a line of the "
                    f"trace nor a logger's: correct it, or remove it. The line: {excerpt(line)}"
                )
            if silent and each.may_be_log:
                yield (
                    f"{printable(each.file.name)} {each.account.unread}, and there is none of "
                    f"server {listed(silent)}: convert the file, or leave it out"
                )
