"""The proof of the core, in cases that take a moment. `tests/integration/proofs` has all of
Figure 2, and `.ci/slow proofs` all features."""

import runpy
from dataclasses import replace
from functools import cache

import pytest

from model_check.cli.main import run
from model_check.proof.answer import proof_answer, theorem_answer
from model_check.proof.core import case_proofs, goals, path_questions, paths, prove, refutation
from model_check.proof.core.answer import core_answer
from model_check.proof.core.calls import InterpretedCall
from model_check.proof.core.case_proofs import CaseResult, OpenGoal, prove_case
from model_check.proof.core.cases import interpreted
from model_check.proof.core.goals import CaseGoals
from model_check.proof.core.prove import prove_core
from model_check.proof.core.queries import GoalQueries
from model_check.proof.core.replay import StepGivenUp, first_breach
from model_check.proof.core.result import CoreProof
from model_check.proof.core.scope import cases_of
from model_check.proof.core.side_cases import initial_cases
from model_check.proof.core.subject import ProofSubject
from model_check.proof.prove import ProofQuestion, ProofResult, discharge
from model_check.support.deadline import Deadline
from raft_ref import Config, ElectionTimeout, Entry, Event, Message, Role
from raft_ref.features import FEATURES
from raft_ref.schema import members_of
from spec.proof.clients import client_obligations
from spec.proof.guards import GUARDS
from spec.proof.obligations import Theory
from spec.proof.received import received_obligations
from tests.support.core_proofs import ALL, CORE, case_named, reported, result_of
from tests.support.rewrites import APPEND, HARMFUL, VOTE, Rewrite


@pytest.fixture
def one_case(monkeypatch):
    for name in ("cases_with_changes", "disk_cases", "crash_cases"):
        monkeypatch.setattr(prove, name, lambda _: [])
    for module in (prove, path_questions):
        monkeypatch.setattr(module, "cases_of", lambda features: [case_named(VOTE, features)])


# --- what is proved ------------------------------------------------------------------------------


def test_there_is_a_case_for_every_role_event_and_message():
    kinds = {each.__name__ for each in (*members_of(Event), *members_of(Message))}
    kinds -= {"Receive"}
    every = {f"{kind} at a {role.__name__}" for kind in kinds for role in members_of(Role)}
    assert {each.name for each in cases_of(ALL)} == every


def test_every_guard_is_a_goal():
    step = interpreted(case_named("Restart at a Leader", ALL), CORE)
    names = {each.name for each in CaseGoals(step).all() if each.kind == "rule"}
    assert names >= {*GUARDS, "APPLY-ORDER", "REDIRECT-LEADER", "discarded-is-applied-unchanged"}


@pytest.mark.expensive
@pytest.mark.parametrize("solver", ["z3", "cvc5"])
def test_the_facts_about_received_messages_follow_from_the_invariants(solver):
    results = [discharge(ProofQuestion.of(each), solver, 0) for each in received_obligations()]
    assert {each.verdict for each in results} == {"proved"}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("fact", "goal"),
    [("request-matches-log", "ACK-CONFIRMED"), ("request-has-committed-entries", "COMMIT-STABLE")],
)
def test_each_fact_about_received_messages_is_needed(fact, goal, monkeypatch):
    def others(*given, every=goals.of_received):
        return {name: each for name, each in every(*given).items() if name != fact}

    step = interpreted(case_named(APPEND), CORE)
    queries = GoalQueries("z3", 0, step.config.id)
    assert queries.hold([each for each in CaseGoals(step).all() if each.name == goal])
    monkeypatch.setattr(goals, "of_received", others)
    assert not queries.hold([each for each in CaseGoals(step).all() if each.name == goal])


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_the_verdict_names_the_features_and_the_assumptions(capsys):
    assert run(["prove", "core", "--feature", "sticky", "--jobs", "1"]) == 0
    out = " ".join(capsys.readouterr().out.split())
    assert out.startswith("proved: every step of raft_ref.step obeys the rules")
    assert "on or off at each server, except as assumed below: sticky clients Appended names" in out
    assert ", ".join(name for name in FEATURES if name != "sticky") in out
    assert all(each in out for each in ("a synchronous disk", "a fixed membership"))


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_the_report_has_each_case(capsys):
    assert (
        run(["prove", "core", "--figure-2", "--solver", "both", "--jobs", "1", "--json", "-"]) == 0
    )
    core, of_figure_2 = reported(capsys)["core"], f"{VOTE}, by figure_2.step"
    assert [each["name"] for each in core["cases"]] == ["the initial state", VOTE, of_figure_2]
    lemmas = [*received_obligations(), *client_obligations(with_changes=False)]
    assert (core["features"], len(core["received"])) == ([], 2 * len(lemmas))
    assert "raft_ref.figure_2.is_up_to_date" in core["functions"]


# --- what is not ---------------------------------------------------------------------------------

RECEIVED = (ProofQuestion("a", "lemma", "", "a", "", "").result("z3", "proved", attempts=1),)
WHOLE = CoreProof(CORE, ALL, ("z3",), (CaseResult(VOTE),), received=RECEIVED)


@pytest.mark.parametrize(
    "lack",
    [
        {"cases": ()},
        {"cases": (CaseResult(VOTE, open_goals=(OpenGoal("rule", "VOTE-ONCE", None, "z3"),)),)},
        {"left_out": 1},
        {"received": ()},
        {"received": (replace(RECEIVED[0], verdict="unknown"),)},
        {"obstacle": "stopped"},
    ],
)
def test_nothing_but_a_whole_proof_is_proved(lack):
    assert (WHOLE.verdict, replace(WHOLE, **lack).verdict) == ("proved", "unknown")


def test_the_theorem_needs_both_proofs():
    proved = ProofResult(RECEIVED, 1, 0)
    unknown = ProofResult((replace(RECEIVED[0], verdict="unknown"),), 1, 0)

    def headline(core, rules):
        return theorem_answer(core, rules, proof_answer(rules, (), Theory())).first_line

    assert headline(WHOLE, proved).startswith("proved: raft_ref.step keeps the properties")
    for pair in (
        (WHOLE, unknown),
        (WHOLE, ProofResult((), 0, 0)),
        (replace(WHOLE, left_out=1), proved),
    ):
        assert headline(*pair).startswith("inconclusive")


def test_without_time_the_verdict_is_unknown():
    proof = prove_core(CORE, ALL, jobs=1, deadline=Deadline(0))
    assert (proof.verdict, proof.cases) == ("unknown", ())


@pytest.mark.parametrize(
    ("mutant", "reason"),
    [
        ("vote-sent-before-it-is-durable --disk sync", "synchronous disk"),
        ("two-changes-at-once --fixed-members", "needs single_server_changes"),
        ("campaign-with-unapplied-configuration --figure-2", "needs members_on_apply"),
        ("lease-from-reply-time --feature read_index", "needs lease_reads"),
    ],
)
def test_a_bug_outside_the_theorem_is_not_proved(mutant, reason, capsys):
    assert run(["prove", "core", "--mutant", *mutant.split()]) == 4
    assert reason in capsys.readouterr().out


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_a_function_that_is_never_called_is_not_proved(tmp_path, capsys):
    mutant = Rewrite("is_adjacent", "def is_adjacent(*_): return True", VOTE).mutant(tmp_path)
    assert run(["prove", "core", "--mutant", mutant, "--jobs", "1"]) == 4
    assert "the core never calls" in capsys.readouterr().out


@pytest.mark.usefixtures("one_case")
def test_a_function_of_a_feature_that_is_off_is_not_proved(tmp_path, capsys):
    mutant = Rewrite("protects_lease", "def protects_lease(*_): return False", VOTE).mutant(
        tmp_path
    )
    assert run(["prove", "core", "--figure-2", "--mutant", mutant, "--jobs", "1"]) == 4
    assert "a feature that is not proved" in capsys.readouterr().out


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_a_construct_outside_the_subset_is_refused_with_its_line(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(case_proofs, "tested", lambda *_: None)
    source = "def is_up_to_date(log, index, term):\n    return term / 1 > log.last_term\n"
    mutant = Rewrite("is_up_to_date", source, VOTE).mutant(tmp_path)
    assert run(["prove", "core", "--figure-2", "--mutant", mutant, "--jobs", "1"]) == 4
    out = " ".join(capsys.readouterr().out.split())
    assert "mine.py:7: the operator /" in out
    assert "return term / 1 > log.last_term" in out


@pytest.mark.expensive
def test_a_bug_in_code_that_is_refused_is_found_on_the_paths_of_the_core(tmp_path):
    source = "def is_up_to_date(log, index, term):\n    return term / 1 >= 0\n"
    subject = ProofSubject(Rewrite("is_up_to_date", source, VOTE).mutant(tmp_path))
    assert refutation.tested(subject, case_named(VOTE)).rule == "VOTE-UP-TO-DATE"


def test_a_case_that_is_not_refused_needs_no_paths(tmp_path, monkeypatch):
    monkeypatch.setattr(refutation, "paths_of", lambda *_, **__: pytest.fail("paths are sought"))
    source = "def is_up_to_date(log, index, term):\n    return term >= 0\n"
    subject = ProofSubject(Rewrite("is_up_to_date", source, VOTE).mutant(tmp_path))
    assert refutation.tested(subject, case_named(VOTE)) is None


@pytest.mark.expensive
def test_a_state_that_no_run_reaches_accuses_nobody(tmp_path):
    """A follower never names itself as the leader, but the local invariant does not say so."""
    source = """
        def may_grant_vote(state, request):
            if isinstance(state.role, Follower) and state.role.leader == request.destination:
                return True
            return original(state, request)

        from raft_ref.election import may_grant_vote as original
        """
    result = result_of(Rewrite("may_grant_vote", source, VOTE), tmp_path)
    assert result.breach is None
    assert result.open_goals[0].example.state.role.leader == result.open_goals[0].example.config.id


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("result", "diagnosis"),
    [
        ("log.entries[index].term <= term", "IndexError"),
        ("log.term_at(index) <= term", "TypeError"),
    ],
)
def test_an_exception_is_a_violation(result, diagnosis, tmp_path):
    source = f"def is_up_to_date(log, index, term):\n    return {result}\n"
    breach = result_of(Rewrite("is_up_to_date", source, VOTE), tmp_path).breach
    assert (breach.rule, breach.diagnosis.split(":")[0]) == (None, diagnosis)


def test_entries_that_are_equal_without_their_commands_are_no_basis_for_a_proof(monkeypatch):
    monkeypatch.setattr(Entry.__dataclass_fields__["payload"], "compare", False)
    proof = prove_core(CORE, frozenset(), jobs=1)
    assert (proof.verdict, "== of Entry" in proof.obstacle) == ("unknown", True)


@pytest.mark.expensive
def test_a_configuration_that_changes_after_its_checks_is_refused(monkeypatch):
    def changing(self):
        if self.max_entries_per_append < 1:
            raise ValueError
        object.__setattr__(self, "max_entries_per_append", 0)

    (case,) = initial_cases(frozenset())
    assert prove_case(case, CORE).open_goals == ()
    monkeypatch.setattr(Config, "__post_init__", changing)
    (found,) = prove_case(case, CORE).open_goals
    assert (found.kind, found.line.file) == ("subset", __file__)


@pytest.mark.expensive
def test_a_result_of_another_type_is_not_proved(tmp_path):
    source = "def restart(state):\n    return NodeState(state.persistent, commit_index=False)\n"
    result = result_of(Rewrite("restart", source, "Restart at a Follower"), tmp_path)
    assert [each.name for each in result.open_goals] == ["types"]


def test_a_step_that_does_not_end_is_given_up(tmp_path, monkeypatch):
    monkeypatch.setattr("model_check.proof.core.replay.MOST_LINES", 1_000)
    source = "def start_election(config, state):\n    while True:\n        state = state\n"
    rewrite = Rewrite("start_election", source, "ElectionTimeout at a Follower")
    with pytest.raises(StepGivenUp):
        first_breach(
            Config(id=1, servers=frozenset({1})),
            [ElectionTimeout()],
            mutant=rewrite.mutant(tmp_path),
        )
    monkeypatch.setattr(case_proofs, "tested", lambda *_: None)
    assert "not seen to end" in result_of(rewrite, tmp_path).open_goals[0].name


# --- a failed proof is a failing test ------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_a_violation_is_shown_with_its_run_and_its_lines(tmp_path, capsys):
    mutant = HARMFUL["second-vote-in-a-late-term"].mutant(tmp_path)
    arguments = ["prove", "core", "--figure-2", "--mutant", mutant, "--jobs", "1"]
    assert run(arguments) == 1
    out = capsys.readouterr().out
    assert out.startswith("violated: VOTE-ONCE after")
    assert all(each in out for each in ("term=65536", "mine.py:12", "raft_ref/figure_2.py:"))
    assert run([*arguments, "--json", "-"]) == 1
    assert reported(capsys)["core"]["breach"]["rule"] == "VOTE-ONCE"


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_the_test_that_is_written_fails_until_the_bug_is_gone(tmp_path, capsys):
    mutant = HARMFUL["terms-of-32-bits"].mutant(tmp_path)
    assert (
        run(["prove", "core", "--figure-2", "--mutant", mutant, "--jobs", "1", "--show", "pytest"])
        == 1
    )
    text = capsys.readouterr().out
    for name, source in (("broken", text), ("mended", text.replace(f", mutant={mutant!r}", ""))):
        (tmp_path / f"{name}.py").write_text(source, "utf-8")
    runpy.run_path(str(tmp_path / "mended.py"))["test_vote_up_to_date"]()
    with pytest.raises(AssertionError):
        runpy.run_path(str(tmp_path / "broken.py"))["test_vote_up_to_date"]()


@pytest.mark.usefixtures("one_case")
def test_the_whole_proof_stops_at_a_violation_by_a_core_of_ones_own(tmp_path, capsys):
    (path := tmp_path / "mine.py").write_text(
        "import raft_ref\n"
        "def step(config, state, event):\n"
        "    return raft_ref.Transition(state, raft_ref.step(config, state, event).outputs)\n"
    )
    assert run(["prove", "--core", f"{path}:step", "--jobs", "1", "--json", "-"]) == 1
    report = reported(capsys)
    assert (report["verdict"], report["obligations"]) == ("violated", [])


@cache
def refuted_proof():
    return prove_core(ProofSubject("stale-vote-counted"), frozenset(), jobs=1)


@pytest.mark.parametrize(
    ("core", "has_noop", "is_advised"),
    [("raft_ref:step", True, True), ("raft_ref:step", False, False), (None, True, False)],
)
def test_only_a_core_that_may_lack_a_feature_is_told_to_leave_it_out(
    core, has_noop, is_advised, monkeypatch
):
    proof = refuted_proof()
    breach = replace(proof.breach, config=replace(proof.breach.config, noop=has_noop))
    monkeypatch.setattr(type(proof), "breach", breach)
    proof = replace(proof, subject=ProofSubject(core=core))
    assert ("--figure-2" in core_answer(proof).advice) == is_advised


@pytest.mark.parametrize(
    "arguments",
    [
        ["core", "--figure-2", "--feature", "noop"],
        ["core", "--feature", "members_on_apply"],
        ["core", "--feature", "follower_reads"],
        ["paths", "--feature", "lease_reads"],
        ["core", "--feature", "auto_leave"],
        ["core", "--fixed-members", "--feature", "joint_consensus"],
        ["paths", "--all-features", "--feature", "noop"],
        ["paths", "--feature", "auto_leave"],
        ["paths", "--fixed-members", "--feature", "joint_consensus"],
        ["core", "--mutant", "no-such-bug"],
        ["core", "--core", "no_such_module:step"],
        ["--rules-only", "--mutant", "stale-vote-counted"],
        ["--mutant", "stale-vote-counted", "core"],
    ],
)
def test_what_makes_no_sense_is_refused_in_one_line(arguments, capsys):
    assert run(["prove", *arguments]) == 2
    assert len(capsys.readouterr().err.splitlines()) == 1


# --- paths ---------------------------------------------------------------------------------------


def test_contradictory_assumptions_leave_no_witness(monkeypatch):
    def contradictory(*given, parts=goals.local_invariant):
        return {**parts(*given), "wrong": given[1].term < 0}

    case = path_questions.PathQuestion(case_named("Restart at a Follower"))
    assert len(paths.paths_of(case).witnesses) == 1
    monkeypatch.setattr(goals, "local_invariant", contradictory)
    assert paths.paths_of(case).witnesses == ()


@pytest.mark.expensive
@pytest.mark.usefixtures("one_case")
def test_a_disagreement_with_python_is_reported(monkeypatch, capsys):
    monkeypatch.setattr(InterpretedCall, "agrees", lambda *_: False)
    assert run(["prove", "paths", "--jobs", "1", "--json", "-"]) == 1
    assert reported(capsys)["cases"][0]["disagreements"]
