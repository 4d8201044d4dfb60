"""Unusual but correct behaviour of an adapter's servers, each beside the bug that resembles it."""

import msgspec
import pytest

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import RELAYED_READ, MessagePart, message_in, own_name
from model_check.stepped.protocol.observed import ObservedState
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ApplyTurn,
    Entry,
    Log,
    Receive,
    Restart,
    Restore,
    Send,
    TimeoutNow,
)
from raft_ref.disk import AsyncDisk
from raft_ref.messages import ReadIndex
from raft_ref.types import PersistentState
from spec.extensions.elections.contact import rejoin
from spec.extensions.membership.rules import members_applied
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import Released
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rules.message import message_well_formed
from tests.core.test_membership import configuration

TURN = ApplyTurn()
OLD_CHANGE = Apply(2, Entry(1, None, configuration("1234")))


def step_behind_snapshot(members, *outputs, backlog=1, disk=None, event=TURN, **declared):
    """A step of a server that has applied the voters 1 to 3, and holds a snapshot with 1 and 2."""
    stored = PersistentState(1, log=Log((), 5, 1, configuration("12")))
    before, after = (
        ObservedState(
            stored,
            commit_index=5,
            members=configuration(text),
            backlog=backlog,
            disk=disk,
            **declared,
        )
        for text in ("123", members)
    )
    evidence = Evidence(last_applied=1, effective_index=5)
    server = MonitorState(1, configuration("123"), before, evidence, disk)
    return observe(server, event, after, outputs, disk)


@pytest.mark.parametrize(
    ("step", "is_legal"),
    [
        (step_behind_snapshot("12"), True),
        (step_behind_snapshot("123"), True),
        (step_behind_snapshot("123", backlog=0, disk=AsyncDisk()), True),
        (step_behind_snapshot("1234", OLD_CHANGE), True),
        (step_behind_snapshot("13", Restore(3, 1)), True),
        (step_behind_snapshot("12", Restore(5, 1)), True),
        (step_behind_snapshot("13"), False),
        (step_behind_snapshot("1234", OLD_CHANGE, members_on_arrival=True), False),
        (step_behind_snapshot("123", backlog=0), False),
        (step_behind_snapshot("123", event=Restart()), False),
        (step_behind_snapshot("123", OLD_CHANGE), False),
        (step_behind_snapshot("124", OLD_CHANGE), False),
        (step_behind_snapshot("123", Restore(5, 1)), False),
    ],
)
def test_members_may_follow_the_state_machine_until_it_loads_the_snapshot(step, is_legal):
    assert (members_applied.check(step) is None) == is_legal


@pytest.mark.parametrize(
    ("message", "is_legal"),
    [
        (ReadIndex(source=1, destination=2, term=0, id=1), True),
        (ReadIndex(source=1, destination=2, term=0, id=-1), False),
        (TimeoutNow(source=1, destination=2, term=0), False),
    ],
)
def test_a_forwarded_read_needs_no_term(message, is_legal):
    step = step_behind_snapshot("12", Send(message))
    assert (message_well_formed.check(step) is None) == is_legal


def sent(kind, **fields):
    line = {"from": 1, "to": 2, "kind": kind, "fields": fields, "payload": ""}
    return message_in(msgspec.json.decode(msgspec.json.encode(line), type=MessagePart))


def test_a_relayed_read_may_have_a_name():
    assert own_name(sent(RELAYED_READ, term=0, id=1, origin=3, name="MsgRead")) == "MsgRead"


@pytest.mark.parametrize("kind", [RELAYED_READ, "raft.ReadIndex"])
def test_a_wrong_field_is_reported_with_its_message_and_the_right_fields(kind):
    with pytest.raises(AdapterProtocolError, match=f"{kind} from S1 to S2: .*`ctx`.* term, id"):
        sent(kind, term=1, ctx=1)


@pytest.mark.parametrize(("to", "term", "is_legal"), [(2, 2, True), (3, 2, False), (2, 1, False)])
def test_a_released_reply_may_answer_an_old_leader(to, term, is_legal):
    disk = AsyncDisk(PersistentState(2))
    state = ObservedState(disk.durable, disk=disk)
    server = MonitorState(1, configuration("123"), state, Evidence(), disk)
    empty = {"prev_log_index": 0, "prev_log_term": 0, "entries": (), "leader_commit": 0}
    request = Receive(AppendEntries(source=2, destination=1, term=1, **empty))
    reply = AppendEntriesReply(source=1, destination=to, term=term, success=False, match_index=0)
    left = Released(frozenset({reply}))
    assert (rejoin.check(observe(server, request, state, (left,), disk)) is None) == is_legal
