"""A default answer blames the right step, and gives only advice that is true."""

from dataclasses import replace

import pytest

from model_check.explain.allowed import allowed_by_rule, allowed_caveat
from model_check.explain.causality import deliveries_in, earlier_votes
from model_check.explain.causes import ExplainedRun
from model_check.explain.notes import HarmfulDeviationNote, note_rows
from model_check.explain.story import story
from model_check.findings.stall import Stall
from model_check.kernel.actions import Occur
from model_check.liveness.answer import liveness_answer
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.table import LivenessTable, core_column
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.runs.replays import run_of_mutant
from model_check.simulator.consequences.dependence import BlamedBreaches, blamed_breaches
from raft_ref import ElectionTimeout
from spec.monitor.profiles import PROFILES, profile_named
from tests.support.answers import flat

LOCAL_TERM = "prevote-reply-carries-local-term"


def test_an_early_message_is_told_with_the_entry_that_its_sender_loses():
    mutant = ALL_MUTANTS["entries-acknowledged-before-durable"]
    run = run_of_mutant(mutant)
    blamed = blamed_breaches(run, [*core_steps(run.moments)], mutant.bounds.checker).breach
    told = {it.place: it.text for it in story(run, blamed, {})}
    assert "in memory only" in told[str(blamed.action)]


def test_a_warning_names_a_deviation_as_the_allowed_row_does():
    note = HarmfulDeviationNote("any words", rule="REMOVED-LEADER", cause=2)
    (warning,) = note_rows([note], allowed_by_rule(PROFILES["etcd"]))
    assert warning[1].endswith(": leading after removal in [2]")
    assert "leading after removal" in allowed_caveat(PROFILES["etcd"])[1]
    assert allowed_caveat(profile_named("counts-a-late-pre-vote"))[1].startswith("by default")


@pytest.mark.expensive
def test_a_mutant_is_not_excused_by_missing_features(answer):
    text = flat(answer(1, f"liveness --dead 3 --features all --max-log 0 --mutant {LOCAL_TERM}"))
    assert "mutant A server grants a pre-vote with its own term" in text
    assert "has a failure that the unchanged core lacks" in text
    assert "Raft needs" not in text
    assert "strongly" not in text


def test_only_missing_features_are_advised(answer):
    text = flat(answer(1, "liveness --dead '1>2,2>3' --features pre-vote --max-log 0"))
    assert "dead: from S1 to S2, from S2 to S3" in text
    assert "this case lacks sticky and check-quorum" in text


@pytest.mark.expensive
def test_the_advice_does_not_list_all_features_twice(answer):
    text = flat(answer(1, "liveness --dead '1>2,2>3' --features none --max-log 0"))
    assert "this case lacks all three" in text


def test_without_a_comparison_a_case_with_all_features_leads():
    assumed = Assumptions(dead="3", max_log=0)
    row = [core_column(3, each, LOCAL_TERM).check(assumed) for each in ("pre-vote", "all")]
    found = liveness_answer(LivenessTable("", "", [row], mutant=LOCAL_TERM))
    assert "all" in found.causes[0].worst.replay.command
    assert "Raft needs" not in found.advice


@pytest.mark.parametrize(("separator", "place"), [("\n", "on line 4"), (" ", "at time 3")])
def test_a_wrong_answer_has_its_line(answer, tmp_path, separator, place):
    events = [("write", 1), ("read", 2), ("read", 1)]
    lines = [
        f"{{:process 0, :type :{kind}, :f :{function}, :value {value}}}"
        for function, value in events
        for kind in ("invoke", "ok")
    ]
    (path := tmp_path / "history.edn").write_text(f"[{separator.join(lines)}]\n")
    text = flat(answer(1, "linearizable", path))
    assert f"which client 0 got {place}" in text
    assert "the check stopped at this wrong answer" in text


@pytest.mark.parametrize(("size", "words"), [(3, ""), (5, "a cluster of 5 servers")])
def test_a_stall_states_an_unusual_size_of_its_cluster(size, words):
    run = run_of_mutant(ALL_MUTANTS["vote-not-persisted"])
    stall = Stall("Progress", "no leader", begins=0, timeouts=1)
    cause = ExplainedRun(
        replace(run, initial=run.initial[:1] * size, violation=stall), BlamedBreaches(None)
    ).finding()
    assert dict(cause.rows)["seen with"] == words
    assert words in cause.summary


def test_votes_are_told_if_a_later_step_counts_them():
    moments = run_of_mutant(ALL_MUTANTS["vote-without-log-check"]).moments
    assert earlier_votes(moments, deliveries := deliveries_in(moments)) == set()
    timeout = Occur(moments[-1].node, ElectionTimeout())
    late = [*moments, replace(moments[-1], action=timeout)]
    assert earlier_votes(late, deliveries) == {deliveries[len(moments)].made, len(moments)}
