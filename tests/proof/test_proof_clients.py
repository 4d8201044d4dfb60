"""The proof of the core reaches the client: answers, refusals, and the driver's snapshots."""

from dataclasses import replace

import pytest

from model_check.proof.core.case_proofs import prove_case
from model_check.proof.core.cases import interpreted
from model_check.proof.core.goals import CaseGoals
from model_check.proof.core.queries import GoalQueries
from model_check.proof.prove import STRATEGIES, ProofQuestion, Strategy, discharge
from spec.proof.clients import client_obligations
from spec.proof.logic.formulas import FALSE
from tests.proof import test_proof_changes as changes
from tests.support.core_proofs import case_named
from tests.support.proof_subjects import subject_of

pytestmark = pytest.mark.expensive

REQUEST, INSTALL = "ClientRequest at a Leader", "InstallSnapshot at a Follower"
NAMES, APPENDS = "Appended names a new entry", "a leader appends a request only"
ONCE, BASE = "only a request is answered", "the log's base is the driver's snapshot"


@pytest.mark.parametrize("solver", ["z3", "cvc5"])
def test_the_facts_about_created_entries_follow_from_the_invariants(solver):
    obligations = list(client_obligations(with_changes=True))
    assert {each.action for each in obligations} == {"", "propose", "win-election"}
    for each in obligations:
        assert discharge(ProofQuestion.of(each), solver, 0, STRATEGIES[:1]).verdict == "proved"


def test_their_hypotheses_do_not_contradict_each_other_plainly():
    for each in client_obligations(with_changes=False):
        question = ProofQuestion.of(replace(each, goal=FALSE))
        assert discharge(question, "z3", 0, (Strategy(True, 20),)).verdict == "unknown"


def around(module, function, body):
    """A function that changes the result ``taken`` of the core's."""
    return f"""
    from raft_ref.{module} import {function} as original
    def {function}(config, state, event):
        taken = original(config, state, event)
        log, term = state.log, state.current_term
        {body}
    """


@pytest.mark.parametrize(
    ("body", "diagnosis"),
    [
        ("return Transition(taken.state, (Appended(log.last_index, term),))", "no such entry"),
        ("return Transition(taken.state, (Appended(log.last_index + 1, 1),))", "no such entry"),
        ("return original(config, state, ClientRequest('other'))", "no such entry"),
        ("return Transition(taken.state, (NotLeader(None), *taken.outputs[1:]))", "yet appended"),
        (
            "is_retry = log.entry_at(log.last_index) == Entry(term, event.command); "
            "return Transition(state, (Appended(log.last_index, term),)) if is_retry else taken",
            "an earlier request's",
        ),
    ],
)
def test_a_wrong_answer_is_a_violation(body, diagnosis, tmp_path):
    source = around("replication", "handle_client_request", body)
    subject = subject_of("handle_client_request", source, tmp_path)
    breach = prove_case(case_named(REQUEST), subject).breach
    assert (breach.rule, diagnosis in breach.diagnosis) == ("ClientAnswers", True)


@pytest.mark.parametrize(
    ("case", "function", "body", "goal"),
    [
        (REQUEST, "handle_client_request", "return taken.then(NotLeader(None))", ONCE),
        (
            REQUEST,
            "handle_client_request",
            "return taken.followed_by(Transition(original(config, taken.state, event).state))",
            APPENDS,
        ),
        (
            "Compact at a Leader",
            "handle_compact",
            "return original(config, state, Compact(state.last_applied))",
            BASE,
        ),
        (
            INSTALL,
            "handle_install_snapshot",
            "own = taken.state; is_idle = 0 < own.log.snapshot_index == own.last_applied; "
            "return taken.then(Restore(*own.log.base)) if is_idle else taken",
            BASE,
        ),
        (
            "ReadRequest at a Follower",
            "handle_read_request",
            "return Transition(state, (ReadReady(event.id + 1, 0),))",
            "only-pending-reads-are-answered",
        ),
        (
            "ChangeRequest at a Leader, with changes",
            "handle_change_request",
            "return Transition(taken.state, (ChangeRefused('invalid'),))",
            APPENDS,
        ),
        (
            "ChangeRequest at a Leader, with changes",
            "handle_change_request",
            "return original(config, state, ChangeRequest(Members(event.members.voters)))",
            NAMES,
        ),
    ],
)
def test_a_broken_promise_is_not_proved(case, function, body, goal, tmp_path):
    modules = {
        "handle_compact": "extensions.snapshots",
        "handle_read_request": "extensions.reads",
        "handle_change_request": "reconfiguration",
    }
    source = around(modules.get(function, "replication"), function, body)
    is_of_changes = case.endswith("changes")
    own = (
        changes.case_named(case) if is_of_changes else case_named(case, ["snapshots", "read_index"])
    )
    for subject, holds in (
        (changes.CORE, True),
        (subject_of(function, source, tmp_path), False),
    ):
        step = interpreted(own, subject, contracts=changes.CONTRACTS if is_of_changes else ())
        (found,) = (each for each in CaseGoals(step).all() if each.name.startswith(goal))
        assert GoalQueries("z3", 0, step.config.id).hold([found]) is holds
