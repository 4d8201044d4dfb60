"""A monitor skips the rules that a step does not concern. No such step may break them."""

from dataclasses import replace

import pytest

from raft_ref import Entry, HeartbeatTimeout
from spec.monitor.checker import RuleChecker, _is_plainly_single, atomic_steps
from spec.monitor.conditions import StepCondition
from spec.monitor.quantities import QUANTITIES
from spec.observation.aspects import ASPECTS, aspects_of
from spec.rule_forms import rule
from spec.rules import ALL_RULES, RULES_BY_ID
from tests.support.observed_steps import BREACHES, server, step
from tests.support.random_steps import random_steps
from tests.support.sizes import sized


def broken_unconcerned(steps):
    """The rules that a step breaks, although a monitor would not evaluate them on it."""
    return {
        each.id
        for seen in steps
        for aspects in [aspects_of([seen])]
        for each in ALL_RULES
        if not each.concerns & aspects and each.predicate(seen) is not None
    }


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=4)))
def test_no_random_step_breaks_a_rule_that_it_does_not_concern(seed):
    assert broken_unconcerned(random_steps(seed, 600)) == set()


def test_each_known_breach_concerns_its_rule():
    assert all(RULES_BY_ID[name].concerns & aspects_of([seen]) for name, seen in BREACHES)
    assert broken_unconcerned(seen for _, seen in BREACHES) == set()


def test_a_step_without_an_effect_concerns_hardly_any_rule():
    aspects = aspects_of([step(server(), HeartbeatTimeout(), server())])
    assert [each.id for each in ALL_RULES if each.concerns & aspects] == ["REMOVED-LEADER"]


def test_a_checker_skips_a_rule_unless_the_step_concerns_it():
    checker, vote_once = RuleChecker(), RULES_BY_ID["VOTE-ONCE"]
    assert checker.is_concerned(vote_once, vote_once.concerns)
    assert not checker.is_concerned(vote_once, ASPECTS - vote_once.concerns)


def test_a_rule_that_names_no_aspect_concerns_every_step():
    made = rule("log", cites="", observes="log", implemented_by=print)(lambda _: None)
    assert made.concerns == ASPECTS


def test_an_unknown_aspect_is_refused():
    with pytest.raises(ValueError, match="no step has the aspect 'logs'"):
        rule("log", cites="", observes="log", concerns="logs", implemented_by=print)


def test_a_step_that_keeps_the_log_does_not_change_it():
    assert not step(server(), HeartbeatTimeout(), server()).changes_log
    assert step(server(), HeartbeatTimeout(), server(log=(Entry(1, "a"),))).changes_log


def test_the_shortcuts_of_a_checker_lose_nothing():
    steps = [*random_steps(0, 400), *(seen for _, seen in BREACHES)]
    conditions = (StepCondition(name, "==", "true") for name in QUANTITIES)
    limited = [each for each in conditions if not each.may_apply(frozenset())]
    single = [*filter(_is_plainly_single, steps)]
    assert single
    assert all([*atomic_steps(each)] == [each] for each in single)
    assert all(each.after.members == replace(each.after).members for each in steps)
    applying = [(each, seen) for each in limited for seen in steps if each.pairs(seen)]
    assert applying
    assert all(each.may_apply(aspects_of([seen])) for each, seen in applying)
