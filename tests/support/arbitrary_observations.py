"""Arbitrary steps as a monitor observes them, with arbitrary evidence before them."""

from collections import defaultdict
from dataclasses import fields, replace
from functools import cache

from raft_ref import events as e
from raft_ref.disk import AsyncDisk, Write
from raft_ref.types import IndexMap, Members, NodeState, PersistentState, PreCandidate
from spec.observation.events import UnknownMessage
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import ReportedState
from spec.observation.extensions.reads import LeaseEvidence, PendingRead, ReadEvidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, observe
from spec.property_forms import Step
from tests.support.arbitrary_steps import CONFIGURATIONS, Arbitrary
from tests.support.step_facts import StepFacts

EVERYONE = Members.all_voting((1, 2, 3))


class ObservedFacts(StepFacts):
    """The facts of a step, with the evidence that was known before it and is known after it."""

    def __init__(self, observed: ObservedStep) -> None:
        before, after = observed.before, observed.after
        super().__init__(Step(1, before.state, observed.event, after.state, observed.outputs))
        self.observed, self.known, self.now = observed, before.evidence, after.evidence
        self.keeps_term = self.old.term == self.new.term
        for state, evidence in ((self.old, self.known), (self.new, self.now)):
            applied = evidence.effective_index
            state.settled = max(state.base, min(state.commit, 99 if applied is None else applied))
            state.in_force = (
                state.members(state.last if applied is None else state.settled) or EVERYONE
            )
            state.voters = state.in_force.voters | state.in_force.outgoing
            state.position = state.terms[state.last], state.last


def _evidence(drawn: Arbitrary) -> Evidence:
    one, number = drawn.one, drawn.number

    def servers() -> frozenset[int]:
        return frozenset(one((), (2,), (3,), (2, 3)))

    def coin() -> bool:
        return one(False, True)

    confirmed, inherited = one(0, 1, 2), one(None, 0, 1)
    pending = [
        PendingRead(n, one(0, 1, 2), number(), inherited, one(False, coin())) for n in (1, 2)
    ]
    answered = IndexMap(tuple((peer, confirmed + 1) for peer in sorted(servers())[:1]))
    return Evidence(
        match_index=drawn.indexes(0),
        leaders=servers(),
        last_applied=one(0, number()),
        highest_applied=one(0, number()),
        pre_votes=(granted := one(frozenset(), servers())),
        late_pre_votes=granted,
        in_contact=(contact := coin()),
        in_log_contact=contact,
        contact_expired=not contact,
        silent_peers=servers(),
        sent_timeout_now=coin(),
        transfer_abandoned=coin(),
        highest_commit=number(),
        reads=ReadEvidence(
            *(confirmed + one(0, 1), number(), answered, confirmed, number(), inherited),
            tuple(pending[: one(0, 1, 2)]),
            one(0, confirmed),
            one(0, 0, confirmed),
        ),
        lease=LeaseEvidence(one(0, 1), one(False, coin()), coin(), one(None, 1, 2)),
        effective_index=one(None, None, number()),
    )


def _reported(drawn: Arbitrary, state: NodeState) -> NodeState:
    own = state.log.members_at(drawn.number())
    values = {each.name: getattr(state, each.name) for each in fields(NodeState)}
    if drawn.chance.random() < 0.1:
        values["role"] = PreCandidate(frozenset({1}))
    return ReportedState(**values, members=drawn.one(None, own, own, CONFIGURATIONS[0]))


@cache
def _changes() -> list[tuple[MonitorState, NodeState]]:
    drawn, changes = Arbitrary(2), []
    for _ in range(1500):
        state = _reported(drawn, drawn.state())
        after = drawn.later(state)
        grown = state.with_log(state.log.append(drawn.entry(), drawn.entry()))
        after = _reported(drawn, drawn.one(after, after, after, grown))
        changes.append((MonitorState(1, EVERYONE, state, _evidence(drawn)), after))
    return changes


@cache
def _by_kind(is_event: bool) -> dict[str, list]:
    drawn, found = Arbitrary(3), defaultdict(list)
    values = [
        drawn.event(drawn.number()) if is_event else drawn.output(drawn.state())
        for _ in range(1200)
    ]
    if is_event:
        values += [e.TransferRequest(2), e.TransferTimeout()]
        values += [UnknownMessage(source, "Ping") for source in (None, 2)]
    for value in values:
        message = getattr(value, "message", None)
        if message and hasattr(message, "by_transfer") and drawn.one(True, False, False):
            value = replace(value, message=replace(message, by_transfer=True))
        if message and hasattr(message, "success"):
            value = replace(value, message=replace(message, round=drawn.number()))
        if message and hasattr(message, "members"):
            value = replace(
                value, message=replace(message, members=drawn.one(None, *CONFIGURATIONS[:2]))
            )
        found[type(message or value).__name__].append(value)
    return found


def _with_disks(drawn: Arbitrary, before: MonitorState, after: NodeState, outputs: tuple):
    old, new = before.state.persistent, after.persistent

    def stored() -> PersistentState:
        parts = ([getattr(each, f.name) for each in (old, new)] for f in fields(PersistentState))
        return drawn.one(old, new, PersistentState(*(drawn.one(*each) for each in parts)))

    waiting = tuple(each.message for each in outputs if isinstance(each, e.Send))
    first = AsyncDisk(drawn.one(old, stored()), drawn.one((), (Write(old),)))
    writes = drawn.one((), (Write(new),), (Write(stored()),), (Write(new, waiting),))
    return replace(before, disk=first), AsyncDisk(drawn.one(first.durable, stored()), writes)


@cache
def observed_facts(events: str = "", outputs: str = "", disks: bool = False) -> list[ObservedFacts]:
    """Steps on the kinds of ``events``, with some of the kinds of ``outputs``; by default, any."""
    drawn, found = Arbitrary(4), []
    arriving, leaving = (
        [_by_kind(is_event)[kind] for kind in kinds.split() or sorted(_by_kind(is_event))]
        for is_event, kinds in ((True, events), (False, outputs))
    )
    for before, after in _changes() * (1 if events else 3):
        event = drawn.one(*drawn.one(*arriving))
        made = tuple(drawn.one(*drawn.one(*leaving)) for _ in range(drawn.one(0, 1, 1, 2)))
        before, disk = _with_disks(drawn, before, after, made) if disks else (before, None)
        found.append(ObservedFacts(observe(before, event, after, made, disk)))
    return found
