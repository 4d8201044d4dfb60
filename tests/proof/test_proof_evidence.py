"""The proof's actions update evidence as a monitor does
(`spec.observation.evidence.updated_evidence`)."""

from collections.abc import Iterator
from dataclasses import fields, replace
from functools import cache
from itertools import product
from typing import Any

import pytest

from model_check.proof.replay import UNDEFINED, action_named, after
from raft_ref import (
    AppendEntries,
    Apply,
    Entry,
    HeartbeatTimeout,
    Log,
    Message,
    NodeState,
    Receive,
    Restart,
    Role,
)
from raft_ref.types import Members
from spec.most_general.server import ROLES
from spec.observation.evidence import EXPIRING_EVIDENCE, Evidence
from spec.observation.monitor_state import MonitorState, taken_part, updated_evidence
from spec.proof.interpretation import message_symbols
from spec.proof.logic.evaluation import compiled
from spec.proof.logic.formulas import Expr
from tests.support.guard_comparison import KNOWLEDGE, Bounds, appends, small_messages, state

SERVERS = frozenset({1, 2, 3})

SYMBOLS = {
    "votes_granted": "votes_granted",
    "match_index": "acknowledged_index",
    "confirmed_index": "confirmed_index",
    "leader_commit": "received_leader_commit",
    "highest_applied": "ever_applied",
}
"""By field of `Evidence`: the part of the proof's state that stands for it."""
COMPARED_ALONG_RUNS = {"last_applied", "reads"}
"""See ``test_proof_history.py``."""
# See `WITHOUT_GUARD`; and the proof begins with empty logs.
NOT_IN_PROOF = {
    "timer",
    "highest_commit",
    "reported_commit",
    "deferred_commit",
    "earlier_leaders",
    "termless_leaders",
    "informed_terms",
    "unread_terms",
    "earlier_candidacies",
    "begun_reads",
    "unknown_messages",
    "leaders",
    "lease",
    "effective_index",
    "replaced_log",
    "confirmed_earlier",
    "applied_unseen",
    "snapshot_at_start",
}


def test_every_field_of_evidence_is_in_the_proof_or_known_not_to_be() -> None:
    """Only the rules of liveness read expiring evidence, and the proof assumes none of them."""
    assert {
        each.name for each in fields(Evidence)
    } - EXPIRING_EVIDENCE == SYMBOLS.keys() | COMPARED_ALONG_RUNS | NOT_IN_PROOF


@cache
def finite(formula: Expr) -> Any:
    return compiled(formula, {"Node": sorted(SERVERS), "Int": range(6)})


def symbols_before(
    before: MonitorState, message: Message | None, after_step: NodeState, applied: int = 0
) -> dict[str, Any]:
    """The symbols before evidence is updated, when the log has already changed."""
    evidence, log = before.evidence, after_step.log
    return {
        **message_symbols(UNDEFINED, SERVERS),
        "entry_term": lambda entry: entry.term,
        "server": 1,
        "received": message is not None,
        "message": message or UNDEFINED.message,
        "new_term": after_step.current_term,
        "current_term": lambda server: before.state.current_term,
        "log_length": lambda server: log.last_index,
        "log_base": lambda server: log.snapshot_index,
        "log_base_term": lambda server: log.snapshot_term,
        "log_entry": lambda server, index: log.entry_at(index),
        "votes_granted": lambda server, other: other in evidence.votes_granted,
        "acknowledged_index": lambda server, other: evidence.match_index.get(other, 0),
        "confirmed_index": lambda server: evidence.confirmed_index,
        "received_leader_commit": lambda server: evidence.leader_commit,
        "ever_applied": lambda server: evidence.highest_applied,
        "applied_index": applied,
    }


def updated_by_actions(before: MonitorState, event: Any, after_step: NodeState) -> dict[str, Any]:
    """The symbols after ``enter-term``, if the term changes, and ``receive``, if a message of the
    new term has arrived."""
    event = taken_part(event, after_step.log)
    message = event.message if isinstance(event, Receive) else None
    symbols = symbols_before(before, message, after_step)
    if before.state.current_term != after_step.current_term:
        symbols = evidence_after("enter-term", symbols)
    symbols["current_term"] = lambda server: after_step.current_term
    receive = action_named("receive")
    if finite(receive.side_conditions(receive.step)["message-of-current-term"])(symbols):
        symbols = evidence_after("receive", symbols)
    return symbols


def evidence_after(action: str, symbols: dict[str, Any]) -> dict[str, Any]:
    changed = after(action_named(action), symbols)
    return {**symbols, **{name: changed[name] for name in SYMBOLS.values()}}


def is_same(evidence: Evidence, symbols: Any) -> bool:
    by_server = [
        (each in evidence.votes_granted, evidence.match_index.get(each, 0)) for each in SERVERS
    ]
    highest = (evidence.confirmed_index, evidence.leader_commit, evidence.highest_applied)
    return by_server == [
        (symbols["votes_granted"](1, each), symbols["acknowledged_index"](1, each))
        for each in SERVERS
    ] and highest == tuple(
        symbols[name](1) for name in ("confirmed_index", "received_leader_commit", "ever_applied")
    )


def steps(bounds: Bounds) -> Iterator[tuple[MonitorState, Any, NodeState]]:
    messages = [
        *appends(bounds, 2, 1),
        *small_messages(bounds, 2, 1),
        *small_messages(bounds, 3, 1),
    ]
    events = [Restart(), *map(Receive, messages)]
    terms = product(bounds.terms, repeat=2)
    for (term, new), evidence, entries, event in product(terms, KNOWLEDGE, bounds.logs, events):
        role: Role = ROLES[0]
        before = MonitorState(
            1, Members.all_voting(SERVERS), state(term, None, role, Log(), 0), evidence
        )
        yield before, event, state(new, None, role, Log(entries), 0)


def disagreement(bounds: Bounds) -> Any:
    """A step after which the monitor and the actions have different evidence, if there is one."""
    for step in steps(bounds):
        if not is_same(updated_evidence(*step), updated_by_actions(*step)):
            return step
    return None


@pytest.mark.expensive
def test_actions_update_evidence_as_a_monitor_does() -> None:
    assert disagreement(Bounds(terms=(1, 2), entries=(Entry(1, "a"),), max_log=1)) is None


@pytest.mark.parametrize("wrong", ["enter-term", "receive"])
def test_an_action_without_effect_is_found(wrong: str, monkeypatch: pytest.MonkeyPatch) -> None:
    correct = evidence_after

    def without_effect(action: str, symbols: dict[str, Any]) -> dict[str, Any]:
        return symbols if action == wrong else correct(action, symbols)

    monkeypatch.setattr("tests.proof.test_proof_evidence.evidence_after", without_effect)
    found = disagreement(Bounds(terms=(1, 2), entries=(Entry(1, "a"),), max_log=1))
    assert found is not None


@pytest.mark.parametrize("index", [1, 2, 3])
def test_applying_updates_evidence_as_a_monitor_does(index: int) -> None:
    evidence = replace(KNOWLEDGE[2], highest_applied=2)
    own = state(1, None, ROLES[0], Log((Entry(1, "a"),) * 3), 3)
    before = MonitorState(1, Members.all_voting(SERVERS), own, evidence)
    updated = updated_evidence(before, HeartbeatTimeout(), own, (Apply(index, Entry(1, "a")),))
    symbols = evidence_after("apply", symbols_before(before, None, own, applied=index))
    assert updated.highest_applied == max(index, 2)
    assert is_same(updated, symbols)


def test_a_request_whose_entries_are_not_in_the_log_is_no_evidence() -> None:
    request = AppendEntries(
        source=2, destination=1, term=1, prev_log_index=0, prev_log_term=0,
        entries=(Entry(1, "a"),), leader_commit=1,
    )  # fmt: skip
    before = MonitorState(1, Members.all_voting(SERVERS), state(1, None, ROLES[0], Log(), 0))
    assert is_same(Evidence(), updated_by_actions(before, Receive(request), before.state))
