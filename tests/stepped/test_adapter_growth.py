"""How the protocol grows: adapters may provide more than raft-ref knows, or less."""

import json
import sys
from pathlib import Path
from typing import Any

import pytest
from msgspec import UNSET, UnsetType

from model_check.cli.main import run
from model_check.encoding.decoding import AdapterProtocolError
from model_check.stepped.confirming.servers import AdapterNode
from model_check.stepped.exploring.table import Table
from model_check.stepped.protocol.observed import AdapterEvent, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitialState, InitOk
from model_check.stepped.protocol.reported_state import observed_state
from model_check.stepped.protocol.states import StatePart
from raft_ref import ElectionTimeout, PreVote, RequestVote, TransferRequest
from raft_ref.tracing import kind_name
from tests.stepped.test_conform_rules import ONE_TERM
from tests.support.explorations import explore
from tests.support.paths import TESTS
from tests.support.untested import UNREPORTED

TOY = TESTS / "peers/toy/adapter.py"
LISTS = '"unobservable": [], "unsupported": [], "reports": REPORTS,'
"""The declarations in the toy's reply to ``init``."""


def toy(directory: Path, declared: str, *changes: tuple[str, str]) -> tuple[str, ...]:
    """The toy with other declarations."""
    text = TOY.read_text()
    for old, new in ((LISTS, declared), *changes):
        assert old in text
        text = text.replace(old, new)
    path = directory / "adapter.py"
    path.write_text(text)
    return sys.executable, str(path)


@pytest.mark.parametrize(
    ("declared", "reason"),
    [
        (
            '"unobservable": [], "unsupported": [], "reports": ["applied", "zones"],',
            "lists 'zones' in reports, but this version of raft-ref knows only applied, redirect",
        ),
        (
            '"unobservable": ["votedFor"], "unsupported": [],',
            "lists 'votedFor' in unobservable, but .* only current_term, voted_for, role",
        ),
        (
            '"unobservable": [], "unsupported": ["transfer"],',
            "lists 'transfer' in unsupported, but .* only election_timeout, heartbeat_timeout",
        ),
    ],
)
def test_an_unknown_name_is_refused_with_what_to_do(
    declared: str, reason: str, tmp_path: Path
) -> None:
    with pytest.raises(AdapterFailed, match=reason) as failed:
        explore(toy(tmp_path, declared), ONE_TERM)
    assert "correct the name, leave it out, or use a newer raft-ref" in failed.value.reason
    assert json.loads(failed.value.reply)["type"] == "init_ok"


def test_an_adapter_that_declares_nothing_is_checked_without_optional_fields(
    tmp_path: Path,
) -> None:
    nothing = '"unobservable": [], "unsupported": [],'
    silent = (
        (
            '"messages": messages, "applied": applied, "election_timer": timer,',
            '"messages": messages,',
        ),
        ('{**view(node), "answers": [answer], "redirect": None}', "view(node)"),
    )
    report = tmp_path / "report.json"
    played = [
        "conform",
        "play",
        "--schedules",
        "mutants",
        "--workers",
        "1",
        "--json",
        str(report),
        UNREPORTED,
        "--",
    ]
    assert run([*played, *toy(tmp_path, nothing, *silent)]) == 0
    data = json.loads(report.read_text())
    assert data["verdict"] == "conforms"
    assert data["unjudged"] == {
        "ClientAnswers": ["answers"],
        "APPLY-COMMITTED": ["applied"],
        "APPLY-ORDER": ["applied"],
        "REDIRECT-LEADER": ["redirect"],
    }


# --- what an extension may add -------------------------------------------------------------------


class GrownState(StatePart, frozen=True, kw_only=True):
    """A state with a field of an extension."""

    zones: list[int] | UnsetType = UNSET


STATE: dict[str, Any] = {
    "current_term": 0,
    "voted_for": None,
    "role": "follower",
    "log": [],
    "commit_index": 0,
}


def init_ok(*reports: str) -> InitOk:
    states = [InitialState(node=1, state=StatePart(**STATE), fingerprint="")]
    return InitOk(
        in_reply_to=1,
        name="",
        unobservable=[],
        unsupported=[],
        reports=list(reports),
        states=states,
    )


def test_a_new_field_is_required_only_of_adapters_that_list_it() -> None:
    old = init_ok().provided
    new = old | {"zones"}
    without, with_zones = GrownState(**STATE), GrownState(**STATE, zones=[1])
    assert observed_state(without, "", old) == observed_state(with_zones, "", new)
    with pytest.raises(AdapterProtocolError, match="lacks the field 'zones', which init_ok"):
        observed_state(without, "", new)
    with pytest.raises(AdapterProtocolError, match="which init_ok does not list in reports"):
        observed_state(with_zones, "", old)


class Servers(AdapterNode):
    def events(self, node: int, state: ObservedState) -> tuple[AdapterEvent, ...]:
        return ()


def test_a_new_event_is_caused_only_by_adapters_that_list_it() -> None:
    events = (ElectionTimeout(), TransferRequest(2))
    old, new = Servers(Table(init_ok(), {})), Servers(Table(init_ok("transfer"), {}))
    assert tuple(old.supported(events)) == events[:1]
    assert tuple(new.supported(events)) == events


def test_a_new_kind_of_message_is_not_confused_with_one_of_an_older_adapter() -> None:
    """`tests/peers/toy_prevote` has a kind ``PreVote`` with fields of its own."""
    assert (kind_name(RequestVote), kind_name(PreVote)) == ("RequestVote", "raft.PreVote")
