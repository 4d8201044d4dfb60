"""The graphs of the timing network, and the lassos that are found in them."""

from __future__ import annotations

import pytest

from model_check.kernel.explore import Budget
from model_check.liveness import lasso
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.search import check_liveness
from model_check.liveness.servers import TimedCore
from model_check.stepped.describe import describe_action
from model_check.stepped.exploring.learner import Learner
from tests.known_answers.answers import digest
from tests.support.conversations import setup_of

pytestmark = pytest.mark.expensive


@pytest.fixture(autouse=True)
def _few_laps(monkeypatch):
    monkeypatch.setattr(lasso, "LAPS", 3)


def lines_of(result):
    yield f"{result.verdict}, stopped by {result.stopped_by}"
    yield f"{result.states} states, {result.transitions} transitions, {result.changes} changes"
    for failure in result.failures:
        found = failure.lasso
        yield (
            f"{failure.kind}, {failure.fairness}, permanent: {failure.is_permanent}; "
            f"stem {len(found.stem)}, cycle {len(found.cycle)}, terms {found.terms}, "
            f"committing {[each.committing for each in found.cycle]}, "
            f"actions {digest(describe_action(each.action) for each in found.run.moments)}"
        )


TWO = {"servers": 2, "max_log": 0}
CASES = {
    "chain": ((), {"dead": "1-3", "max_log": 0}),
    "deaf": ((), {"dead": "2>1,3>1", "max_log": 0}),
    "deaf, with timers": (("check_quorum", "sticky"), {"dead": "2>1,3>1", "max_log": 0}),
    "strong fairness": ((), TWO | {"dead": "2>1", "fairness": "strong"}),
    "a log": ((), {"servers": 2, "dead_before": "1>2"}),
    "a flaky link": ((), TWO | {"flaky": "1>2"}),
    "losses in any order": (("pre_vote",), TWO | {"max_losses": 2, "order": "any"}),
    "bounded terms": (("noop",), TWO | {"terms_before": 1, "terms_after": 1, "dead": "2>1"}),
    "transfers": (("transfer",), TWO | {"max_transfers": 1, "max_losses": 1}),
    "a wanted leader": (("transfer",), TWO | {"transfer_to": 2}),
    "a learner": (("single_server_changes",), {"servers": 2, "members": "1,1+L2,1+2"}),
    "a joint change": (("joint_consensus",), TWO | {"members": "1,2", "max_losses": 1}),
    "auto-leave": (("joint_consensus", "auto_leave"), {"servers": 2, "members": "1,2"}),
    "a change without a link": (
        ("single_server_changes",),
        TWO | {"members": "1,1+2", "dead": "2"},
    ),
}


@pytest.mark.parametrize("name", CASES)
def test_the_core(name, known):
    features, assumed = CASES[name]
    assumptions = Assumptions(**assumed)
    servers = TimedCore(assumptions.servers, features)
    known(*lines_of(check_liveness(servers, assumptions, Budget(max_states=400))))


@pytest.mark.parametrize(
    "words",
    [
        "toy",
        "prevote",
        "core disk=async",
        "core check_quorum=true sticky=true",
        "vacuous lacks-propose",
    ],
)
def test_an_adapter(words, known, conversations):
    assumptions = Assumptions(**TWO, dead="2>1", terms_before=1, terms_after=1)
    with Learner(setup_of(words, TimedCore(2, ()).node.bounds).adapter, 1) as learner:
        result = check_liveness(TimedAdapter(learner), assumptions, Budget(max_states=150))
    known(*lines_of(result), *(digest(each.requests) for each in conversations))
