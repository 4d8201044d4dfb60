"""Along runs of the core, the hypotheses and invariants of the extended proof hold, and its state
is that of the servers and their monitors. So no obligation follows from a contradiction."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import product
from typing import Any

import pytest

from model_check.proof import extended_replay
from model_check.proof.extended_replay import ExtendedReplay
from model_check.proof.extended_run import ObservedCluster, sample_run
from raft_ref import ClientRequest, ElectionTimeout, HeartbeatTimeout, Leader
from raft_ref.disk import AsyncDisk
from raft_ref.events import ReadRequest
from spec.monitor.checker import atomic_steps
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ObservedStep
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.actions.disk import enabling_lemmas
from spec.proof.extended.consequences import DEFINITIONS
from spec.proof.extended.decomposition import step_hypotheses, substeps
from spec.proof.extended.in_force import EXTENDED_CONSEQUENCES
from spec.proof.extended.state import PRE
from spec.proof.extended.vocabulary import AXIOMS
from spec.proof.lemma import Lemma
from spec.proof.logic.formulas import And, Exists, constant
from tests.support.extended_steps import ALL, SERVERS, core_run
from tests.support.finite_extended_guards import interpretations
from tests.support.guards import UNDEFINED

CLUSTERS = [(True, ""), *product((False, True), ("append", "apply"))]
"""Whether disks are asynchronous, and when changes of members take effect."""


def differences(state: dict[str, Any], server: MonitorState, *, is_exact: bool) -> Iterator[str]:
    """The parts in which the state of the proof is not that of a server and its monitor. Unless
    ``is_exact``, the proof may have forgotten applied entries, as it assumes that servers do."""
    node, evidence, reads = server.id, server.evidence, server.evidence.reads
    expected: dict[str, object] = {
        "commit_index": server.state.commit_index,
        "confirmed_index": evidence.confirmed_index,
        "received_leader_commit": evidence.leader_commit,
        "last_applied": evidence.last_applied,
        "received_round": reads.received,
        "ever_applied": evidence.highest_applied,
    }
    if not is_exact:
        expected["ever_applied"] = min(evidence.highest_applied, state["ever_applied"](node))
    yield from (name for name, value in expected.items() if state[name](node) != value)
    for other in SERVERS:
        if state["votes_granted"](node, other) != (other in evidence.votes_granted):
            yield "votes_granted"
        if state["acknowledged_index"](node, other) != evidence.match_index.get(other, 0):
            yield "acknowledged_index"
    for read in reads.pending:
        names = "is_pending", "is_confirmed", "round", "commit_index"
        held = tuple(state[f"read_{name}"](node, read.id) for name in names)
        if held != (True, read.is_confirmed, read.round, read.commit_index):
            yield "reads"
    for prefix, place, stored in (
        ("", (node,), server.state.persistent),
        ("written_", (node, state["durable_write"](node)), server.durable),
    ):
        log = stored.log
        values = {
            "current_term": stored.current_term,
            "has_voted": stored.voted_for is not None,
            "log_length": log.last_index,
            "log_base": log.snapshot_index,
            "log_base_term": log.snapshot_term,
            "base_members": log.snapshot_members,
        }
        yield from (
            prefix + it for it, value in values.items() if state[prefix + it](*place) != value
        )
        indexes = range(log.snapshot_index + 1, log.last_index + 1)
        if tuple(state[f"{prefix}log_entry"](*place, index) for index in indexes) != log.entries:
            yield f"{prefix}log_entry"


def faults(replay: ExtendedReplay) -> list[tuple[int, str]]:
    """What is wrong in a replay, each with the number of its step or action."""
    found, has_lost_term = [], set()
    for number, step in enumerate(replay.run()):
        earlier = (
            it.after for it in reversed(replay.steps[:number]) if it.after.id == step.after.id
        )
        if next(earlier, step.before).state.current_term > step.after.state.current_term:
            has_lost_term.add(step.after.id)
        is_exact = step.after.id not in has_lost_term
        found += [(number, it) for it in differences(replay.state, step.after, is_exact=is_exact)]
    for number, each in enumerate(replay.taken):
        found += [(number, f"{each.action}: {name}") for name in each.refused + each.broken]
    return found


@cache
def sample(*, on_apply: bool = False) -> ExtendedReplay:
    replay = ExtendedReplay(sample_run(on_apply=on_apply), SERVERS)
    assert faults(replay) == []
    return replay


@pytest.mark.expensive
@pytest.mark.parametrize("on_apply", [False, True])
def test_the_sample_run_takes_every_action_and_satisfies_everything(*, on_apply: bool) -> None:
    taken = {each.action for each in sample(on_apply=on_apply).taken}
    assert taken == {each.name for each in EXTENDED_ACTIONS}


@pytest.mark.expensive
@pytest.mark.parametrize(("asynchronous", "changes"), CLUSTERS)
def test_a_random_run_satisfies_everything(*, asynchronous: bool, changes: str) -> None:
    """`.ci/slow proofs` takes many more, and longer ones."""
    steps = core_run(0, 40, asynchronous=asynchronous, changes=changes)
    assert faults(ExtendedReplay(steps, SERVERS, bool(changes))) == []


@pytest.mark.parametrize("action", ["crash", "complete"])
def test_an_action_without_effect_is_found(action: str, monkeypatch: pytest.MonkeyPatch) -> None:
    changes = extended_replay._changes
    monkeypatch.setattr(extended_replay, "_changes", lambda it: {} if it == action else changes(it))
    assert faults(ExtendedReplay(sample_run()[:10], SERVERS)) != []


# --- no obligation is vacuous --------------------------------------------------------------------


def with_positions(replay: ExtendedReplay, symbols: dict[str, Any]) -> dict[str, Any]:
    """The symbols of an action, with the functions that `DEFINITIONS` define."""
    voters = PRE.leader_voters(constant("term", "Int"), constant("index", "Int"))

    @cache
    def last_change(term: int, index: int) -> int:
        held = [
            replay.value(voters, symbols | {"term": term, "index": i}) for i in range(index + 1)
        ]
        return min(first for first in range(index + 1) if {*held[first:]} == {held[-1]})

    def basis(term: int, index: int) -> int:
        change = last_change(term, index)
        return change and symbols["settled_index"](
            symbols["leader_entry"](term, change).term, change
        )

    return symbols | {"last_change": last_change, "basis": basis}


def is_exercised(lemma: Lemma, action: str, *replays: ExtendedReplay) -> bool:
    """Whether some values satisfy what a lemma is given, at some point of a run."""
    given = (
        Exists(lemma.sorts, lambda *values: lemma.proof(*values).given)
        if lemma.sorts
        else lemma.proof().given
    )
    return any(
        replay.value(given, with_positions(replay, dict(each.symbols)))
        for replay in replays
        for each in reversed(replay.taken)
        if action in ("", each.action)
    )


@cache
def stale_leader() -> ExtendedReplay:
    """With fixed members: S1 commits an entry, and is elected twice in term 1. S2 commits one in
    term 2. Then S1 is asked for a read."""
    cluster = ObservedCluster(ALL, SERVERS)
    cluster.lead(1, ElectionTimeout(), 2)
    cluster.lead(1, ClientRequest("a"), 2)
    leader = cluster.servers[1].state
    assert isinstance(leader.role, Leader)
    for state in (replace(leader, role=BARE_ROLES["candidate"]), leader):
        cluster.record(1, HeartbeatTimeout(), state, (), AsyncDisk(state.persistent), ())
    cluster.lead(2, ElectionTimeout(), 3)
    cluster.lead(2, ClientRequest("b"), 3)
    cluster.exchange(2, 3)
    cluster.happen(1, ReadRequest(0))
    cluster.lead(3, ElectionTimeout(), 2)
    replay = ExtendedReplay(cluster.steps, SERVERS, changes_members=False)
    assert faults(replay) == []
    return replay


@pytest.mark.expensive
def test_the_axioms_and_definitions_hold_in_a_run() -> None:
    for replay in (sample(), stale_leader()):
        symbols = with_positions(replay, dict(replay.taken[-1].symbols))
        formulas = {**AXIOMS, **DEFINITIONS}
        assert [name for name, each in formulas.items() if not replay.value(each, symbols)] == []


@pytest.mark.expensive
def test_every_lemma_is_about_something_that_happens() -> None:
    lemmas = [("", each) for each in (*EXTENDED_CONSEQUENCES, *enabling_lemmas())]
    lemmas += [(it.name, each) for it in EXTENDED_ACTIONS for each in it.lemmas + it.read_lemmas]
    idle = [
        it.name
        for action, it in lemmas
        if not is_exercised(it, action, sample(), sample(on_apply=True), stale_leader())
    ]
    assert idle == []


@pytest.mark.expensive
@pytest.mark.parametrize("on_apply", [False, True])
def test_every_substep_is_taken_in_a_step_that_satisfies_all_hypotheses(*, on_apply: bool) -> None:
    """The hypotheses on discarded entries define ghosts, which a single step does not have."""
    known = {name: each for name, each in step_hypotheses().items() if "discarded-" not in name}
    hypotheses = And(*(it for name, it in known.items() if name not in AXIOMS))
    replay = sample(on_apply=on_apply)
    waiting = {each.action: each.is_taken for each in substeps()}
    parts: list[ObservedStep] = [part for step in replay.steps for part in atomic_steps(step)]
    for step in parts:
        for choice in interpretations(step, SERVERS, UNDEFINED[0]):
            symbols = {**choice, "changes_members": True}
            assert replay.value(hypotheses, symbols)
            waiting = {name: it for name, it in waiting.items() if not replay.value(it, symbols)}
    assert list(waiting) == []
