"""An adapter that declares its fingerprints as partial is never blamed for what they omit."""

import sys

import pytest

from model_check.cli.main import run
from model_check.stepped.confirming.step import without_fingerprint
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.self_test.checks import self_test
from raft_ref import ElectionTimeout, Restart
from tests.support.paths import SUPPORT

COMMAND = sys.executable, str(SUPPORT / "careless_adapter.py")
OPTIONS = ("mistake", "omits-match"), ("declares", "partial_fingerprints")
ADAPTER = Adapter(command=COMMAND, servers=3, options=OPTIONS, step_timeout=30)


@pytest.fixture(scope="module")
def tested():
    return self_test(ADAPTER)


def test_the_self_test_passes_and_claims_nothing_about_fingerprints(tested):
    assert (tested.verdict, tested.passed[-1]) == ("passed", "isolation")


def test_learnt_steps_are_those_of_their_own_history(tested):
    with Learner(ADAPTER, workers=1) as learner:
        for recorded in tested.steps:
            state = learner.table.initial[recorded.node - 1]
            for event in recorded.history:
                state = (step := learner.step((recorded.node, state, event))).state
            assert without_fingerprint(step) == without_fingerprint(recorded.result)


def test_a_learner_returns_to_an_earlier_state():
    with Learner(ADAPTER, workers=1) as learner:
        candidate = learner.step((1, learner.table.initial[0], ElectionTimeout())).state
        steps = [learner.step((1, candidate, event)) for event in (ElectionTimeout(), Restart())]
    assert [step.state.current_term for step in steps] == [2, 1]


def test_an_exploration_is_inconclusive(capsys):
    options = (f"--option={name}={value}" for name, value in OPTIONS)
    assert run(["conform", "explore", *options, "--", *COMMAND]) == 4
    assert "partial fingerprints" in capsys.readouterr().out
