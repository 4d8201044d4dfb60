"""Each event in each format, in both directions. The types are generated, so mypy cannot tell."""

import json
import os
import pickle
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

import raft_ref
from model_check.encoding.decoding import AdapterProtocolError
from model_check.stepped.protocol.replies import EVENT_REPLIES
from model_check.stepped.protocol.requests import EVENT_REQUESTS
from model_check.stepped.protocol.schedule import decode_local_event
from raft_ref import Receive, adapter
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.event_kinds import EVENT_KINDS, KINDS_BY_TYPE, KINDS_BY_WORD
from raft_ref.features import FEATURES, all_events_of
from raft_ref.schema import members_of
from spec import formats
from tests.support.event_formats import FORMATS
from tests.support.every_kind import EVENTS
from tests.support.paths import TESTS

BY_TYPE = {**EVENTS, WriteCompleted: (WriteCompleted(),)}
SAMPLES = {name: BY_TYPE[kind.type][0] for name, kind in EVENT_KINDS.items()}
MEMBERS = {"voters": [1, 3], "outgoing": [1], "learners": [2]}

PUBLISHED = {
    "election_timeout": ({}, "timeout 2"),
    "heartbeat_timeout": ({}, "heartbeat 2"),
    "propose": ({"command": "a"}, "request 2 a"),
    "restart": ({}, "crash 2"),
    "persist": ({}, "write 2"),
    "contact_lost": ({}, "contact-lost 2"),
    "quorum_check": ({}, "quorum-check 2"),
    "transfer": ({"target": 2}, "transfer 2 -> 2"),
    "transfer_timeout": ({}, "transfer-timeout 2"),
    "compact": ({"index": 1}, "compact 2 1"),
    "read": ({"read": 1}, "read 2 1"),
    "lease_expired": ({"round": 1}, "lease-expired 2 1"),
    "change": ({"members": MEMBERS}, "change 2 voters 1 3 outgoing 1 learners 2"),
    "apply_turn": ({}, "apply 2"),
    "request_timeout": ({}, "request-timeout 2"),
}
"""By the pages of the formats: the further fields of each sample, and its line in a schedule."""

NOT_OF_THE_CORE = {("persist", "trace"), ("persist", "vectors")}
"""The core never sees a write. A trace has a line for it with the durable state."""


def test_each_event_but_an_arrival_has_one_record_with_names_of_its_own() -> None:
    assert {*KINDS_BY_TYPE} == {*members_of(ServerEvent)} - {Receive}
    assert len(EVENT_KINDS) == len(KINDS_BY_WORD) == len(KINDS_BY_TYPE)


def test_each_event_beyond_figure_2_belongs_to_a_feature() -> None:
    beyond = {name for name, kind in EVENT_KINDS.items() if not kind.is_basic}
    assert beyond - {"persist", "apply_turn", "request_timeout"} == {*all_events_of(FEATURES)}


def test_the_base_class_of_adapters_marks_no_other_events() -> None:
    """It must work as a single file, so it cannot import the records."""
    assert {*adapter._marked_events(adapter.AdapterServer)} <= EVENT_KINDS.keys()


@pytest.mark.parametrize("form", FORMATS)
def test_each_event_is_read_as_it_was_written(form: str) -> None:
    written = {name: each for name, each in SAMPLES.items() if (name, form) not in NOT_OF_THE_CORE}
    assert {name: FORMATS[form](each)[1] for name, each in written.items()} == written


@pytest.mark.parametrize("name", PUBLISHED)
def test_an_event_is_written_as_the_formats_say(name: str) -> None:
    (fields, line), event = PUBLISHED[name], SAMPLES[name]

    def data(form: str) -> object:
        return json.loads(FORMATS[form](event)[0])

    assert data("request") == {"type": name, "msg_id": 7, "node": 2} | fields
    assert data("json_schedule") == {"action": name, "node": 2} | fields
    assert FORMATS["text_schedule"](event)[0] == line
    if name != "persist":
        assert data("trace") == {"event": name, "server": 2} | ({} if name == "compact" else fields)


@pytest.mark.parametrize(("form", "schema"), [("request", "adapter"), ("trace", "trace")])
def test_each_event_is_valid_by_the_published_schema(form: str, schema: str) -> None:
    validator = Draft202012Validator(formats.schema(schema))
    for name, event in SAMPLES.items():
        if (name, form) not in NOT_OF_THE_CORE:
            validator.validate(json.loads(FORMATS[form](event)[0]))


def test_generated_types_can_be_sent_to_another_process() -> None:
    types = [*EVENT_REPLIES.values(), *EVENT_REQUESTS.types.values()]
    assert pickle.loads(pickle.dumps(types)) == types  # noqa: S301 - our own


@pytest.mark.parametrize(
    ("action", "complaint"),
    [
        ({"action": "transfer", "target": 4}, "there is no server 4"),
        ({"action": "change", "members": {"voters": [1], "learners": [4]}}, "there is no server 4"),
        ({"action": "change", "members": {"voters": []}}, "a change needs voters"),
        ({"action": "read", "id": 1}, "unknown field `id`"),
    ],
)
def test_a_schedule_refuses_a_wrong_argument(action: dict[str, object], complaint: str) -> None:
    with pytest.raises(AdapterProtocolError, match=complaint):
        decode_local_event(json.dumps(action | {"node": 1}), 3)


NEW_TIMER = {
    "events.py": {
        "BasicEvent = ": "@dataclass(frozen=True)\nclass Idle: ...\nBasicEvent = ",
        "    | QuorumCheck\n": "    | QuorumCheck | Idle\n",
    },
    "event_kinds.py": {
        "    QuorumCheck,\n": "    QuorumCheck, Idle,\n",
        "_RECORDS = (": '_RECORDS = (EventKind(Idle, "idle_timeout", "idle", "A timer fires."),',
    },
}
"""By file of the core: the changes that declare an event."""


@pytest.mark.expensive
def test_a_new_timer_needs_no_edit_in_any_format(tmp_path: Path) -> None:
    core = tmp_path / "raft_ref"
    shutil.copytree(Path(raft_ref.__file__).parent, core)
    for file, changes in NEW_TIMER.items():
        text = (core / file).read_text("utf-8")
        for old, new in changes.items():
            assert old in text
            text = text.replace(old, new, 1)
        (core / file).write_text(text, "utf-8")
    done = subprocess.run(
        [sys.executable, "-m", "tests.support.event_formats", "idle_timeout"],
        cwd=tmp_path,
        env=os.environ | {"PYTHONPATH": str(TESTS.parent)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.stdout.splitlines() == [
        'request {"type":"idle_timeout","msg_id":7,"node":2} Idle()',
        "base_class idle_timeout() Idle()",
        'json_schedule {"action":"idle_timeout","node":2} Idle()',
        "text_schedule idle 2 Idle()",
        'trace {"event": "idle_timeout", "server": 2} Idle()',
        'vectors {"type": "Idle"} Idle()',
        "address idle-2 Idle()",
        "declared True",
    ], done.stderr
