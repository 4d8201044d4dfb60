"""Guards are equivalent to rules: they allow the same steps."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, fields, replace
from itertools import islice, product
from math import prod
from random import Random
from typing import Any

import pytest

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ClientRequest,
    ElectionTimeout,
    Entry,
    Event,
    HeartbeatTimeout,
    IndexMap,
    Log,
    Message,
    NodeState,
    Output,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Restart,
    Role,
    Send,
)
from raft_ref.types import Members
from spec.most_general.server import FIELDS, ROLES
from spec.observation.aspects import aspects_of
from spec.observation.evidence import NO_EVIDENCE, Evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.proof.extended.guards import ADDED_GUARDS
from spec.proof.guards import GUARDS, WITHOUT_GUARD, Guard
from spec.proof.induction import PROPERTY_LAYERS
from spec.proof.interpretation import Undefined
from spec.proof.logic.formulas import And, Equal, Implies, Or, subexpressions
from spec.proof.state import ClusterState
from spec.proof.step import ANY_STEP
from spec.proof.vocabulary import APPEND_ENTRIES, kind, leader_commit
from spec.properties import FIGURE_3
from spec.rule_forms import Rule
from spec.rules import RULES_BY_ID, SAFETY_RULES
from tests.support.finite_guards import FiniteGuard
from tests.support.guards import GUARDED, UNDEFINED, as_guarded
from tests.support.observed_steps import BREACHES, append, compacted, server
from tests.support.random_steps import Way


@dataclass(frozen=True)
class Bounds:
    """Bounds on the steps of server 1 that are enumerated."""

    servers: frozenset[int] = frozenset({1, 2, 3})
    terms: tuple[int, ...] = (0, 1, 2)
    entries: tuple[Entry, ...] = (Entry(1, "a"), Entry(2, "a"))
    max_log: int = 2
    most_steps: int | None = None
    """If there are more steps than this, only a sample of this size is taken."""

    def combinations(self, *choices: Iterable[Any]) -> Iterator[tuple[Any, ...]]:
        """All ways to take one of each of ``choices``, or a sample that is always the same."""
        lists = [list(each) for each in choices]
        if self.most_steps is None or prod(map(len, lists)) <= self.most_steps:
            return product(*lists)
        chance = Random(0)  # noqa: S311 - no secret
        return zip(*(chance.choices(each, k=self.most_steps) for each in lists), strict=True)

    @property
    def indexes(self) -> range:
        return range(self.max_log + 1)

    @property
    def logs(self) -> list[tuple[Entry, ...]]:
        return [each for size in self.indexes for each in product(self.entries, repeat=size)]


THREE = Bounds()
ALONE = Bounds(servers=frozenset({1}), terms=(1, 2), max_log=1)
PAIR = Bounds(servers=frozenset({1, 2}), terms=(1, 2), max_log=1)


def states(rule: Rule, bounds: Bounds) -> Iterator[NodeState]:
    """All states that differ in the fields that a rule observes."""
    votes = (None, *sorted(bounds.servers))
    values: dict[str, tuple[object, ...]] = {
        "current_term": bounds.terms,
        "voted_for": votes,
        "role": ROLES,
        "log": tuple(map(Log, bounds.logs)),
        "commit_index": tuple(bounds.indexes),
    }
    usual = (1, None, ROLES[0], Log(), 0)
    ranges = [
        values[field] if field in rule.observes else (default,)
        for field, default in zip(FIELDS, usual, strict=True)
    ]
    for term, vote, role, log, commit in product(*ranges):
        yield state(term, vote, role, log, commit)  # type: ignore[arg-type] # of their fields


def state(term: int, vote: int | None, role: Role, log: Log, commit: int) -> NodeState:
    return NodeState(PersistentState(term, vote, log), role, commit)


def appends(bounds: Bounds, source: int, destination: int) -> Iterator[AppendEntries]:
    for index, prev_term, entries, term, commit in product(
        bounds.indexes, bounds.terms, bounds.logs, bounds.terms, (0, 1)
    ):
        yield AppendEntries(
            source=source,
            destination=destination,
            term=term,
            prev_log_index=index,
            prev_log_term=prev_term,
            entries=entries,
            leader_commit=commit,
        )


def small_messages(bounds: Bounds, source: int, destination: int) -> Iterator[Message]:
    for term in bounds.terms:
        way = Way(source=source, destination=destination, term=term)
        for granted in (False, True):
            yield RequestVoteReply(**way, vote_granted=granted)
        for index, last_term in product(bounds.indexes, bounds.terms):
            yield RequestVote(**way, last_log_index=index, last_log_term=last_term)
        for success, index in product((False, True), (-1, *bounds.indexes)):
            yield AppendEntriesReply(**way, success=success, match_index=index)


def events(rule: Rule, bounds: Bounds) -> Iterator[Event]:
    """All events; only some AppendEntries for rules that ignore their contents."""
    yield from (HeartbeatTimeout(), ElectionTimeout(), ClientRequest("a"), Restart())
    for peer in sorted(bounds.servers - {1})[:2]:
        yield from map(Receive, small_messages(bounds, peer, 1))
    requests = list(appends(bounds, 2, 1))
    yield from map(Receive, requests if rule.id.startswith("FOLLOWER") else requests[::7])


BASIC = [rule for rule in GUARDED if rule.group not in ("snapshot", "read")]
"""The rules with a guard that a step without snapshots and reads can break."""

KNOWLEDGE = (
    NO_EVIDENCE,
    Evidence(
        frozenset({2}), IndexMap(((2, 1),)), confirmed_index=1, leader_commit=2, highest_applied=1
    ),
    Evidence(
        frozenset({2, 3}),
        IndexMap(((2, 2), (3, 1))),
        confirmed_index=2,
        leader_commit=1,
        highest_applied=2,
    ),
)


def outputs(bounds: Bounds) -> Iterator[tuple[Output, ...]]:
    """No output, each single output, and pairs of which only one may break a rule."""
    yield ()
    odd = AppendEntries(
        source=1,
        destination=2,
        term=2,
        prev_log_index=0,
        prev_log_term=0,
        entries=(Entry(2, "a"), Entry(1, "a")),
        leader_commit=-1,
    )
    ways = ((1, 2), (2, 3), (1, 1), (1, 4))
    for source, destination in ways:
        for message in (odd, *small_messages(bounds, source, destination)):
            yield (Send(message),)
    for request in appends(bounds, 1, 2):
        yield (Send(request),)
    for index, entry in product(bounds.indexes, bounds.entries):
        yield (Apply(index, entry),)
        yield (Send(odd), Apply(index, entry))


@dataclass(frozen=True)
class StepSpace:
    """The values from which steps are combined. Rules that observe the same have equal spaces."""

    bounds: Bounds
    states: tuple[NodeState, ...]
    knowledge: tuple[Evidence, ...]
    events: tuple[Event, ...] | None
    """None if the outputs vary instead."""

    @classmethod
    def of(cls, rule: Rule, bounds: Bounds) -> StepSpace:
        reads_evidence = rule.allowed_by - {"arrival", "unread_terms"}
        varied = tuple(islice(events(rule, bounds), 9 if reads_evidence else None))
        return cls(
            bounds,
            tuple(states(rule, bounds)),
            KNOWLEDGE if reads_evidence else KNOWLEDGE[:1],
            None if rule.observes & {"outputs", "applied"} else varied,
        )

    def steps(self) -> Iterator[ObservedStep]:
        bounds, members = self.bounds, Members.all_voting(self.bounds.servers)
        if self.events is None:
            # Such rules look at the state after the step; of that before it, two values suffice.
            for first, own, evidence, out in bounds.combinations(
                (self.states[0], self.states[-1]), self.states, self.knowledge, outputs(bounds)
            ):
                before = MonitorState(1, members, first, evidence)
                yield ObservedStep(before, HeartbeatTimeout(), replace(before, state=own), out)
            return
        earlier = [MonitorState(1, members, *pair) for pair in product(self.states, self.knowledge)]
        for before, event, after in bounds.combinations(earlier, self.events, self.states):
            yield observe(before, event, after, ())


def steps(rule: Rule, bounds: Bounds) -> Iterator[ObservedStep]:
    """All steps that differ in what a rule observes."""
    return StepSpace.of(rule, bounds).steps()


def first_disagreement(
    pairs: Sequence[tuple[Rule, Guard]],
    compared: Iterable[ObservedStep],
    bounds: Bounds,
    undefined: tuple[Undefined, ...],
) -> tuple[str, ObservedStep] | None:
    """The id of a rule, and a step that only one of the rule and its guard allows; or None.

    Making a step and its symbols costs more than checking it, so all ``pairs`` share that work.
    """
    max_index = 2 * bounds.max_log + 1
    by_undefined = [
        [FiniteGuard.of(guard, bounds.servers, max_index, values) for _, guard in pairs]
        for values in undefined
    ]
    for step in compared:
        broken = {
            rule.id: rule for rule, _ in pairs if rule.predicate(as_guarded(rule, step)) is not None
        }
        if broken:
            aspects = aspects_of([step])
            assert all(rule.concerns & aspects for rule in broken.values()), step
        for guards in by_undefined:
            interpretations = guards[0].interpretations(step)
            for (rule, _), guard in zip(pairs, guards, strict=True):
                if all(map(guard.holds, interpretations)) == (rule.id in broken):
                    return rule.id, step
    return None


def disagreement(
    rule: Rule,
    guard: Guard,
    bounds: Bounds,
    undefined: tuple[Undefined, ...] = UNDEFINED,
    enumerated: Callable[[Rule, Bounds], Iterator[ObservedStep]] = steps,
) -> ObservedStep | None:
    """A step that only one of a rule and a guard allows, if there is one."""
    found = first_disagreement([(rule, guard)], enumerated(rule, bounds), bounds, undefined)
    return None if found is None else found[1]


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
