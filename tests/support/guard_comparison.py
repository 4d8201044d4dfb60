"""Small steps, and the comparison of a guard of the proof with its rule on them."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import islice, product
from math import prod
from random import Random
from typing import Any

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
from spec.proof.guards import Guard
from spec.proof.interpretation import Undefined
from spec.rule_forms import Rule
from tests.support.finite_guards import FiniteGuard
from tests.support.guards import GUARDED, UNDEFINED, as_guarded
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
