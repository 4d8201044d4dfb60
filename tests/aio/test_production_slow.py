"""Retries, comparisons, large commands, clocks and dead connections: each bug and its twin."""

import sys
from dataclasses import replace

import pytest

from model_check.cli.main import run
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.runs import SCENES
from model_check.simulator.choosers.scenes.table import SCRIPTS
from model_check.simulator.guided.scenes import SceneChoice
from tests.support.peers import PEERS
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("aio")


STORE, THREADED = PEERS / "asyncio_kv/production.py", PEERS / "threaded_raft/adapter.py"
TWICE = "a write takes effect twice"
BUGS = [
    (STORE, "Retries", "clients", TWICE),
    (STORE, "RetriesAtLeader", "clients", TWICE),
    (STORE, "FailsIfUnknown", "scenes", "has failed"),
    (STORE, "StopsApplying", "catch-up", "does not apply the write"),
    (STORE, "ComparesEarly", "scenes", "raft.compare_and_set"),
    (STORE, "AlwaysSaysSet", "scenes", "has set its key"),
    (STORE, "SkipsLargeEntry", "scenes", "violated: Progress"),
    (STORE, "SkipsPaddedEntry", "scenes", "violated: Progress"),
    (STORE, "FollowerFailsOnPadding", "scenes", "the entry does not fit"),
    (STORE, "LeaderFailsOnPadding", "scenes", "the entry does not fit"),
    (STORE, "CutsLarge", "scenes", "cut-to-4096-bytes"),
    (STORE, "ReadlineLimit", "scenes", "longer than limit"),
    (STORE, "WallLease", "scenes", "violated: LinearizableReads"),
    (STORE, "LeaseForLessDrift", "scenes", "violated: LinearizableReads"),
    (STORE, "KeepsConnection", "scenes", "violated: Progress"),
    (STORE, "AwaitsAllPeers", "scenes", "violated: Progress"),
    (STORE, "LeaksWindow", "scenes", "violated: Progress"),
    (THREADED, "OneRecv", "scenes", "violated: Progress"),
    (THREADED, "WholeReplies", "scenes", "with short_reads=true"),
    (THREADED, "SendsOnce", "scenes", "a send takes only 16,384 bytes"),
    (THREADED, "OldestFirst", "scenes", "a listing has the order 000001, 000000"),
    (THREADED, "NewestFirst", "scenes", "violated: "),
    (THREADED, "WaitsForEver", "scenes", "violated: Progress"),
]
CORRECT = [
    (STORE, "Sessions", ""),
    (STORE, "AtLeastOnce", "writes that take effect twice (at_least_once)"),
    (STORE, "Compares", "raft.compare_and_set"),
    (STORE, "ReadsFirst", "raft.compare_and_set"),
    (STORE, "LimitsBatches", "raft.large_command"),
    (STORE, "RefusesLarge", "raft.large_command"),
    (STORE, "AssertsSize", "raft.large_command"),
    (STORE, "ShortValues", "large commands (a slightly longer command reaches no log whole)"),
    (STORE, "PacksLarge", "large commands above 5000 bytes"),
    (STORE, "Lease", "raft.clock_jump"),
    (STORE, "WallElections", "raft.clock_jump"),
    (STORE, "WallLeaseWithoutJumps", "clock jumps (in without)"),
    (STORE, "Connections", "many-lives, dead-connections, steady-load"),
    (STORE, "KeepAlive", "many-lives, dead-connections, steady-load"),
    (STORE, "SlowTimeouts", "many-lives, dead-connections, steady-load"),
    (STORE, "NoTimeouts", "many-lives, dead-connections, steady-load"),
    (THREADED, "Lasting", "many-lives, dead-connections, steady-load"),
    (THREADED, "SendsInParts", "each guided run: short_reads, send_buffer"),
    (THREADED, "SendsSlowly", "each guided run: short_reads, send_buffer"),
    (THREADED, "Segments", "directory_order"),
]


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    plan = DeclaredSubject.plan

    def check(program, name, *searches):
        """Run these searches of the plan of ``quick``, or only these scenes."""

        def part(subject, depth):
            if SCRIPTS.keys() >= {*searches}:
                return (replace(SCENES[0], choice=SceneChoice(is_thorough=True, only=searches)),)
            return tuple(each for each in plan(subject, depth) if each.name in searches)

        monkeypatch.setattr(DeclaredSubject, "plan", part)
        flags = "--depth=quick", "--workers=1", "--stop-at-first", "--verbose", "--step-timeout=120"
        waivers = [UNREPORTED] if program == THREADED else []
        code = run(["conform", *flags, *waivers, "--", sys.executable, str(program), name])
        return code, " ".join(capsys.readouterr().out.split())

    return check


@pytest.mark.parametrize(("program", "name", "search", "words"), BUGS, ids=[it[1] for it in BUGS])
def test_a_planted_bug_is_found(check, program, name, search, words):
    code, text = check(program, name, search)
    assert (code, words in text) == (1, True), text


@pytest.mark.parametrize(("program", "name", "words"), CORRECT, ids=[it[1] for it in CORRECT])
def test_a_correct_twin_conforms(check, program, name, words):
    code, text = check(program, name, "scenes", "clients", "random-1")
    assert (code, words in text) == (0, True), text


def test_the_waits_for_a_silent_peer_do_not_keep_a_keepalive_from_its_election(tmp_path):
    (schedule := tmp_path / "silent.txt").write_text(
        "timeout 1\ndeliver RequestVote 1 -> 3\ndeliver RequestVoteReply 3 -> 1\n"
        "custom 2 raft.dead_connections\ntimeout 2\nheal without 3 workload none\n"
    )
    adapter = sys.executable, str(STORE), "KeepAlive"
    assert run(["conform", "replay", str(schedule), "--", *adapter]) == 0
