"""The proof needs every invariant, and every rule that exploration found necessary.

Without any of them, some obligation is *lost*: no solver proves it, and a finite model shows why:
its hypotheses hold, and its goal does not.
"""

from dataclasses import replace

import pytest

from model_check.proof.explanation import failure_rows
from model_check.proof.failure import ProofFailure
from model_check.proof.finite_models import counterexample, find_counterexample
from model_check.proof.prove import UNSAT_CORES
from model_check.rules.necessity import NECESSITY
from spec.proof.actions import ACTIONS
from spec.proof.finite_domains import FiniteDomains
from spec.proof.guards import DERIVED, GUARDS
from spec.proof.induction import Obligation
from spec.proof.invariants import INVARIANTS
from spec.proof.obligations import Theory

ONE, TWO = FiniteDomains(1, 1, 1), FiniteDomains(2, 1, 1)
TWO_ENTRIES, THREE = FiniteDomains(2, 2, 2), FiniteDomains(3, 2, 2)
BELOW_ZERO = FiniteDomains(2, 1, 1, min_number=-1)

BY_RULE: dict[str, tuple[str, FiniteDomains]] = {
    "TERM-MONOTONIC": ("consecution/enter-term/votes-are-of-terms-reached/0", ONE),
    "TERM-STEP-DOWN": ("consecution/enter-term/leaders-are-recorded/0", TWO),
    "VOTE-ONCE": ("consecution/vote/one-vote-per-term/0", ONE),
    "VOTE-SELF": ("consecution/change-role/candidates-vote-for-themselves/0", ONE),
    "VOTE-REQUESTED": ("consecution/vote/votes-are-of-terms-reached/1", ONE),
    "VOTE-UP-TO-DATE": ("consecution/vote/candidates-have-choosable-entries/0", ONE),
    "VOTE-TRUTHFUL": ("consecution/send/sent-votes-were-given/0", ONE),
    "VOTE-GRANT-TERM": ("consecution/send/sent-votes-were-given/0", ONE),
    "VOTE-REQUEST-TRUTHFUL": ("consecution/send/vote-requests-are-of-terms-reached/0", ONE),
    "ELECT-QUORUM": ("consecution/win-election/leaders-have-majority/1", TWO),
    "ELECT-CANDIDATE": ("consecution/win-election/leaders-have-majority/1", TWO),
    "LEADER-APPEND-ONLY": ("consecution/propose/logs-have-leader-prefixes/1", TWO),
    "LEADER-ENTRY-TERM": ("consecution/propose/logs-have-leader-prefixes/0", TWO),
    "LOG-SOURCE": ("consecution/append/logs-have-leader-prefixes/0", ONE),
    "FOLLOWER-CURRENT-TERM": ("consecution/append/entries-are-of-terms-reached/0", TWO),
    "FOLLOWER-PREV-MATCH": ("consecution/append/logs-have-leader-prefixes/2", TWO_ENTRIES),
    "FOLLOWER-SPLICE-SOURCE": ("consecution/append/logs-have-leader-prefixes/0", TWO),
    "FOLLOWER-SPLICE-CONFLICT": ("consecution/append/leader-logs-are-recorded/0", TWO),
    "APPEND-LEADER": ("consecution/send/append-entries-are-from-leaders/0", TWO),
    "APPEND-TRUTHFUL": ("consecution/send/append-entries-match-leader-log/0", TWO),
    "APPEND-COMMIT": ("consecution/send/sent-leader-commit-is-known/0", TWO),
    "ACK-TERM": ("consecution/send/sent-acknowledgements-are-matched/0", THREE),
    "ACK-CONFIRMED": ("consecution/send/sent-acknowledgements-are-matched/0", THREE),
    "COMMIT-QUORUM": ("consecution/commit/committed-is-on-majority/2", TWO),
    "COMMIT-CURRENT-TERM": ("consecution/commit/committed-is-on-majority/2", TWO),
    "COMMIT-CONFIRMED": ("consecution/commit/known-index-is-committed/2", ONE),
    "COMMIT-CLAIMED": ("consecution/commit/known-index-is-committed/0", ONE),
    "APPLY-COMMITTED": ("consecution/apply/applied-is-committed/0", ONE),
    "RESTART-TERM": ("consecution/enter-term/votes-are-of-terms-reached/1", ONE),
    "RESTART-VOTE": ("consecution/vote/one-vote-per-term/0", ONE),
    "RESTART-LOG": ("consecution/append/logs-have-leader-prefixes/0", ONE),
    "MESSAGE-WELL-FORMED": ("consecution/send/sent-votes-were-given/0", ONE),
    "SNAPSHOT-COMMITTED": ("consecution/compact/bases-are-known/0", TWO),
    "SNAPSHOT-TRUTHFUL": ("consecution/send/sent-snapshots-match-leader-log/0", TWO),
    "SNAPSHOT-SOURCE": ("consecution/replace-log/logs-have-leader-prefixes/0", TWO_ENTRIES),
    "SNAPSHOT-AHEAD": ("consecution/replace-log/logs-have-leader-prefixes/0", TWO_ENTRIES),
    "SNAPSHOT-KEEPS": ("consecution/replace-log/logs-have-leader-prefixes/0", TWO_ENTRIES),
    "READ-LEADER": ("property/answer-read/LinearizableReads/0", TWO),
    "READ-OWN-TERM": ("property/answer-read/LinearizableReads/0", TWO),
    "READ-INDEX": ("property/answer-read/LinearizableReads/0", TWO),
    "READ-CONFIRMED": ("property/answer-read/LinearizableReads/0", TWO),
    "READ-ROUND": ("consecution/send/answered-rounds-were-sent/1", TWO),
    "READ-APPLIED": ("property/answer-read/LinearizableReads/1", TWO),
}
"""By rule: an obligation that is lost without it, that an action preserves an invariant or a
property; and domains that suffice for a counterexample."""

LEMMAS_LOST = {
    "LEADER-APPEND-ONLY": "propose",
    "FOLLOWER-PREV-MATCH": "append",
    "FOLLOWER-SPLICE-SOURCE": "append",
    "COMMIT-CONFIRMED": "commit",
    "SNAPSHOT-SOURCE": "replace-log",
    "SNAPSHOT-AHEAD": "replace-log",
    "SNAPSHOT-KEEPS": "replace-log",
}
"""By rule: the action of which only a lemma is lost. Without the lemma, an invariant is lost."""

BY_INVARIANT: dict[str, tuple[str, FiniteDomains]] = {
    "votes-are-of-terms-reached": ("consecution/enter-term/voted-for-is-vote-of-term/0", ONE),
    "one-vote-per-term": ("lemma/one-leader-per-term/0", ONE),
    "voted-for-is-vote-of-term": ("consecution/vote/votes-are-of-terms-reached/1", ONE),
    "candidates-vote-for-themselves": ("consecution/win-election/leaders-have-majority/1", TWO),
    "received-votes-were-given": ("consecution/win-election/leaders-have-majority/1", TWO),
    "leaders-have-majority": ("lemma/one-leader-per-term/0", ONE),
    "leaders-have-reached-term": ("consecution/append/logs-have-leader-prefixes/0", TWO),
    "leader-of-term-was-leader": ("lemma/majorities-reach-terms-with-leader/1", ONE),
    "leaders-are-recorded": ("consecution/propose/logs-have-leader-prefixes/0", TWO),
    "terms-are-nonnegative": (
        "consecution/propose/leader-entries-are-of-terms-reached/0",
        BELOW_ZERO,
    ),
    "sent-votes-were-given": ("consecution/receive/received-votes-were-given/0", ONE),
    "vote-requests-are-of-terms-reached": (
        "consecution/enter-term/vote-requests-do-not-overstate-log/0",
        ONE,
    ),
    "vote-requests-do-not-overstate-log": (
        "consecution/vote/candidates-have-choosable-entries/0",
        ONE,
    ),
    "logs-have-leader-prefixes": ("consecution/enter-term/start-logs-have-leader-prefixes/1", ONE),
    "leader-logs-have-leader-prefixes": ("consecution/append/logs-have-leader-prefixes/0", TWO),
    "start-logs-have-leader-prefixes": (
        "consecution/vote/candidates-have-choosable-entries/0",
        TWO_ENTRIES,
    ),
    "entries-are-of-terms-reached": (
        "consecution/win-election/leader-entries-are-of-terms-reached/1",
        TWO,
    ),
    "leader-entries-are-of-terms-reached": (
        "consecution/vote/candidates-have-choosable-entries/0",
        TWO_ENTRIES,
    ),
    "lengths-are-nonnegative": ("lemma/append/leader-has-known-entries/1", BELOW_ZERO),
    "logs-are-unchanged-without-leader": (
        "consecution/vote/candidates-have-choosable-entries/0",
        ONE,
    ),
    "leader-logs-are-recorded": ("consecution/append/leaders-match-themselves/0", TWO),
    "matches-are-in-leader-log": ("consecution/enter-term/matches-last-for-their-term/0", ONE),
    "matches-last-for-their-term": ("lemma/commit/commits-from-leader-log/0", ONE),
    "leaders-match-themselves": ("consecution/commit/committed-is-on-majority/4", TWO),
    "confirmed-is-matched": ("lemma/commit/commits-from-leader-log/0", ONE),
    "received-acknowledgements-are-matched": ("consecution/commit/committed-is-on-majority/4", TWO),
    "append-entries-are-from-leaders": ("consecution/append/logs-have-leader-prefixes/0", TWO),
    "append-entries-match-leader-log": (
        "consecution/append/leader-logs-are-recorded/0",
        TWO_ENTRIES,
    ),
    "sent-acknowledgements-are-matched": (
        "consecution/receive/received-acknowledgements-are-matched/0",
        THREE,
    ),
    "choosable-entries-are-kept": ("consecution/vote/candidates-have-choosable-entries/0", ONE),
    "candidates-have-choosable-entries": (
        "consecution/win-election/later-leaders-have-choosable-entries/0",
        TWO,
    ),
    "later-leaders-have-choosable-entries": (
        "consecution/vote/candidates-have-choosable-entries/0",
        TWO_ENTRIES,
    ),
    "committed-is-on-majority": ("lemma/later-leaders-have-committed-entries/0", ONE),
    "known-index-is-committed": (
        "consecution/win-election/leader-commit-index-is-committed/0",
        TWO,
    ),
    "commit-index-is-known": ("consecution/commit/leader-commit-index-is-recorded/0", TWO),
    "ever-applied-is-known": ("consecution/apply/applied-is-committed/1", ONE),
    "known-committed-is-committed": ("property/LeaderCompleteness/2", TWO_ENTRIES),
    "leader-commit-index-is-committed": ("consecution/commit/known-index-is-committed/0", ONE),
    "no-leader-commit-index-without-leader": (
        "consecution/win-election/leader-commit-index-is-committed/0",
        TWO,
    ),
    "leader-commit-index-is-recorded": ("consecution/send/sent-leader-commit-is-known/0", TWO),
    "sent-leader-commit-is-known": ("consecution/receive/received-leader-commit-is-known/0", TWO),
    "received-leader-commit-is-known": ("consecution/commit/known-index-is-committed/0", ONE),
    "applied-is-committed": ("property/StateMachineSafety/0", TWO_ENTRIES),
    "bases-are-in-whole-log": ("consecution/receive/matches-last-for-their-term/0", TWO),
    "bases-are-known": ("consecution/commit/leader-commit-index-is-recorded/0", TWO),
    "sent-snapshots-match-leader-log": ("consecution/replace-log/bases-are-in-whole-log/0", TWO),
    "sent-snapshots-are-known": ("consecution/replace-log/highest-commit-is-a-leaders/0", TWO),
    "known-entries-were-held": ("consecution/win-election/known-leader-entries-were-held/0", TWO),
    "known-leader-entries-were-held": ("consecution/compact/known-entries-were-held/0", TWO),
    "last-applied-is-known": ("property/answer-read/LinearizableReads/1", TWO),
    "highest-commit-covers-known": ("consecution/replace-log/highest-commit-is-a-leaders/0", TWO),
    "highest-commit-is-a-leaders": ("consecution/begin-read/required-index-is-committed/0", TWO),
    "earlier-entries-are-inherited": (
        "consecution/check-read/confirmed-reads-cover-required-index/0",
        TWO,
    ),
    "rounds-are-sent-by-leaders": ("consecution/begin-read/deposed-leaders-get-no-answers/2", TWO),
    "rounds-in-messages-are-recorded": ("consecution/receive/received-rounds-were-sent/0", TWO),
    "received-rounds-were-sent": ("consecution/send/answered-rounds-were-sent/1", TWO),
    "answered-rounds-were-sent": ("consecution/begin-read/deposed-leaders-get-no-answers/2", TWO),
    "received-answers-were-given": ("lemma/check-read/no-later-term-is-required/0", TWO),
    "required-index-is-committed": (
        "consecution/check-read/confirmed-reads-cover-required-index/0",
        TWO,
    ),
    "deposed-leaders-get-no-answers": ("lemma/check-read/no-later-term-is-required/0", TWO),
    "confirmed-reads-cover-required-index": ("property/answer-read/LinearizableReads/0", TWO),
}
"""By invariant, the same; the obligation may also be a lemma."""

REDUNDANT = [rule for rule in GUARDS if NECESSITY[rule].need == "redundant" and rule != DERIVED]


def without_rule(rule: str) -> Theory:
    actions = frozenset({LEMMAS_LOST[rule]} if rule in LEMMAS_LOST else ())
    return Theory(without=frozenset({rule}), without_lemmas=actions)


def without_invariant(name: str) -> Theory:
    return Theory(tuple(each for each in INVARIANTS if each.name != name))


def of_action(theory: Theory, name: str) -> Theory:
    """The theory with only the action that an obligation of this name is about, if any."""
    return replace(theory, actions=tuple(each for each in ACTIONS if each.name in name.split("/")))


def obligation_of(theory: Theory, name: str) -> Obligation:
    return next(each for each in of_action(theory, name).obligations() if each.name == name)


# --- rules ---------------------------------------------------------------------------------------


def test_there_is_an_obligation_for_each_necessary_rule() -> None:
    assert list(BY_RULE) == [rule for rule in GUARDS if NECESSITY[rule].need == "needed"]


@pytest.mark.expensive
@pytest.mark.parametrize("rule", ["VOTE-ONCE", "COMMIT-CURRENT-TERM"])
def test_a_counterexample_shows_why_an_obligation_is_lost_without_a_rule(rule: str) -> None:
    name, domains = BY_RULE[rule]
    lost = obligation_of(without_rule(rule), name)
    found = counterexample(lost, domains)
    assert found is not None
    rows = dict(failure_rows(ProofFailure(without_rule(rule), lost, found, None)))
    assert rows["invariant"].startswith(f"{lost.about}: ")
    assert rows["left out"].startswith(f"{rule}: ")
    assert rows["after"].startswith("S")


@pytest.mark.expensive
@pytest.mark.parametrize("rule", ["VOTE-ONCE", "COMMIT-CURRENT-TERM"])
def test_with_all_rules_there_is_no_counterexample(rule: str) -> None:
    name, domains = BY_RULE[rule]
    assert counterexample(obligation_of(Theory(), name), domains) is None


def test_the_rules_proved_redundant_are_those_without_which_all_is_proved() -> None:
    proved = {rule for rule, known in NECESSITY.items() if known.proved_redundant}
    assert proved == {*REDUNDANT, DERIVED}


# --- invariants ----------------------------------------------------------------------------------


def test_there_is_an_obligation_for_each_invariant() -> None:
    assert list(BY_INVARIANT) == [each.name for each in INVARIANTS]


def test_an_invariant_that_is_left_out_is_no_hypothesis() -> None:
    name = "candidates-vote-for-themselves"  # a hypothesis of decomposition, too
    for theory, is_assumed in ((Theory(), True), (without_invariant(name), False)):
        obligations = of_action(theory, "win-election").obligations()
        assert any(name in each.hypotheses for each in obligations) is is_assumed


# --- the counterexample that the command shows ---------------------------------------------------


OF_ELECTIONS = tuple(each for each in INVARIANTS if each.layer == "election")


def lost_without(rule: str) -> list[str]:
    return [name for name, core in UNSAT_CORES.items() if rule in core and rule not in name]


def kinds(names: list[str]) -> set[str]:
    return {name.partition("/")[0] for name in names}


@pytest.mark.expensive
def test_an_invariant_that_is_not_preserved_is_shown_first() -> None:
    rule = "TERM-STEP-DOWN"
    lost = lost_without(rule)
    assert kinds(lost) == {"decomposition", "consecution"}
    first = "consecution/enter-term/leaders-are-recorded/0"
    theory = of_action(without_rule(rule), first)
    found = find_counterexample(replace(theory, invariants=OF_ELECTIONS), lost)
    assert found is not None
    assert found.obligation.name == first


@pytest.mark.expensive
def test_if_only_the_decomposition_fails_the_step_is_shown() -> None:
    rule = "TERM-STEP-DOWN"
    lost = [name for name in lost_without(rule) if name.startswith("decomposition/propose/")]
    found = find_counterexample(replace(without_rule(rule), actions=()), lost)
    assert found is not None
    rows = dict(failure_rows(ProofFailure(without_rule(rule), found.obligation, found, None)))
    assert rows["claim"].startswith("LEADER-")
    assert "leader, term" in rows["before"]


@pytest.mark.expensive
def test_if_only_a_lemma_is_lost_an_invariant_that_needs_it_is_shown() -> None:
    rule = "COMMIT-CONFIRMED"
    lost = lost_without(rule)
    assert kinds(lost) == {"lemma"}
    name, _ = BY_RULE[rule]
    used = {*name.split("/"), *UNSAT_CORES[name]}
    theory = Theory(tuple(each for each in INVARIANTS if each.name in used), frozenset({rule}))
    found = find_counterexample(of_action(theory, name), lost)
    assert found is not None
    assert found.obligation.kind == "consecution"


def test_without_lost_obligations_there_is_no_counterexample() -> None:
    assert find_counterexample(Theory(actions=()), []) is None
