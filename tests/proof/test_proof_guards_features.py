"""Guards are equivalent to rules on steps with snapshots and reads, too."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

import pytest

from raft_ref import (
    AppendEntriesReply,
    Apply,
    Entry,
    Event,
    HeartbeatTimeout,
    Log,
    Message,
    NodeState,
    Output,
    Receive,
    Restart,
    Send,
)
from raft_ref.events import ReadReady, Restore
from raft_ref.messages import InstallSnapshot
from raft_ref.types import Members
from spec.observation.evidence import Evidence
from spec.observation.extensions.reads import PendingRead, ReadEvidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep, observe
from spec.proof.guards import GUARDS
from spec.rule_forms import Rule
from spec.rules.apply import apply_committed
from tests.support.guard_comparison import (
    BASIC,
    KNOWLEDGE,
    PAIR,
    Bounds,
    appends,
    disagreement,
    small_messages,
    state,
)
from tests.support.guards import GUARDED, UNDEFINED
from tests.support.random_steps import Way

OF_FEATURES = [rule for rule in GUARDED if rule not in BASIC]


def logs(bounds: Bounds) -> list[Log]:
    """All logs, compacted up to any of their entries."""
    found = (Log(each).compacted(index) for each in bounds.logs for index in range(len(each) + 1))
    return list(dict.fromkeys(found))


def state_pairs(rule: Rule, bounds: Bounds) -> Iterator[tuple[NodeState, NodeState]]:
    """All changes of log and commit index that a rule observes, by a follower or a leader in term 2
    that votes for S2. Rules on messages and answers see only the state after the step."""
    roles = [BARE_ROLES["follower"], BARE_ROLES["leader"]]
    commits = bounds.indexes if "commit_index" in rule.observes else (0,)
    values = list(product(logs(bounds) if "log" in rule.observes else [Log()], commits))
    earlier = values[:1] if rule.observes & {"outputs", "read"} else values
    for role, before, after in product(
        roles if "role" in rule.observes else roles[:1], earlier, values
    ):
        yield state(2, None, role, *before), state(2, 2, role, *after)


def snapshots(bounds: Bounds, source: int, destination: int) -> Iterator[InstallSnapshot]:
    for term, index, last_term in product(bounds.terms, bounds.indexes, (0, *bounds.terms)):
        way = Way(source=source, destination=destination, term=term)
        yield InstallSnapshot(**way, last_included_index=index, last_included_term=last_term)


def events(rule: Rule, bounds: Bounds) -> Iterator[Event]:
    """The events whose contents a rule looks at, and two others."""
    yield from (HeartbeatTimeout(), Restart())
    if "outputs" in rule.observes:
        return
    if rule.group == "snapshot":
        yield from map(Receive, snapshots(bounds, 2, 1))
    elif rule.group == "vote":
        yield from map(Receive, small_messages(bounds, 2, 1))
    elif rule.group == "log":
        yield from (Receive(each) for each in appends(bounds, 2, 1) if each.leader_commit == 0)


def messages(bounds: Bounds) -> Iterator[Message]:
    yield from small_messages(bounds, 1, 2)
    requests = list(appends(replace(bounds, terms=(0, *bounds.terms)), 1, 2))
    yield from (each for each in requests if (each.term, each.leader_commit) == (2, 0))
    for each, servers in product(snapshots(bounds, 1, 2), (None, bounds.servers, {1, 9})):
        yield replace(each, members=Members.all_voting(servers) if servers else None)
    for term, number in product(bounds.terms, (-1, 0, 1, 2)):
        way = Way(source=1, destination=2, term=term)
        yield AppendEntriesReply(**way, success=False, match_index=0, round=number)
        yield replace(requests[0], term=term, round=number)


def outputs(rule: Rule, bounds: Bounds) -> Iterator[tuple[Output, ...]]:
    yield ()
    if "read" in rule.observes:
        yield from ((ReadReady(1, index),) for index in bounds.indexes)
    elif "outputs" in rule.observes:
        yield from ((Send(each),) for each in messages(bounds))
    elif "applied" in rule.observes:
        yield from ((Apply(*each),) for each in product(bounds.indexes, bounds.entries))
        yield from ((Restore(index, 1),) for index in bounds.indexes)


def evidence(rule: Rule, bounds: Bounds) -> Iterator[Evidence]:
    if "reads" in rule.allowed_by:
        yield Evidence(reads=ReadEvidence())
        for rest in product(bounds.indexes, (None, *bounds.indexes), (False, True)):
            yield Evidence(reads=ReadEvidence(received=1, pending=(PendingRead(1, 0, *rest),)))
    elif "last_applied" in rule.allowed_by:
        for last, highest in product(bounds.indexes, repeat=2):
            yield Evidence(last_applied=last, highest_applied=highest)
    else:
        yield from KNOWLEDGE if rule.allowed_by - {"arrival", "unread_terms"} else KNOWLEDGE[:1]


def steps(rule: Rule, bounds: Bounds) -> Iterator[ObservedStep]:
    members = Members.all_voting(bounds.servers)
    for (before, after), known, event, out in bounds.combinations(
        state_pairs(rule, bounds),
        evidence(rule, bounds),
        events(rule, bounds),
        outputs(rule, bounds),
    ):
        yield observe(MonitorState(1, members, before, known), event, after, out)


@pytest.mark.expensive
@pytest.mark.parametrize("rule", OF_FEATURES, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule(rule: Rule) -> None:
    """On a sample of the steps. `.ci/slow guards` takes all."""
    bounds = replace(PAIR, most_steps=1000)
    assert disagreement(rule, GUARDS[rule.id], bounds, UNDEFINED[:1], steps) is None


@pytest.mark.parametrize(("index", "is_allowed"), [(1, True), (2, True), (3, False)])
def test_only_a_snapshot_of_committed_entries_is_restored(index: int, is_allowed: bool) -> None:
    """Its entries count as applied afterwards, and the proof does not assume APPLY-ORDER."""
    own = state(1, None, BARE_ROLES["follower"], Log((Entry(1, "a"),) * 3).compacted(1), 2)
    before = MonitorState(1, Members.all_voting({1, 2, 3}), own)
    step = observe(before, HeartbeatTimeout(), own, (Restore(index, 1),))
    assert (apply_committed.check(step) is None) is is_allowed
