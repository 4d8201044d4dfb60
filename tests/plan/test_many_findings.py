"""The work and the report of a plan on an implementation with many findings."""

from contextlib import closing
from dataclasses import replace

import pytest

from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.plan.answer import figures
from model_check.plan.search import DEPTHS
from model_check.simulator.consequences.causes import rules_to_blame
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.shorten import shortened_within
from model_check.stepped.exploring.exploration import conform
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.support.deadline import Deadline
from tests.plan.test_consequences import breaches
from tests.simulator.test_guided import toy
from tests.support.plans import search_named
from tests.support.surveys import causes_of, guided, with_bugs

__all__ = ["toy"]  # fixtures


@pytest.mark.expensive
def test_shortening_from_memory_gives_the_same_run_with_fewer_steps(toy, monkeypatch):
    def shortened():
        steps.clear()
        shortest, is_minimal = shortened_within(run, Deadline())
        return [each.action for each in shortest.moves], is_minimal, sum(steps)

    def counting(cluster, reset, events):
        steps.append(len(events))
        return perform(cluster, reset, events)

    steps, perform = [], Cluster._perform
    monkeypatch.setattr(Cluster, "_perform", counting)
    with closing(AdapterServers(toy("ignores-logs"))) as servers:
        run = GuidedSearch(servers, "0").violating_run(2000)
        *recalled, few = shortened()
        monkeypatch.setattr(servers, "memoized", lambda: None)
        *exact, many = shortened()
    assert recalled == exact
    assert 0 < few < 0.7 * many


@pytest.mark.expensive
def test_a_run_from_memory_counts_only_if_the_servers_repeat_it(toy, monkeypatch):
    with (
        closing(AdapterServers(toy("forgets-vote"))) as wrong,
        closing(AdapterServers(toy())) as correct,
    ):
        run = GuidedSearch(wrong, "0").violating_run(2000)
        assert len(shortened_within(run, Deadline())[0].moves) < len(run.moves)
        run.servers = correct
        monkeypatch.setattr(correct, "memoized", wrong.memoized)
        assert shortened_within(run, Deadline())[0] is run


@pytest.mark.expensive
def test_an_exploration_does_not_blame_the_adapter_for_a_known_failure(toy, monkeypatch):
    def failing(cluster, requests, positions):
        for request, at in zip(requests, positions, strict=True):
            if (request.node, request.__struct_config__.tag) == (2, "election_timeout"):
                raise StepFailed(at, 2, "no timer", is_last=at == positions[-1], is_alive=True)
        return perform(cluster, requests, positions)

    def findings(*ignored):
        space = replace(toy().space, ignored=frozenset(ignored))
        setup = replace(toy(), space=space, confirmed_walks=1)
        return conform(setup, Budget(max_states=20), Means(engine="reference", workers=1)).findings

    perform = Cluster._perform
    monkeypatch.setattr(Cluster, "_perform", failing)
    assert [each.label for each in findings()] == ["Totality: no timer"]
    assert findings("Totality: no timer") == ()


@pytest.mark.expensive
def test_an_adapter_that_fails_in_one_search_ends_no_other(monkeypatch):
    def violating_runs(search, steps):
        begun.append(search)
        if len(begun) == 1:
            raise AdapterFailed("by chance")
        return iter(())

    begun = []
    monkeypatch.setattr(ConsequenceSearch, "violating_runs", violating_runs)
    monkeypatch.setattr("model_check.plan.consequences.STEPS", dict.fromkeys(DEPTHS, 30))
    subject = with_bugs(monkeypatch, "vote-not-persisted", "vote-named-as-leader")
    reasons = [each.stopped_by for each in causes_of(subject, guided("core", 300))]
    assert sorted(reasons, key=bool) == [None, "the adapter has failed: by chance"]


@pytest.mark.parametrize("name", ["Progress", "Totality"])
def test_a_stall_or_failure_after_harm_has_all_culprits_of_the_harm(name):
    run = breaches((1, 1, "ELECT-QUORUM"), (2, 2, "COMMIT-QUORUM"))
    assert rules_to_blame(name, run, run, ()) == ("ELECT-QUORUM",)
    assert rules_to_blame(name, run, run, (), after_corruption=True) == (
        "ELECT-QUORUM",
        "COMMIT-QUORUM",
    )
    assert rules_to_blame(name, run, run, (), [frozenset()], after_corruption=True) == ()


def test_a_range_of_searches_includes_none_that_is_missing():
    searches = [search_named("adapter", f"random-{number}") for number in (1, 2, 3, 5, 6, 7, 8, 10)]
    assert (
        figures._search_names(searches) == "random-1 to random-3, random-5 to random-8, random-10"
    )
