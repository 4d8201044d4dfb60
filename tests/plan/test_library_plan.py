"""The plan for a shipped library, and the order of a check that stops at its first finding."""

from unittest.mock import Mock

import pytest

from model_check.plan.execution import run_plan
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import likeliest_first, plan_of, with_scenes, with_servers
from model_check.plan.results import SearchFinding
from model_check.plan.runs import DISKS
from model_check.plan.search import ExhaustiveSearch, GuidedRuns, SimulatedRuns
from model_check.plan.shares import trimmed
from model_check.support.deadline import Deadline
from tests.support.plans import Prepared


def usual(depth, *, simulates=True):
    return plan_of("adapter", depth, ALL_FEATURES, simulates=simulates)


def test_quick_keeps_every_search_and_claims_no_detection_for_the_shortened():
    for whole, search in zip(usual("quick"), trimmed(usual("quick"), "quick", 0.25), strict=True):
        assert (search.seed_from(1), search.bounds.servers) == (
            whole.seed_from(1),
            whole.bounds.servers,
        )
        assert type(search) is type(whole)
        if isinstance(search, SimulatedRuns):
            assert 1 / 8 <= search.simulation_seconds / whole.simulation_seconds <= 1 / 4
        elif isinstance(search, GuidedRuns):
            assert search.is_resized
        else:
            assert search == whole


def test_greater_depths_lose_only_explorations_that_cannot_finish():
    assert trimmed(usual("standard"), "standard", 0.25) == usual("standard")
    deep = trimmed(usual("deep"), "deep", 0.25)
    dropped = [search for search in usual("deep") if search not in deep]
    assert dropped
    assert all(
        isinstance(it, ExhaustiveSearch) and it.depth == "deep" and it.bounds.servers > 1
        for it in dropped
    )


def test_stopping_early_moves_one_simulation_to_the_front():
    first, *others = likeliest_first(usual("standard"))
    assert (first.bounds.servers, first.simulation_seconds > 0) == (3, True)
    assert others == [search for search in usual("standard") if search != first]
    for plan in usual("quick", simulates=False), with_servers(usual("quick"), 2), ():
        assert likeliest_first(plan) == plan


@pytest.mark.parametrize("is_old", [False, True])
def test_only_a_new_finding_shortens_the_simulation(is_old):
    subject = Prepared({"findings": (SearchFinding(("REJOIN",), 4, "", is_old=is_old),)})
    subject.minor_promises, subject.search = {"MinorPromise: x"}, Mock(wraps=subject.search)
    searches = likeliest_first(usual("quick"))[:2]
    first, *later = run_plan(subject, searches, Deadline(), stop_at_first=True).results
    assert (first.search == searches[0], bool(later), not first.findings) == (is_old,) * 3
    assert ("MinorPromise: x" in subject.search.call_args_list[1].args[1]) != is_old


def test_quick_simulates_five_voters():
    simulated = (
        it for it in trimmed(usual("quick"), "quick", 0.25) if isinstance(it, SimulatedRuns)
    )
    assert 5 in {len(search.bounds.initial_voters) for search in simulated}


def test_a_library_takes_its_share_of_the_steps_that_aim_at_the_disk():
    (whole,) = with_scenes((), DISKS, "quick", None)
    (search,) = trimmed((whole,), "quick", 0.25)
    assert search.steps == whole.steps / 4
