"""An impossible number in a reply of the right shape is a finding, and no fault of the adapter."""

import json
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from model_check.cli.main import run
from model_check.encoding.decoding import AdapterProtocolError
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import adapter_message
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import DeliverOk, ImpossibleReply
from model_check.stepped.protocol.requests import ResetRequest, decode_reply
from model_check.stepped.self_test.checks import self_test
from raft_ref import ElectionTimeout
from tests.stepped.test_adapter_growth import LISTS, toy
from tests.stepped.test_adapter_protocol import DELIVER, MESSAGE, REPLY, changed

EITHER = "either the Raft or the adapter's translation produced it"
APPEND = {"term": 1, "prev_log_index": 0, "prev_log_term": 0, "entries": [], "leader_commit": 0}
REFUSAL = {"term": 1, "success": False, "match_index": 0}


def sending(kind: str, fields: dict[str, Any]) -> dict[str, Any]:
    return changed("messages.0", MESSAGE | {"kind": kind, "fields": fields})


def decoded(reply: dict[str, Any]) -> Any:
    return decode_reply(json.dumps(reply).encode(), DELIVER)


WAITING = {"durable": {}, "messages": sending("raft.TimeoutNow", {"term": -1})["messages"]}


@pytest.mark.parametrize(
    ("reply", "named"),
    [
        (changed("state.current_term", -1), "state.current_term is -1, but must be at least 0"),
        (changed("state.voted_for", 0), "state.voted_for is 0, but must be at least 1"),
        (changed("state.log.0.term", -2), "state.log[0].term is -2"),
        (changed("state.commit_index", 2**64 - 1), f"is {2**64 - 1}, but must be at most"),
        (changed("state.members", {"voters": [1, 0]}), "state.members.voters[1] is 0"),
        (changed("state.reads", {"pending": [], "round": -1}), "state.reads.round is -1"),
        (changed("state.disk", {"durable": {"current_term": -1}, "writes": []}), "durable.curr"),
        (changed("state.disk", {"durable": {}, "writes": [WAITING]}), "TimeoutNow, term is -1"),
        (changed("applied", [{"index": -1, "term": 1, "command": ""}]), "applied[0].index is -1"),
        (changed("restored", {"index": 1, "term": -1}), "restored.term is -1"),
        (changed("messages.0.to", 0), "in a sent k, to is 0"),
        (
            sending("AppendEntries", APPEND | {"prev_log_index": -1, "prev_log_term": -1}),
            "in a sent AppendEntries, prev_log_index is -1, but must be at least 0",
        ),
        (
            sending("AppendEntries", APPEND | {"entries": [{"term": -1, "command": None}]}),
            "entries[0].term is -1",
        ),
        (
            sending("AppendEntriesReply", REFUSAL | {"hint": {"index": 0}}),
            "hint.index is 0, but must be at least 1",
        ),
    ],
)
def test_the_field_and_the_value_are_named(reply: dict[str, Any], named: str) -> None:
    for found in (decoded(reply), decoded(reply)):
        assert isinstance(found, ImpossibleReply)
        assert named in found.text
        assert found.text.endswith(EITHER)


def test_a_message_of_an_unknown_kind_may_have_any_number() -> None:
    assert isinstance(decoded(sending("Gossip", {"term": -1})), DeliverOk)


NEGATIVE = changed("state.current_term", -1)


@pytest.mark.parametrize(
    ("reply", "complaint"),
    [
        (changed("state.current_term", -1.0), "Expected `int`, got `float`"),
        (changed("state.current_term", "-1"), "Expected `int`, got `str`"),
        (NEGATIVE | {"fingerprint": 1}, "Expected `str`, got `int`"),
        (NEGATIVE | {"more": 1}, "unknown field `more`"),
        (NEGATIVE | {"in_reply_to": 8}, "got a reply to request 8"),
        (NEGATIVE | {"type": "restart_ok"}, "restart_ok is not a reply to deliver"),
        (NEGATIVE | {"messages": [MESSAGE | {"from": 0}]}, "Expected `int` >= 1"),
    ],
)
def test_a_wrong_shape_is_the_adapters_fault(reply: dict[str, Any], complaint: str) -> None:
    with pytest.raises(AdapterProtocolError, match=complaint):
        decoded(reply)


def test_a_wrong_type_in_a_message_is_the_adapters_fault() -> None:
    (message,) = decoded(sending("raft.TimeoutNow", {"term": "-1"})).messages
    with pytest.raises(AdapterProtocolError, match="Expected `int`, got `str`"):
        adapter_message(message, 2)


def test_the_initial_state_is_the_adapters_responsibility() -> None:
    line = json.dumps(REPLY | {"type": "reset_ok", "state": NEGATIVE["state"]}).encode()
    with pytest.raises(AdapterProtocolError, match="Expected `int` >= 0"):
        decode_reply(line, ResetRequest(msg_id=7, node=2))


# --- through an adapter --------------------------------------------------------------------------

NEGATIVE_TERM = ("self.term + 1, self.id", "self.term - 1, self.id")
NEGATIVE_INDEX = ("prev=prev, prev_term", "prev=prev - (len(self.log) == 1), prev_term")
"""A leader with one entry sends it after index -1."""


@pytest.mark.parametrize(
    ("change", "complaint"),
    [
        (('"commit_index": ', '"snapshot_index": '), "lacks the field 'commit_index'"),
        (('{"from": self.id, "to": to,', '{"from": to, "to": to,'), "a message from server 2"),
        (('"last_log_term": ', '"last_term": '), "unknown field `last_term`"),
    ],
)
def test_an_impossible_number_does_not_excuse_the_adapter(
    change: tuple[str, str], complaint: str, tmp_path: Path
) -> None:
    command = toy(tmp_path, LISTS, NEGATIVE_TERM, change)
    with (
        closing(Adapter(command=command, servers=3, step_timeout=60).start()) as cluster,
        pytest.raises(AdapterFailed, match=complaint),
    ):
        cluster.perform(1, [ElectionTimeout()], from_start=False)


def test_the_self_test_does_not_blame_the_adapter(tmp_path: Path) -> None:
    command = toy(tmp_path, LISTS, NEGATIVE_TERM)
    result = self_test(Adapter(command=command, servers=3, step_timeout=60))
    assert (result.verdict, result.can_be_played) == ("inconclusive", True)
    assert result.shortfalls[0].endswith(EITHER)


@pytest.mark.expensive
@pytest.mark.parametrize(
    "mode",
    [
        ["play", "--schedules", "mutants", "--workers", "1"],
        ["explore", "--servers", "2", "--max-term", "1", "--max-log", "1", "--engine", "reference"],
    ],
    ids=["play", "explore"],
)
def test_conform_reports_a_short_run_that_can_be_replayed(
    mode: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    command, saved = toy(tmp_path, LISTS, NEGATIVE_INDEX), tmp_path / "run.json"
    assert run(["conform", *mode, "--save-schedule", str(saved), "--", *command]) == 1
    printed = " ".join(capsys.readouterr().out.split())
    assert f"prev_log_index is -1, but must be at least 0; {EITHER}" in printed
    actions = [each["action"] for each in json.loads(saved.read_text())["actions"]]
    assert actions == ["election_timeout", "deliver", "deliver", "propose"]
    assert run(["conform", "replay", str(saved), "--", *command]) == 1
