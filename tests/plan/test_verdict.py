"""The verdict, the totals and the estimates that follow from given results of searches."""

from collections import Counter
from dataclasses import replace
from functools import partial
from types import SimpleNamespace as Fake

import pytest

from model_check.adequacy import OF_SEARCH, Adequacy, adequacy
from model_check.findings.consequence import Consequence
from model_check.findings.grouping import ViolationGroup
from model_check.plan import verdict
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import ExhaustiveSearch, GuidedRuns, SimulatedRuns
from model_check.plan.verdict import PlanResult, duration_text
from model_check.raft.bounds import Bounds
from model_check.raft.vacuity import NO_COMMIT, NO_LEADER
from model_check.simulator.guided.search import SearchCoverage
from model_check.simulator.healing.exemptions import FULL_LINK, NO_QUORUM
from model_check.simulator.healing.healed import Healed
from raft_ref import Compact, Restart

GUIDED = GuidedRuns("guided", "", Bounds(), steps=100)
SIMULATED = SimulatedRuns("simulated", "", Bounds(), steps=100, simulation_seconds=1)
EXPLORED = ExhaustiveSearch("explored", "", Bounds())
BASIC = {"election": 3, "contested_election": 4, "replication": 5, "commit": 6}
BASIC |= {"election_with_entries": 9}


@pytest.fixture(autouse=True)
def _ten_seconds_a_search(monkeypatch):
    monkeypatch.setattr(verdict, "estimated_seconds", lambda _, searches: 10 * len(searches))


def without(milestone):
    return {name: BASIC[name] for name in BASIC if name != milestone}


def searched(search=GUIDED, **fields):
    return SearchResult(**{"search": search, "reached": BASIC, "size": 100, "seconds": 20} | fields)


def plan(*results, left=(), events=(), features=(), shortfalls=(), **fields):
    subject = Fake(
        kind="core",
        events={*events},
        features_to_exercise=features,
        why_unsearchable=None,
        milestones=(),
        remedy_for=lambda _: None,
    )
    subject.shortfalls, subject.plan = lambda: shortfalls, lambda _: [GUIDED]
    subject.adequacy = partial(adequacy, OF_SEARCH)
    subject.scene_adequacy = subject.report_adequacy = lambda _: Adequacy()
    planned = *(result.search for result in results), *left
    return PlanResult(subject=subject, planned=planned, results=results, **fields)


def undecided(why):
    return searched(coverage=SearchCoverage(healed=Healed(undecided=Counter([why]))))


@pytest.mark.parametrize(
    ("result", "reason"),
    [
        (plan(searched(), SearchResult.skipped(EXPLORED, "no disk")), None),
        (plan(searched(), left=[GUIDED]), "not finished: 1 of the 2"),
        (plan(searched(), stopped_by="an interrupt", budget=5), "stopped by an interrupt"),
        (plan(searched(incomplete="a failure")), "a failure: 1 of the 1"),
        (plan(searched(inconclusive_reason="a suspicion")), "search guided: a suspicion"),
        (plan(searched(reached={})), NO_LEADER),
        (plan(searched(reached={"election": 3})), NO_COMMIT),
        (plan(searched(reached=without("contested_election"))), "no election was contested"),
        (plan(searched(reached=without("replication"))), "no entry was replicated"),
        (plan(searched(reached=without("election_with_entries"))), "no server with entries"),
        (plan(searched(), events=[Restart]), "no restart had any effect"),
        (plan(searched(coverage=SearchCoverage(effective={Restart})), events=[Restart]), None),
        (plan(searched(reached=BASIC | {"compaction": 7}), events=[Compact]), None),
        (plan(searched(), features=["async_disk"]), "the feature async_disk had no effect"),
        (plan(searched(reached=BASIC | {"outstanding_write": 1}), features=["async_disk"]), None),
        (plan(searched(), shortfalls=["a doubt"]), "a doubt"),
        (plan(undecided(FULL_LINK)), "a run stalled"),
        (plan(undecided(NO_QUORUM)), None),
    ],
)
def test_each_gap_alone_prevents_a_pass(result, reason):
    assert (result.outcome, result.is_tolerated) == ("inconclusive" if reason else "passed", False)
    assert (result.why_worse_may_be_missed or "").startswith(reason or "")
    assert "would fit" not in str(result.inconclusive_reason)


def test_findings_are_tolerated_only_if_none_is_bad_enough():
    mild = Consequence(rules=("VOTE-SELF",), violated=(), fail_on="safety", stopped_by="a limit")
    found = SearchFinding(("VOTE-ONCE",), 1, "run")
    consequence = replace(found, counterexample="other")
    tolerated = ViolationGroup(findings=(found,), consequence=mild)
    harmful = ViolationGroup(
        findings=(consequence,), consequence=replace(mild, violated=("LogMatching",))
    )
    unjudged = dict.fromkeys(("VOTE-ONCE", "VOTE-SELF", "ACK-TERM"), ())
    result = plan(searched(findings=(found,), unjudged=unjudged), causes=(tolerated,))
    assert (result.outcome, result.is_tolerated) == ("failed", True)
    assert (result.why_worse_may_be_missed, [*result.unjudged]) == ("a limit", ["ACK-TERM"])
    assert not replace(result, causes=(harmful, tolerated)).is_tolerated
    assert [*map(result.is_found_by_search, (found, consequence))] == [True, False]


def test_coverage_adds_up_and_a_milestone_has_its_shortest_run():
    first = searched(coverage=SearchCoverage(situations=Counter("a"), custom_events=Counter("b")))
    result = plan(first, searched(reached={"commit": 5}, incomplete="cut"), first)
    assert (result.situations, result.custom_events) == ({"a": 2}, {"b": 2})
    assert (result.reached["commit"], result.completed) == (5, (first, first))


@pytest.mark.parametrize(
    ("results", "left", "seconds"),
    [
        ([], [GUIDED], 10),
        ([searched(EXPLORED)], [SIMULATED], 20),
        ([searched(EXPLORED, incomplete="cut")], [], 10),
        ([searched(size=25, incomplete="cut")], [], 60),
        ([searched(SIMULATED, size=25, incomplete="cut")], [], 60),
        ([searched(SIMULATED, size=300, incomplete="cut")], [], 0),
        ([searched(), searched(SIMULATED, size=25, seconds=6)], [SIMULATED], 6),
        ([searched(seconds=it) for it in (10, 20, 30, 999)], [GUIDED], (10 + 20 + 30 + 60) / 4),
    ],
)
def test_the_time_left_follows_from_the_usual_pace_of_similar_searches(results, left, seconds):
    assert plan(*results, left=left, workers=2).seconds_left == pytest.approx(seconds / 2)


def test_a_depth_fits_with_a_margin_and_the_time_to_start():
    assert [plan(budget=it).fitting_depth for it in (None, 16, 17)] == [None, None, "quick"]
    assert [*map(duration_text, (0, 99, 100, 3600))] == ["1 s", "99 s", "2 min", "60 min"]
