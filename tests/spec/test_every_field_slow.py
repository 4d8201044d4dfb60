"""The large cases of `tests.spec.test_every_field`."""

from dataclasses import fields, replace

import pytest

from model_check.raft import strategies
from raft_ref import Leader
from raft_ref.events import ApplyTurn, RequestTimeout
from raft_ref.types import AskedRead, ForwardedRead, Forwarding, Reads, WaitingRead
from tests.spec.test_every_field import AS_STATE
from tests.support.consumers import EXTENDED
from tests.support.every_kind import EVENTS, OUTPUTS
from tests.support.examples import examples

pytestmark = pytest.mark.slow("rules")


def drawn(strategy):
    return examples(strategy, 800)


def test_strategies_vary_every_field() -> None:
    states = drawn(strategies.node_states(replace(EXTENDED, servers=frozenset(range(1, 6)))))
    found: dict[type, list[object]] = {}
    for state in states:
        for part in (state, state.persistent, state.log, state.role, *state.log.entries):
            found.setdefault(type(part), []).append(part)
    for part in (*drawn(strategies.events(EXTENDED)), *drawn(strategies.outputs(EXTENDED))):
        found.setdefault(type(part), []).append(part)
    reads = [each.role.reads for each in states if isinstance(each.role, Leader)]
    found |= {Reads: [*reads], WaitingRead: [read for each in reads for read in each.waiting]}
    found[AskedRead] = [read for each in reads for read in each.asked]
    found[Forwarding] = [each.forwarding for each in states if each.forwarding]
    found[ForwardedRead] = [read for each in found[Forwarding] for read in each.waiting]
    ignored = {ApplyTurn, RequestTimeout}
    assert ignored.isdisjoint(found), "no Config of the core turns them on"
    for kind in {*AS_STATE, *EVENTS, *OUTPUTS, *found} - ignored:
        assert found.get(kind), f"strategies never draw a {kind.__name__}"
        for field in fields(kind):
            drawn_of_field = {getattr(each, field.name) for each in found[kind]}
            assert len(drawn_of_field) > 1, f"{kind.__name__}.{field.name} never varies"
