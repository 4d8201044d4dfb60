"""The comparison of two builds of a library with threads, on simulated rates of findings."""

import re
from dataclasses import replace
from itertools import product
from math import prod
from random import Random

import pytest

from model_check.findings.signature import Signature
from model_check.world.against import (
    MARGIN,
    MOST_PAIRS,
    FrequencyComparison,
    PairedTest,
    ThreadedBase,
)
from model_check.world.functions import unshared_functions
from model_check.world.runs import varied
from model_check.world.sources import RunFinding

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


def scripted(shows, hits, known=()):
    """Return the unjudged comparison after 40 runs, of which the first ``hits`` have `PLAIN` twice,
    and the list of all further runs. Whether a build ``shows`` it then depends on the seed."""
    made = []

    def make_runs(runs):
        made.extend(runs)
        return [frozenset([PLAIN] * shows(*run)) for run in runs]

    base = ThreadedBase("main", "base", known)
    comparison = FrequencyComparison("changed", base, RACE.needs, make_runs)
    for seed in range(40):
        comparison.add(seed, [PLAIN, PLAIN] * (seed < hits))
    return comparison, made


@pytest.mark.parametrize(
    ("hits", "in_base", "old", "runs"),
    [
        pytest.param(0, [], {}, 0, id="nothing to compare"),
        pytest.param(15, [0], {"same run": 1, "similar run": 14}, 8, id="as sampled"),
        pytest.param(16, [0], {"same run": 1, "similar run": 15}, 8 + 2 * 32, id="above"),
        pytest.param(7, [1], {"same run": 1, "similar run": 6}, 8 + 1, id="own seed"),
        pytest.param(8, [1], {"same run": 1, "similar run": 7}, 8 + 1 + 2 * 16, id="frequent"),
        pytest.param(8, [], {"presumed": 8}, 8 + 2 + 2 * 16, id="never"),
    ],
)
def test_pairs_are_run_only_if_the_sample_of_the_base_explains_too_little(hits, in_base, old, runs):
    comparison, made = scripted(lambda _, seed: seed in in_base, hits, known=(PLAIN,))
    assert (comparison.has_new_kind(), comparison.old, made) == (False, {}, [])
    comparison.judge_all()
    assert ({why: count for (_, why), count in comparison.old.items()}, len(made)) == (old, runs)


@pytest.mark.parametrize(
    ("shows", "why", "runs"),
    [
        (lambda build, _: build == "changed", "12 of 12 further runs, and in 0 of 12", 1 + 2 * 12),
        (lambda _, seed: seed != 0, "", 1 + 2 * 2),
    ],
)
def test_an_unknown_kind_is_judged_early_and_once(shows, why, runs):
    comparison, made = scripted(shows, hits=1)
    assert [comparison.has_new_kind(), comparison.has_new_kind()] == [bool(why), False]
    assert (why in comparison.why_new(PLAIN), len(made)) == (True, runs)


def test_one_run_of_the_base_does_not_excuse_what_the_pairs_show_far_more_often():
    comparison, _ = scripted(
        lambda build, seed: build == "changed" or seed == varied(seed=0, variation=9), hits=1
    )
    comparison.judge_all()
    assert "over 3 times as often" in comparison.why_new(PLAIN)


def test_a_new_kind_is_tested_again_if_the_base_shows_it_later():
    other = Signature("TERM-ADOPT")

    def make_runs(runs):
        for build, seed in runs:
            yield frozenset([PLAIN, other] * (build == "changed" or seed == 2))

    comparison = FrequencyComparison("changed", ThreadedBase("main", "base"), RACE.needs, make_runs)
    for seed, found in enumerate([[], [PLAIN], [other]]):
        comparison.add(seed, found)
    comparison.judge_all()
    assert "over 3 times as often" in comparison.why_new(PLAIN)


def test_the_lead_is_what_the_margin_does_not_allow():
    test, leads = PairedTest(2), []
    for in_base in (True, False, False, False):
        test.add(in_changed=True, in_base=in_base)
        leads.append(test.lead)
    assert leads == [0, 0, 1, 2]


@pytest.mark.parametrize("known", [(), (PLAIN,)])
@pytest.mark.parametrize("are_other_seeds_judged", [False, True])
def test_an_unjudged_run_of_the_base_is_no_pass(known, are_other_seeds_judged):
    def make_runs(runs):
        for build, seed in runs:
            of_base = frozenset() if seed and are_other_seeds_judged else None
            yield frozenset([PLAIN]) if build == "changed" else of_base

    base = ThreadedBase("main", "base", known)
    comparison = FrequencyComparison("changed", base, RACE.needs, make_runs)
    comparison.add(0, [PLAIN])
    comparison.judge_all()
    reason = "seed 0 violates VOTE-ONCE, and its run with main cannot be judged"
    assert comparison.undecided == ([] if are_other_seeds_judged else [reason])
    assert (bool(comparison.why_new(PLAIN)), comparison.old) == (are_other_seeds_judged, {})


@pytest.mark.parametrize("prefix", ["shutdown-ends/", "panic: no log in "])
@pytest.mark.parametrize(
    ("functions", "stacks", "is_new"),
    [
        pytest.param("push loop other", ["push loop"], False, id="renamed"),
        pytest.param("push send loop other", ["push send loop"], False, id="extracted"),
        pytest.param("loop other", ["loop"], False, id="inlined"),
        pytest.param("send loop other", ["other loop"], True, id="another function"),
        pytest.param("push send loop other", ["push loop"], True, id="a new function"),
        pytest.param("push loop other", ["push loop", "push other"], True, id="another caller"),
    ],
)
def test_a_finding_is_compared_by_a_function_of_both_builds(
    prefix, functions, stacks, is_new, tmp_path
):
    def finding(stack):
        names = tuple(stack.split())
        signature = Signature("Progress", prefix + names[0])
        return RunFinding(
            signature=signature, judge="harness", line=1, summary="", evidence=None, stack=names
        )

    changed, base = tmp_path / "changed", tmp_path / "base"
    for path, names in (changed, functions), (base, "send loop other"):
        path.write_text("".join(f"a/raft.(*Raft).{name}\0net.push\0" for name in names.split()))
    unshared = unshared_functions("a/raft", changed, base)
    found = {changed: [*map(finding, stacks)], base: [finding("send loop")]}

    def make_runs(runs):
        return [{it.signature_without(unshared) for it in found[build]} for build, _ in runs]

    comparison = FrequencyComparison(
        changed, ThreadedBase("main", base, (), unshared), frozenset(), make_runs
    )
    comparison.add(0, map(comparison.shared_signature, found[changed]))
    comparison.judge_all()
    assert bool(comparison.why_new(found[changed][0].signature)) == is_new


@pytest.mark.parametrize(("tolerates_some", "runs"), [(False, 2 * 2), (True, 2 * MOST_PAIRS)])
def test_a_rare_kind_gets_few_pairs_once_the_verdict_is_plain(tolerates_some, runs):
    rare, made, shown = Signature("TERM-ADOPT"), [], []

    def make_runs(runs):
        made.extend(runs)
        return [frozenset([PLAIN] * (build == "changed")) for build, _ in runs]

    base = ThreadedBase("main", "base")
    comparison = FrequencyComparison(
        "changed", base, RACE.needs, make_runs, shown.append, tolerates_some=tolerates_some
    )
    for seed, found in enumerate([rare, PLAIN, PLAIN]):
        comparison.add(seed, [found])
    assert comparison.has_new_kind()
    assert "too rare for a test" in comparison.why_new(rare)
    assert len(made) == 3 + 2 * 12 + runs
    assert "comparing VOTE-ONCE with main: 10 of at most 300 pairs of runs" in shown


@pytest.mark.parametrize(
    ("known", "base_from", "words", "old"),
    [
        ((), None, "not yet compared with main, so it may be old; so far, .* 0 of 2 with main", {}),
        ((PLAIN,), None, "", {(PLAIN, "presumed"): 8}),
        ((), 1, "", {(PLAIN, "same run"): 1, (PLAIN, "similar run"): 7}),
    ],
)
def test_an_interrupt_leaves_no_kind_unnamed(known, base_from, words, old):
    def shows(build, seed):
        if seed == varied(seed=2, variation=3):
            raise KeyboardInterrupt
        return build == "base" and seed == base_from

    comparison, _ = scripted(shows, hits=8, known=known)
    with pytest.raises(KeyboardInterrupt):
        comparison.judge_all()
    comparison.end()
    assert re.fullmatch(words, comparison.why_undecided(PLAIN))
    assert (comparison.why_new(PLAIN), comparison.old, comparison.undecided) == ("", old, [])
