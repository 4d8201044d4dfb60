"""A proof of a core needs real runs that lie inside it, and an example for each branch."""

import ast
from dataclasses import replace

import pytest

from model_check.proof.core import cross_check, goals, prove, real_runs
from model_check.proof.core.calls import InterpretedCall, is_same
from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.cross_check import DIFFERS, NOT_REPLAYED, OUTSIDE
from model_check.proof.core.prove import prove_core
from model_check.proof.core.real_runs import HIGH_TERM, LONG_LOG, MILESTONES, obstacle_in_runs
from model_check.proof.core.scope import PROVED_FEATURES
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter import operators
from model_check.proof.interpreter.interpreter import new_machine
from model_check.proof.interpreter.library import LIBRARY
from model_check.proof.interpreter.terms import ZERO
from model_check.proof.interpreter.values import lifted
from raft_ref import Entry, NodeState, figure_2
from tests.support.core_proofs import CORE, case_named
from tests.support.rewrites import VOTE

pytest.importorskip("z3")

NONE = frozenset[str]()
RESTART = "Restart at a Follower"
SOURCE = """\
from dataclasses import replace
from raft_ref import *
from raft_ref import figure_2
def step(config, s, event):
    message = event.message if isinstance(event, Receive) else None
    if {when}:
        {then}
    return figure_2.step(config, s, event)
"""
IGNORES = "return Transition(s)"
FORGETS = "s = replace(s, persistent=replace(s.persistent, voted_for=None))"


@pytest.fixture
def core(tmp_path):
    def written(when, then=IGNORES):
        (path := tmp_path / "mine.py").write_text(SOURCE.format(when=when, then=then), "utf-8")
        return ProofSubject(core=f"{path}:step")

    return written


@pytest.fixture
def misread_remainder(monkeypatch):
    def misread(operator, one, other, right=operators._arithmetic):
        return ZERO if operator is ast.Mod else right(operator, one, other)

    monkeypatch.setattr(operators, "_arithmetic", misread)


def open_in(name, subject):
    return [each.name for each in prove_case(case_named(name), subject).open_goals]


# --- real runs -----------------------------------------------------------------------------------


@pytest.mark.parametrize("features", [NONE, frozenset(PROVED_FEATURES)], ids=len)
def test_the_runs_of_the_core_reach_all_milestones(features):
    runs = real_runs.real_runs(CORE, features, 0)
    assert (runs.failure, runs.reached) == (None, {*MILESTONES})


def test_a_run_has_high_terms_and_long_logs():
    states = [it.start for own in real_runs.real_runs(CORE, NONE, 0).steps.values() for it in own]
    assert any(it.current_term > HIGH_TERM and it.commit_index > LONG_LOG for it in states)


@pytest.mark.parametrize(
    ("when", "absent"),
    [
        ("isinstance(message, RequestVote)", real_runs.ELECTION),
        ("isinstance(message, AppendEntries)", real_runs.FOLLOWER_COMMIT),
        ("isinstance(message, RequestVote) and s.log.last_index > 0", real_runs.LATER_LEADER),
    ],
)
def test_a_core_that_does_too_little_earns_no_proof(core, when, absent):
    assert f"no real run has {absent}" in obstacle_in_runs(core(when), [NONE], 0)


@pytest.mark.parametrize("loses", ["== 3", "!= 2"])
def test_a_core_in_which_some_servers_never_win_earns_one(core, loses):
    subject = core(f"isinstance(message, RequestVote) and message.source {loses}")
    assert obstacle_in_runs(subject, [NONE], 0) is None


def test_a_real_step_that_breaks_a_rule_costs_the_proof(core):
    subject = core("isinstance(event, Restart) and s.current_term > 2**60", FORGETS)
    assert "the step of S1 on Restart() fails" in obstacle_in_runs(subject, [NONE], 0)


def test_a_real_step_without_a_case_costs_the_proof(core, monkeypatch):
    monkeypatch.setattr(real_runs, "cases_of", lambda _: [case_named(VOTE)])
    assert obstacle_in_runs(core("False"), [NONE], 0).endswith("belongs to no case of the proof")


@pytest.mark.expensive
def test_the_verdict_needs_the_milestones(core, monkeypatch):
    monkeypatch.setattr(prove, "cases_of", lambda _: [case_named(RESTART)])
    proof = prove_core(core("isinstance(message, RequestVote)"), NONE, jobs=1)
    assert (proof.verdict, proof.obstacle[:27]) == ("unknown", "no real run has an election")


@pytest.mark.expensive
def test_an_assumption_that_real_steps_break_costs_the_proof(monkeypatch):
    def too_strong(*given, parts=goals.local_invariant):
        return {**parts(*given), "wrong": given[1].last < LONG_LOG}

    assert open_in("Restart at a Leader", CORE) == []
    monkeypatch.setattr(goals, "local_invariant", too_strong)
    assert open_in("Restart at a Leader", CORE) == [OUTSIDE]


def test_values_of_other_classes_are_not_the_same():
    state = NodeState()
    assert is_same((state, frozenset({1})), (NodeState(), frozenset({1})))
    assert not is_same(state, replace(state, commit_index=False))
    assert not is_same(frozenset({1}), frozenset({True}))
    assert not is_same((Entry(1, "a"),), [Entry(1, "a")])


# --- branches ------------------------------------------------------------------------------------

RARE = {
    "a large term": "s.current_term == 10**50",
    "a long log": "len(s.log.entries) == 300",
    "many servers": "len(config.servers) == 9",
    "a command": "any(it.payload == 'open sesame' for it in s.log.entries)",
    "a branch in a loop": "[it for it in s.log.entries if it.term == 10**12]",
}


@pytest.mark.expensive
@pytest.mark.parametrize("when", RARE.values(), ids=RARE)
def test_a_branch_that_no_run_takes_is_replayed(core, when):
    result = prove_case(case_named(RESTART), core(when, "s = replace(s, role=Follower())"))
    own = {each for each in result.check.replayed if each.line.file.endswith("mine.py")}
    assert (result.open_goals, ("If", 6, 4) in {it.name[:3] for it in own if it.name[-1][1]}) == (
        (),
        True,
    )


@pytest.mark.expensive
@pytest.mark.usefixtures("misread_remainder")
@pytest.mark.parametrize("when", RARE.values(), ids=RARE)
def test_a_misread_line_in_such_a_branch_is_found(core, when):
    then = "return Transition(replace(s, role=Follower(), commit_index=1 % 2, last_applied=0))"
    subject = core(f"isinstance(event, Restart) and ({when})", then)
    assert open_in(RESTART, subject) == [DIFFERS]


@pytest.mark.expensive
def test_a_branch_without_an_example_costs_the_proof(core):
    subject = core("len(s.log.entries) > 10**9", "s = replace(s, role=Follower())")
    (goal,) = prove_case(case_named(RESTART), subject).open_goals
    assert (goal.name, goal.line.number) == (NOT_REPLAYED, 6)


@pytest.mark.expensive
def test_an_impossible_branch_needs_no_example(core):
    result = prove_case(case_named(RESTART), core("s.commit_index > s.log.last_index"))
    assert (result.open_goals, len(result.check.impossible)) == ((), 1)


@pytest.mark.expensive
def test_a_branch_of_the_core_that_no_step_takes_is_settled_at_the_end(monkeypatch):
    monkeypatch.setattr(prove, "cases_of", lambda _: [case_named("RequestVote at a Candidate")])
    monkeypatch.setattr(cross_check, "covering_steps", lambda *_: {})
    proof = prove_core(ProofSubject(core="raft_ref.node:step"), NONE, jobs=1)
    assert proof.verdict == "proved"
    assert any(each.line.file == figure_2.__file__ for each in proof.replayed)
    monkeypatch.setattr(prove._ProofRun, "_settle_ways", lambda _: None)
    assert prove_core(proof.subject, NONE, jobs=1).verdict == "unknown"


def first_of_two():
    return next(each for each in frozenset({8, 1}))


def test_a_result_must_be_that_for_some_order_of_a_set():
    machine = new_machine()
    result = machine.call(lifted(first_of_two))
    assert InterpretedCall((), (), (), machine, result, first_of_two).agrees(())
    assert not InterpretedCall((), (), (), machine, result, lambda: 5).agrees(())


def test_a_refused_construct_agrees_with_nothing(monkeypatch):
    monkeypatch.delitem(LIBRARY, next)
    machine = new_machine()
    machine.attempt(lambda: machine.call(lifted(first_of_two)))
    assert not InterpretedCall((), (), (), machine, None, first_of_two).agrees(())


# --- exceptions and refusals ---------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("case", [VOTE, "ClientRequest at a Follower"])
def test_only_a_malformed_message_may_be_refused_as_one(core, case):
    subject = core("s.current_term == 1_000", "raise MalformedEvent('term', 'lower', 'high')")
    (goal,) = prove_case(case_named(case), subject).open_goals
    assert (goal.name, goal.line.number) == ("MalformedEvent", 7)


@pytest.mark.expensive
def test_all_unreadable_lines_are_named_without_a_search(core, monkeypatch):
    for name in ("prove.breach_in_cluster", "case_proofs.tested"):
        monkeypatch.setattr(
            f"model_check.proof.core.{name}", lambda *_, **__: pytest.fail("search")
        )
    subject = core("isinstance(event, Restart) or message and message.term / 2", "round(0)")
    proof = prove_core(subject, NONE, jobs=1)
    assert {it.line.number for case in proof.cases for it in case.open_goals} == {6, 7}


def test_all_refused_lines_of_a_module_are_named_without_a_search(core, monkeypatch):
    monkeypatch.setattr(prove, "breach_in_cluster", lambda *_, **__: pytest.fail("a search"))
    proof = prove_core(core("id(s)", "open('file')"), NONE, jobs=1)
    assert [each.line.number for each in proof.refusals] == [6, 7]
