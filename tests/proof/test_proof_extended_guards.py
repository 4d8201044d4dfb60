"""The guards of the extended proof are equivalent to their rules, and its facts on quorums hold."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from functools import cache
from itertools import islice, product

import pytest

from raft_ref.types import Members
from spec.extensions.membership.rules import are_adjacent, is_direct_change
from spec.observation.observed_step import ObservedStep
from spec.proof.extended.guards import ADDED_GUARDS, EXTENDED_GUARDS, ExtendedGuard
from spec.proof.extended.interpretation import rigid_symbols
from spec.proof.extended.step import ExtendedStep, follow_entries
from spec.proof.extended.vocabulary import COUNTING, INITIAL_MEMBERS
from spec.proof.guards import GUARDS
from spec.proof.interpretation import subsets
from spec.proof.logic.evaluation import compiled
from spec.proof.logic.formulas import And, Expr
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.support.extended_steps import ALL, SERVERS, extended_steps, repeats_a_write
from tests.support.finite_extended_guards import FiniteExtendedGuard
from tests.support.guards import UNDEFINED, as_guarded

MAX_INDEX = 9
COUNTING_QUORUMS = (
    "TERM-ADOPT",
    "TERM-STEP-DOWN",
    "ELECT-QUORUM",
    "ELECT-CANDIDATE",
    "COMMIT-QUORUM",
    "COMMIT-CURRENT-TERM",
)
NEW = (*ADDED_GUARDS, *COUNTING_QUORUMS, "SNAPSHOT-TRUTHFUL", "RESTART-LOG")
"""The rules whose guards are not those of the basic proof."""


@cache
def finite(guard: ExtendedGuard, undefined: int) -> FiniteExtendedGuard:
    return FiniteExtendedGuard.of(guard, SERVERS, MAX_INDEX, UNDEFINED[undefined])


def may_be_weaker(rule: str, step: ObservedStep) -> bool:
    """Whether a step may break a clause of a rule that its guard leaves out."""
    if rule in ("RESTART-TERM", "SNAPSHOT-KEEPS"):
        return step.after.disk is not None
    if rule == "ACK-DURABLE" and (mismatch := RULES_BY_ID[rule].predicate(step)):
        return mismatch.key == "deleted-entry"  # the proof's disk writes only whole logs
    before, after = step.before.state.log, step.after.state.log
    is_same = (before.base, before.entries) == (after.base, after.entries)
    # That is for SNAPSHOT-MEMBERS and RESTART-LOG to forbid, unless the members are the same.
    has_other_members = is_same and before != after
    are_same = step.before.members_at(0) == step.after.members_at(0)
    return has_other_members and (are_same or rule not in NEW)


def breaks(rule: str, step: ObservedStep) -> bool:
    features = {"single_server_changes", "joint_consensus", "snapshots", "read_index"}
    if step.after.evidence.effective_index is not None:
        features.add("members_on_apply")
    own = RULES_BY_ID[rule]
    return own.applies_with(frozenset(features)) and own.predicate(step) is not None


def disagreement(rule: str, guard: ExtendedGuard, steps: Iterable[ObservedStep]) -> object:
    """A step that only one of a rule and a guard allows, if there is one."""
    for number, step in enumerate(steps):
        if rule == "VOTE-STORED-WITH-TERM" and repeats_a_write(step):
            continue
        obeys = not breaks(rule, as_guarded(RULES_BY_ID[rule], step))
        holds = finite(guard, number % len(UNDEFINED)).obeys(step)
        if obeys != holds and (obeys or not may_be_weaker(rule, step)):
            return step
    return None


@cache
def usual_steps() -> tuple[ObservedStep, ...]:
    return tuple(extended_steps(0, 1000))


def breaches(rule: str, steps: Sequence[ObservedStep], most: int) -> list[ObservedStep]:
    return list(islice((it for it in steps if breaks(rule, it)), most))


def test_the_added_guards_are_those_of_disks_and_of_changes() -> None:
    assert [*ADDED_GUARDS] == [it.id for it in SAFETY_RULES if it.group in ("disk", "membership")]
    assert {*EXTENDED_GUARDS, "COMMIT-STABLE"} == {*GUARDS, *ADDED_GUARDS}


@pytest.mark.expensive
@pytest.mark.parametrize("rule", NEW)
def test_a_guard_is_equivalent_to_its_rule_on_random_steps(rule: str) -> None:
    """`.ci/slow proofs` takes many more, and all guards."""
    broken = breaches(rule, usual_steps(), 40)
    assert len(broken) >= 5
    assert disagreement(rule, EXTENDED_GUARDS[rule], (*usual_steps()[:120], *broken)) is None


@pytest.mark.expensive
@pytest.mark.parametrize("rule", [*COUNTING_QUORUMS, "SNAPSHOT-TRUTHFUL"])
def test_a_guard_that_ignores_the_members_of_the_log_is_found(rule: str) -> None:
    def initial(_: Expr) -> Expr:
        return INITIAL_MEMBERS

    def with_initial_members(step: ExtendedStep) -> Expr:
        return EXTENDED_GUARDS[rule](replace(step, members_before=initial, members_after=initial))

    steps = (*breaches(rule, usual_steps(), 40), *usual_steps())
    assert disagreement(rule, with_initial_members, steps) is not None


def test_the_rules_on_members_do_not_bind_servers_without_changes() -> None:
    for rule in (each for each in ADDED_GUARDS if RULES_BY_ID[each].group == "membership"):
        guard = finite(ADDED_GUARDS[rule], 0)
        assert all(
            guard.obeys(it, changes_members=False) for it in breaches(rule, usual_steps(), 5)
        )


def definitions(step: ExtendedStep) -> Expr:
    return And(
        step.definitions,
        step.follows_commit_index,
        step.defines_first_unwritten,
        follow_entries(step.members_before, step.before.log),
        follow_entries(step.members_after, step.after.log),
    )


def test_the_definitions_of_a_step_hold_of_every_step() -> None:
    for number, step in enumerate(usual_steps()[:200]):
        assert finite(definitions, number % len(UNDEFINED)).obeys(step)


# --- counting ------------------------------------------------------------------------------------


def configurations(servers: frozenset[int]) -> list[Members]:
    return [Members(*halves) for halves in product(subsets(servers), repeat=2)]


def has_disjoint_quorums(one: Members, other: Members, servers: frozenset[int]) -> bool:
    return any(one.is_quorum(it) and other.is_quorum(servers - it) for it in subsets(servers))


def counterexample_to_counting(servers: frozenset[int]) -> object:
    """The facts of `COUNTING` once more, in a form that is fast enough for more servers."""
    every = configurations(servers)
    for parent in every:
        children = [each for each in every if are_adjacent(parent, each)]
        for one, other in product([parent, *children], repeat=2):
            are_direct = is_direct_change(parent, one) and is_direct_change(parent, other)
            if not are_direct and has_disjoint_quorums(one, other, servers):
                return parent, one, other
    return None


@pytest.mark.parametrize("name", COUNTING)
def test_a_fact_on_quorums_holds_as_it_is_written(name: str) -> None:
    servers = frozenset({1, 2})
    holds = compiled(
        COUNTING[name], {"Quorum": subsets(servers), "Members": configurations(servers)}
    )
    symbols = rigid_symbols(UNDEFINED[0], servers, ALL)
    assert holds(symbols)
    assert not holds({**symbols, "are_adjacent": lambda old, new: True})


def test_quorums_intersect_as_the_proof_trusts() -> None:
    assert counterexample_to_counting(SERVERS) is None


def test_two_direct_changes_may_have_disjoint_quorums() -> None:
    """That is why MEMBERS-OWN-TERM is needed."""
    servers = frozenset({1, 2, 3, 4})
    parent, one, other = (Members(servers - each) for each in (set(), {3}, {4}))
    assert are_adjacent(parent, one)
    assert are_adjacent(parent, other)
    assert has_disjoint_quorums(one, other, servers)
