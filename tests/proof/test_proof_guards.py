"""Guards are equivalent to rules: they allow the same steps."""

from collections.abc import Iterator
from dataclasses import fields, replace
from itertools import product

import pytest

from raft_ref import Entry, HeartbeatTimeout, Receive, Send
from raft_ref.types import Members
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.guards import GUARDS, WITHOUT_GUARD, Guard
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.logic.formulas import And, Equal, Implies, Or, subexpressions
from spec.proof.state import ClusterState
from spec.proof.step import ANY_STEP
from spec.proof.vocabulary import APPEND_ENTRIES, kind, leader_commit
from spec.properties import FIGURE_3
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.support.finite_guards import FiniteGuard
from tests.support.guard_comparison import (
    BASIC,
    PAIR,
    THREE,
    Bounds,
    StepSpace,
    appends,
    disagreement,
    first_disagreement,
)
from tests.support.guards import GUARDED, UNDEFINED
from tests.support.observed_steps import BREACHES, append, compacted, server

ALONE = Bounds(servers=frozenset({1}), terms=(1, 2), max_log=1)


def test_each_rule_has_a_guard_or_a_reason_to_have_none() -> None:
    assert list(GUARDS) == [rule.id for rule in GUARDED]
    assert {rule.id for rule in SAFETY_RULES} - {*GUARDS, *ADDED_GUARDS} == WITHOUT_GUARD.keys()


def test_the_state_of_the_proof_lacks_what_rules_without_a_guard_are_about() -> None:
    """It records neither in which order entries were applied, nor what clients were answered, nor
    what a disk has yet to write, nor leases, nor configurations, nor requests for a read index."""
    of_groups = {rule.id for rule in SAFETY_RULES if rule.group in ("disk", "membership")}
    of_leases = {rule.id for rule in SAFETY_RULES if rule.id.startswith("LEASE-")}
    assert {*WITHOUT_GUARD, *ADDED_GUARDS} == {
        "APPLY-ORDER",
        "REDIRECT-LEADER",
        "SNAPSHOT-APPLIED",
        "READ-REPLY",
    } | of_groups | of_leases
    parts = {each.name for each in fields(ClusterState)}
    applied = {"applied", "applied_term", "ever_applied", "last_applied"}
    assert {name for name in parts if "appl" in name} == applied
    words = "client", "redirect", "disk", "durable", "write", "lease", "member", "configuration"
    assert not {name for name in parts if any(word in name for word in words)}
    assert not {"StateMachineOrder", "ClientRedirection"} & PROPERTY_LAYERS.keys()
    assert set(FIGURE_3) <= PROPERTY_LAYERS.keys()
    assert all(len(reason) > 50 for reason in WITHOUT_GUARD.values())


@pytest.mark.expensive
@pytest.mark.parametrize("rule", BASIC, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule(rule: Rule) -> None:
    """On a sample of the steps. `.ci/slow guards` takes all."""
    bounds = replace(ALONE, most_steps=1000)
    assert disagreement(rule, GUARDS[rule.id], bounds, UNDEFINED[:1]) is None


@pytest.mark.expensive
@pytest.mark.parametrize("rule", GUARDED, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_on_breaches_of_every_rule(rule: Rule) -> None:
    finite = [FiniteGuard.of(GUARDS[rule.id], frozenset({1, 2, 3}), 5, each) for each in UNDEFINED]
    for _, step in BREACHES:
        if rule.group == "snapshot" and step.after.disk is not None:
            continue  # the proof assumes synchronous writes
        is_obeyed = rule.predicate(step) is None
        assert all(each.obeys(step) is is_obeyed for each in finite)


@pytest.mark.expensive
def test_the_guard_on_conflicts_agrees_with_its_rule_on_the_request_as_it_was_sent() -> None:
    """The rule sees another request if a follower deletes a mismatch at prevLogIndex."""
    rule, members = RULES_BY_ID["FOLLOWER-SPLICE-CONFLICT"], Members.all_voting(THREE.servers)
    guard = FiniteGuard.of(GUARDS[rule.id], THREE.servers, 5, UNDEFINED[0])
    whole = [server(2, log=log) for log in THREE.logs]
    shortened = [compacted(each, 1) for each in whole if each.log.entries]
    requests = (it for it in appends(THREE, 2, 1) if it.term == 2 and not it.leader_commit)
    pairs = (*product(whole, repeat=2), *product(shortened, repeat=2))
    rewritten = 0
    for event, (before, after) in product(map(Receive, requests), pairs):
        observed = observe(MonitorState(1, members, before), event, after, ())
        is_allowed = rule.predicate(observed) is None
        assert guard.obeys(replace(observed, event=event)) == is_allowed, observed
        rewritten += is_allowed and observed.event != event
    assert rewritten


def test_a_guard_that_is_slightly_too_strong_or_too_weak_is_found() -> None:
    slightly_wrong: dict[str, Guard] = {
        "TERM-MONOTONIC": lambda step: step.before.current_term <= step.after.current_term,
        "VOTE-ONCE": lambda step: Implies(
            And(step.keeps_term, step.before.has_voted),
            Equal(step.before.voted_for, step.after.voted_for),
        ),
        "COMMIT-CLAIMED": lambda step: step.after.commit_index <= step.evidence.leader_commit,
        "APPEND-COMMIT": lambda step: Implies(
            step.sends(APPEND_ENTRIES), leader_commit(step.output.message) < step.after.commit_index
        ),
        "ACK-TERM": lambda step: GUARDS["ACK-TERM"](replace(step, after=step.before)),
        # These two use a message or an entry that may be undefined.
        "LOG-SOURCE": lambda step: Implies(
            step.changes_log, Equal(kind(step.event.message), APPEND_ENTRIES)
        ),
        "APPLY-COMMITTED": lambda step: Implies(
            step.output.is_apply,
            And(
                Or(
                    step.output.index <= step.after.commit_index,
                    step.output.index <= step.evidence.ever_applied,
                ),
                Equal(step.after.log.at(step.output.index), step.output.entry),
            ),
        ),
    }
    for rule_id, guard in slightly_wrong.items():
        assert disagreement(RULES_BY_ID[rule_id], guard, replace(PAIR, most_steps=1000)) is not None


def test_a_wrong_guard_is_found_among_guards_that_share_their_steps() -> None:
    rules = [RULES_BY_ID["VOTE-ONCE"], RULES_BY_ID["VOTE-REQUESTED"]]
    (space,) = {StepSpace.of(rule, PAIR) for rule in rules}
    for right, wrong in (rules, rules[::-1]):
        pairs = [(rule, GUARDS[right.id]) for rule in rules]
        found = first_disagreement(pairs, space.steps(), PAIR, UNDEFINED[:1])
        assert found is not None
        assert found[0] == wrong.id


SYMBOLS = {
    "current_term": "current_term",
    "has_voted": "voted_for",
    "voted_for": "voted_for",
    "role": "role",
    "log_length": "log",
    "log_entry": "log",
    "log_base": "log",
    "log_base_term": "log",
    "commit_index": "commit_index",
}


@pytest.mark.parametrize("rule", GUARDED, ids=lambda rule: rule.id)
def test_a_guard_uses_only_fields_that_its_rule_observes(rule: Rule) -> None:
    """So it suffices to enumerate the values of these."""
    symbols = {part.head for part in subexpressions(GUARDS[rule.id](ANY_STEP))}
    used = {SYMBOLS[name] for name in SYMBOLS if {f"before_{name}", f"after_{name}"} & symbols}
    if {"first_removed", "keeps_log"} & symbols:
        used.add("log")
    assert used <= rule.observes


@pytest.mark.parametrize("prev", [(0, 0), (1, 1), (1, 2)], ids=str)
def test_guard_and_rule_agree_on_the_terms_of_sent_entries(prev: tuple[int, int]) -> None:
    def requests(rule: Rule, bounds: Bounds) -> Iterator[ObservedStep]:
        own = MonitorState(1, Members.all_voting(bounds.servers), server(term=2))
        for terms in product(range(4), repeat=2):
            request = append(*(Entry(term, "a") for term in terms), term=2, prev=prev, source=1)
            yield observe(own, HeartbeatTimeout(), own.state, (Send(request),))

    rule = RULES_BY_ID["MESSAGE-WELL-FORMED"]
    assert disagreement(rule, GUARDS[rule.id], Bounds(), UNDEFINED[:1], requests) is None
