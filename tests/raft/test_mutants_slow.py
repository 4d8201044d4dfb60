"""The large cases of `tests.raft.test_mutants`."""

from dataclasses import replace
from functools import partial

import pytest

from model_check.kernel.explore import Beam, Budget
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.fallbacks import check_with_fallbacks
from model_check.raft.mutant_run import WORKERS_OF_BEAM, run_mutant
from model_check.raft.mutants import MUTANTS
from spec.monitor.fallbacks import FALLBACKS
from spec.properties import PROPERTY_NAMES
from tests.raft.test_mutants import assert_expected_verdict
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("mutants")


OF_FEATURES = [name for name, each in MUTANTS.items() if each.bounds.needed_features]
MILESTONES = {
    "own-pre-vote-waits-for-disk": {"pre_vote_won"},
    "candidate-retries-without-pre-vote": {"split_vote"},
    "removed-server-shuts-down": {"leader_removed"},
}
"""The milestone that shows that a search has exercised the variant, unless the default fits."""
WIDER = {"snapshot-acknowledged-before-write": MUTANTS["replies-bypass-snapshot-write"].bounds}
"""The bounds of this variant have two servers, so no follower lags enough to get a snapshot."""


@pytest.mark.parametrize("name", MUTANTS)
def test_the_checker_gives_the_expected_verdict(name: str) -> None:
    assert_expected_verdict(MUTANTS[name])


@pytest.mark.parametrize("name", [name for name, each in MUTANTS.items() if each.beam])
def test_a_beam_finds_its_mutant_with_another_seed(name):
    """Any change to the numbering of states acts as a new seed, so the seed must not matter."""
    mutant = MUTANTS[name]
    assert_expected_verdict(replace(mutant, beam=replace(mutant.beam, seed=mutant.beam.seed + 1)))


ALONE = {
    "ElectionSafety": "quorum-is-half",
    "LeaderAppendOnly": "leader-truncates-on-rejection",
    "LogMatching": "entry-with-term-of-last",
    "LeaderCompleteness": "vote-without-log-check",
    "StateMachineSafety": "entries-stored-with-own-term",
    "MonotonicTerm": "term-persisted-with-vote-only",
    "VoteOncePerTerm": "candidate-clears-its-vote",
    "CommitStability": "follower-commit-falls",
    "StateMachineOrder": "newest-entry-applied-first",
    "ClientRedirection": "vote-named-as-leader",
    "SnapshotsAreCommitted": "snapshot-sent-with-last-index",
    "LogTermOrder": "snapshot-keeps-conflicting-suffix",
    "LinearizableReads": "follower-answers-read",
}
"""For each property, a mutant that only this property detects within the mutant's bounds."""


@pytest.mark.parametrize("name", [it for it in PROPERTY_NAMES if it != "ClientAnswers"])
def test_without_this_property_a_mutant_survives(name: str) -> None:
    """So every property is needed. That of runs has its bugs in tests/simulator/test_answers.py."""
    assert run_mutant(MUTANTS[ALONE[name]]).killed_by == name
    found = run_mutant(MUTANTS[ALONE[name]], without=name)
    assert found.result.exploration.verdict == "holds"


TOO_LARGE = "snapshot-acknowledges-old-log"
"""Within its bounds, the core has more states than a quarter of an hour suffices for."""
WITHIN = {(each.bounds, each.beam): name for name, each in MUTANTS.items() if name != TOO_LARGE}
MOST_STATES = sized(6_000_000, full=None)
"""The limit on a search of the core, which the part `proofs` shows to be safe without bounds.
It lets the search find the bug of Figure 8, which shows after 5.6 million stored states."""


def test_where_the_bounds_are_too_large_the_core_holds_as_deep_as_the_mutant_fails() -> None:
    bounds, means = MUTANTS[TOO_LARGE].bounds, Means(eager=True)
    broken = check(Setup(bounds=bounds, mutant=TOO_LARGE), means=means).exploration
    assert broken.verdict == "violated"
    found = check(Setup(bounds=bounds), Budget(max_states=4 * broken.states), means).exploration
    assert found.violation is None
    assert found.depth > broken.depth


@pytest.mark.parametrize(("bounds", "beam"), WITHIN, ids=list(WITHIN.values()))
def test_the_core_itself_holds_within_the_bounds_of_every_mutant(
    bounds: Bounds, beam: Beam | None
) -> None:
    """If a beam search finds the mutant, the same search finds nothing on the core."""
    means, most_states = Means(eager=True, forget=True), MOST_STATES
    if beam is not None:  # a limit could end the beam above the depth of the bug
        means, most_states = Means(eager=True, beam=beam, workers=WORKERS_OF_BEAM), None
    found = check(Setup(bounds=bounds), Budget(max_states=most_states), means).exploration
    is_cut = most_states is not None and found.orbits >= most_states
    assert found.verdict == ("inconclusive" if is_cut or beam is not None else "holds")


@pytest.mark.parametrize("name", [name for name in OF_FEATURES if MUTANTS[name].kind != "bug"])
def test_a_legal_variant_of_a_feature_breaks_no_rule(name: str) -> None:
    """None but as a built-in deviation allows."""
    setup = Setup(bounds=WIDER.get(name, MUTANTS[name].bounds), mutant=name, rules=True)
    checked = partial(check, means=Means(eager=True))
    found = check_with_fallbacks(checked, setup, FALLBACKS).exploration
    assert found.verdict == "holds", found.violation
    expected = MILESTONES.get(name, {"snapshot_installed", "read", "second_configuration"})
    assert found.reached.keys() & expected
