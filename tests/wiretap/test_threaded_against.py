"""The comparison of two builds of a library with threads, on simulated rates of findings."""

from dataclasses import replace
from itertools import product
from math import prod
from random import Random

import pytest

from model_check.findings.signature import Signature
from model_check.wiretap.threaded.against import (
    MARGIN,
    FrequencyComparison,
    PairedTest,
    ThreadedBase,
)

PLAIN = Signature("VOTE-ONCE", "key")
RACE = replace(PLAIN, needs=frozenset({"race"}))
RUNS = 500


def compared(changed, base, known=(), salt=0):
    """Return the comparison of builds with these rates, and the number of its extra runs."""
    rates, chance, made = {"changed": changed, "base": base}, Random(salt), []  # noqa: S311

    def make_runs(runs):
        made.extend(runs)
        for build, _ in runs:
            yield frozenset(found for found, rate in rates[build].items() if chance.random() < rate)

    comparison = FrequencyComparison(
        "changed", ThreadedBase("main", "base", known), RACE.needs, make_runs
    )
    for seed in range(RUNS):
        comparison.add(seed, *make_runs([("changed", seed)]))
    comparison.judge_all()
    return comparison, len(made) - RUNS


@pytest.mark.parametrize("rate", [0.002, 0.02, 0.4])
def test_a_known_race_that_doubles_stays_old_and_cheap(rate):
    results = [compared({RACE: 2 * rate}, {RACE: rate}, (RACE,), salt) for salt in range(10)]
    assert not any(comparison.why_new(RACE) for comparison, _ in results)
    assert sum(extra for _, extra in results) < len(results) * RUNS / 2


def test_an_unknown_finding_of_the_base_is_old():
    comparison, _ = compared({PLAIN: 0.02}, {PLAIN: 0.02})
    assert not comparison.why_new(PLAIN)
    assert comparison.old[PLAIN, "similar run"]


@pytest.mark.parametrize(
    ("rate", "base", "known", "evidence"),
    [
        (0.2, {}, (), "p < 0.001"),
        (0.2, {RACE: 0.5}, (RACE,), "p < 0.001"),
        (0.2, {}, (PLAIN,), "p < 0.001"),
        (0.6, {PLAIN: 0.03}, (PLAIN,), "over 3 times as often"),
        (0.01, {}, (), "too rare for a test"),
    ],
)
def test_a_new_or_much_more_frequent_finding_is_new(rate, base, known, evidence):
    comparison, _ = compared({PLAIN: rate}, base, known)
    assert evidence in comparison.why_new(PLAIN)
    assert not comparison.old


@pytest.mark.parametrize("margin", [1, MARGIN])
def test_the_evidence_does_not_grow_on_average_at_the_margin(margin):
    mean = 0
    for in_changed, in_base in product((True, False), repeat=2):
        (test := PairedTest(margin)).add(in_changed=in_changed, in_base=in_base)
        outcomes = (in_changed, 0.2 * margin), (in_base, 0.2)
        mean += test.evidence * prod(rate if is_hit else 1 - rate for is_hit, rate in outcomes)
    assert mean == pytest.approx(1)
