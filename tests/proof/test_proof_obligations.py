"""Obligations assume nothing that is not proved, and only ``unsat`` is a proof."""

from collections.abc import Mapping
from dataclasses import replace
from graphlib import TopologicalSorter
from typing import get_args

import pytest

from model_check.proof import finite_models
from model_check.proof.prove import UNSAT_CORES, ProofQuestion, Strategy, discharge
from model_check.proof.solvers import SOLVER_NAMES, Attempt, SolverName, is_proved, model
from spec.proof.actions import ACTIONS
from spec.proof.actions.action import SERVER, ProofAction
from spec.proof.decomposition import step_hypotheses
from spec.proof.guards import READ_GUARDS
from spec.proof.induction import PROPERTY_LAYERS, Obligation, ObligationKind
from spec.proof.invariants import INVARIANTS
from spec.proof.invariants.consequences import (
    CONSEQUENCES,
    later_leaders_have_committed_if_choosable,
)
from spec.proof.invariants.invariant import Invariant, Layer
from spec.proof.logic.formulas import (
    Equal,
    Exists,
    Expr,
    ForAll,
    FunctionSymbol,
    constant,
    expr_of,
    subgoals,
)
from spec.proof.logic.smtlib import is_alpha_equivalent, script
from spec.proof.obligations import USABLE_LAYERS, Theory
from spec.proof.state import PRE, ClusterState
from spec.proof.vocabulary import ASSUMPTIONS
from tests.proof.test_proof_whole import all_obligations
from tests.regenerate.unsat_cores import unsat_core
from tests.support.sizes import sized

BRIEF = Attempt(seed=0, milliseconds=300)
MOMENT = sized(30, full=300)
"""The milliseconds for `OPEN`, all of which a solver uses up."""


# --- a solver's answer ----------------------------------------------------------------------------


OPEN = """
(set-logic ALL)
(declare-fun a () Int)
(declare-fun b () Int)
(declare-fun c () Int)
(assert (= 114 (+ (* a a a) (* b b b) (* c c c))))
(check-sat)
"""
"""Whether 114 is a sum of three cubes is an open problem, so no solver finds out in time."""
FALSE = script({}, Equal(constant("a", "Int"), 1))
HYPOTHESES = {"a": Equal(constant("a", "Int"), 1)}
TRUE = script(HYPOTHESES, HYPOTHESES["a"])
PRODUCES_CORES = "(set-option :produce-unsat-cores true)"


@pytest.mark.parametrize("solver", SOLVER_NAMES)
def test_only_unsat_is_a_proof(solver: SolverName) -> None:
    assert is_proved(solver, TRUE, BRIEF)
    assert not is_proved(solver, FALSE, BRIEF)
    assert not is_proved(solver, OPEN, Attempt(0, MOMENT))


@pytest.mark.parametrize("solver", SOLVER_NAMES)
def test_only_a_proof_has_an_unsat_core(solver: SolverName) -> None:
    assert unsat_core(solver, PRODUCES_CORES + OPEN, Attempt(0, MOMENT)) is None
    assert unsat_core(solver, PRODUCES_CORES + FALSE, BRIEF) is None
    with_names = script(HYPOTHESES, HYPOTHESES["a"], cores=True)
    assert unsat_core(solver, with_names, BRIEF) == ["a"]


def test_only_sat_has_a_model() -> None:
    assert model(TRUE, 300) is None
    assert model(OPEN, MOMENT) is None
    assert model(FALSE, 300) is not None


@pytest.mark.expensive
def test_an_action_that_contradicts_an_invariant_is_not_possible(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(finite_models, "DOMAINS", finite_models.DOMAINS[:1])
    (action,) = (each for each in ACTIONS if each.name == "change-role")
    assert finite_models.is_possible(action, 2_000)
    in_negative_term = {"negative-term": PRE.current_term(SERVER) < 0}
    assert not finite_models.is_possible(
        replace(action, side_conditions=lambda _: in_negative_term), 2_000
    )


@pytest.mark.parametrize("solver", SOLVER_NAMES)
def test_an_obligation_is_unknown_after_all_strategies_have_failed(solver: SolverName) -> None:
    question = ProofQuestion("a", "lemma", "", "a", OPEN, OPEN)
    strategies = (
        Strategy(from_core=True, milliseconds=MOMENT // 3),
        Strategy(from_core=False, milliseconds=MOMENT // 3),
    )
    result = discharge(question, solver, 0, strategies)
    assert (result.verdict, result.attempts) == ("unknown", 2)


# --- scripts --------------------------------------------------------------------------------------


@pytest.mark.expensive
def test_scripts_have_the_hypotheses_of_the_obligation_or_of_its_core() -> None:
    for obligation in all_obligations()[::40]:
        question = ProofQuestion.of(obligation)
        assert question.full_script == script(obligation.hypotheses, obligation.goal)
        core = obligation.only(UNSAT_CORES[obligation.name])
        assert core.keys() == set(UNSAT_CORES[obligation.name])
        assert question.core_script == script(core, obligation.goal)


def test_a_script_asserts_all_hypotheses_and_the_negated_goal() -> None:
    hypothesis, goal = Equal(constant("a", "Int"), 1), Equal(constant("b", "Int"), 2)
    asserted = [line for line in script({"h": hypothesis}, goal).splitlines() if "assert" in line]
    assert asserted == ["(assert (= a 1))", "(assert (not (= b 2)))"]


# --- hypotheses -----------------------------------------------------------------------------------


IN_ANY_STATE = {
    **ASSUMPTIONS,
    **{each.name: each.formula(PRE) for each in (*INVARIANTS, *CONSEQUENCES)},
}
LAYER_OF = {each.name: each.layer for each in (*INVARIANTS, *CONSEQUENCES)}
LEMMAS = {
    (action.name, name): formula for action in ACTIONS for name, formula in action.lemmas.items()
}


def allowed(obligation: Obligation) -> Mapping[str, Expr]:
    """By name, every formula that may be a hypothesis of an obligation."""
    if obligation.kind == "decomposition":
        return step_hypotheses()
    if obligation.kind == "initiation":
        return ASSUMPTIONS
    if not obligation.action:
        return IN_ANY_STATE
    (action,) = (each for each in ACTIONS if each.name == obligation.action)
    return {**IN_ANY_STATE, **action.hypotheses(), **action.lemmas}


@pytest.mark.expensive
@pytest.mark.parametrize("kind", get_args(ObligationKind))
def test_a_hypothesis_is_the_formula_of_its_name_in_the_pre_state(kind: str) -> None:
    """An invariant that is assumed in the post-state would prove itself."""
    representatives = {  # one for each action and set of hypotheses
        (each.action, frozenset(each.hypotheses)): each
        for each in all_obligations()
        if each.kind == kind
    }
    assert representatives
    for obligation in representatives.values():
        known = allowed(obligation)
        for name, formula in obligation.hypotheses.items():
            if kind == "decomposition" and name in ("is-taken", "is-skipped"):
                continue  # these are conditions on the step
            expected = known[name]
            if (obligation.about, name) == INSTANTIATED:
                expected = later_leaders_have_committed_if_choosable(PRE)
            assert is_alpha_equivalent(formula, expected), (obligation.name, name)


INSTANTIATED = "later-leaders-have-committed-entries", "later-leaders-have-choosable-entries"
"""A consequence, and the only invariant that is a hypothesis in another form than its own."""


def layer_of(obligation: Obligation) -> Layer | None:
    if obligation.kind == "lemma" and obligation.action:
        (action,) = (each for each in ACTIONS if each.name == obligation.action)
        return action.lemma_layer
    return LAYER_OF.get(obligation.about)


def test_a_layer_uses_only_itself_and_lower_layers() -> None:
    """The invariants of the completeness layer are about one entry, so the commit layer must not
    use them as they are."""
    order = list(USABLE_LAYERS)
    for layer, usable in USABLE_LAYERS.items():
        assert all(order.index(other) <= order.index(layer) for other in usable)
    assert "completeness" not in USABLE_LAYERS["commit"]
    for obligation in all_obligations():
        own = layer_of(obligation)
        if own is None:
            continue
        used = {
            LAYER_OF[name]
            for name in obligation.hypotheses
            if name in LAYER_OF and (obligation.about, name) != INSTANTIATED
        }
        assert used <= set(USABLE_LAYERS[own]), obligation.name


@pytest.mark.expensive
@pytest.mark.parametrize("name", ["ElectionSafety", "LogMatching"])
def test_the_proof_of_one_property_proves_all_lemmas_that_it_assumes(name: str) -> None:
    found = list(Theory().obligations([name]))
    proved = {(each.action, each.about) for each in found if each.kind == "lemma"}
    assumed = {(each.action, other) for each in found for other in each.hypotheses}
    assert assumed & LEMMAS.keys() <= proved
    assert {other for _, other in assumed} & LAYER_OF.keys() <= {each.about for each in found}


@pytest.mark.expensive
def test_only_linearizable_reads_assumes_the_rules_on_reads() -> None:
    """They do not bind a server that reads by lease, or not at all."""
    for each in Theory().obligations(PROPERTY_LAYERS.keys() - {"LinearizableReads"}):
        assert not READ_GUARDS.keys() & each.hypotheses.keys(), each.name


def test_only_state_machine_safety_needs_the_assumption_on_discarded_entries() -> None:
    def needing(hypothesis: str) -> set[str]:
        return {each.about for each in all_obligations() if hypothesis in UNSAT_CORES[each.name]}

    assert needing("discarded-is-applied-unchanged") == {"side-conditions", "applied-is-committed"}
    assert needing("applied-is-committed") == {"applied-is-committed", "StateMachineSafety"}


def test_no_lemma_is_used_in_its_own_proof_even_indirectly() -> None:
    """(Invariants are: by induction, they are known of the pre-state.)"""
    uses: dict[tuple[str, str], set[tuple[str, str]]] = {}
    consequences = {("", each.name) for each in CONSEQUENCES}
    for obligation in all_obligations():
        if obligation.kind != "lemma":
            continue
        lemma = obligation.action, obligation.about
        used = {(obligation.action, name) for name in obligation.hypotheses} & LEMMAS.keys()
        used |= {("", name) for name in obligation.hypotheses} & consequences
        uses.setdefault(lemma, set()).update(used)
    assert uses.keys() == LEMMAS.keys() | consequences  # each is proved
    list(TopologicalSorter(uses).static_order())  # raises an error if there is a cycle
    for action in ACTIONS:  # each lemma uses those before it
        names = list(action.lemmas)
        for number, name in enumerate(names):
            found = {other for _, other in uses[action.name, name] if other in names}
            assert found == set(names[:number])


@pytest.mark.expensive
@pytest.mark.parametrize("action", [each for each in ACTIONS if each.lemmas], ids=lambda a: a.name)
def test_a_wrong_lemma_does_not_prove_itself(action: ProofAction) -> None:
    wrong = ForAll(("Node",), lambda n: PRE.current_term(n) < 0)
    theory = Theory((), actions=(replace(action, lemmas={"wrong": wrong}),))
    (lemma,) = (each for each in theory.obligations() if each.about == "wrong")
    assert lemma.kind == "lemma"
    assert "wrong" not in lemma.hypotheses
    assert is_unknown(lemma)


# --- goals ---------------------------------------------------------------------------------------


def is_unknown(obligation: Obligation) -> bool:
    """Whether z3 does not prove an obligation, even from all hypotheses."""
    strategies = (
        Strategy(from_core=False, milliseconds=500),
        Strategy(from_core=False, milliseconds=500, mbqi=False),
    )
    return discharge(ProofQuestion.of(obligation), "z3", 0, strategies).verdict == "unknown"


def not_initial(layer: Layer) -> Invariant:
    """A formula that every action preserves, but that does not hold initially."""

    def formula(state: ClusterState) -> Expr:
        return Exists(("Node",), lambda n: state.was_leader(n, expr_of(1)))

    return Invariant(f"term-1-has-leader ({layer})", layer, "", formula)


def not_preserved(layer: Layer) -> Invariant:
    """A formula that holds initially, but not after a server has entered a term."""

    def formula(state: ClusterState) -> Expr:
        return ForAll(("Node",), lambda n: Equal(state.current_term(n), 0))

    return Invariant(f"all-terms-are-0 ({layer})", layer, "", formula)


@pytest.mark.expensive
def test_invariants_of_every_layer_must_hold_initially_and_be_preserved() -> None:
    not_initials = tuple(map(not_initial, USABLE_LAYERS))
    not_preserveds = tuple(map(not_preserved, USABLE_LAYERS))
    found = list(Theory((*not_initials, *not_preserveds)).obligations())
    initiation = [each for each in found if each.kind == "initiation"]
    assert [each.about for each in initiation] == [each.name for each in not_initials]
    for obligation in initiation:
        assert set(obligation.hypotheses) == set(ASSUMPTIONS)
        assert is_unknown(obligation)
    consecution = [each for each in found if each.kind == "consecution"]
    entered = {each.about for each in consecution if each.action == "enter-term"}
    assert entered == {each.name for each in not_preserveds}
    elected = {each.about for each in consecution if each.action == "win-election"}
    assert elected == {each.name for each in not_initials}


def test_an_invariant_is_to_be_preserved_if_only_a_symbol_of_equal_length_changes() -> None:
    """An obligation is left out only if the formula is unchanged, not if it merely looks alike."""
    role = FunctionSymbol("elor", "Int", 1)
    (action,) = (each for each in ACTIONS if each.name == "change-role")
    odd = replace(action, post=replace(PRE, role=role))

    def formula(state: ClusterState) -> Expr:
        return ForAll(("Node",), lambda n: Equal(state.role(n), 0))

    theory = Theory((Invariant("all-follow", "election", "", formula),), actions=(odd,))
    (preserved,) = (each for each in theory.obligations() if each.kind == "consecution")
    assert not is_alpha_equivalent(preserved.goal, next(subgoals(formula(PRE))))


def test_invariants_that_a_property_does_not_need_hide_none_that_it_needs() -> None:
    unneeded = not_initial("read"), not_preserved("read")
    needed = not_initial("election"), not_preserved("election")
    found = Theory((*unneeded, *needed)).obligations(["ElectionSafety"])
    inductive = {(e.kind, e.about) for e in found if e.kind in ("initiation", "consecution")}
    assert inductive == {
        ("initiation", needed[0].name),
        *(("consecution", each.name) for each in needed),
    }
