"""The large cases of `tests.stepped.test_adapter_membership`."""

from contextlib import closing

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.mutants import MUTANTS
from model_check.stepped.play.player import Player
from model_check.stepped.play.selection import RunSelection, exposing_runs
from model_check.stepped.protocol.core import COMMAND
from tests.stepped import test_adapter_membership as small
from tests.stepped.test_adapter_membership import CHANGING, JOINT, ON_APPLY, SINGLE, setup_of
from tests.support.peers import OF_MEMBERSHIP, diagnoses, options_in, play

pytestmark = pytest.mark.slow("oracle")


@pytest.mark.parametrize(
    "options",
    [
        "membership=single snapshots disk=async",
        "membership=joint auto_leave noop reads=lease transfer pre_vote check_quorum",
        "membership=both effective=apply snapshots reads=index max_entries=3",
    ],
)
def test_the_core_conforms_in_played_runs(options: str) -> None:
    result = play(COMMAND, "mutants", "membership", walks=20, options=options_in(options))
    assert (result.verdict, result.unjudged) == ("conforms", {})
    assert result.vacuous.keys().isdisjoint(OF_MEMBERSHIP)


@pytest.mark.parametrize("style", ["joiners-know-nobody", "reports-little"])
def test_a_legal_variation_is_not_accused(style: str) -> None:
    options = options_in(f"style={style} {JOINT} auto_leave snapshots noop")
    result = play(CHANGING, "membership", walks=25, options=options, voters=2)
    assert (diagnoses(result), "second_configuration" in result.progress.reached) == (set(), True)


def test_random_runs_change_the_members_if_that_is_declared() -> None:
    result = play(CHANGING, "partitions", walks=5, servers=4, voters=3)
    assert (result.verdict, result.progress.runs["membership"]) == ("conforms", 5)
    idle = play(CHANGING, "elections", walks=5)
    assert idle.vacuous.keys() >= {"MEMBERS-ONE", "MEMBERS-ADJACENT"}


@pytest.mark.parametrize(
    "bug",
    [
        each.id
        for each in MUTANTS.values()
        if each.kind == "bug" and each.bounds.membership != "none"
    ],
)
def test_a_known_bug_is_found_behind_the_adapter(bug: str) -> None:
    bounds = MUTANTS[bug].bounds
    setup = setup_of(COMMAND, f"mutant={bug}", Bounds(servers=bounds.servers, voters=bounds.voters))
    plan = RunSelection(kinds=("mutants",), features=bounds.features, voters=bounds.voters)
    with closing(Player(setup)) as player:
        breach = player.play(exposing_runs(plan, bounds.servers)[bug]).breach
    # Wrong members are reported before a quorum is counted by them.
    assert breach is not None
    assert breach.rule.id in (MUTANTS[bug].breaks, "MEMBERS-LATEST", "MEMBERS-APPLIED")


def test_a_broken_rule_is_followed_to_a_violated_property() -> None:
    result = play(COMMAND, "membership", walks=20, options=options_in("mutant=two-changes-at-once"))
    assert diagnoses(result) == {"MEMBERS-ONE"}
    assert [each.is_broken_rule for each in result.findings] == [False, True]


@pytest.mark.parametrize(
    ("mistake", "complaint"),
    [
        ("never-changes", "no log got an entry with other members"),
        ("not-sent", "no entry in an AppendEntries had members"),
        ("not-applied", "no entry in applied had members"),
    ],
)
def test_the_self_test_names_a_mistake(mistake, complaint):
    small.test_the_self_test_names_a_mistake(mistake, complaint)


@pytest.mark.parametrize(
    ("features", "bounds"),
    [
        (SINGLE, Bounds(servers=2, voters=1, max_log=3, learners=True)),
        (f"{JOINT} auto_leave", Bounds(servers=2, max_term=2)),
        (f"{JOINT} {ON_APPLY}", Bounds(servers=2, max_log=2, restarts=True)),
    ],
)
def test_the_counts_are_those_of_the_core(features, bounds, tmp_path):
    small.test_the_counts_are_those_of_the_core(features, bounds, tmp_path)
