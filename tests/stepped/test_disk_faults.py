"""Disks that fail or are damaged: faulty servers are found, and odd but legal servers pass."""

from dataclasses import replace

import pytest

from model_check.conform.answer.left_out import FAULTS, notes_on_left_out
from model_check.explain.notes import note_rows
from model_check.raft.custom_events import EventDeclaration
from model_check.raft.disk_faults import DAMAGE, DISK_FAULTS
from model_check.stepped.confirming.finding import monitored_steps
from model_check.stepped.protocol.custom import check_declarations
from raft_ref import ApplyTurn, Entry, Log, PersistentState, ReadReady
from raft_ref.disk import AsyncDisk, Write
from spec.extensions.disk.faults import left_by_damage, left_by_reordering, left_by_resuming
from spec.extensions.reads.rules import read_applied
from spec.monitor.run import rule_violations
from spec.observation.extensions.disk import ReportedState, StorageReport
from tests.support.failing_disk_adapter import COMMAND
from tests.support.observed_steps import step
from tests.support.schedules import played

LED = "timeout 1\nsettle\n"
COMMITTED = f"{LED}request 1 v1\nsettle\n"
FAILED_VOTE = "custom 2 raft.write_error 0\ntimeout 1\ndeliver 1 -> 2\n"
FAILED_APPEND = f"{LED}custom 2 raft.write_error 0\nrequest 1\ndeliver 1 -> 2\n"
RESUMED = f"{COMMITTED}crash 1\ntimeout 1\nsettle\nrequest 1 v2\nrequest 1 v3\nsettle"
DAMAGED = f"{LED}request 1 v1\nsettle 1 2\ncustom 1 raft.torn_record\n"
ELECTED_WITHOUT_ENTRY = f"{DAMAGED}lose all 1 -> 3\ntimeout 3\nsettle 1 3\n"


def play(does: str, text: str):
    return played(f"option does={does}\n{text}", COMMAND)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("does", "text", "label"),
    [
        ("ignores", FAILED_VOTE, "VOTE-DURABLE"),
        ("ignores", FAILED_APPEND, "ACK-DURABLE"),
        ("repeats", RESUMED, "APPLY-ORDER"),
        ("skips", RESUMED, "APPLY-ORDER"),
        ("votes-on", ELECTED_WITHOUT_ENTRY, "LeaderCompleteness"),
        ("forgets-vote", DAMAGED, "VoteOncePerTerm"),
    ],
)
def test_a_wrong_reaction_is_found(does, text, label):
    assert [each.label for each in play(does, text).replay.findings] == [label]


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("does", "text"),
    [
        (
            "stops",
            f"{FAILED_VOTE}custom 1 raft.write_error 1\ntimeout 1\ncustom 3 raft.writes_fail",
        ),
        ("stops", f"{LED}custom 1 raft.write_error 1\nrequest 1\ncustom 2 raft.write_error 0"),
        ("stops", RESUMED),
        (
            "stops",
            f"{COMMITTED}custom 1 raft.read_error 0\ncrash 1\ncustom 2 raft.reads_fail\ncrash 2",
        ),
        ("is-silent", FAILED_APPEND),
        ("interrupts", "custom 1 raft.write_error 0\ntimeout 1"),
        # The failed write has stored a vote for S1, which the next write replaces.
        ("refuses", FAILED_VOTE.replace("error 0", "error 1") + "timeout 3\ndeliver 3 -> 2"),
        ("abstains", ELECTED_WITHOUT_ENTRY),
    ],
)
def test_a_legal_reaction_passes_and_the_cluster_recovers(does, text):
    result = play(does, f"{text}\nheal\nexpect commit 2 > 0")
    assert (result.verdict, result.reason) == ("played", "")


@pytest.mark.expensive
def test_a_stored_commit_index_beyond_the_log_is_named():
    (finding,) = play("keeps-commit", DAMAGED).replay.findings
    found = rule_violations(finding.run.initial, monitored_steps(finding.run))
    assert "the end of the log that the crash has left" in str(next(found).mismatch)


def stored(term, vote, *terms):
    return PersistentState(term, vote, Log(tuple(Entry(each, "v") for each in terms)))


def test_reordering_mixes_the_stores_but_loses_nothing_durable():
    durable = stored(1, 1, 1)
    disk = AsyncDisk(durable, (Write(stored(2, 2, 1), ()), Write(stored(2, 2, 1, 2), ())))
    for legal in (stored(1, 1, 1, 2), stored(2, 2, 1), stored(2, None, 1, 2)):
        assert left_by_reordering(disk, legal) == legal
    for wrong in (stored(1, None, 1), stored(1, 1), stored(2, 3, 1), stored(1, 1, 1, 1)):
        assert left_by_reordering(disk, wrong) == durable


def test_a_state_machine_may_be_ahead_of_the_log_by_committed_entries():
    def machine(index, term):
        return PersistentState(2, 2, Log((), snapshot_index=index, snapshot_term=term))

    durable = stored(2, 2, 1, 1)
    disk = AsyncDisk(durable, (Write(stored(2, 2, 1, 1, 2, 2), ()),))
    assert left_by_reordering(disk, machine(3, 2), committed=3) == machine(3, 2)
    for wrong in (machine(4, 2), machine(3, 1), machine(1, 1)):
        assert left_by_reordering(disk, wrong, committed=3) == durable


def test_damage_takes_entries_or_everything_but_invents_nothing():
    before = stored(2, 2, 1, 2)
    for legal in (stored(2, 2, 1), stored(2, 2), PersistentState()):
        assert left_by_damage(before, legal) == legal
    assert left_by_damage(before, stored(2, 2, 1, 1)) == before
    assert left_by_damage(before, stored(2, None, 1)) == stored(2, 2, 1)


def test_damage_may_cut_the_log_before_a_snapshot_whose_entries_were_still_stored():
    before = PersistentState(3, 2, stored(3, 2, 1, 2, 2, 3).log.compacted(3))
    for legal in (stored(3, 2, 1), stored(3, 2, 1, 2), stored(3, 2, 1, 2, 2)):
        assert left_by_damage(before, legal) == legal
    for replaced in (stored(3, 2, 1, 3), stored(3, 2, 1, 1, 1)):
        assert left_by_damage(before, replaced) == before
        assert left_by_damage(before, replaced, may_uncover=True) == replaced
    assert left_by_damage(before, stored(3, 2, 1, 2, 2, 3, 3), may_uncover=True) == before


def test_a_start_may_discard_only_the_entries_that_its_state_machine_holds():
    before, storage = stored(2, 2, 1, 1, 1), StorageReport(resumed_at=4)

    def cut(index, term, *terms):
        entries = stored(2, 2, *terms).log.entries
        return PersistentState(2, 2, Log(entries, snapshot_index=index, snapshot_term=term))

    for legal in (cut(2, 1, 1), cut(2, 2), cut(4, 2)):
        assert left_by_resuming(before, legal, storage) == legal
    for wrong in (cut(2, 1), cut(2, 2, 1), cut(5, 2)):
        assert left_by_resuming(before, wrong, storage) == before
    damaged = replace(storage, damaged_from=3)
    assert left_by_resuming(before, cut(2, 1), damaged) == cut(2, 1)
    assert left_by_resuming(before, cut(2, 1, 2), damaged) == before


@pytest.mark.parametrize(("resumed_at", "is_legal"), [(None, True), (2, True), (1, False)])
def test_a_read_needs_its_entries_in_the_state_machine_that_has_resumed(resumed_at, is_legal):
    storage = StorageReport(resumed_at=resumed_at)
    state = ReportedState(stored(1, 1, 1, 1), commit_index=2, storage=storage)
    read = step(state, ApplyTurn(), state, ReadReady(0, 2))
    evidence = replace(read.before.evidence, highest_applied=2)
    read = replace(read, before=replace(read.before, evidence=evidence))
    assert (read_applied.predicate(read) is None) == is_legal


def test_a_wrong_declaration_is_refused():
    with pytest.raises(ValueError, match="reserved: give it the argument 'number', arms, no like"):
        EventDeclaration(name="raft.write_error", description="an error")
    endless = EventDeclaration(name="raft.syncs_fail", description="errors", arms=True)
    with pytest.raises(ValueError, match=r"add raft\.disk_recovers"):
        check_declarations([endless], [], frozenset())


@pytest.mark.parametrize(
    ("missing", "briefs"),
    [((), []), (DISK_FAULTS, ["disk faults"]), (("read_errors", *DAMAGE), ["read errors, damage"])],
)
def test_a_pass_names_the_faults_that_are_left_out(missing, briefs):
    notes = notes_on_left_out({*FAULTS, *DISK_FAULTS} - {*missing}, ())
    assert [*note_rows(notes)] == [("left out", f"by the adapter: {it}") for it in briefs]
