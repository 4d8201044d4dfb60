"""Reads traces from files.

A file may end in the middle of a line, where its server was killed, and may be compressed.
"""

from __future__ import annotations

import gzip
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import chain
from pathlib import Path
from typing import Literal, TypeAlias, assert_never

import click
import msgspec

from model_check.compat.files.traces import read_upgraded
from model_check.oracle.traces.etcd.reader import read as read_etcd
from model_check.oracle.traces.native.reader import read as read_native
from model_check.oracle.traces.steps import Place, Trace, TraceError

TraceFormat: TypeAlias = Literal["raft-ref", "etcd"]


def read_trace(paths: Sequence[Path], trace_format: TraceFormat) -> Trace:
    """The trace in a file, or in several files that the servers of a cluster have written.

    Raises:
        TraceError: if the files are not a trace in this format.
        OSError: if a file cannot be read.
    """
    torn: list[Place] = []
    files = [_placed(path, str(path) if len(paths) > 1 else "", torn) for path in paths]
    match trace_format:
        case "etcd":
            trace = read_etcd(chain(*files))
        case "raft-ref":
            try:
                trace = read_upgraded(files, read_native)
            except TraceError as error:
                if any(b'"nid"' in line for _, line in _placed(paths[0], "", [])):
                    raise TraceError(f"{error} (or is it --format etcd?)") from None
                raise
        case _:
            assert_never(trace_format)
    return replace(trace, torn=tuple(torn))


def _placed(path: Path, file: str, torn: list[Place]) -> Iterator[tuple[Place, bytes]]:
    """The lines of a file, whose name in places is ``file``. A line that is cut off is left out,
    and its place is added to ``torn``."""
    place = Place(0, file)
    try:
        for number, line in enumerate(_lines(path), start=1):
            place = Place(number, file)
            if number > 1 and _is_torn(line):
                torn.append(place)
            else:
                yield place, line
    except EOFError:  # the compressed data ends early, in the next line
        torn.append(replace(place, number=place.number + 1))
    except gzip.BadGzipFile:
        raise TraceError(f"{path} is not compressed with gzip, as its name says") from None


def _lines(path: Path) -> Iterable[bytes]:
    if path.suffix == ".gz":
        with gzip.open(path) as compressed:
            yield from compressed
    else:
        with click.open_file(str(path), "rb") as lines:
            yield from lines


def _is_torn(line: bytes) -> bool:
    """Whether a line is the beginning of a JSON object, and the last one of its file."""
    if line.endswith(b"\n") or not line.startswith(b"{"):
        return False
    try:
        msgspec.json.decode(line)
    except msgspec.DecodeError:
        return True
    return False
