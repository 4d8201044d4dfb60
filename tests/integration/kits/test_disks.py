"""A kit's disk fails as the adapter allows. A faulty reaction is found, and a legal one passes."""

from itertools import cycle

import pytest

from tests.integration.kits.test_world import TORN_SPLICE

LED = "timeout 1; settle"
VOTES = "timeout 1; deliver RequestVote 1 -> 2"
ERRORS = "write-errors sync-errors read-errors"
LEGAL_REACTIONS = ("stops", "panics", "retries", "retries-later", "falls-silent")
# S2 gets two entries in one message.
APPENDS = "request 1; request 1; deliver newest 1 -> 2"
FAILING_CALLS = [
    *(f"raft.{call}_error {effect}" for call in ("write", "sync") for effect in range(3)),
    "raft.writes_fail",
    "raft.syncs_fail",
]
# S2 has the entry 2 and its commit index in two outstanding writes.
COMMITS = (
    "option slow_disk=true; option split_writes=false; manual writes; timeout 1; write 1; "
    "deliver 1 -> 3; write 3; deliver 3 -> 1; write 1; deliver 1 -> 3; write 3; deliver 3 -> 1; "
    "write 1; deliver RequestVote 1 -> 2; write 2; heartbeat 1; deliver newest 1 -> 2"
)
APPLIED = f"{LED}; request 1; settle; heartbeat 1; settle"
REAPPLIES = f"{APPLIED}; crash 2; request 1; settle; heartbeat 1; settle"
# S1 and S2 commit the entry 2. S1 loses it, and S3, which never had it, asks S1 for its vote.
BARE_QUORUM = f"{LED}; request 1; deliver 1 -> 2; deliver 2 -> 1; lose all 1 -> 3"
VOTES_ON = "timeout 3; settle 1 3"
BAD_RECORD = f"{BARE_QUORUM}; custom 1 raft.bad_record 0; {VOTES_ON}"
FLIPPED_BIT = f"{BARE_QUORUM}; custom 1 flip_bit; crash 1; {VOTES_ON}"
TORN = "timeout 2; settle; custom 1 raft.torn_record; request 2; settle; crash 1"
TWO_FLUSHES = (
    "option slow_callbacks=false; manual writes; timeout 1; timeout 1; "
    "custom 1 raft.complete_write 1; write 1"
)

CASES = [
    # The adapter's words, the faulty and the corrected reaction, the run, and the finding.
    (ERRORS, "ignores", "", f"custom 2 raft.write_error 0; {VOTES}", "VOTE-DURABLE"),
    (ERRORS, "ignores", "", f"{LED}; custom 2 raft.write_error 2; {APPENDS}", "ACK-DURABLE"),
    (ERRORS, "syncs-again", "", f"custom 2 raft.sync_error 0; {VOTES}", "VOTE-DURABLE"),
    (ERRORS, "syncs-again", "retries", f"{LED}; custom 2 raft.sync_error 0; {APPENDS}", "ACK-DUR"),
    (ERRORS, "takes-for-empty", "", f"{LED}; custom 2 raft.read_error 0; crash 2", "RESTART-"),
    (ERRORS, "never-restarts", "", f"{LED}; crash 2", "from a healthy disk"),
    ("by-hand", "ignores", "", f"custom 2 fail_write; {VOTES}", "VOTE-DURABLE"),
    ("by-hand", "ignores", "panics", f"custom 2 fail_write; {VOTES}", "VOTE-DURABLE"),
    (
        "keys",
        "",
        "truncates-first",
        TORN_SPLICE.rpartition("; write")[0] + "; write 1 x2; crash 1",
        "LogMatching",
    ),
    ("reordered-writes", "syncs-only-log", "", VOTES.replace("; d", "; settle 1; d"), "DURABLE"),
    (
        "reordered-writes stores-commit",
        "unordered-commit",
        "",
        f"{COMMITS}; custom 2 raft.reorder_writes 0",
        "out of range",
    ),
    ("reordered-completions", "expects-order", "", TWO_FLUSHES, "goes back"),
    ("durable-machine", "reapplies-last", "", REAPPLIES, "APPLY-"),
    (
        "durable-machine",
        "skips-one",
        "",
        f"{REAPPLIES}; request 1; settle; heartbeat 1; settle",
        "APPLY-",
    ),
    ("bad-records", "", "abstains", BAD_RECORD, "LeaderCompleteness"),
    ("bad-records", "", "refuses-damage", BAD_RECORD, "LeaderCompleteness"),
    ("by-hand", "", "abstains", FLIPPED_BIT, "LeaderCompleteness"),
    ("torn-records", "keeps-damage", "", TORN, "ACK-DURABLE"),
]


@pytest.mark.parametrize(("words", "faulty", "corrected", "steps", "finding"), CASES)
def test_a_faulty_reaction_is_found_and_its_correction_passes(
    play, words, faulty, corrected, steps, finding
):
    code, text = play(f"disks {words} {faulty}", steps)
    assert (code, finding in text) == (1, True), text
    code, text = play(f"disks {words} {corrected}", f"{steps}; heal")
    assert code == 0, text


@pytest.mark.parametrize(("fault", "reaction"), [*zip(FAILING_CALLS * 2, cycle(LEGAL_REACTIONS))])
def test_a_legal_reaction_passes_in_each_role(play, reaction, fault):
    steps = f"{LED}; custom 2 {fault}; {APPENDS}; custom 1 {fault}; request 1; custom 3 {fault}"
    code, text = play(f"disks {ERRORS} {reaction}", f"{steps}; timeout 3; heal workload command")
    assert code == 0, text


@pytest.mark.parametrize("reaction", LEGAL_REACTIONS)
@pytest.mark.parametrize("before", ["", "timeout 1; "])
def test_a_sole_voter_neither_leads_nor_commits_by_a_failed_write(play, reaction, before):
    steps = f"servers 1; {before}custom 1 raft.write_error 0; timeout 1; request 1; crash 1; heal"
    code, text = play(f"disks {ERRORS} {reaction}", steps)
    assert code == 0, text


@pytest.mark.parametrize(
    ("fault", "last"),
    [
        ("write_error 0", 1),
        ("write_error 1", 3),
        ("write_error 2", 2),
        ("sync_error 0", 1),
        ("sync_error 1", 3),
    ],
)
def test_a_failed_call_has_none_some_or_all_of_its_effect(play, fault, last):
    steps = f"option max_entries=2; {LED}; custom 2 raft.{fault}; {APPENDS}; custom 2 raft.start"
    code, text = play(f"disks {ERRORS}", f"{steps}; expect last 2 = {last}")
    assert code == 0, text


def test_a_server_fails_to_start_until_its_disk_recovers(play):
    steps = f"{APPLIED}; custom 1 raft.reads_fail; crash 1; crash 1; timeout 1; expect term 1 = 1"
    code, text = play(f"disks {ERRORS} stores-commit", f"{steps}; heal")
    assert code == 0, text


def test_only_a_minority_is_damaged(play):
    steps = f"{LED}; custom 1 raft.bad_record 0; custom 2 raft.bad_record 0"
    code, text = play("disks bad-records", f"{steps}; expect last 1 = 0; expect last 2 = 1")
    assert code == 0, text


@pytest.mark.parametrize(
    ("words", "steps", "remedy"),
    [
        ("write-errors no-log", "timeout 1", "give Library.Log"),
        ("never-restarts", f"{LED}; crash 1", "set Library.DiskFaults"),
    ],
)
def test_misuse_names_the_remedy(play, words, steps, remedy):
    code, text = play(f"disks {words}", steps)
    assert (code, remedy in text) == (3, True), text
