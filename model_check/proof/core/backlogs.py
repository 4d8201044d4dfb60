"""Runs in which a disk stalls for long, for a bug of the disk that needs a backlog.

Random runs have few outstanding writes. Here a follower gets many requests, and then its writes
complete one by one. No proof depends on this module.
"""

from collections.abc import Iterator
from contextlib import suppress
from itertools import product

from model_check.proof.core.replay import MonitoredServerRun, RuleBreach, StepGivenUp
from model_check.proof.core.subject import ProofSubject
from raft_ref import AppendEntries, Config, Entry, Message, Receive, RequestVote
from raft_ref.disk import ServerEvent, WriteCompleted

BACKLOGS = (4, 20, 70, 270)
"""The numbers of writes, or of messages that wait for one. Smaller ones give shorter runs."""
_CONFIG = Config(id=1, servers=frozenset({1, 2, 3}))


def breach_in_backlog(subject: ProofSubject) -> RuleBreach | None:
    """A run of one server with an asynchronous disk that breaks a rule."""
    for size, requests in product(BACKLOGS, (_elections, _entries, _heartbeats)):
        run = MonitoredServerRun.start(subject, _CONFIG, kind="async")
        events: list[ServerEvent] = [*map(Receive, requests(size)), *[WriteCompleted()] * size]
        with suppress(StepGivenUp):
            for event in events:
                if (run := run.after(event)).breach is not None:
                    return run.breach
    return None


def _elections(size: int) -> Iterator[Message]:
    """Each request comes twice, so that steps with and without a write alternate."""
    for term in range(1, size + 1):
        request = RequestVote(source=2, destination=1, term=term, last_log_index=0, last_log_term=0)
        yield from (request, request)


def _entries(size: int) -> Iterator[Message]:
    for index in range(size):
        yield from [_request(index, 1)] * 2


def _heartbeats(size: int) -> Iterator[Message]:
    """There is one write, and each answer that waits for it is different."""
    yield _request(0, size)
    yield from (_request(index, 0) for index in range(1, size))


def _request(previous: int, entries: int) -> AppendEntries:
    return AppendEntries(
        source=2,
        destination=1,
        term=1,
        prev_log_index=previous,
        prev_log_term=min(previous, 1),
        entries=(Entry(1, "a"),) * entries,
        leader_commit=0,
    )
