"""Reads and validates the first line of a *trace*, a real Raft's log of its steps.

This header names the servers, and states what the logging guarantees, such as ``complete`` for the
events of which no line is missing. Each server's file may begin with its own copy. The module also
turns the decoding error of any line into a `TraceError` that points to the format's page.
"""

from collections import Counter
from typing import Any

import msgspec

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.trace.native.lines import Header, VersionOfHeader
from model_check.trace.steps import Place, TraceError
from raft_ref.support.limits import MAX_SERVERS

_VERSION = msgspec.json.Decoder(VersionOfHeader)
_HEADER = msgspec.json.Decoder(Header)


def header_in(place: Place, line: bytes) -> Header:
    """The first line of a trace.

    Raises:
        TraceError: if it is not valid.
    """
    version = decoded_line(place, line, _VERSION).version
    if version != 1:
        raise TraceError(f"version {version} of the format is not known, only version 1", place)
    header = decoded_line(place, line, _HEADER)
    names = [str(name) for name in (*header.servers, *header.learners, *header.joining)]
    if len(names) > MAX_SERVERS:
        raise TraceError(
            f"it names {len(names):,} servers, and the limit is {MAX_SERVERS:,}; name "
            "only those of one Raft group",
            place,
        )
    if len(set(names)) < len(names):
        twice = Counter(names).most_common(1)[0][0]
        raise TraceError(
            f"server {twice} is named twice among the servers and learners "
            '(1 and "1" are the same name)',
            place,
        )
    unknown = [] if isinstance(header.complete, tuple) else sorted({*header.complete} - {*names})
    if unknown:
        raise TraceError(
            f'"complete" names {unknown[0]!r}, which is neither a server nor a learner', place
        )
    return header


def with_all_joining(headers: list[dict[str, Any]]) -> list[dict[str, Any]]:
    """The first lines of several files, each with the servers that any of them names as joining.

    A server cannot know in advance which others will join.
    """
    lists = [each.get("joining", []) for each in headers]
    if all(each == lists[0] for each in lists) or not all(isinstance(each, list) for each in lists):
        return headers
    joining = list({str(name): name for each in lists for name in each}.values())
    return [each and {**each, "joining": joining} for each in headers]


def decoded_line[T](place: Place, line: bytes, decoder: msgspec.json.Decoder[T]) -> T:
    """Like `decode_strictly`, but raise `TraceError`."""
    try:
        return decode_strictly(line, decoder)
    except AdapterProtocolError as error:
        raise malformed_line(place, error) from None


def malformed_line(place: Place, error: Exception) -> TraceError:
    """The error of a line that does not have its type."""
    return TraceError(f"{error}; see spec/formats/trace_format.md", place)
