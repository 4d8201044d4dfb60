"""Single choices of the most general server in each kind of scope.

A choice that is missing makes a search hold for too few runs, which its verdict does not show.
"""

from dataclasses import replace
from typing import Any

import pytest

from model_check.raft.most_general import MostGeneralNode
from raft_ref import (
    AppendEntries,
    Apply,
    Compact,
    ContactLost,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    LeaseExpired,
    Message,
    NodeState,
    ReadRequest,
    Receive,
    RequestVoteReply,
    Restart,
    Restore,
    Send,
    TransferRequest,
    role_name,
)
from raft_ref.disk import AsyncDisk, Write, WriteCompleted
from raft_ref.messages import claim_in
from raft_ref.types import Members
from spec.most_general.scope import Scope
from spec.most_general.server import GUARDS, AllowedStep, MostGeneralServer
from spec.observation.monitor_state import MonitorState
from tests.support.observed_steps import LEADER, append, compacted, server, vote

TWO = Scope(servers=2)
TICK, FIRST = HeartbeatTimeout(), Entry(1, "v1")


def known(general: MostGeneralServer, state: NodeState, applied: int = 0) -> MonitorState:
    """Server 1, which has ``applied`` so many entries."""
    evidence = replace(general.initial_evidence, last_applied=applied, highest_applied=applied)
    members = Members.all_voting(range(1, general.scope.servers + 1))
    return MonitorState(1, members, state, evidence)


def sent(*choices: AllowedStep) -> list[Message]:
    return [each.message for choice in choices for each in choice.outputs if isinstance(each, Send)]


# --- scopes --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "bounds",
    [
        {"leases": True},
        {"leases": True, "rounds": 0},
        {"transfers": True, "rounds": 1},
        {"joint": True},
        {"on_apply": True},
    ],
)
def test_a_scope_is_refused_without_a_bound_that_it_needs(bounds: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=" need "):
        Scope(**bounds)


def test_a_scope_has_every_position_within_its_bounds() -> None:
    assert Scope(max_term=2, max_log=2).positions == ((0, 0), (1, 1), (1, 2), (2, 1), (2, 2))


def test_candidates_and_participants_bind_each_its_own_term() -> None:
    scope = Scope(max_term=4, candidates=(1, 2, 3), participants=((1, 2), (2, 3), (1, 3)))
    standing, entering = (
        [{each for each in (1, 2, 3) if may(each, term)} for term in scope.terms]
        for may in (scope.may_start_election, scope.may_enter)
    )
    assert standing == [{1, 2, 3}, {1}, {2}, {3}, {1, 2, 3}]
    assert entering == [{1, 2, 3}, {1, 2}, {2, 3}, {1, 3}, {1, 2, 3}]


@pytest.mark.parametrize(
    ("scope", "renamed"),
    [
        (Scope(candidates=(1,)), [(1, 2, 3), (1, 3, 2)]),
        (Scope(participants=((1, 2),)), [(1, 2, 3), (2, 1, 3)]),
        (Scope(configurations=((1, 2, 3), (1, 3))), [(1, 2, 3), (3, 2, 1)]),
        (Scope(configurations=((1, 2, 3), (1, 2), (1, 3))), [(1, 2, 3), (1, 3, 2)]),
        (Scope(configurations=((1, 2), (1, 3))), [(1, 2, 3)]),
    ],
)
def test_only_servers_that_the_scope_treats_alike_are_interchangeable(
    scope: Scope, renamed: list[tuple[int, ...]]
) -> None:
    assert [each.nodes for each in MostGeneralNode(scope).renamings()] == renamed


# --- states --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("candidate", "expected"),
    [
        (1, {(None, "follower"), (1, "follower"), (1, "candidate")}),
        (2, {(None, "follower")}),
    ],
)
def test_only_the_candidate_of_a_term_votes_for_itself_and_stands(
    candidate: int, expected: set[tuple[int | None, str]]
) -> None:
    general = MostGeneralServer(replace(TWO, max_term=1, candidates=(candidate,)))
    choices = general.choices(known(general, server(0)), ElectionTimeout())
    states = (each.after.state for each in choices)
    assert {(each.voted_for, role_name(each.role)) for each in states} == expected


def test_a_disk_may_stop_and_only_a_restart_loses_its_writes() -> None:
    general = MostGeneralServer(replace(TWO, asynchronous_disks=True))
    old, new = server(0), server(1, 2)
    idle = replace(known(general, old), disk=AsyncDisk(old.persistent))
    (stopped,) = general.choices(idle, WriteCompleted())
    assert stopped.after.disk == AsyncDisk(old.persistent, (Write(old.persistent),))
    writing = replace(known(general, new), disk=AsyncDisk(old.persistent, (Write(new.persistent),)))
    (in_part,) = general.choices(writing, WriteCompleted())
    assert in_part.after.durable == server(1).persistent
    for event, state in ((TICK, new), (Restart(), old)):
        assert {each.after.state.persistent for each in general.choices(writing, event)} == {
            state.persistent
        }


def test_a_compaction_ends_at_the_index_of_its_event() -> None:
    general = MostGeneralServer(replace(TWO, max_log=2, snapshots=True))
    before = known(general, server(log=(FIRST, FIRST), commit=2), applied=2)
    for index in (1, 2):
        choices = general.choices(before, Compact(index))
        assert {each.after.state.log.snapshot_index for each in choices} == {index}


@pytest.mark.parametrize(
    ("last_applied", "event", "changes"),
    [
        (1, Compact(1), []),
        (0, Compact(1), [Restore(1, 1)]),  # it applied the entry before a restart
        (0, TICK, [Apply(1, FIRST)]),
    ],
)
def test_a_snapshot_is_restored_only_if_it_is_ahead_of_the_state_machine(
    last_applied: int, event: Compact | HeartbeatTimeout, changes: list[Apply | Restore]
) -> None:
    general = MostGeneralServer(replace(TWO, snapshots=True))
    state = server(log=(FIRST,), commit=1)
    before = known(general, state, applied=1)
    before = replace(before, evidence=replace(before.evidence, last_applied=last_applied))
    log = state.log if event == TICK else compacted(state, 1).log
    assert {
        tuple(each for each in choice.outputs if isinstance(each, Apply | Restore))
        for choice in general.choices(before, event)
        if choice.after.state.log == log
    } == {tuple(changes)}


# --- messages ------------------------------------------------------------------------------------


def test_messages_are_sent_on_an_arrival_only_if_it_adds_evidence() -> None:
    general, request = MostGeneralServer(TWO), Receive(append(FIRST))
    first, *_ = general.choices(known(general, server(log=(FIRST,))), request)
    assert first.after.evidence.confirmed_index == 1
    assert sent(first)
    again, *_ = general.choices(first.after, request)
    assert again == AllowedStep(first.after, ())


@pytest.mark.parametrize(("without", "terms"), [(None, {1}), ("VOTE-GRANT-TERM", {1, 2})])
def test_a_message_is_of_any_term_unless_a_rule_forbids_that(
    without: str | None, terms: set[int]
) -> None:
    general = MostGeneralServer(TWO, [rule for rule in GUARDS if rule.id != without])
    messages = sent(*general.choices(known(general, server(1, 2)), TICK))
    grants = {each for each in messages if isinstance(each, RequestVoteReply)}
    assert grants == {vote(term, source=1) for term in terms}


@pytest.mark.parametrize("commit_claims", [False, True])
def test_with_commit_claims_any_entry_may_be_claimed(commit_claims: bool) -> None:
    general = MostGeneralServer(replace(TWO, commit_claims=commit_claims))
    messages = sent(*general.choices(known(general, server()), TICK))
    claims = {(each.term, it.index, it.term) for each in messages if (it := claim_in(each))}
    assert claims == ({(1, 1, 1), (2, 1, 1), (2, 1, 2)} if commit_claims else set())


# --- reads ---------------------------------------------------------------------------------------

READS = replace(TWO, rounds=1)
LEASES = replace(READS, leases=True)
OF_READS = ReadRequest | LeaseExpired | ContactLost | TransferRequest


@pytest.mark.parametrize(
    ("scope", "at_first", "added"),
    [
        (READS, {ReadRequest(1)}, set()),
        (LEASES, {ReadRequest(1)}, {LeaseExpired(1)}),
        (replace(LEASES, transfers=True), {ReadRequest(1), TransferRequest(2)}, {LeaseExpired(1)}),
    ],
)
def test_a_leader_sends_the_rounds_of_its_scope_and_their_leases_may_expire(
    scope: Scope, at_first: set[object], added: set[object]
) -> None:
    general = MostGeneralServer(scope)

    def rounds(before: MonitorState) -> list[AllowedStep]:
        return [
            choice
            for choice in general.choices(before, TICK)
            if any(isinstance(each, AppendEntries) and each.round for each in sent(choice))
        ]

    def events(before: MonitorState) -> set[object]:
        return {each for each in general.events(before) if isinstance(each, OF_READS)}

    leader = known(general, server(1, 1, LEADER))
    assert events(leader) == at_first
    (first,) = rounds(leader)
    assert events(first.after) == at_first | added
    assert rounds(first.after) == []
