"""``raft-ref prove core`` on a user's step function: its events, and the lines that are named."""

import pytest

from model_check.locating import core_evidence
from model_check.proof.core import prove
from model_check.proof.core.answer import core_answer
from model_check.proof.core.case_proofs import CaseResult, OpenGoal, prove_case
from model_check.proof.core.effects import without_effect
from model_check.proof.core.models import StepInputs
from model_check.proof.core.prove import prove_core
from model_check.proof.core.random_runs import breach_in_cluster
from model_check.proof.core.result import CoreProof
from model_check.proof.core.scope import OWN_EVENTS, cases_of
from model_check.proof.core.subject import FIGURE_2, ProofSubject
from raft_ref import (
    ApplyTurn,
    Config,
    ContactLost,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    Restart,
)
from tests.support.core_proofs import CORE, case_named
from tests.support.marked_lines import FILE, marked_line, named

pytest.importorskip("z3")

NONE = frozenset[str]()
STICKY = frozenset({"sticky"})
HEARTBEAT = "HeartbeatTimeout at a Follower"


@pytest.fixture(autouse=True)
def _few_passing_steps(monkeypatch):
    monkeypatch.setattr(core_evidence, "PASSING_STEPS", 150)


def answer_on(subject, result):
    return core_answer(CoreProof(subject, NONE, ("z3",), (result,)))


def answer_in_case(core, case):
    subject = ProofSubject(core=named(core))
    return answer_on(subject, prove_case(case_named(case), subject))


# --- lines ---------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("core", "case", "field"),
    [
        ("new_message", HEARTBEAT, "Send.message is Gossip("),
        ("message_without_addresses", HEARTBEAT, "Send.message is Note("),
        ("message_of_a_feature", HEARTBEAT, "which needs --feature transfer"),
        ("new_output", HEARTBEAT, "Transition.outputs has Note("),
        ("new_role", HEARTBEAT, "NodeState.role is Observer()"),
        ("new_field", HEARTBEAT, "Transition.state is VersionedState("),
        ("returns_nothing", HEARTBEAT, "the step returns None"),
        ("always_hints", "AppendEntries at a Candidate", "AppendEntriesReply.hint is Conflict"),
        ("next_index_too_low", "HeartbeatTimeout at a Leader", "Leader.next_index is "),
        ("counts_a_stranger", "HeartbeatTimeout at a Candidate", "Candidate.votes_granted is "),
    ],
)
def test_a_broken_local_invariant_has_its_field_and_its_line(core, case, field):
    answer = answer_in_case(core, case)
    rows = dict(answer.explanation)
    assert answer.verdict == "unknown"
    assert f"{FILE.name}:{marked_line(core)}: " in rows["not proved"]
    assert field in rows["field"]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("core", "case", "has_traceback"),
    [
        ("raises", "ClientRequest at a Follower", True),
        ("raises_in_helper", "ClientRequest at a Follower", True),
        ("votes_twice", "RequestVote at a Follower", False),
    ],
)
def test_a_real_run_has_its_line(core, case, has_traceback):
    (cause,) = answer_in_case(core, case).causes
    assert FILE.match(cause.location[0].file)
    assert marked_line(core) in [each.line for each in cause.location[:2]]
    assert ("traceback" in dict(cause.worst.rows)) == has_traceback


@pytest.mark.expensive
def test_an_open_rule_has_the_places_of_the_solvers_step():
    request = RequestVote(source=2, destination=1, term=1, last_log_index=0, last_log_term=0)
    state = NodeState(PersistentState(current_term=1, voted_for=3))
    inputs = StepInputs(Config(id=1, servers=frozenset({1, 2, 3})), state, Receive(request))
    result = CaseResult("a case", open_goals=(OpenGoal("rule", "VOTE-ONCE", None, "z3", inputs),))
    rows = dict(answer_on(ProofSubject(core=named("votes_twice")), result).explanation)
    assert f"without_vote ({FILE.name}:{marked_line('votes_twice')})" in rows["look at"]


# --- events --------------------------------------------------------------------------------------


def test_only_a_step_function_of_the_users_is_spared_the_events_of_features_that_are_off():
    for subject in ProofSubject(core=named("step")), ProofSubject(mutant=named("step")):
        assert subject.gets(Restart, NONE)
        assert subject.gets(ContactLost, STICKY)
        assert not subject.gets(ContactLost, NONE)
        assert not subject.gets(ApplyTurn, STICKY)
        assert OWN_EVENTS in CoreProof(subject, NONE, ("z3",)).assumptions
    for subject in CORE, FIGURE_2, ProofSubject(mutant=named("is_up_to_date")):
        assert subject.gets(ApplyTurn, NONE)
        assert OWN_EVENTS not in CoreProof(subject, NONE, ("z3",)).assumptions


@pytest.mark.expensive
@pytest.mark.parametrize("core", ["only_five_events", "matches_five_events"])
def test_a_core_that_knows_only_the_events_of_figure_2_is_proved(core, monkeypatch):
    # The cases of messages are the slow ones, and are the same as for `raft_ref.figure_2`.
    local = [each for each in cases_of(NONE) if not hasattr(each.event, "source")]
    monkeypatch.setattr(prove, "cases_of", lambda _: local)
    subject = ProofSubject(core=named(core))
    proof = prove_core(subject, NONE, jobs=1)
    assert (proof.verdict, proof.obstacle) == ("proved", None)
    assert ("assumed", OWN_EVENTS.title) in core_answer(proof).caveats
    assert breach_in_cluster(subject, NONE, is_asynchronous=False, runs=1) is None


@pytest.mark.expensive
def test_a_core_must_handle_the_events_of_a_feature_exactly_where_that_is_on():
    case = case_named("ContactLost at a Follower", STICKY)
    subject = ProofSubject(core=named("only_with_stickiness"))
    assert prove_case(case, subject).open_goals == ()
    assert without_effect(subject, STICKY) is None
    breach = prove_case(case, ProofSubject(core=named("only_five_events"))).breach
    assert (breach.diagnosis, breach.config.sticky) == ("AssertionError", True)
