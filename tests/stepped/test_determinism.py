"""Nondeterminism ends a check with the differing step and a saved run. Other faults do not."""

import json
import sys
from concurrent.futures import Executor, Future
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from model_check.cli.main import run
from model_check.conform.answer.stepped.plan import plan_summary
from model_check.kernel.actions import Occur
from model_check.plan.adapter import results as adapter_results
from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.consequences import with_consequences
from model_check.plan.execution import Workers, run_plan
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened
from model_check.stepped.confirming.determinism import (
    NotDeterministic,
    NotRepeated,
    RunInputs,
    diagnosed,
    first_difference,
)
from model_check.stepped.exploring import exploration
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.play import campaign
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers, MemoizedServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.simulation.replay import replayed_moves
from model_check.support.deadline import Deadline
from raft_ref import ElectionTimeout, Restart
from tests.support.answers import replay_in
from tests.support.conversations import setup_of
from tests.support.paths import SUPPORT
from tests.support.plans import search_named

THREE = replace(search_named("adapter", "random-1"), steps=200)
FIVE = replace(THREE, name="five", bounds=Bounds(servers=5), steps=2000)


def suspected(mistake, *, is_certain=False):
    adapter = setup_of(f"careless mistake={mistake}", Bounds()).adapter
    inputs = RunInputs.at(adapter, 2, [Restart(), ElectionTimeout(), Restart()])
    return NotRepeated("it differed", inputs=inputs, is_certain=is_certain)


def meet_nondeterminism(*_):
    raise suspected("random-token")


def checked(words, searches, workers=None):
    with adapter_subject(setup_of(words, Bounds()), Deadline()) as subject:
        return run_plan(subject, searches, Deadline(600), workers=workers)


def test_the_run_ends_with_the_first_step_that_differs():
    found = diagnosed(suspected("random-token"))
    assert "cluster of 3, step 2 (S2 times out) differs in a new process: messages[0]" in str(found)
    assert len(found.saved_run.actions) == 2


def test_a_fault_of_fingerprints_is_no_nondeterminism():
    assert type(diagnosed(suspected("address"))) is AdapterFailed


def test_a_difference_that_does_not_recur_is_called_rare():
    found = diagnosed(suspected("none", is_certain=True))
    assert (type(found), "it is rare" in found.reason) == (NotDeterministic, True)


@pytest.mark.expensive
def test_five_servers_show_it_and_the_saved_run_does_until_it_is_fixed(capsys):
    command = "--", sys.executable, str(SUPPORT / "careless_adapter.py")
    assert run(["adapter", "test", "--option", "mistake=random-at-five", *command]) == 3
    out = capsys.readouterr().out
    assert "When S1 times out, in a cluster of 5: messages[3].payload" in out
    assert "inside the library" in out
    replay = replay_in(out)
    assert run([*replay[:3], "--json", "-", *replay[3:]]) == 3
    report = json.loads(capsys.readouterr().out)
    assert "cluster of 5, step 1 (S1 times out) differs" in report["reason"]
    assert report["schedule"]["actions"] == json.loads(Path(replay[2]).read_text())["actions"]
    assert run([*replay[:3], "--option", "mistake=none", *replay[3:]]) == 0


class BusyFirstWorker(Executor):
    """The first call never ends, and the others end at once."""

    calls = 0

    def submit(self, work, *arguments):
        future, self.calls = Future(), self.calls + 1
        if self.calls > 1:
            future.set_result(work(*arguments))
        return future


@pytest.mark.expensive
@pytest.mark.parametrize("has_workers", [False, True])
def test_a_guided_run_ends_the_plan_without_waiting_for_other_workers(has_workers):
    workers = Workers(BusyFirstWorker(), 2) if has_workers else None
    searches = [replace(THREE, steps=10), FIVE, THREE]
    result = checked("careless mistake=random-term-at-five", searches, workers)
    assert (result.stopped_by, len(result.results)) == ("nondeterminism", 2)
    assert "cluster of 5, step" in result.subject.failure.reason
    assert first_difference(result.subject.failure.inputs)


def test_a_learnt_step_that_differs_has_its_history():
    setup = setup_of("careless mistake=random-term-at-five", Bounds(servers=5))
    with Learner(setup.adapter, 1) as learner:
        state = learner.step((5, learner.table.initial[4], ElectionTimeout())).state
        learner.step((5, state, Restart()))
        with pytest.raises(NotRepeated) as failed:
            learner.step((5, state, ElectionTimeout()))
    assert "step 1 (S5 times out) differs after a reset" in diagnosed(failed.value).reason


@pytest.mark.expensive
def test_a_finding_that_the_same_search_has_confirmed_is_kept(monkeypatch):
    def once(*arguments):
        monkeypatch.setattr(adapter_results, "confirmed", meet_nondeterminism)
        return confirmed(*arguments)

    monkeypatch.setattr(adapter_results, "confirmed", once)
    result = checked("toy bug=forgets-vote", [THREE, THREE])
    assert (result.stopped_by, len(result.results), len(result.findings)) == (
        "nondeterminism",
        1,
        1,
    )

    result.subject.failure, result.subject.is_deterministic = AdapterFailed("a bad reply"), True
    text = plan_summary(replace(result, stopped_by=None), result.subject)
    assert text.caveats[0][1].endswith("not finished: stopped by a failure of the adapter")

    monkeypatch.setattr(ConsequenceSearch, "violating_runs", meet_nondeterminism)
    assert with_consequences(result, deadline := Deadline()).causes
    assert (deadline.ended, type(result.subject.failure)) == ("nondeterminism", NotDeterministic)


@pytest.mark.parametrize("module", [campaign, exploration], ids=["play", "explore"])
def test_a_single_search_keeps_its_confirmed_finding(module, monkeypatch):
    monkeypatch.setattr(module, "escalation", meet_nondeterminism)
    bounds = Bounds(servers=2, max_log=0, heartbeats=False, restarts=True, only_timeout=(1,))
    setup = setup_of("toy bug=forgets-vote", Bounds() if module is campaign else bounds)
    setup = replace(setup, space=replace(setup.space, properties=("ElectionSafety",)))
    if module is campaign:
        result = campaign.run_campaign(setup, RunSelection(kinds=("mutants",), workers=1))
    else:
        result = exploration.conform(setup, means=Means(engine="reference", workers=1))
    assert (result.verdict, type(result.nondeterminism)) == ("violates", NotDeterministic)


def test_a_confirmation_and_a_simulation_have_the_inputs_of_their_runs():
    setup = setup_of("careless mistake=random-term-at-five", Bounds(servers=5))
    moves = b'[{"node": 5, "event": {"type": "election_timeout"}, "after": [0, 0, 0, 4]}]'
    with closing(AdapterServers(setup)) as servers:
        taken = Run(servers).resume()
        with pytest.raises(NotRepeated) as simulated:
            [*map(taken.take, replayed_moves(SimpleNamespace(moves=moves, surprise=0), taken))]
    taken.violated = "ElectionSafety"
    with pytest.raises(NotRepeated) as unconfirmed:
        confirmed(setup, taken)
    for failed in (simulated, unconfirmed):
        assert "cluster of 5, step 1 (S5 times out) differs" in diagnosed(failed.value).reason


def test_shortening_does_not_blame_its_cache(monkeypatch):
    monkeypatch.setattr(MemoizedServers, "_catch_up", meet_nondeterminism)
    actions = [Occur(2, Restart()), Occur(1, ElectionTimeout()), Occur(1, Restart())]
    with closing(AdapterServers(setup_of("toy bug=forgets-vote", Bounds()))) as servers:
        violating = Run.of(servers, actions, only="VoteOncePerTerm")
        with pytest.raises(NotDeterministic):
            shortened(violating, Deadline())
