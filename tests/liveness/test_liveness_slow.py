"""The large cases of `tests.liveness.test_liveness`."""

from dataclasses import replace

import pytest

from model_check.liveness.assumptions import Assumptions
from model_check.liveness.dead_ends import find_dead_ends
from model_check.liveness.mutants import LIVENESS_BUGS
from model_check.liveness.step_bugs import STEP_BUGS, run_step_bug
from model_check.liveness.table import FEATURE_SETS
from model_check.liveness.topology import directed_topologies
from model_check.raft.bounds import Effective
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from tests.liveness import test_liveness as small
from tests.liveness.test_liveness import OF_FEATURES, QUICK, TWO, checked

pytestmark = pytest.mark.slow("liveness")


@pytest.mark.parametrize("variant", ["single", "joint", "single,on-apply", "joint,on-apply"])
def test_a_server_is_replaced_in_spite_of_a_dead_link(variant: str) -> None:
    assumed = Assumptions(servers=4, dead="1-2", members="1+2+3,1+2+3+L4,1+2+3+4,2+3+4")
    result = checked(f"all,{variant}", assumed)
    assert (result.verdict, result.changes) == ("live", 3)


@pytest.mark.parametrize("name", [each for each in OF_FEATURES if ALL_MUTANTS[each].breaks])
def test_a_mutant_breaks_its_rule_within_its_bounds(name: str) -> None:
    mutant = ALL_MUTANTS[name]
    others = frozenset(each.id for each in mutant.bounds.checker.rules if each.id != mutant.breaks)
    setup = Setup(bounds=mutant.bounds, mutant=name, rules=True, ignored=others)
    violation = check(setup, means=Means(engine="reference")).exploration.violation
    assert violation is not None
    assert violation.property == mutant.breaks


@pytest.mark.parametrize(("effective", "verdict"), [("append", "holds"), ("apply", "violated")])
def test_a_leader_that_leaves_is_a_dead_end_only_on_apply(
    effective: Effective, verdict: str
) -> None:
    bounds = replace(TWO, max_log=3, restarts=False, membership="single", configurations=("2",))
    setup = Setup(bounds=replace(bounds, effective=effective), network="fifo", max_in_flight=1)
    assert find_dead_ends(setup).verdict == verdict


@pytest.mark.parametrize(
    "features",
    [
        "transfer",
        "sticky,check-quorum,transfer",
        "all,transfer",
        "transfer,joint",
        "transfer,snapshots,read-index,pipelining",
    ],
)
def test_every_step_with_true_terms_is_an_edge_of_the_quotient(features: str) -> None:
    small.assert_steps_are_edges(features, directed_topologies(3), steps=80)


@pytest.mark.parametrize(
    ("assumed", "live"),
    [
        (Assumptions(), [4, 6, 6, 9]),
        (Assumptions(order="any"), [4, 6, 6, 9]),
        (Assumptions(servers=4), [5, 7, 7, 19]),
        (Assumptions(servers=4, order="any"), [5, 7, 7, 19]),
        (Assumptions(servers=5), [5, 25, 15, 40]),
        (Assumptions(servers=5, max_log=0), [6, 25, 15, 40]),
    ],
)
def test_only_all_features_are_live_in_all_topologies(
    assumed: Assumptions, live: list[int]
) -> None:
    assert small.live_in(assumed, FEATURE_SETS) == (live, live[-1])


@pytest.mark.parametrize("name", [each for each in LIVENESS_BUGS if each not in QUICK])
def test_a_mutant_fails_as_expected(name: str) -> None:
    small.test_a_mutant_fails_as_expected(name)


@pytest.mark.parametrize("name", STEP_BUGS)
def test_a_mutant_without_a_cycle_is_killed_by_a_step(name: str) -> None:
    run = run_step_bug(STEP_BUGS[name])
    assert (run.verdict, run.broken) == ("killed", run.bug.breaks)


def test_a_mutant_has_a_dead_end_with_two_entries_and_the_core_has_none() -> None:
    small.test_a_mutant_has_a_dead_end_and_the_core_has_none("commit-scan-stops-at-old-term", TWO)
