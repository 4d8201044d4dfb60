"""Which violations the search for consequences keeps, and which of them settle a cause."""

from contextlib import nullcontext
from types import SimpleNamespace as Fake

import pytest

from model_check.plan.consequences import _ConsequenceAnalysis
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.goals import GoalDriver, RunEnded
from model_check.simulator.run import RunMove
from raft_ref import HeartbeatTimeout
from tests.support.given_runs import run_in

CONSEQUENCE, LOSS, OTHER = "ElectionSafety", "LeaderCompleteness", "COMMIT-QUORUM"


@pytest.mark.parametrize(
    ("name", "breaches", "options", "is_kept", "ends"),
    [
        (CONSEQUENCE, 1, {}, True, False),
        (CONSEQUENCE, 0, {}, False, False),
        (LOSS, 0, {}, True, True),
        (LOSS, 0, {"takes_any_damage": False}, False, True),
        (LOSS, 1, {"unwanted": {LOSS}}, False, False),
        (LOSS, 1, {"must_convince": {LOSS}}, True, True),
        (OTHER, 1, {}, False, True),
        ("Totality", 1, {}, True, True),
    ],
)
def test_only_damage_to_data_counts_before_the_bug_has_shown(
    name, breaches, options, is_kept, ends
):
    search = ConsequenceSearch(None, [], [], bug_rules=frozenset(), forbidden={OTHER}, seed="0")
    vars(search).update(options, _step_limit=1)
    run = run_in()
    run.checker.breaches, run.checker.violated = breaches, lambda *_: name
    with pytest.raises(RunEnded) if ends else nullcontext():
        search._take(GoalDriver(run, run.take), RunMove(1, HeartbeatTimeout()))
    assert [found.violated for found in search._found] == [name] * is_kept


@pytest.mark.parametrize("case", ["own", "shared", "known", "known harm", "allowed"])
def test_only_a_new_finding_of_the_searched_cause_alone_counts(case):
    added, causes = [], [Fake(blamed_on="a"), Fake(blamed_on="b" if case == "shared" else "a")]
    subject = Fake(
        confirmed=None,
        shortened_finding=lambda *_, is_hasty: "finding",
        with_signatures=lambda finding: finding,
        accepts=lambda _: case == "known",
        is_accepted_consequence=lambda *_: case == "known harm",
        would_clear=lambda _: case == "allowed",
    )
    groups = Fake(add=lambda finding: added.append(finding) or causes)
    analysis = Fake(_subject=subject, _groups=groups, _deadline=None, _is_brief=False)
    assert _ConsequenceAnalysis._add_finding(analysis, None, frozenset("a")) == (case == "own")
    assert bool(added) == (case in ("own", "shared"))
