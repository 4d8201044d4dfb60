"""The results of solvers, and counterexamples to induction, are reported as they were found."""

import re

import pytest

from model_check.proof.explanation import failure_rows
from model_check.proof.failure import ProofFailure
from model_check.proof.finite_models import counterexample
from model_check.proof.prove import ProofQuestion, ProofResult, prove
from model_check.proof.solvers import model
from spec.proof.actions.action import EVENT, SERVER
from spec.proof.finite_domains import FiniteDomains
from spec.proof.induction import Obligation
from spec.proof.logic.formulas import FALSE, And, Distinct, Equal, Expr, Not, Or, constant, expr_of
from spec.proof.obligations import Theory
from spec.proof.state import PRE
from spec.proof.step import ANY_STEP, SymbolicServer
from spec.proof.vocabulary import CANDIDATE, KINDS, entry_term, kind
from tests.support.deadlines import out_of_time_when

# --- results -------------------------------------------------------------------------------------


@pytest.mark.parametrize(("action", "reported"), [("vote", "vote"), ("", None)])
def test_a_result_names_its_obligation_and_action(action: str, reported: str | None) -> None:
    obligation = Obligation("lemma", "wrong", action, 0, {}, FALSE)
    result = ProofQuestion.of(obligation).result("z3", "unknown")
    found = (result.name, result.kind, result.action, result.about)
    assert found == (obligation.name, "lemma", reported, "wrong")


def test_only_the_results_without_a_proof_are_listed_as_unknown() -> None:
    question = ProofQuestion("a", "lemma", "", "a", "", "")
    proved, unknown = question.result("z3", "proved"), question.result("cvc5", "unknown")
    assert ProofResult((proved, unknown), obligations=1, seconds=0.1).unknown == (unknown,)


def test_after_the_deadline_no_solver_is_waited_for() -> None:
    """No worker can start and answer all of these before the results are collected."""
    trivial = [Obligation("lemma", "a", "", n, {"absurd": FALSE}, FALSE) for n in range(20)]
    last = prove(trivial, jobs=1, deadline=out_of_time_when("proving")).findings[-1]
    assert (last.verdict, last.attempts) == ("unknown", 0)


# --- finite models -------------------------------------------------------------------------------

DOMAINS = FiniteDomains(max_number=2, entries=2, messages=1)
S1, S2, S3 = DOMAINS.values("Node")


def test_a_finite_model_has_all_values_of_its_domains_and_no_others() -> None:
    domains = FiniteDomains(max_number=2, entries=1, messages=2, min_number=-1)
    low, high = constant("low", "Int"), constant("high", "Int")
    first, last = (kind(constant(name, "Message")) for name in ("first", "last"))
    ends = And(Equal(low + 1, 0), Equal(high, 2), Equal(first, 0), Equal(last, len(KINDS) - 1))
    assert model(domains.script([ends], {}), 60_000) is not None
    is_unknown_server = And(*(Distinct(SERVER, each) for each in (S1, S2, S3)))
    beyond = Or(low + 1 < 0, high > 2, first < 0, last >= len(KINDS), is_unknown_server)
    assert model(domains.script([beyond], {}), 60_000) is None


def is_candidate(server: SymbolicServer, *, base: int = 0) -> Expr:
    """A candidate in term 2, with the entries of terms 1 and 2. The first one is committed."""
    log = server.log
    return And(
        Equal(server.role, CANDIDATE),
        Equal(server.current_term, 2),
        Equal(server.commit_index, 1),
        Equal(log.length, 2),
        Equal(log.base, base),
        Equal(log.base_term, base),
        *(Equal(entry_term(log.at(expr_of(index))), index) for index in (1, 2)),
    )


def has_voted_for(server: SymbolicServer, candidate: Expr) -> Expr:
    return And(server.has_voted, Equal(server.voted_for, candidate))


def rows_of(obligation: Obligation) -> list[tuple[str, str]]:
    """The rows between the claim and the answer on reachability."""
    found = counterexample(obligation, DOMAINS)
    assert found is not None
    rows = failure_rows(ProofFailure(Theory(), obligation, found, None))
    return [(label, re.sub(r":v\d", ":v", text)) for label, text in rows if text][1:-1]


WITHOUT_VOTE = "candidate, term 2, no vote, log [1:v 2:v], commit 1"
WITH_VOTE = "candidate, term 2, voted S3, log [1:v 2:v], commit 1"
COMPACTED = "candidate, term 2, voted S1, log (snapshot to index 1 of term 1) [2:v], commit 1"
QUIET = Not(Or(EVENT.is_timeout, EVENT.is_restart, EVENT.is_receipt))


@pytest.mark.parametrize(
    ("action", "label", "change"),
    [("", "state", []), ("vote", "before", [("step", "S2 votes"), ("after", f"S2: {WITH_VOTE}")])],
    ids=["state", "action"],
)
def test_a_counterexample_shows_each_server(action: str, label: str, change: list) -> None:
    one, two, three = map(PRE.server, (S1, S2, S3))
    state = And(
        *(is_candidate(one, base=1), has_voted_for(one, S1)),
        *(is_candidate(two), Not(two.has_voted)),
        *(is_candidate(three), has_voted_for(three, S3)),
    )
    vote = And(constant("has_new_vote", "Bool"), Equal(constant("new_vote", "Node"), S3))
    hypotheses = {"state": state, "vote": And(Equal(SERVER, S2), vote, QUIET)}
    assert rows_of(Obligation("lemma", "wrong", action, 0, hypotheses, FALSE)) == [
        (label, f"S1: {COMPACTED}"),
        ("", f"S2: {WITHOUT_VOTE}"),
        ("", f"S3: {WITH_VOTE}"),
        *change,
    ]


def test_a_counterexample_to_the_decomposition_shows_the_whole_step() -> None:
    before, after = ANY_STEP.before, ANY_STEP.after
    hypotheses = {
        "server": Equal(ANY_STEP.server, S2),
        "before": And(is_candidate(before), Not(before.has_voted)),
        "after": And(is_candidate(after), has_voted_for(after, S3)),
    }
    rows = dict(rows_of(Obligation("decomposition", "VOTE-ONCE", "vote", 0, hypotheses, FALSE)))
    assert (rows["before"], rows["after"]) == (f"S2: {WITHOUT_VOTE}", f"S2: {WITH_VOTE}")
