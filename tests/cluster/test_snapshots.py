"""Snapshots: their content, when they are taken, and their way to another server."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as some

from raft_ref import Entry, Log, Members
from raft_ref.cluster.io import snapshot_files
from raft_ref.cluster.server import jobs, snapshot_format
from raft_ref.cluster.server.commands import as_entry, as_text
from raft_ref.cluster.server.compaction import Compaction, SnapshotPolicy
from raft_ref.cluster.server.frames import Chunk, ChunkRequest, SnapshotRejected
from raft_ref.cluster.server.indexed_log import IndexedLog
from raft_ref.cluster.server.replies import Count, Done
from raft_ref.cluster.server.roster import Announcement
from raft_ref.cluster.server.snapshot_format import DamagedSnapshot
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.cluster.simulation.files import SimulatedFiles
from tests.support.cluster_stage import Stage

COMMANDS = some.lists(
    some.sampled_from(
        [
            *("SET a 1", "SET b 2", "DEL a", "DEL a b", "INCR a", "GET b", "CAS a 1 5"),
            *(
                "RAFT.SESSION",
                "RAFT.CALL 1 1 INCR b",
                "RAFT.CALL 2 1 GET a",
                "RAFT.CALL 1 2 INCR c",
            ),
        ]
    ),
    max_size=12,
)


def apply(machine, commands):
    return machine.apply(as_entry([as_text(tuple(each.encode().split())) for each in commands]))


def written(image, files):
    return jobs.run_job(jobs.WriteSnapshot(7, image), files).result


@pytest.mark.expensive
@given(COMMANDS, COMMANDS, COMMANDS)
def test_a_snapshot_is_the_state_at_its_start_whatever_is_applied_meanwhile(before, during, after):
    plain, frozen, restored = (StateMachine(max_sessions=2) for _ in range(3))
    for machine in (plain, frozen):
        apply(machine, before)
        machine.apply(Announcement(4, True, {4: "here"}).text)
    image, files = frozen.freeze(), SimulatedFiles()
    replies = apply(plain, during)
    assert apply(frozen, during) == replies
    assert (dict(frozen.store), len(frozen.store)) == (plain.store, len(plain.store))
    restored.restore(jobs.load(written(image, files), files))
    frozen.thaw()
    assert apply(restored, during) == replies
    assert apply(plain, after) == apply(frozen, after) == apply(restored, after)
    assert plain == frozen == restored


def test_any_damage_to_a_file_is_detected(monkeypatch):
    monkeypatch.setattr(snapshot_format, "BLOCK", 50)
    machine, files = StateMachine(), SimulatedFiles()
    apply(machine, ["RAFT.SESSION", *(f"SET key-{number} value" for number in range(6))])
    file = written(machine.freeze(), files)
    whole = files.contents[file.name]
    flipped = (whole[:at] + bytes([whole[at] ^ 65]) + whole[at + 1 :] for at in range(len(whole)))
    cut = (whole[:at] for at in range(len(whole)))
    for content in (*flipped, *cut, whole + b"\0", whole * 2):
        files.contents[file.name] = content
        with pytest.raises(DamagedSnapshot):
            jobs.load(file, files)


def test_a_large_file_is_deleted_piece_by_piece(tmp_path, monkeypatch):
    sizes = []
    monkeypatch.setattr(snapshot_files, "SYNC_EVERY", 4)
    monkeypatch.setattr(snapshot_files, "sync", lambda path: sizes.append(path.stat().st_size))
    files = snapshot_files.DirectoryFiles(tmp_path)
    files.append("name", bytes(10))
    files.remove("name")
    assert (sizes, files.names()) == ([6, 2], [])


ENTRIES = some.lists(
    some.sampled_from([Entry(1, "a"), *(Entry(1, None, Members.all_voting([n])) for n in (1, 2))]),
    max_size=4,
)


@pytest.mark.expensive
@given(some.lists(some.tuples(ENTRIES, some.integers(0, 3), some.integers(0, 2)), max_size=5))
def test_an_indexed_log_answers_as_a_log(changes):
    log = Log(snapshot_members=Members.all_voting([9]))
    both = [log, IndexedLog.of(log)]
    for entries, dropped, compacted in changes:
        both = [each.truncate_from(each.last_index + 1 - dropped).append(*entries) for each in both]
        both = [e.compacted(min(e.last_index, e.snapshot_index + compacted)) for e in both]
        plain, indexed = both
        assert (plain, hash(plain)) == (indexed, hash(indexed))
        for index in range(-1, plain.last_index + 2):
            assert plain.configuration_index(index) == indexed.configuration_index(index)
            assert plain.members_at(index) == indexed.members_at(index)


@pytest.mark.parametrize(
    ("last", "entries", "size"), [(0, 5000, 2**22), (10**7, 10_000, 10**7), (10**9, 50_000, 10**9)]
)
def test_a_snapshot_is_due_when_the_log_is_as_large_as_the_last(last, entries, size):
    def is_due(**grown):
        compaction = Compaction(SnapshotPolicy(), SnapshotFile("", 1, last, b""), **grown)
        return compaction.begin(0, 2, StateMachine()) is not None

    assert not is_due(entries=entries - 1, size=size - 1)
    assert is_due(entries=entries)
    assert is_due(size=size)


def test_log_and_files_stay_bounded_while_a_follower_is_down():
    stage = Stage()
    stage.followers[0].crash()
    for _ in range(100):
        stage.ask("INCR", "n")
        stage.wait(0.02)
        assert len(stage.leader.disk.durable.log.entries) < 60
        assert len(stage.leader.disk.files.contents) <= 3


def lagging(stage):
    """A follower that is down, and will need a snapshot of many chunks."""
    host = stage.followers[0]
    host.crash()
    stage.fill(12)
    stage.wait(3.5)
    assert stage.leader.disk.snapshot.size > 12 * 24
    return host


def test_a_short_absence_needs_no_snapshot():
    stage = Stage()
    host = stage.followers[0]
    host.crash()
    stage.fill(10)
    stage.wait(0.5)
    assert stage.leader.server.snapshots.compaction.written is not None
    host.start()
    stage.until(lambda: stage.has_caught_up(host) and stage.leader.disk.snapshot)
    assert stage.sent(Chunk) == []


def test_a_session_outlives_the_transfer_of_a_snapshot_and_a_restart():
    stage = Stage()
    call = "RAFT.CALL", str(stage.ask("RAFT.SESSION").number), "1", "INCR", "n"
    stage.ask(*call)
    host = lagging(stage)
    for _ in range(2):
        host.start()
        assert stage.ask(*call) == Count(1)
        stage.until(lambda: stage.has_caught_up(host))
        host.crash(is_power_cut=True)
    assert host.counts["installs"] == 1


@pytest.mark.expensive
@pytest.mark.parametrize("fault", ["restart", "partition"])
def test_a_transfer_is_resumed(fault):
    stage = Stage()
    host, term = lagging(stage), stage.leader.server.state.current_term
    host.start()
    stage.until(lambda: sum(map(len, host.disk.files.contents.values())) > 100)
    stage.intercept = lambda *arguments: None if isinstance(arguments[2], Chunk) else arguments[2]
    if fault == "restart":
        host.crash()
    stage.wait(0.5)
    stage.frames.clear()
    stage.intercept = lambda *arguments: arguments[2]
    host.start()
    stage.until(lambda: stage.has_caught_up(host))
    assert min(each.offset for each in stage.sent(ChunkRequest)) > 100
    assert stage.leader.server.state.current_term == term


@pytest.mark.expensive
@pytest.mark.parametrize("damage", ["changed", "deleted"])
def test_a_leader_replaces_its_damaged_snapshot(damage):
    stage = Stage()
    host = lagging(stage)
    files, name = stage.leader.disk.files.contents, stage.leader.disk.snapshot.name
    files[name] = files[name].replace(b"xxxx", b"xyxx")
    if damage == "deleted":
        del files[name]
    host.start()
    stage.until(lambda: stage.has_caught_up(host))
    assert host.server.state_machine == stage.leader.server.state_machine
    assert bool(stage.sent(SnapshotRejected)) == (damage == "changed")


def test_chunks_that_were_not_asked_for_are_ignored():
    stage = Stage()
    host = lagging(stage)

    def with_others(source, destination, frame):
        if isinstance(frame, Chunk):
            wrong = replace(frame, data=bytes(len(frame.data)))
            for other in (
                replace(wrong, offset=frame.offset + 1),
                replace(wrong, offset=2**39),
                replace(wrong, checksum=bytes(32)),
                replace(frame, data=frame.data * 2),
            ):
                stage.hosts[destination].receive(source, other)
        return frame

    stage.intercept = with_others
    host.start()
    stage.until(lambda: stage.has_caught_up(host))
    assert stage.sent(SnapshotRejected) == []


def test_a_disk_without_room_only_delays_snapshots():
    stage = Stage()
    host = lagging(stage)
    for each in stage.hosts.values():
        each.disk.files.is_full = True
    host.start()
    base = stage.leader.disk.snapshot
    stage.fill(8, "more")
    stage.wait(1)
    assert (stage.ask("SET", "k", "v"), stage.leader.disk.snapshot) == (Done(), base)
    assert host.disk.files.contents == {}
    for each in stage.hosts.values():
        each.disk.files.is_full = False
    stage.until(lambda: stage.has_caught_up(host) and stage.leader.disk.snapshot != base)
