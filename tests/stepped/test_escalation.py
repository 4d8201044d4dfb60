"""Escalation: from a broken rule to a run that also violates a property."""

from types import SimpleNamespace as Fake

import pytest

from model_check.kernel.means import Means
from model_check.raft.bounds import Bounds
from model_check.stepped.confirming.fallbacks import with_fallbacks
from model_check.stepped.exploring import escalation as module
from model_check.stepped.exploring import exploration
from model_check.stepped.exploring.escalation import escalation
from model_check.stepped.play import campaign
from model_check.stepped.play.selection import RunSelection
from model_check.support.deadline import Deadline
from spec.monitor.fallbacks import FALLBACKS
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
    monkeypatch.setattr("model_check.stepped.exploring.escalation.STEPS", 100)
    setup = setup_of("toy bug=votes-twice")
    run = played(VOTES_TWICE, setup.adapter.command).replay.run
    finding = escalation(RULES_BY_ID[rule], run, setup, Deadline())
    assert (finding and finding.labels) == labels


@pytest.mark.parametrize(
    ("first_broken", "kept"),
    [("VOTE-ONCE", "short"), ("PREVOTE-QUORUM", "short"), ("VOTE-SELF", "long"), (None, "long")],
)
def test_a_shortened_run_with_another_cause_is_dropped(first_broken, kept, monkeypatch):
    breach = first_broken and Fake(rule=RULES_BY_ID[first_broken])
    monkeypatch.setattr(module, "_typical", lambda *_: "long")
    monkeypatch.setattr(module, "shortened", lambda *_: "short")
    monkeypatch.setattr(module, "confirmed", lambda _, run: Fake(run=run, breach=breach))
    setup = setup_of("toy bug=votes-twice")
    run = played(VOTES_TWICE, setup.adapter.command).replay.run
    assert escalation(RULES_BY_ID["VOTE-ONCE"], run, setup, Deadline()).run == kept


@pytest.mark.parametrize(
    ("typical", "chosen", "passed"), [("", "a", ""), ("b", "b", "a"), ("c", "a", "ab")]
)
def test_the_search_goes_on_briefly_for_the_typical_harm(typical, chosen, passed):
    runs, limits = [Fake(violated=name, label=name) for name in "ab"], []
    search = Fake(violating_runs=lambda _: runs, unwanted=set(), end_within=limits.append)
    assert module._typical(search, {*typical}).violated == chosen
    assert (search.unwanted, limits) == ({*passed}, [module.FURTHER_STEPS] * len(passed))


def _play(setup):
    return campaign.run_campaign(setup, RunSelection(kinds=("random",), walks=3, workers=1))


def _explore(setup):
    return exploration.conform(setup, means=Means(engine="reference", workers=1))


@pytest.mark.expensive
@pytest.mark.parametrize(("searches", "check"), [(campaign, _play), (exploration, _explore)])
@pytest.mark.parametrize("fallbacks", [FALLBACKS, ()], ids=["allowed", "forbidden"])
def test_only_a_forbidden_deviation_is_escalated(searches, check, fallbacks, monkeypatch):
    escalated = []
    monkeypatch.setattr(searches, "escalation", lambda rule, *_: escalated.append(rule.id))
    bounds = Bounds(max_log=0, max_election_timeouts=2, only_timeout=(1, 2))
    setup = setup_of("core mutant=candidate-clears-its-vote", bounds, properties=("LogMatching",))
    result = with_fallbacks(check, setup, fallbacks, lambda result: result)
    broken = [finding.label for finding in result.findings]
    assert broken == escalated == ([] if fallbacks else ["VOTE-ONCE"])
