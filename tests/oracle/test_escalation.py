"""Escalation: from a broken rule to a run that also violates a property."""

from __future__ import annotations

import pytest

from model_check.kernel.deadline import Deadline
from model_check.oracle.learn.escalation import escalation
from spec.rules import RULES_BY_ID
from tests.support.conversations import setup_of
from tests.support.schedules import played

VOTES_TWICE = "option bug=votes-twice\ntimeout 1\ntimeout 3\ndeliver 1 -> 2\ndeliver 3 -> 2"


@pytest.mark.parametrize(
    ("rule", "labels"),
    [
        ("VOTE-ONCE", ("ElectionSafety", "VOTE-ONCE")),
        pytest.param("VOTE-SELF", None, id="another-rule-does-the-harm"),
        pytest.param("PREVOTE-QUORUM", None, id="serves-liveness"),
    ],
)
def test_only_the_harm_of_the_given_rule_counts(rule, labels, monkeypatch):
    monkeypatch.setattr("model_check.oracle.learn.escalation.STEPS", 100)
    setup = setup_of("toy bug=votes-twice")
    run = played(VOTES_TWICE, setup.adapter.command).replay.run
    finding = escalation(RULES_BY_ID[rule], run, setup, Deadline())
    assert (finding and finding.labels) == labels
