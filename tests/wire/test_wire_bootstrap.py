"""Logs may begin with real entries of term 0, and only such entries may have that term."""

from dataclasses import dataclass
from random import Random

import pytest

from raft_ref import AppendEntries
from tests.support.wire_dialects import Dialect
from tests.support.wire_runs import Run
from tests.support.wire_scripts import Script, outcome
from tests.support.wires import judged, runs_of


def numbered(first, *terms):
    return [(term, {"Index": n, "Command": f"c{n}"}) for n, term in enumerate(terms, first)]


def bootstrapped(count, start):
    """Server 0 leads term 1, and gives server 1 its ``count`` entries of term 0, and one more."""
    script = Script(**({"bootstrap": count} if start == "declared" else {}))
    if start == "elected after an empty candidate":
        script.vote(2, 0, term=1, granted=False)
    if start != "late":
        script.vote(0, 1, term=1, last=(count, 0))
    script.append(0, 1, term=1, prev=(0, 0), entries=numbered(1, *[0] * count, 1))
    script.append(0, 2, term=1, prev=(count, 0), entries=numbered(count + 1, 1), commit=count + 1)
    return script


STARTS = "declared", "elected", "elected after an empty candidate", "late"


@pytest.mark.parametrize("start", STARTS)
@pytest.mark.parametrize("count", [1, 2, 5])
@pytest.mark.parametrize(
    ("terms", "commits", "expected"),
    [((1,), 0, "conforms"), ((0,), 0, "APPEND-TRUTHFUL"), ((1, 1), 2, "COMMIT-QUORUM")],
)
def test_bootstrap_entries_are_entries(count, start, terms, commits, expected):
    script, end = bootstrapped(count, start), count + 1
    script.append(0, 1, term=1, prev=(end, 1), entries=numbered(end + 1, 1), commit=end)
    script.offer(
        0, 1, term=1, prev=(end + 1, 1), entries=numbered(end + 2, *terms), commit=end + 1 + commits
    )
    may_be_older = start == "late" and commits  # as in any wire that begins with a leader
    assert outcome(script) == ("inconclusive" if may_be_older else expected)


@pytest.mark.parametrize("count", [0, 3])
def test_a_leader_that_gives_its_entries_term_0_gets_no_pass(count):
    script = Script()
    script.vote(0, 1, term=1, last=(count, 0))
    script.append(0, 1, term=1, prev=(count, 0), entries=numbered(count + 1, 0, 0))
    script.append(
        0, 1, term=1, prev=(count + 2, 0), entries=numbered(count + 3, 0), commit=count + 2
    )
    assert outcome(script) != "conforms"


@dataclass(frozen=True)
class Bootstrapped(Dialect):
    """Every log begins with ``empty`` entries of term 0, which some requests carry."""

    def request(self, message, items):
        method, value = super().request(message, items)
        if isinstance(message, AppendEntries):
            if message.prev_log_index == 0 and len(message.entries) != 2:
                value["PrevLogIndex"] = 0
                value["Entries"][:0] = [{"Term": 0, "Command": "join"} for _ in range(self.empty)]
            for index, entry in enumerate(value["Entries"], value["PrevLogIndex"] + 1):
                entry["Index"] = index
        return method, value


@pytest.mark.expensive
@pytest.mark.parametrize("count", [1, 3])
def test_random_runs_of_the_core_conform_with_bootstrap_entries(count):
    dialect = Bootstrapped(empty=count, last=count, commit=count, inline=True)
    for seed in range(12):
        run = runs_of("core", seed)(Run).walk(150, Random(seed))  # noqa: S311 - no secret
        if run.bounds.voters != 1:  # no RequestVote would show where its indexes begin
            expected = judged(run.wire(Dialect())).verdict
            assert judged(run.wire(dialect)).verdict == expected, seed
