"""Value objects that travel between servers."""

from collections.abc import Sequence
from typing import NamedTuple


class LogEntry(NamedTuple):
    term: int
    command: str | None


class VoteRequest(NamedTuple):
    term: int
    last_index: int
    last_term: int


class VoteResponse(NamedTuple):
    term: int
    granted: bool


class AppendRequest(NamedTuple):
    term: int
    prev_index: int
    prev_term: int
    entries: Sequence[LogEntry]
    commit_index: int


class AppendAccepted(NamedTuple):
    term: int
    last_index: int


class AppendRejected(NamedTuple):
    term: int
    resume_at: int
