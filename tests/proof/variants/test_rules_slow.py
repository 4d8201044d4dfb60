"""The proof of a variant with rules of its own, and the ways in which it must fail."""

from pathlib import Path
from typing import Any

import pytest

from model_check.cli.main import run
from model_check.cli.prove_variant import prove_variant
from model_check.proof.core.prove import prove_core
from model_check.proof.core.subject import ProofSubject
from model_check.proof.variant import prove_rules
from model_check.support.deadline import Deadline
from spec.proof.guards.commit import commit_current_term
from spec.proof.logic.formulas import TRUE, Equal, Expr, ForAll, Or
from spec.proof.state import ClusterState
from spec.proof.stated import StatedRules
from spec.proof.step import SymbolicStep
from spec.proof.variant import IS_HELD, VariantTheory
from tests.proof.variants import early_commit

pytestmark = pytest.mark.slow("prover")

SOURCE = Path(early_commit.__file__).read_text()
OWN = {"COMMIT-CLAIMED": early_commit.commit_claimed}


def refuted(**declared: Any) -> str | None:
    """The claim that has a counterexample to induction; None if all are proved."""
    theory = VariantTheory(stated=StatedRules.of(**declared))
    proof, failure = prove_rules(theory, ("z3",), Deadline(), 0, lambda *_: None)
    assert (proof.verdict == "proved") == (failure is None)
    assert failure is None or failure.example
    return failure.obligation.about if failure else None


def on_all_servers(step: SymbolicStep) -> Expr:
    def has_it(n: Expr) -> Expr:
        return Or(Equal(n, step.server), step.after.commit_index <= step.evidence.match_index(n))

    return Or(commit_current_term(step), ForAll(("Node",), has_it))


def nothing_is_committed(state: ClusterState) -> Expr:
    return ForAll(("Node",), lambda n: state.commit_index(n) <= 0)


def commit_indexes_are_natural(state: ClusterState) -> Expr:
    """No server has a negative commit index."""
    return ForAll(("Node",), lambda n: state.commit_index(n) >= 0)


def test_old_entries_that_all_servers_hold_may_be_committed() -> None:
    rules = {"COMMIT-CURRENT-TERM": on_all_servers}
    assert refuted(rules=rules, invariants=(commit_indexes_are_natural,)) is None


@pytest.mark.parametrize("servers", [(), (3, 4)])
def test_the_followers_commit_needs_its_limit(servers: tuple[int, ...]) -> None:
    assert refuted(rules=OWN, servers=servers) == IS_HELD


def test_a_rule_that_allows_everything_is_not_proved() -> None:
    assert refuted(rules={"VOTE-UP-TO-DATE": lambda _: TRUE}, servers=3)


def test_a_false_invariant_is_not_assumed() -> None:
    assert refuted(invariants=(nothing_is_committed,)) == "own-nothing-is-committed"


@pytest.mark.parametrize(
    ("old", "new", "verdict", "words"),
    [
        ("", "", "proved", "of Figure 3, with its own COMMIT-CLAIMED, for 3 servers"),
        (" and after.log.term_at(last) == request.term", "", "violated", "StateMachineSafety"),
        ("Or(is_claimed, is_of_term)", "Or()", "violated", "COMMIT-CLAIMED"),
    ],
)
def test_the_example(tmp_path: Path, old: str, new: str, verdict: str, words: str) -> None:
    (path := tmp_path / "mine.py").write_text(SOURCE.replace(old, new))
    subject = ProofSubject(mutant=f"{path}:handle_append_entries")
    answer, report = prove_variant(prove_core(subject, frozenset(), jobs=1), 1, Deadline(), 0)
    assert (answer.verdict, report.verdict) == (verdict, verdict)
    assert words in answer.headline


@pytest.mark.parametrize(("servers", "code"), [("3", 0), ("(3, 4)", 4)])
def test_the_proof_of_the_core_includes_that_of_its_own_rules(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, servers: str, code: int
) -> None:
    """The code is safe for any size, but its rule is not."""
    monkeypatch.setattr("model_check.cli.prove_variant._harm", lambda *_: None)
    (path := tmp_path / "mine.py").write_text(SOURCE.replace("servers=3", f"servers={servers}"))
    assert run(["prove", "core", f"--mutant={path}:handle_append_entries", "--jobs=1"]) == code
