"""The verdicts of small searches for fair cycles, and the sizes of their graphs."""

import pytest

from model_check.kernel.explore import Budget
from model_check.liveness import lasso
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.search import check_liveness
from model_check.liveness.servers import TimedCore
from model_check.stepped.exploring.learner import Learner
from tests.support.conversations import conversations, setup_of  # noqa: F401

pytestmark = pytest.mark.expensive


@pytest.fixture(autouse=True)
def _few_laps(monkeypatch):
    monkeypatch.setattr(lasso, "LAPS", 3)


def outcome(result):
    kinds = [failure.kind for failure in result.failures]
    return result.verdict, result.states, result.transitions, kinds


TWO = {"servers": 2, "max_log": 0}
CASES = {
    "chain": ((), {"dead": "1-3", "max_log": 0}, ("violated", 22, 40, ["livelock"])),
    "deaf": (
        (),
        {"dead": "2>1,3>1", "max_log": 0},
        ("violated", 20, 41, ["deaf leader", "livelock", "starvation"]),
    ),
    "deaf, with timers": (
        ("check_quorum", "sticky"),
        {"dead": "2>1,3>1", "max_log": 0},
        ("violated", 46, 85, ["starvation"]),
    ),
    "strong fairness": (
        (),
        TWO | {"dead": "2>1", "fairness": "strong"},
        ("violated", 24, 55, ["deaf leader", "starvation"]),
    ),
    "a log": ((), {"servers": 2, "dead_before": "1>2"}, ("live", 45, 114, [])),
    "a flaky link": (
        (),
        TWO | {"flaky": "1>2"},
        ("violated", 34, 121, ["deaf leader", "starvation"]),
    ),
    "losses in any order": (
        ("pre_vote",),
        TWO | {"max_losses": 2, "order": "any"},
        ("live", 198, 657, []),
    ),
    "bounded terms": (
        ("noop",),
        TWO | {"terms_before": 1, "terms_after": 1, "dead": "2>1"},
        ("violated", 57, 106, ["deaf leader", "starvation"]),
    ),
    "transfers": (
        ("transfer",),
        TWO | {"max_transfers": 1, "max_losses": 1},
        ("live", 78, 219, []),
    ),
    "a wanted leader": (("transfer",), TWO | {"transfer_to": 2}, ("live", 6, 15, [])),
    "a learner": (
        ("single_server_changes",),
        {"servers": 2, "members": "1,1+L2,1+2"},
        ("live", 18, 57, []),
    ),
    "a joint change": (
        ("joint_consensus",),
        TWO | {"members": "1,2", "max_losses": 1},
        ("violated", 67, 202, ["livelock"]),
    ),
    "auto-leave": (
        ("joint_consensus", "auto_leave"),
        {"servers": 2, "members": "1,2"},
        ("live", 36, 110, []),
    ),
    "a change without a link": (
        ("single_server_changes",),
        TWO | {"members": "1,1+2", "dead": "2"},
        ("inconclusive", 8, 24, []),
    ),
}
"""The features, the assumptions, and the `outcome`."""


@pytest.mark.parametrize("name", CASES)
def test_the_core(name):
    features, assumed, expected = CASES[name]
    assumptions = Assumptions(**assumed)
    servers = TimedCore(assumptions.servers, features)
    assert outcome(check_liveness(servers, assumptions, Budget(max_states=400))) == expected


@pytest.mark.usefixtures("conversations")
@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("toy", ("violated", 52, 98, ["deaf leader", "starvation"])),
        ("prevote", ("violated", 17, 36, ["deaf leader", "starvation"])),
        ("core disk=async", ("violated", 48, 94, ["deaf leader", "starvation"])),
        ("core check_quorum=true sticky=true", ("violated", 74, 145, ["starvation"])),
        ("vacuous lacks-propose", ("inconclusive", 0, 0, [])),
    ],
)
def test_an_adapter(words, expected):
    assumptions = Assumptions(**TWO, dead="2>1", terms_before=1, terms_after=1)
    with Learner(setup_of(words, TimedCore(2, ()).node.bounds).adapter, 1) as learner:
        result = check_liveness(TimedAdapter(learner), assumptions, Budget(max_states=150))
    assert outcome(result) == expected
