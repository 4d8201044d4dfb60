"""Rules on the entries that servers apply, and on the leaders that they name to clients."""

import json
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from msgspec import UNSET, convert, structs, to_builtins

from model_check.cli.main import run
from model_check.encoding.decoding import AdapterProtocolError
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.runs.stored import recorded_runs
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.exploring.table import Table
from model_check.stepped.play.player import Player
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.declarations import OptionalName
from model_check.stepped.protocol.replies import (
    AppliedPart,
    HeartbeatTimeoutOk,
    InitialState,
    InitOk,
    ProposeOk,
    ResetOk,
)
from model_check.stepped.protocol.states import StatePart
from model_check.stepped.setup import AdapterSetup, unjudged
from raft_ref import Apply, Entry
from tests.support.paths import TESTS

TOY = TESTS / "peers" / "toy" / "adapter.py"
FAULTY = TESTS / "peers" / "reference" / "faulty.py"
RUNS = ("log-applied-in-restart", "last-entry-applied-again", "vote-named-as-leader")
"""The mutants whose runs are played."""


@contextmanager
def playing(adapter: Path, **options: str) -> Iterator[tuple[AdapterSetup, Player]]:
    command = (sys.executable, str(adapter))
    setup = AdapterSetup(
        adapter=Adapter(
            command=command, servers=3, options=tuple(options.items()), step_timeout=60.0
        ),
        space=Setup(bounds=Bounds(), rules=True),
    )
    player = Player(setup)
    try:
        yield setup, player
    finally:
        player.close()


def rules_broken(player: Player) -> set[str]:
    """The first rule broken in each of `RUNS`."""
    played = [player.play(recorded_runs()[name]) for name in RUNS]
    assert all(each.run.moments for each in played)
    return {each.breach.rule.id for each in played if each.breach is not None}


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("adapter", "options", "rules"),
    [
        (TOY, {"bug": "applies-uncommitted"}, {"APPLY-COMMITTED"}),
        (TOY, {}, set()),
        (FAULTY, {"fault": "skips"}, {"APPLY-ORDER"}),
        (FAULTY, {"fault": "twice"}, {"APPLY-ORDER"}),
        (FAULTY, {"fault": "names-vote"}, {"REDIRECT-LEADER"}),
        (FAULTY, {"fault": "late"}, set()),
    ],
    ids=["toy", "toy-right", "skips", "twice", "names-vote", "late"],
)
def test_applied_entries_and_redirections_are_checked(
    adapter: Path, options: dict[str, str], rules: set[str]
) -> None:
    with playing(adapter, **options) as (_, player):
        assert rules_broken(player) == rules


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("adapter", "fault", "verdict"),
    [(FAULTY, "names-former", "violates"), (FAULTY, "", "conforms")],
    ids=["former leader", "leader of the term"],
)
def test_a_client_sends_a_command_to_non_leaders_at_the_end_of_a_run(
    adapter: Path, fault: str, verdict: str, tmp_path: Path
) -> None:
    """In runs of the core it does not, so no redirection would be observed."""
    report = tmp_path / "report.json"
    options = ["--schedules", "mutants", "--workers", "1", "--json", str(report)]
    options += ["--profile", "paper"]  # a built-in deviation tolerates a former leader
    options += ["--option", f"fault={fault}", "--", sys.executable, str(adapter)]
    assert run(["conform", "play", *options]) == (verdict == "violates")
    data = json.loads(report.read_text())
    assert data["verdict"] == verdict
    assert data["reached"]["redirect"] is not None
    assert "REDIRECT-LEADER" not in data["vacuous"]
    assert [each["property"] for each in data["findings"]] == ["REDIRECT-LEADER"] * (fault != "")


UNJUDGED = {"APPLY-COMMITTED": "applied", "APPLY-ORDER": "applied", "REDIRECT-LEADER": "redirect"}


@pytest.mark.parametrize(
    ("reports", "fault"),
    [("", "twice"), ("applied", "names-vote"), ("redirect", "skips"), ("applied,redirect", "late")],
)
def test_rules_on_fields_that_are_not_reported_are_not_checked(reports: str, fault: str) -> None:
    with playing(FAULTY, reports=reports, fault=fault) as (setup, player):
        assert rules_broken(player) == set()
        assert unjudged(setup.space, player.reader.hidden) == {
            rule: (name,) for rule, name in UNJUDGED.items() if name not in reports.split(",")
        }


# --- the protocol --------------------------------------------------------------------------------

STATE = StatePart(current_term=1, voted_for=None, role="follower", log=[], commit_index=0)
FIRST = AppliedPart(index=1, term=1, command="a")


def table(*reports: OptionalName) -> Table:
    states = [InitialState(node=1, state=STATE, fingerprint="f")]
    init = InitOk(
        in_reply_to=1,
        name="x",
        unobservable=[],
        unsupported=[],
        reports=list(reports),
        states=states,
    )
    return Table(init, {})


def reply_of(kind: Any = HeartbeatTimeoutOk, **fields: Any) -> Any:
    return kind(in_reply_to=2, messages=[], state=STATE, fingerprint="f", **fields)


def test_applied_entries_and_redirections_are_decoded() -> None:
    step = table("applied").read(1, reply_of(applied=[FIRST]))
    assert step.applied == (Apply(1, Entry(1, "a")),)
    assert table("redirect").read(1, reply_of(ProposeOk, redirect=1)).redirect == 1


def test_a_reset_applies_nothing() -> None:
    assert table("applied").read(1, reply_of(ResetOk)) == AdapterStep(table().initial[0])


@pytest.mark.parametrize(
    ("reports", "reply", "complaint"),
    [
        ((), reply_of(applied=[]), "'applied', which init_ok does not list in reports"),
        (("applied",), reply_of(), "lacks the field 'applied', which init_ok lists in reports"),
        ((), reply_of(ProposeOk, redirect=None), "'redirect', which init_ok does not list"),
        (("redirect",), reply_of(ProposeOk), "lacks the field 'redirect'"),
    ],
)
def test_a_reply_must_have_the_fields_that_init_ok_lists(
    reports: tuple[OptionalName, ...], reply: Any, complaint: str
) -> None:
    with pytest.raises(AdapterProtocolError, match=complaint):
        table(*reports).read(1, reply)


@pytest.mark.parametrize(
    ("reports", "state", "ending"),
    [
        (("applied",), STATE, "lacks the field 'applied', which init_ok lists in reports"),
        (
            (),
            convert(to_builtins(STATE) | {"reads": {"round": 0, "pending": []}}, StatePart),
            "has the field 'reads', which init_ok does not list in reports as 'read'",
        ),
        (
            (),
            structs.replace(STATE, role=UNSET),
            "lacks the field 'role', which init_ok does not list in unobservable",
        ),
    ],
)
def test_a_complaint_about_a_field_says_where_and_how_init_ok_declares_it(
    reports: tuple[OptionalName, ...], state: StatePart, ending: str
) -> None:
    with pytest.raises(AdapterProtocolError, match=f"{ending}$"):
        table(*reports).read(1, structs.replace(reply_of(), state=state))
