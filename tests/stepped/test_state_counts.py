"""The verdicts of small explorations and self-tests of adapters, and the numbers of states."""

from dataclasses import replace

import pytest

from model_check.kernel.explore import Budget
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.self_test import checks
from tests.support.conversations import setup_of

pytestmark = [pytest.mark.expensive, pytest.mark.usefixtures("conversations")]

TWO = Bounds(servers=2, values=1)
ELECTION = replace(TWO, max_log=0, heartbeats=False)


@pytest.mark.parametrize(
    ("words", "bounds", "expected"),
    [
        (
            "toy bug=forgets-vote",
            replace(ELECTION, restarts=True),
            ("violates", 6, 12, ["VoteOncePerTerm"]),
        ),
        (
            "toy bug=commits-alone",
            replace(TWO, only_timeout=(1,)),
            ("violates", 49, 336, ["COMMIT-QUORUM"]),
        ),
        ("prevote", replace(ELECTION, only_timeout=(1,)), ("inconclusive", 8, 27, [])),
        ("vacuous hides-voted_for", ELECTION, ("conforms", 11, 26, [])),
        ("vacuous hides-role", ELECTION, ("inconclusive", 0, 0, [])),
        ("vacuous ignores-deliver", ELECTION, ("inconclusive", 4, 8, [])),
        (
            "core disk=async",
            replace(ELECTION, restarts=True, only_timeout=(1,)),
            ("inconclusive", 14, 62, []),
        ),
        (
            "core reads=index",
            replace(TWO, only_timeout=(1,), heartbeats=False, max_reads=1),
            ("conforms", 59, 400, []),
        ),
        (
            "core transfer=true",
            replace(ELECTION, max_term=2, only_timeout=(1,), max_election_timeouts=1),
            ("inconclusive", 55, 400, []),
        ),
        (
            "misbehaving error-13",
            replace(ELECTION, max_term=2),
            ("failed-step", 4, 10, ["Totality"]),
        ),
        ("misbehaving to-others", ELECTION, ("inconclusive", 4, 4, [])),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_an_exploration(words, bounds, expected):
    setup = replace(setup_of(words, bounds), escalates=False, confirmed_walks=2)
    result = conform(setup, Budget(), Means(engine="reference", workers=1))
    found = result.exploration
    violated = [each.violation.property for each in result.findings]
    assert (result.verdict, found.states, found.transitions, violated) == expected


@pytest.mark.parametrize(
    ("words", "servers", "verdict"),
    [
        ("toy", 1, "passed"),
        ("core disk=async snapshots=true", 2, "passed"),
        ("core reads=lease pre_vote=true check_quorum=true transfer=true", 3, "passed"),
        ("core membership=joint snapshots=true", 2, "passed"),
        ("careless mistake=counts", 2, "passed"),
        ("careless mistake=raises", 2, "inconclusive"),
        ("careless mistake=keeps-disk", 2, "adapter-failed"),
        ("vacuous lacks-propose", 2, "inconclusive"),
        ("vacuous never-times-out", 2, "inconclusive"),
    ],
)
def test_a_self_test(words, servers, verdict):
    assert checks.self_test(setup_of(words, Bounds(servers=servers)).adapter).verdict == verdict
