"""The substeps of a step fit together: what is compared here, and not proved by solvers."""

from dataclasses import fields, replace
from itertools import pairwise, product

import pytest

from model_check.proof.solvers import Attempt, is_proved, model
from spec.proof.actions import ACTIONS
from spec.proof.decomposition import Substep, step_hypotheses, substeps
from spec.proof.finite_domains import FiniteDomains
from spec.proof.logic.formulas import TRUE, Or, subexpressions
from spec.proof.logic.smtlib import script
from spec.proof.step import ANY_STEP, SymbolicOutput, SymbolicServer, SymbolicStep
from tests.support.facts import NUMBERS, assert_is_boundary, evaluator

FIELDS = {each.name for each in fields(SymbolicServer)}


def changed(step: SymbolicStep) -> set[str]:
    """The fields of the server's state that a step may change."""
    scalars = FIELDS - {"log"}
    found = {name for name in scalars if getattr(step.before, name) != getattr(step.after, name)}
    return found | (set() if step.keeps_log == TRUE else {"log"})


def test_each_substep_begins_where_the_one_before_it_ends() -> None:
    steps = [each.step for each in substeps()]
    assert steps[0].before == ANY_STEP.before
    assert steps[-1].after == ANY_STEP.after
    for earlier, later in pairwise(steps):
        assert later.before in (earlier.after, earlier.before)  # or it is an alternative
    first, *others = (each for each in substeps() if "log" in changed(each.step))
    assert all((each.step, each.is_skipped) == (first.step, first.is_skipped) for each in others)


def test_a_change_of_the_log_is_one_of_the_actions_on_logs() -> None:
    of_log = [each for each in substeps() if "log" in changed(each.step)]
    goal = Or(of_log[0].is_skipped, *(each.is_taken for each in of_log))
    assert is_proved("z3", script({}, goal), Attempt(0, 60_000))


@pytest.mark.expensive
@pytest.mark.parametrize("substep", substeps(), ids=lambda substep: substep.action)
def test_some_step_that_obeys_the_rules_has_the_substep(substep: Substep) -> None:
    formulas = [*step_hypotheses().values(), substep.is_taken]
    assert model(FiniteDomains(2, 1, 2).script(formulas, {}), 60_000) is not None


@pytest.mark.parametrize("substep", substeps(), ids=lambda substep: substep.action)
def test_a_substep_changes_what_its_action_changes(substep: Substep) -> None:
    (action,) = (each for each in ACTIONS if each.name == substep.action)
    assert changed(substep.step) == changed(action.step)


def test_the_substeps_cover_all_that_a_step_may_do() -> None:
    assert set().union(*(changed(each.step) for each in substeps())) == FIELDS
    of_evidence = {"receive", "forget", "begin-read", "check-read", "drop-read"}
    actions = {each.action for each in substeps()} | of_evidence
    assert actions == {each.name for each in ACTIONS}
    for flag in (each.name for each in fields(SymbolicOutput) if each.name.startswith("is_")):
        (substep,) = (each for each in substeps() if getattr(each.step.output, flag) == TRUE)
        (action,) = (each for each in ACTIONS if getattr(each.step.output, flag) == TRUE)
        assert (substep.action, substep.is_taken) == (action.name, getattr(ANY_STEP.output, flag))
    assert all(each.step.evidence == ANY_STEP.evidence for each in substeps())


def test_a_skipped_substep_must_change_no_field() -> None:
    (substep, *_) = substeps()
    formula = replace(substep, step=ANY_STEP).changes_nothing
    symbols = {each.head for each in subexpressions(formula)}
    names = FIELDS - {"log"}
    assert symbols >= {f"{moment}_{name}" for moment in ("before", "after") for name in names}
    assert ANY_STEP.keeps_log.head in symbols


# --- what is assumed of the whole step -----------------------------------------------------------

LOGS = "before_log_length=2 after_log_length=2"


@pytest.mark.parametrize(
    ("change", "first_removed", "keeps_log"),
    [
        ("", 3, True),
        ("after_log_length=3", 3, False),
        ("after_log_length=1", 2, False),
        ("after_log_length=0", 1, False),
        ("after_log_entry(1)=1 after_log_entry(2)=1", 1, False),
        ("after_log_base=1 after_log_entry(1)=1", 3, False),
        ("after_log_base_term=1", 3, False),
    ],
)
def test_the_definitions_determine_how_a_step_changes_the_log(
    change: str, first_removed: int, keeps_log: bool
) -> None:
    holds = evaluator(ANY_STEP.definitions)
    found = [
        (first, bool(keeps))
        for first, keeps in product(NUMBERS, (0, 1))
        if holds(f"{LOGS} {change} first_removed={first} keeps_log={keeps}")
    ]
    assert found == [(first_removed, keeps_log)]


@pytest.mark.parametrize(
    ("change", "action"),
    [
        ("keeps_log", None),
        ("", "append"),
        ("before_role=LEADER after_role=LEADER", "propose"),
        ("after_log_base=1", "compact"),
        ("after_log_base=3", "replace-log"),
        ("after_log_base=1 is_restart", "replace-log"),
    ],
)
def test_each_change_of_the_log_is_taken_for_one_action(change: str, action: str | None) -> None:
    of_log = (each for each in substeps() if "log" in changed(each.step))
    taken = [each.action for each in of_log if evaluator(each.is_taken)(f"{LOGS} {change}")]
    assert taken == ([action] if action else [])


@pytest.mark.parametrize(
    ("name", "forbidden", "repair"),
    [
        ("nonnegative", "after_commit_index=-1", "after_commit_index=0"),
        ("nonnegative", "before_log_base=-1", "before_log_base=0"),
        ("bases-are-not-after-end", "before_log_base=1", "before_log_length=1"),
        ("bases-are-not-after-end", "after_log_base=1", "after_log_length=1"),
        (
            "candidates-vote-for-themselves",
            "before_role=CANDIDATE acting_server=1",
            "before_has_voted before_voted_for=1",
        ),
    ],
)
def test_a_step_is_assumed_to_be_between_well_formed_states(
    name: str, forbidden: str, repair: str
) -> None:
    assert_is_boundary(step_hypotheses()[name], (forbidden, repair))
