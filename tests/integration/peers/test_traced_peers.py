"""Real implementations that write traces, from ``tests/peers``.

Each is built once. If that is not possible, its tests are skipped with the reason.
"""

import subprocess
from collections import Counter, defaultdict
from collections.abc import Callable

import pytest

from model_check.trace.files import read_trace
from model_check.trace.judge import judge_trace
from model_check.trace.steps import MessageArrival, endpoints_of
from model_check.trace.whole import Trace
from raft_ref import Index, Restart
from spec.monitor.profiles import PAPER, PROFILES
from tests.support.paths import PEERS

Run = Callable[..., Trace]


@pytest.fixture(scope="module")
def run_hashicorp(tmp_path_factory: pytest.TempPathFactory) -> Run:
    """A function that runs hashicorp's Raft with these options, and returns the trace."""
    target = tmp_path_factory.mktemp("hashicorp")
    build = [str(PEERS / "hashicorp" / "build"), str(target)]
    built = subprocess.run(build, capture_output=True, text=True, check=False)  # noqa: S603
    if built.returncode == 77:
        pytest.skip(built.stdout.strip())
    assert built.returncode == 0, built.stderr

    def run(lines: int, *options: str) -> Trace:
        out = target / "trace.ndjson"
        command = [str(target / "trace"), "--lines", str(lines), "--out", str(out), *options]
        subprocess.run(command, check=True, timeout=300)  # noqa: S603
        trace = read_trace([out], "raft-ref")
        assert trace.lines == lines - 1  # without the first line
        return trace

    return run


@pytest.fixture(scope="module")
def hashicorp(run_hashicorp: Run) -> Trace:
    """A trace of hashicorp's Raft, without bugs."""
    return run_hashicorp(4000)


def require_no_accusation(trace: Trace) -> None:
    """At least 95 % of the steps are judged, and none is a violation."""
    found = judge_trace(trace, PROFILES["hashicorp"] if trace.changes_members else PAPER)
    assert found.violation is None
    assert found.matched >= 0.95 * len(trace.steps)
    assert found.matched + len(found.potential_violations) == len(trace.steps)


def test_hashicorp_is_not_accused(hashicorp: Trace) -> None:
    require_no_accusation(hashicorp)
    require_no_accusation(hashicorp.without_claims())


FALSE_VOTE = {
    # The vote itself, if the trace rules out a hidden step that explains it.
    *("VOTE-ONCE", "VOTE-UP-TO-DATE", "VOTE-GRANT-TERM", "VOTE-TRUTHFUL", "VOTE-DURABLE"),
    "VoteOncePerTerm",
    # Otherwise the leader that it elects.
    *("ELECT-QUORUM", "ElectionSafety", "LeaderCompleteness"),
}
"""The rules and properties that a wrongly granted vote can violate. Which one is violated first
depends on the order in which goroutines run."""


@pytest.mark.parametrize(
    ("bug", "faults"),
    [
        ("forgotten-vote", {"RESTART-VOTE", "VoteOncePerTerm"}),
        ("free-votes", FALSE_VOTE),
        ("early-commits", {"COMMIT-QUORUM"}),
    ],
)
def test_a_bug_of_hashicorp_is_found(run_hashicorp: Run, bug: str, faults: set[str]) -> None:
    """A bug need not show in a run: for example, no election may be contested."""
    traces = (run_hashicorp(4000, "--bug", bug, "--seed", str(seed)) for seed in (1, 2, 3))
    violation = next(filter(None, (judge_trace(trace).violation for trace in traces)), None)
    assert violation is not None
    assert violation.name in faults


def longest_silence(trace: Trace) -> int:
    """The largest number of messages sent to a server while none arrived and it did not restart."""
    longest = 0
    waiting = Counter[int]()
    for step in trace.steps:
        match step.cause:
            case MessageArrival():
                longest = max(longest, waiting.pop(step.server, 0))
            case Restart():
                del waiting[step.server]
            case _:
                pass
        waiting.update(endpoints_of(sent.message)[1] for sent in step.sent)
    return longest


def test_hashicorp_elects_leaders(hashicorp: Trace) -> None:
    leading = [step.observed for step in hashicorp.steps if step.observed.role == "leader"]
    assert len({observed.current_term for observed in leading}) >= 2


def test_hashicorp_applies_entries_everywhere(hashicorp: Trace) -> None:
    assert {step.server for step in hashicorp.steps if step.applied} == hashicorp.servers


def test_hashicorp_restarts(hashicorp: Trace) -> None:
    assert any(isinstance(step.cause, Restart) for step in hashicorp.steps)


def test_hashicorp_is_partitioned(hashicorp: Trace) -> None:
    """Without partitions, at most 5 messages to a server are lost or delayed together."""
    assert longest_silence(hashicorp) >= 8


def applied_entries(trace: Trace) -> dict[Index, set[object]]:
    """By index: the entries that servers have applied."""
    entries = defaultdict[Index, set[object]](set)
    for step in trace.steps:
        for each in step.applied:
            entries[each.index].add(each.entry)
    return entries


def test_hashicorp_applies_the_same_everywhere(hashicorp: Trace) -> None:
    assert all(len(entries) == 1 for entries in applied_entries(hashicorp).values())
