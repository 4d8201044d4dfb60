"""Searches that go on after a finding, and the causes of several bugs at once."""

import sys
from contextlib import closing, contextmanager

import pytest

from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.consequences import with_consequences
from model_check.plan.core import CoreSubject
from model_check.plan.execution import Workers, run_plan
from model_check.plan.guided import GuidedSearchRunner
from model_check.plan.search import DEPTHS
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.runs.stored import recorded_runs
from model_check.simulator.consequences.causes import (
    Blame,
    all_causes,
    rules_to_blame,
    single_causes,
)
from model_check.simulator.failures import MOST_FAILURES, TOO_MANY, is_known
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.earlier_violations import EarlierViolations
from model_check.simulator.run import Run, RunMove
from model_check.stepped.confirming import failures
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.step_failure import RESET, StepFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, OutOfTime
from raft_ref import ClientRequest, Restart
from tests.plan.test_consequences import breaches
from tests.support import in_process
from tests.support.plans import TOY, Copying, search_named
from tests.support.surveys import assert_apart, causes_of, guided, with_bugs

pytestmark = pytest.mark.usefixtures("shared_self_tests")


@pytest.mark.expensive
def test_bugs_that_are_planted_together_stay_apart(monkeypatch):
    bugs = "vote-not-persisted", "vote-without-log-check", "vote-named-as-leader"
    monkeypatch.setattr("model_check.plan.consequences.STEPS", dict.fromkeys(DEPTHS, 60))
    assert_apart(causes_of(with_bugs(monkeypatch, *bugs), guided("core", 500)), bugs)


@pytest.mark.expensive
def test_a_later_search_leaves_a_finding_to_an_earlier_search():
    subject, searches = (
        CoreSubject(mutant="vote-not-persisted"),
        [guided("core", 200)] * 2,
    )
    alone = run_plan(subject, searches[:1], Deadline()).results[0].violated
    first, second = run_plan(subject, searches, Deadline(), workers=Workers(Copying(), 2)).results
    assert first.violated == alone
    assert (second.violated, "RESTART-VOTE" in second.deferred) == ([], True)


@pytest.mark.expensive
def test_a_claim_that_is_not_kept_loses_no_finding(monkeypatch):
    monkeypatch.setattr("model_check.plan.claims.FindingClaims.is_taken", lambda *_: True)
    subject, workers = CoreSubject(mutant="vote-not-persisted"), Workers(Copying(), 2)
    found = run_plan(subject, [guided("core", 200)], Deadline(), workers=workers)
    assert "RESTART-VOTE" in found.results[0].violated


@pytest.mark.expensive
def test_a_search_is_run_once_and_a_finding_is_shortened_once(monkeypatch):
    def counted(method):
        return lambda *arguments: calls.append(method.__name__) or method(*arguments)

    calls = []
    monkeypatch.setattr(ContinuingSearch, "discoveries", counted(ContinuingSearch.discoveries))
    monkeypatch.setattr(GuidedSearchRunner, "_finding_of", counted(GuidedSearchRunner._finding_of))
    subject = with_bugs(monkeypatch, "vote-not-persisted", "vote-without-log-check")
    subject.fallbacks = ()
    result = run_plan(subject, [guided("core", 300), guided("core", 100, "random-8")], Deadline())
    assert {"RESTART-VOTE", "VOTE-UP-TO-DATE"} <= {*result.results[0].violated}
    assert (calls.count("discoveries"), calls.count("_finding_of")) == (
        2,
        len(result.search_findings),
    )


@pytest.mark.expensive
def test_the_witnesses_so_far_are_reported_after_an_interrupt(monkeypatch):
    def interrupted(search, *plan):
        next(filter(None, discoveries(search, *plan)))
        raise OutOfTime("the budget")

    discoveries = ContinuingSearch.discoveries
    monkeypatch.setattr(ContinuingSearch, "discoveries", interrupted)
    result = run_plan(CoreSubject(mutant="commit-on-append"), [guided("core", 400)], Deadline())
    assert (result.search_findings[0].names, result.search_findings[0].is_shortened) == (
        ("COMMIT-QUORUM",),
        False,
    )
    assert result.results[0].incomplete == "stopped by the budget"


# --- adapters ------------------------------------------------------------------------------------


@contextmanager
def toy(monkeypatch, *options):
    monkeypatch.setattr(Adapter, "start", in_process.start)
    runs = {each: recorded_runs()[each] for each in ("vote-not-persisted", "commit-on-append")}
    monkeypatch.setattr("model_check.stepped.play.selection.recorded_runs", lambda: runs)
    command = sys.executable, str(TOY)
    adapter = Adapter(command=command, servers=3, options=options, step_timeout=60)
    setup = AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))
    with adapter_subject(setup, Deadline()) as subject:
        yield subject


def failing(monkeypatch, how, *, is_alive=True):
    """Lets server 2 fail on the events that are keys of ``how``."""

    def perform(cluster, node, events, *, from_start):
        if node == 2 and events and type(events[0]) in how:
            raise StepFailed(0, node, how[type(events[0])], is_last=True, is_alive=is_alive)
        return real(cluster, node, events, from_start=from_start)

    real = Cluster.perform
    monkeypatch.setattr(Cluster, "perform", perform)


@pytest.mark.expensive
@pytest.mark.parametrize("is_alive", [True, False])
def test_searches_go_on_after_a_failure_and_report_each_kind_once(is_alive, monkeypatch):
    searches = [search_named("adapter", "known-runs"), guided("adapter", 150)]
    with toy(monkeypatch) as subject:
        failing(monkeypatch, {Restart: "no disk 7", ClientRequest: "full"}, is_alive=is_alive)
        result = with_consequences(run_plan(subject, searches, Deadline()), Deadline())
    assert {it.failure for it in result.search_findings} == {"Totality: no disk", "Totality: full"}
    assert ([each.kind for each in result.consequences], result.unfinished_searches) == (
        ["failure"] * 2,
        (),
    )
    assert (len(result.search_findings), result.steps >= 150) == (2, True)


@pytest.mark.expensive
def test_a_search_whose_servers_hang_often_is_given_up(monkeypatch):
    with toy(monkeypatch) as subject:
        failing(monkeypatch, {ClientRequest: "no answer in 10 s"}, is_alive=False)
        (result,) = run_plan(subject, [guided("adapter", 10**6)], Deadline()).results
    assert (result.violated, result.incomplete) == (["Totality"], f"stopped by {TOO_MANY}")


def test_a_process_that_a_failure_has_damaged_is_replaced(monkeypatch):
    def repeat(cluster, *arguments):
        if cluster in damaged:
            raise StepFailed(RESET, 1, "damaged", is_last=False, is_alive=False)
        return real(cluster, *arguments)

    real, damaged = Cluster.repeat, []
    with toy(monkeypatch) as subject, closing(AdapterServers(subject.setup)) as servers:
        failing(monkeypatch, {Restart: "no disk"})
        monkeypatch.setattr(Cluster, "repeat", repeat)
        Run(servers).resume().take(RunMove(2, Restart()))
        damaged.append(servers._cluster)
        Run(servers).resume()
        damaged.append(servers._cluster)  # this time, no failure explains it
        with pytest.raises(AdapterFailed, match="damaged"):
            Run(servers).resume()


def test_only_some_kinds_of_failures_are_new():
    known = {failures.failure_label(each) for each in "abcdefgh"}
    assert failures.failure_label("at 0x7f3a: 12 > 3\nstack") == "Totality: at"
    assert is_known("Totality: i", known)
    assert not is_known("Totality: i", known - {"Totality: a"})
    assert not is_known("VOTE-ONCE", known)


def test_other_crashes_hide_a_new_one_only_if_there_is_no_end_to_them():
    known = [f"Totality: panic {'a' * size} {'b' * size}" for size in range(1, MOST_FAILURES + 1)]
    assert not is_known("Totality: panic no progress", known[1:])
    assert is_known("Totality: panic no progress", known)


# --- causes --------------------------------------------------------------------------------------


def test_a_rule_follows_from_one_that_other_runs_have_broken_before_it_too():
    run = breaches((1, 1, "RESTART-VOTE"), (2, 1, "RESTART-LOG"), (5, 1, "VOTE-ONCE"))
    evidence = EarlierViolations()
    for rules in ({"RESTART-LOG", "VOTE-SELF"}, {"RESTART-LOG", "RESTART-VOTE"}):
        evidence.add("VOTE-ONCE", frozenset(rules))
    assert rules_to_blame("VOTE-ONCE", run, run, (), evidence.sets["VOTE-ONCE"]) == (
        "RESTART-LOG",
        "VOTE-ONCE",
    )
    evidence.add("VOTE-ONCE", frozenset({"VOTE-SELF"}))
    assert rules_to_blame("VOTE-ONCE", run, run, {"VOTE-SELF"}, evidence.sets["VOTE-ONCE"]) == (
        "VOTE-ONCE",
    )
    assert rules_to_blame("Totality", run, run, (), [frozenset()]) == ()


@pytest.mark.expensive
def test_a_rule_that_is_broken_only_after_a_lost_commit_has_the_cause_of_that(monkeypatch):
    monkeypatch.setattr("model_check.plan.consequences.STEPS", dict.fromkeys(DEPTHS, 0))
    monkeypatch.setattr(
        "model_check.plan.subject.shortened_within", lambda run, _, is_hasty: (run, False)
    )
    consequences = causes_of(with_bugs(monkeypatch, "commit-on-append"), guided("core", 500))
    assert {"COMMIT-QUORUM", "COMMIT-STABLE"} <= {*consequences[0].rules}


def names_and_positions(causes):
    return [(cause.blamed_on, [*cause.findings]) for cause in causes]


def test_a_run_with_two_bugs_goes_to_the_first_unless_the_other_does_as_much_harm_alone():
    one, other = "RESTART-VOTE", "COMMIT-QUORUM"
    blames = [Blame(one, (one,)), Blame(other, (other,)), Blame("LeaderCompleteness", (one, other))]
    assert names_and_positions(single_causes(blames)) == [((one,), [0]), ((other,), [1])]
    assert names_and_positions(all_causes(blames)) == [((one,), [0, 2]), ((other,), [1])]
    blames.append(Blame("StateMachineSafety", (other,)))
    assert names_and_positions(all_causes(blames)) == [((one,), [0]), ((other,), [1, 2, 3])]
