"""The extended proof goes through, assumes nothing that is not proved, and says what it covers."""

from collections.abc import Iterator
from dataclasses import fields, replace
from functools import cache
from itertools import pairwise, product

import pytest
import z3

from model_check.cli import prove as command
from model_check.cli.main import run
from model_check.proof.prove import EXTENDED_UNSAT_CORES
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.actions.disk import enabling_lemmas
from spec.proof.extended.consequences import DEFINITIONS
from spec.proof.extended.decomposition import step_hypotheses, substeps
from spec.proof.extended.guards import ADDED_GUARDS, STEP_ASSUMPTIONS
from spec.proof.extended.in_force import EXTENDED_CONSEQUENCES
from spec.proof.extended.invariants import EXTENDED_INVARIANTS
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.scope import EXTENDED_ASSUMPTIONS
from spec.proof.extended.state import PRE
from spec.proof.extended.step import ANY_EXTENDED_STEP
from spec.proof.extended.step_lemmas import STEP_LEMMAS
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.guards import GUARDS, READ_GUARDS
from spec.proof.induction import PROPERTY_LAYERS, Obligation
from spec.proof.lemma import Lemma, LemmaProof
from spec.proof.logic.formulas import (
    FALSE,
    TRUE,
    And,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    Implies,
    Not,
    Or,
    expr_of,
)
from spec.proof.logic.smtlib import is_alpha_equivalent, script
from spec.proof.obligations import Theory
from spec.proof.step import SymbolicServer
from spec.rules import SAFETY_RULES
from tests.proof.test_proof import validated
from tests.proof.test_proof_decomposition import changed
from tests.support.deadlines import out_of_time_when
from tests.support.sizes import sized

ACTIONS = {each.name: each for each in EXTENDED_ACTIONS}
ATTEMPTS = list(product((100_000, 1_000_000), range(4), (False, True)))
"""The limit, the seed, and whether quantifiers are also instantiated by models."""


@cache
def all_obligations() -> list[Obligation]:
    return list(ExtendedTheory().obligations())


def follows(
    hypotheses: dict[str, Expr], goal: Expr, context: z3.Context, attempts=ATTEMPTS
) -> bool:
    text = script(hypotheses, goal)
    for limit, seed, mbqi in attempts:
        solver = z3.SimpleSolver(ctx=context)
        solver.set(rlimit=limit, random_seed=seed, mbqi=mbqi)
        solver.from_string(text)
        if solver.check() == z3.unsat:
            return True
    return False


# --- it goes through -----------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize("first", sized([5], full=[0, 5, 10, 15]))
def test_a_sample_of_the_obligations_is_proved(first: int) -> None:
    """`.ci/slow proofs` proves all, with both solvers."""
    context = z3.Context()
    for each in all_obligations()[first::20]:
        assert follows(each.only(EXTENDED_UNSAT_CORES[each.name]), each.goal, context), each.name


def test_every_obligation_has_an_unsat_core() -> None:
    assert sorted(each.name for each in all_obligations()) == list(EXTENDED_UNSAT_CORES)
    assert {each.action for each in all_obligations()} == {"", *ACTIONS}
    for each in all_obligations():
        assert set(EXTENDED_UNSAT_CORES[each.name]) <= set(each.hypotheses)


def test_every_property_has_obligations() -> None:
    assert {it.about for it in all_obligations() if it.kind == "property"} == {*PROPERTY_LAYERS}


# --- it assumes nothing else ---------------------------------------------------------------------


def test_a_hypothesis_is_known_of_the_pre_state_or_was_proved_before() -> None:
    lemmas = {
        ("", it.name): it for it in (*EXTENDED_CONSEQUENCES, *enabling_lemmas(), *STEP_LEMMAS)
    }
    lemmas |= {
        (it.name, each.name): each for it in EXTENDED_ACTIONS for each in it.lemmas + it.read_lemmas
    }
    known = {**AXIOMS, **DEFINITIONS, **{it.name: it.formula(PRE) for it in EXTENDED_INVARIANTS}}
    own = {"": {}, **{name: each.hypotheses for name, each in ACTIONS.items()}}
    of_step, proved, seen = step_hypotheses(), set(), set()
    for each in all_obligations():
        for name, formula in each.hypotheses.items():
            if id(formula) in seen:
                continue
            seen.add(id(formula))
            lemma = each.about.partition(":")[0]
            is_of_step = each.kind == "decomposition" or lemmas.get(("", lemma)) in STEP_LEMMAS
            if is_of_step and name in (*of_step, "is-taken", "is-skipped"):
                is_known = name in ("is-taken", "is-skipped") or is_alpha_equivalent(
                    formula, of_step[name]
                )
            elif each.kind == "lemma" and name in ("given", "induction-hypothesis"):
                is_known = True
            elif (each.action, f"{lemma}:{name}") in proved:
                is_known = each.kind == "lemma"
            elif place := proved & {("", name), (each.action, name)}:
                is_known = name != lemma and is_alpha_equivalent(
                    formula, lemmas[min(place)].formula
                )
            else:
                assert not is_of_step
                is_known = is_alpha_equivalent(formula, {**known, **own[each.action]}[name])
            assert is_known, (each.name, name)
        if each.kind == "lemma":
            proved.add((each.action, each.about))
    assert lemmas.keys() <= proved


@pytest.mark.expensive
def test_only_linearizable_reads_assumes_the_rules_on_reads() -> None:
    of_reads = {*READ_GUARDS, *(it.name for it in EXTENDED_INVARIANTS if it.layer == "read")}
    for each in ExtendedTheory().obligations(PROPERTY_LAYERS.keys() - {"LinearizableReads"}):
        assert of_reads.isdisjoint(each.hypotheses), each.name


def test_every_assumption_that_a_proof_needs_is_stated() -> None:
    used = {name for core in EXTENDED_UNSAT_CORES.values() for name in core}
    beyond = {*STEP_ASSUMPTIONS, "commits-are-lost-with-term"}
    assert beyond <= used
    assert beyond - {"synchronous-is-durable"} <= EXTENDED_ASSUMPTIONS.keys()


def lost(theory: ExtendedTheory, about: str) -> Iterator[str]:
    """The kinds and actions of the obligations about a formula that z3 does not prove."""
    context = z3.Context()
    for each in theory.obligations(["ElectionSafety"]):
        if each.about == about and not follows(
            each.only({about}), each.goal, context, ATTEMPTS[:2]
        ):
            yield f"{each.kind}/{each.action}/{each.part}"


def test_each_part_of_an_invariant_must_hold_initially_and_be_preserved() -> None:
    def formula(state) -> Expr:
        return And(
            ForAll(("Node",), lambda n: expr_of(0) < state.latest_write(n)),
            ForAll(("Message",), lambda m: Not(state.released(m))),
        )

    theory = ExtendedTheory((ExtendedInvariant("wrong", "election", "", formula),))
    found = set(lost(theory, "wrong"))
    assert found == {"initiation//0", "consecution/crash/0", "consecution/release/1"}


HOLDS = FunctionSymbol("holds", "Bool", 1)


def is_proved(lemma: Lemma, known: Expr) -> bool:
    context = z3.Context()
    goals = lemma.goals()
    return all(
        follows({"known": known, **it}, goal, context, ATTEMPTS[:2]) for _, it, goal in goals
    )


def test_induction_proves_what_it_should_and_no_more() -> None:
    step = ForAll(("Int", "Int"), lambda i, j: Implies(And(Equal(i + 1, j), HOLDS(i)), HOLDS(j)))

    def of_naturals(n: Expr) -> LemmaProof:
        return LemmaProof(HOLDS(n), expr_of(0) <= n, {"before": Or(Equal(n, 0), HOLDS(n - 1))})

    def of_integers(n: Expr) -> LemmaProof:
        return LemmaProof(HOLDS(n), steps={"before": HOLDS(n - 1)})

    lemma = Lemma("all", ("Int",), of_naturals, by_induction=True)
    assert is_proved(lemma, And(HOLDS(0), step))
    assert not is_proved(lemma, step)
    assert not is_proved(replace(lemma, by_induction=False), And(HOLDS(0), step))
    assert not is_proved(replace(lemma, proof=of_integers), step)


def test_a_wrong_step_of_a_lemma_is_not_proved() -> None:
    assert not is_proved(
        Lemma("wrong", (), lambda: LemmaProof(TRUE, steps={"absurd": FALSE})), TRUE
    )


# --- the substeps fit together -------------------------------------------------------------------


def test_each_substep_begins_where_the_one_before_it_ends() -> None:
    steps = [each.step for each in substeps()]
    assert (steps[0].before, steps[-1].after) == (ANY_EXTENDED_STEP.before, ANY_EXTENDED_STEP.after)
    for earlier, later in pairwise(steps):
        is_alternative = later == earlier
        assert is_alternative or later.before == earlier.after
        assert is_alternative or later.members_before is earlier.members_after
    of_log = [each for each in substeps() if "log" in changed(each.step)]
    assert follows({}, Or(of_log[0].is_skipped, *(each.is_taken for each in of_log)), z3.Context())


def test_a_substep_does_what_its_action_does() -> None:
    def flags(step) -> list[Expr]:
        output = (getattr(step.output, it.name) for it in fields(step.output) if "is_" in it.name)
        return [*output, step.write.is_submitted, step.leaving.is_leaving]

    for each in substeps():
        action = ACTIONS[each.action]
        assert (changed(each.step), flags(each.step)) == (changed(action.step), flags(action.step))
    all_changed = set().union(*(changed(each.step) for each in substeps()))
    assert all_changed == {each.name for each in fields(SymbolicServer)}
    others = ACTIONS.keys() - {each.action for each in substeps()}
    assert all(not ACTIONS[name].rules for name in others)


# --- the command ---------------------------------------------------------------------------------


@pytest.fixture
def _no_proving(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "deadline_of", lambda _: out_of_time_when("proving"))
    monkeypatch.setattr(
        Theory, "obligations", lambda *_: [Obligation("lemma", "a", "", 0, {}, FALSE)]
    )
    first = next(ExtendedTheory().obligations())
    monkeypatch.setattr(ExtendedTheory, "obligations", lambda *_: [first])


@pytest.mark.expensive
@pytest.mark.usefixtures("_no_proving")
@pytest.mark.parametrize(
    ("options", "is_extended"),
    [
        ("--property LogMatching", True),
        ("--property LogMatching --no-extended", False),
        ("--without VOTE-ONCE", False),
        ("--without-invariant one-vote-per-term", False),
        ("--without VOTE-ONCE --extended", True),
        ("--without MEMBERS-OWN-TERM", True),
        ("--without-invariant changes-are-orderly", True),
    ],
)
def test_the_report_names_exactly_the_clusters_whose_obligations_were_asked(
    options: str, *, is_extended: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["prove", *options.split(), "--jobs", "1", "--json", "-"]) == 4
    report = validated(capsys.readouterr().out)
    assert any(it["name"].startswith("extended/") for it in report["obligations"]) is is_extended
    assert len({tuple(each.values()) for each in report["clusters"]}) == (6 if is_extended else 1)
    assert report["assumptions"] == (EXTENDED_ASSUMPTIONS if is_extended else {})
    left_out = report["without"] + report["without_invariants"]
    assert left_out == options.split()[1:2] * options.startswith("--without")


@pytest.mark.usefixtures("_no_proving")
def test_the_text_names_the_clusters_and_assumptions(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["prove", "--property", "LinearizableReads", "--jobs", "1"]) == 4
    out = " ".join(capsys.readouterr().out.split())
    assert f"obey {len(GUARDS) + len(ADDED_GUARDS)} of the {len(SAFETY_RULES)} rules" in out
    assert "clusters asynchronous disks, single-server and joint changes on append" in out
    assert "clusters asynchronous disks, single-server and joint changes on apply" in out
    assert all(each in out for each in EXTENDED_ASSUMPTIONS.values())


def test_a_rule_of_the_extended_proof_cannot_be_left_out_without_that_proof(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["prove", "--without", "ACK-DURABLE", "--no-extended"]) == 2
    assert "only the extended proof has ACK-DURABLE" in capsys.readouterr().err
