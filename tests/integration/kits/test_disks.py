"""A kit's disk fails as the adapter allows. A faulty reaction is found, and a legal one passes."""

import re
from itertools import cycle

import pytest

from tests.integration.kits.test_world import TORN_SPLICE

LED = "timeout 1; settle"
VOTES = "timeout 1; deliver RequestVote 1 -> 2"
ERRORS = "write-errors sync-errors read-errors"
LEGAL_REACTIONS = (
    "stops",
    "panics",
    "retries",
    "retries-later",
    "retries-at-timer",
    "falls-silent",
)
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

SNAPSHOTS = f"snapshots {ERRORS} reordered-writes"
GOES_ON = "request 1; settle; heartbeat 1; settle"
# S2 has missed entries that S1 has discarded.
BEHIND = f"{LED}; request 1; settle 1 3; lose all 1 -> 2; compact 1 2"
INSTALLS = "heartbeat 1; deliver newest 1 -> 2"
SLOW = "option slow_disk=true; option split_writes=true; manual writes"
# S1 stores its snapshot and cuts its log in two writes, of which it completes one.
HALF_COMPACTS = f"servers 1; {SLOW}; timeout 1; request 1; compact 1 2; write 1; crash 1"
# S1 and S3 commit the first entry.
WITHOUT_S2 = f"{SLOW}; timeout 1{'; write 1; settle 1 3; write 3; settle 1 3' * 2}"
# S1 and S2 commit the entries 2 and 3, and S1 loses both.
LOSES_TWO = (
    f"option max_entries=1; {LED}; request 1; request 1; settle 1 2; lose all 1 -> 3; "
    "custom 1 raft.bad_record 1"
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
    (
        "bad-records",
        "abstains-until-restart",
        "abstains",
        f"{LOSES_TWO}; crash 1; {VOTES_ON}",
        "LeaderCompleteness",
    ),
    (
        "snapshots bad-records",
        "",
        "abstains repairs",
        f"{BARE_QUORUM}; compact 1 2; custom 1 raft.bad_record 0; {VOTES_ON}",
        "LeaderCompleteness",
    ),
    (
        SNAPSHOTS,
        "compacts-anyway",
        "recovers",
        f"{APPLIED}; custom 2 raft.write_error 0; compact 2 2; crash 2; {GOES_ON}",
        "skips entry 1",
    ),
    *(
        (
            SNAPSHOTS,
            "cuts-first",
            start,
            f"{HALF_COMPACTS}; timeout 1; request 1",
            "skips entry 1",
        )
        for start in ("", "cuts-at-start", "restores-at-start")
    ),
    (
        SNAPSHOTS,
        "installs-anyway",
        "",
        f"{BEHIND}; custom 2 raft.write_error 0; {INSTALLS}; settle; crash 2; heal",
        "Progress",
    ),
    (
        SNAPSHOTS,
        "ignores-failed-restore",
        "",
        f"{BEHIND}; custom 2 raft.read_error 0; {INSTALLS}; {GOES_ON}",
        "APPLY-ORDER",
    ),
]


@pytest.mark.parametrize(("words", "faulty", "corrected", "steps", "finding"), CASES)
def test_a_faulty_reaction_is_found_and_its_correction_passes(
    play, words, faulty, corrected, steps, finding
):
    code, text = play(f"disks {words} {faulty}", steps)
    assert (code, finding in text) == (1, True), text
    code, text = play(f"disks {words} {corrected}", f"{steps.removesuffix('; heal')}; heal")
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


@pytest.mark.parametrize("reaction", ["retries-later", "retries-at-timer"])
@pytest.mark.parametrize(
    ("servers", "steps"),
    [
        (1, "timeout 1; custom 1 raft.sync_error 1; request 1; heartbeat 1; request 1"),
        (3, f"{LED}; custom 2 raft.sync_error 1; request 1; settle; heartbeat 1; settle"),
    ],
)
def test_a_retry_may_first_delete_what_the_failed_write_has_left(play, reaction, servers, steps):
    steps = f"servers {servers}; option slow_disk=true; option split_writes=true; {steps}"
    code, text = play(f"disks {ERRORS} keys truncates-first {reaction}", f"{steps}; heal")
    assert code == 0, text


def test_a_start_may_cut_the_log_for_a_snapshot_of_the_leader(play):
    steps = f"{WITHOUT_S2}; compact 1 1; write 1 x2; {INSTALLS}; write 2 x2; crash 2"
    code, text = play(f"disks {SNAPSHOTS}", f"{steps}; expect last 2 = 1; heal workload command")
    assert code == 0, text


def test_entries_may_be_durable_before_their_term(play):
    """The server has acknowledged neither, and a quorum of others has voted in that term."""
    steps = f"{WITHOUT_S2}; deliver newest 1 -> 2; custom 2 raft.reorder_writes 0"
    steps += "; expect term 2 = 0; expect log 2 = 1; timeout 2; heal"
    code, text = play("disks reordered-writes unordered-term", steps)
    assert code == 0, text


@pytest.mark.parametrize(
    ("stalling", "claim", "recovering", "steps"),
    [
        (
            f"{ERRORS} falls-silent",
            "recovers",
            f"{ERRORS} retries-at-timer",
            f"{LED}; custom 2 raft.write_error 0; request 1; settle",
        ),
        (
            "bad-records abstains keeps-match",
            "repairs",
            "bad-records abstains",
            "timeout 2; settle; request 2; settle; custom 1 raft.bad_record 1",
        ),
    ],
)
def test_a_server_must_recover_only_if_it_claims_to(play, stalling, claim, recovering, steps):
    steps += "; heal workload command"
    code, text = play(f"disks {stalling} {claim}", steps)
    assert (code, "Progress" in text) == (1, True), text
    for words in stalling, f"{recovering} {claim}", f"{stalling.split()[0]} refuses-damage {claim}":
        code, text = play(f"disks {words}", steps)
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
        ("write-errors no-log", "timeout 1", "give Library(.Log|::log)"),
        ("never-restarts", f"{LED}; crash 1", "set Library(.DiskFaults|::disk_faults)"),
    ],
)
def test_misuse_names_the_remedy(play, words, steps, remedy):
    code, text = play(f"disks {words}", steps)
    assert (code, bool(re.search(remedy, text))) == (3, True), text


def test_a_sole_voter_gets_a_timer_to_retry_the_write_of_its_election(play):
    steps = "servers 1; custom 1 raft.write_error 0; timeout 1; heal"
    code, text = play(f"disks {ERRORS} retries-at-timer recovers", steps)
    assert code == 0, text
