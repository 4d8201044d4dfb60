"""Legal steps after a fault of the disk, each with its nearest illegal neighbour."""

from dataclasses import replace

import pytest

from raft_ref import (
    AppendEntries,
    Apply,
    ClientRequest,
    Compact,
    ElectionTimeout,
    Entry,
    InstallSnapshot,
    Log,
    Members,
    PersistentState,
    Receive,
    RequestVoteReply,
    Restart,
    Restore,
    Send,
)
from raft_ref.disk import AsyncDisk, Write
from raft_ref.types import IndexMap
from spec.extensions.disk.faults import with_term_of_log
from spec.monitor.checker import STRICT
from spec.observation.evidence import Evidence
from spec.observation.extensions.disk import Acknowledged, ReportedState, StorageReport
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, ShutDown, observe
from spec.properties.snapshots import SnapshotsAreCommitted
from spec.property_forms import Step

NO_OP, A = Entry(1, None), Entry(1, "v1")
ADDED = Entry(1, None, Members.all_voting(range(1, 5)))


def stored(*entries, term=1, vote=1, base=0):
    log = Log(entries)
    return PersistentState(term, vote, log.compacted(base) if base else log)


def server(role, memory, *, durable=None, writes=(), commit=0, **storage):
    disk = AsyncDisk(durable or memory, tuple(Write(each, ()) for each in writes))
    report = StorageReport(**storage)
    return ReportedState(memory, BARE_ROLES[role], commit, disk=disk, storage=report)


def broken(before, event, after, *outputs, servers=3, **evidence):
    members = Members.all_voting(range(1, servers + 1))
    known = MonitorState(1, members, before, Evidence(**evidence), before.disk)
    step = observe(known, event, after, outputs, after.disk)
    return {rule.id for rule, _ in STRICT.verdicts(step)}


@pytest.mark.parametrize(
    ("role", "entry", "commit", "has_error", "rules"),
    [
        ("leader", A, 1, True, set()),
        ("leader", ADDED, 1, True, set()),
        ("leader", Entry(0, "v1"), 1, True, {"LEADER-ENTRY-TERM"}),
        ("leader", A, 2, True, {"COMMIT-QUORUM"}),
        ("leader", A, 1, False, {"LOG-SOURCE"}),
        ("follower", A, 1, True, {"LOG-SOURCE"}),
    ],
)
def test_a_leader_may_append_and_step_down_on_an_error(role, entry, commit, has_error, rules):
    old = stored(NO_OP)
    after = server(
        "follower", stored(NO_OP, entry), durable=old, commit=commit, has_error=has_error
    )
    assert broken(server(role, old, commit=1), ClientRequest("v1"), after) == rules


@pytest.mark.parametrize(("is_granted", "rules"), [(True, set()), (False, {"LOG-SOURCE"})])
def test_a_winner_may_append_its_no_op_and_step_down_on_an_error(is_granted, rules):
    reply = RequestVoteReply(source=2, destination=1, term=1, vote_granted=is_granted)
    after = server("follower", stored(NO_OP), durable=stored(), has_error=True)
    assert broken(server("candidate", stored()), Receive(reply), after) == rules


@pytest.mark.parametrize(
    ("event", "rule"), [(ElectionTimeout(), "LOG-SOURCE"), (Restart(), "RESTART-LOG")]
)
def test_only_a_sole_voter_wins_at_once_before_it_steps_down(event, rule):
    empty = PersistentState()
    before = server("follower", empty)
    after = server("follower", stored(NO_OP), durable=empty, has_error=True)
    assert not broken(before, event, after, servers=1)
    assert rule in broken(before, event, after)


@pytest.mark.parametrize(
    ("servers", "term", "acknowledged", "has_error", "is_legal"),
    [
        (1, 1, 0, True, True),
        (1, 2, 0, True, True),
        (1, 1, 0, False, False),
        (3, 1, 2, True, True),
        (3, 1, 1, True, False),
        (3, 2, 2, True, False),
    ],
)
def test_a_failed_write_may_store_a_leaders_commit(
    servers, term, acknowledged, has_error, is_legal
):
    state = stored(NO_OP, A, term=term)
    before = server("leader", state, commit=1, has_error=has_error)
    after = server("follower", state, commit=2)
    matches = IndexMap(((2, acknowledged),) if acknowledged else ())
    rules = broken(before, Restart(), after, servers=servers, match_index=matches)
    assert rules == (set() if is_legal else {"COMMIT-CONFIRMED", "COMMIT-CLAIMED"})


@pytest.mark.parametrize(
    ("durable", "started", "is_legal"),
    [
        (stored(), stored(NO_OP, A, base=2), True),
        (stored(NO_OP), stored(NO_OP, A, base=2), True),
        (stored(NO_OP, A), stored(NO_OP, A, base=1), False),
        (stored(NO_OP, A, base=2), stored(NO_OP, A, base=2), False),
    ],
)
def test_a_start_may_delete_only_the_entries_that_its_snapshot_replaces(durable, started, is_legal):
    base = started.log.snapshot_index
    writes = stored(), started
    after = server(
        "follower", started, durable=durable, writes=writes, commit=base, resumed_at=base
    )
    rules = broken(server("follower", durable), Restart(), after, Acknowledged(started))
    assert rules == (set() if is_legal else {"ACK-DURABLE"})


@pytest.mark.parametrize(("shown", "rules"), [(0, set()), (1, {"CANDIDATE-NEW-TERM"})])
def test_a_start_may_go_on_with_an_election_that_only_a_failed_write_has_begun(shown, rules):
    memory = stored(term=shown, vote=shown or None)
    before = server("follower", memory, durable=stored(), has_error=True)
    assert broken(before, Restart(), server("candidate", stored())) == rules


@pytest.mark.parametrize(
    ("role", "rules"),
    [
        ("candidate", set()),
        ("follower", {"CANDIDATE-NEW-TERM"}),
        ("leader", {"CANDIDATE-NEW-TERM"}),
    ],
)
def test_a_start_that_fails_neither_ends_nor_begins_a_candidacy(role, rules):
    before = server(role, stored())
    stopped = server("follower", stored(), has_error=True, has_stopped=True)
    stopped = replace(stopped, role=ShutDown(stopped_as=stopped.role))
    known = MonitorState(1, Members.all_voting([1, 2, 3]), before, Evidence(), before.disk)
    for event in Restart(), ElectionTimeout():
        step = observe(known, event, stopped, (), stopped.disk)
        assert not [*STRICT.verdicts(step)]
        known = step.after
    assert broken(known.state, Restart(), server("candidate", stored())) == rules


def sends_after_an_error(vote, *messages, **evidence):
    failed = server("follower", stored(term=2, vote=vote), has_error=True)
    return broken(failed, ClientRequest("v1"), failed, *map(Send, messages), **evidence)


def heartbeat(term):
    empty = {"prev_log_index": 0, "prev_log_term": 0, "entries": (), "leader_commit": 0}
    return AppendEntries(source=1, destination=2, term=term, **empty)


def test_a_failed_write_delays_only_the_messages_of_a_role_that_the_server_had():
    assert not sends_after_an_error(1, heartbeat(2), leaders=frozenset({1}))
    assert "APPEND-LEADER" in sends_after_an_error(1, heartbeat(2))


def test_a_delayed_message_exempts_no_other_message_of_its_step():
    grant = RequestVoteReply(source=1, destination=2, term=2, vote_granted=True)
    assert not sends_after_an_error(3, heartbeat(1))
    assert "VOTE-TRUTHFUL" in sends_after_an_error(3, heartbeat(1), grant)


def test_the_vote_of_a_term_to_which_a_restart_returns_is_no_new_vote():
    before = ReportedState(stored(term=2, vote=3), storage=StorageReport(has_error=True))
    assert broken(before, Restart(), ReportedState(stored(vote=3))) == {"RESTART-TERM"}


GRANT = Receive(RequestVoteReply(source=2, destination=1, term=1, vote_granted=True))


@pytest.mark.parametrize(
    ("role", "event", "has_error", "is_legal"),
    [
        ("leader", ClientRequest("v1"), True, True),
        ("candidate", GRANT, True, True),
        ("leader", ClientRequest("v1"), False, False),
        ("candidate", ClientRequest("v1"), True, False),
    ],
)
def test_a_leader_may_send_an_entry_fail_to_write_it_and_step_down(
    role, event, has_error, is_legal
):
    sent = Send(replace(heartbeat(1), entries=(A,)))
    after = server("follower", stored(), has_error=has_error)
    assert (not broken(server(role, stored()), event, after, sent)) == is_legal


@pytest.mark.parametrize(
    ("role", "term", "commit", "is_legal"),
    [
        ("follower", 1, 0, True),
        ("leader", 1, 0, False),
        ("follower", 2, 0, False),
        ("follower", 1, 1, False),
    ],
)
def test_a_leader_that_steps_down_may_drop_its_uncommitted_entries(role, term, commit, is_legal):
    before = server("leader", stored(A, term=term), durable=stored(term=term), commit=commit)
    after = server(role, stored(term=term), has_error=True)
    assert (not broken(before, ClientRequest("v2"), after)) == is_legal


@pytest.mark.parametrize(
    ("index", "applied", "has_error", "is_legal"),
    [(2, 0, True, True), (2, 0, False, False), (3, 0, True, False), (2, 3, True, False)],
)
def test_a_state_machine_may_load_a_snapshot_that_the_log_fails_to_take(
    index, applied, has_error, is_legal
):
    last = {"last_included_index": 2, "last_included_term": 1}
    arrival = Receive(InstallSnapshot(source=2, destination=1, term=1, **last))
    before, after = server("follower", stored()), server("follower", stored(), has_error=has_error)
    rules = broken(before, arrival, after, Restore(index, 1), last_applied=applied)
    assert rules.isdisjoint({"APPLY-ORDER", "APPLY-COMMITTED"}) == is_legal


@pytest.mark.parametrize(("term", "rules"), [(1, set()), (2, {"RESTART-TERM"})])
def test_a_start_may_take_its_term_from_the_last_entry(term, rules):
    durable, memory = stored(A, term=0, vote=None), stored(A, term=term, vote=None)
    started = server("follower", memory, durable=durable, writes=[memory])
    left = Acknowledged(with_term_of_log(durable, memory))
    assert broken(started, Restart(), started, left) - {"TERM-ADOPT"} == rules


@pytest.mark.parametrize(("terms", "rules"), [((1, 2), set()), ((1,), {"VOTE-STORED-WITH-TERM"})])
def test_one_step_may_undo_a_failed_write_and_store_its_term_again(terms, rules):
    ahead, writes = stored(term=2), [stored(term=term) for term in terms]
    before = server("follower", stored(), durable=ahead, has_error=True)
    after = server("candidate", ahead, writes=writes, has_error=True)
    assert broken(before, ElectionTimeout(), after) == rules


@pytest.mark.parametrize("has_error", [True, False])
def test_a_candidate_may_undo_a_failed_write_as_it_wins(has_error):
    before = server("candidate", stored(), durable=stored(term=2), has_error=has_error)
    assert (
        not broken(before, GRANT, server("leader", stored(NO_OP), has_error=has_error))
    ) == has_error


@pytest.mark.parametrize("role", ["follower", "leader"])
@pytest.mark.parametrize(("resumed", "applied"), [(1, 1), (0, 1), (1, 0)])
def test_a_server_may_commit_what_its_durable_state_machine_holds(role, resumed, applied):
    before, after = (server(role, stored(A), commit=it, resumed_at=resumed) for it in (0, 1))
    rules = broken(before, Compact(1), after, highest_applied=applied)
    assert (not rules) == (resumed == applied)


@pytest.mark.parametrize(
    ("index", "rules"), [(1, {"APPLY-ORDER"}), (2, set()), (3, {"APPLY-ORDER"})]
)
def test_a_server_goes_on_after_the_entries_that_its_durable_state_machine_holds(index, rules):
    state = server("follower", stored(A, A, A), commit=3, resumed_at=1)
    assert broken(state, Compact(1), state, Apply(index, A)) == rules


@pytest.mark.parametrize("base", [1, 2])
def test_an_initial_snapshot_stays_committed_if_damage_takes_it(base):
    first, empty, sent = (server("follower", stored(*[A] * it, base=it)) for it in (1, 0, base))
    checked = SnapshotsAreCommitted()
    memory = checked.initial()
    for before, after in (first, empty), (empty, sent):
        memory = checked.remember(memory, checked.fact(Step(1, before, Restart(), after, ())))
    assert (checked.violation(memory) is None) == (base == 1)


def test_a_commit_outlasts_a_snapshot_that_waits_behind_the_undoing_of_a_failed_write():
    old, ahead, new = stored(A), stored(A, A), stored(A, A, base=2)
    before = server("follower", old, durable=ahead, commit=1, has_error=True)
    known = MonitorState(1, Members.all_voting([1, 2, 3]), before, Evidence(), before.disk)
    for durable, writes in (ahead, [old, new]), (old, [new]):
        after = server("follower", new, durable=durable, writes=writes, commit=2, has_error=True)
        known = observe(known, ClientRequest(""), after, (), after.disk).after
    assert known.after_crash().state.commit_index == 1
