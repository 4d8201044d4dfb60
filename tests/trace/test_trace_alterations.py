"""If one field of a trace is altered, it violates, or there is a reason why Raft allows it."""

from collections.abc import Callable, Iterator

import pytest

from model_check.trace.judge import judge_trace
from model_check.trace.native.reader import read as read_native
from model_check.trace.steps import PlacedLines, TraceError
from model_check.trace.whole import Trace
from spec.monitor.profiles import PAPER, Profile
from tests.support.alterations import (
    NATIVE,
    REASONS_NATIVE,
    REASONS_UNCLAIMED,
    Alteration,
    alterations,
    reason_for,
)
from tests.support.paths import TESTS
from tests.support.recorded_runs import placed, random_trace

LISTING = TESTS / "traces/etcd.alterations"
"""The accepted alterations of the beginning of the recorded trace of etcd, with reasons. To write
the file anew, run this module as a program."""
UNCLAIMED_LISTING = TESTS / "traces/etcd-without-claims.alterations"
LISTED = 70
"""The number of lines that are altered."""


def accepted(
    lines: list[bytes],
    read: Callable[[PlacedLines], Trace],
    fields: dict[tuple[str, ...], str],
    profile: Profile,
) -> Iterator[Alteration]:
    """The alterations with which the trace conforms."""
    for alteration in alterations(lines, fields):
        try:
            found = judge_trace(read(placed(alteration.lines)), profile)
        except TraceError:
            continue
        if found.verdict == "conforms":
            yield alteration


def listed() -> Iterator[str]:
    lines = LISTING.with_suffix(".ndjson").read_bytes().splitlines(keepends=True)[:LISTED]
    for alteration in accepted(lines, read_native, NATIVE, PAPER):
        yield f"{alteration}: {reason_for(alteration, REASONS_NATIVE)}"


def listed_without_claims() -> Iterator[str]:
    """The alterations that violate only if the trace claims to be complete and synchronous."""
    lines = LISTING.with_suffix(".ndjson").read_bytes().splitlines(keepends=True)[:LISTED]
    for alteration in alterations(lines, NATIVE):
        trace = read_native(placed(alteration.lines))
        found = judge_trace(trace.without_claims())
        if found.verdict == "violates" or judge_trace(trace).verdict != "violates":
            continue
        if found.verdict == "conforms":
            yield f"{alteration}: conforms: {reason_for(alteration, REASONS_UNCLAIMED)}"
        else:
            first = found.potential_violations[0]
            yield f"{alteration}: still reported: {first.name} may be broken at {first.step.place}"


def require_reasons(steps: int, seed: int, servers: int = 3) -> None:
    lines = random_trace(servers, steps, seed)
    found = list(accepted(lines, read_native, NATIVE, PAPER))
    for alteration in found:
        assert reason_for(alteration, REASONS_NATIVE) is not None, str(alteration)
    assert len(found) < len(list(alterations(lines, NATIVE))) / 5, "most alterations violate"


@pytest.mark.expensive
def test_accepted_alterations_have_reasons() -> None:
    require_reasons(10, 1, servers=2)


if __name__ == "__main__":
    LISTING.write_text("".join(f"{line}\n" for line in listed()), "utf-8")
    UNCLAIMED_LISTING.write_text("".join(f"{line}\n" for line in listed_without_claims()), "utf-8")
