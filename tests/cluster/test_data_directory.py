"""A data directory opens whole, or is refused and left as it is, however often it is started."""

import os
import shutil
from contextlib import closing
from random import Random

import pytest

from raft_ref import Entry, Members
from raft_ref.cluster.io import snapshot_files
from raft_ref.cluster.io.local_cluster import LocalCluster
from raft_ref.cluster.io.settings import SECRET, SettingsError, read_settings
from raft_ref.cluster.io.snapshot_files import DirectoryFiles
from raft_ref.cluster.io.startup import open_directory
from raft_ref.cluster.server import jobs
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import Change, StorageError, StoredBase
from tests.migrations.stored_clusters import COMMITS, files_of, unpack
from tests.support.cluster_power import SETTINGS
from tests.support.sizes import sampled

WATERMARK = "raft.db-watermark"
FILES = [
    *(
        (end, name)
        for end in ("stopped", "killed")
        for name in ("raft.db", WATERMARK, "snapshot-5")
    ),
    ("killed", "raft.db-wal"),
]


def start(directory):
    return open_directory(read_settings(directory / "settings.toml"), Random(str(directory)))  # noqa: S311


def write_snapshot(directory, index):
    image = StateMachine(store={b"k": bytes(directory)}).freeze()
    return jobs.run_job(jobs.WriteSnapshot(index, image), DirectoryFiles(directory)).result


def live(root, server):
    """Run a server twice, with a snapshot each time, and keep copies of its directory."""
    directory = root / "stopped"
    directory.mkdir(parents=True)
    (directory / "settings.toml").write_text(SETTINGS.format(server))
    for term, first in ((1, 1), (2, 5)):
        with closing(start(directory)[0]) as storage:
            storage.save_now(Change(term, 1, first, (Entry(term, "a" * 3000),) * 3), b"")
            file = write_snapshot(directory, first)
            base = StoredBase(first, term, Members.all_voting((1, 2, 3)), file)
            storage.save_now(Change(term, 1, first + 3, (), base), b"")
            jobs.run_job(jobs.RemoveOlder(file), DirectoryFiles(directory))
            shutil.copytree(directory, root / f"running-{term}")
            storage.save_now(Change(term, 1, first + 3, (Entry(term, "b"),)), b"")
            if term == 2:
                shutil.copytree(directory, root / "killed")
        if term == 1:
            shutil.copytree(directory, root / "stopped-1")


@pytest.fixture(scope="module")
def copies(tmp_path_factory):
    """Those of a server, of another one, and of one with its number in a cluster of that name."""
    root = tmp_path_factory.mktemp("copies")
    for name, server in (("own", 1), ("peer", 2), ("twin", 1)):
        live(root / name, server)
    return root


@pytest.fixture
def fresh(copies, tmp_path):
    def copy(end):
        shutil.rmtree(tmp_path / "data", ignore_errors=True)
        return shutil.copytree(copies / "own" / end, tmp_path / "data")

    return copy


def outcome(directory):
    """The refusal of each of two starts, or "whole"."""
    found = set()
    for _ in range(2):
        before = files_of(directory)
        try:
            storage, snapshot = start(directory)
        except StorageError as error:
            found.add(str(error))
            assert files_of(directory) == before
        else:
            storage.close()
            assert (storage.persistent.current_term, storage.persistent.log.last_index) == (2, 8)
            assert snapshot[1].store[b"k"].endswith(b"own/stopped")
            found.add("whole")
    (only,) = found
    return only


@pytest.mark.expensive
@pytest.mark.parametrize("end", ["stopped", "killed"])
def test_a_complete_copy_opens(fresh, end):
    names = {name for each, name in FILES if each == end}
    assert set(files_of(directory := fresh(end))) == {"settings.toml", *names}
    assert outcome(directory) == "whole"


@pytest.mark.parametrize(("end", "name"), FILES)
def test_a_missing_file_is_named(fresh, end, name):
    ((directory := fresh(end)) / name).unlink()
    assert ("whole" if (end, name) == ("stopped", WATERMARK) else name) in outcome(directory)


def test_the_main_file_of_a_running_server_is_refused_alone(fresh):
    for path in (directory := fresh("killed")).glob("raft.db-*"):
        path.unlink()
    assert "was not stopped" in outcome(directory)


@pytest.mark.expensive
@pytest.mark.parametrize(("end", "name"), FILES)
def test_a_cut_file_is_called_damaged(fresh, end, name):
    size = (fresh(end) / name).stat().st_size
    boundaries = *range(0, size, 4096), *range(32, size, 4120)
    for length in {0, 1, 32, size // 2, size - 1, *sampled(boundaries, 3)}:
        os.truncate((directory := fresh(end)) / name, length)
        assert "is damaged" in outcome(directory), length


@pytest.mark.expensive
@pytest.mark.parametrize(("end", "name"), [*FILES, ("stopped", "raft.db-wal")])
def test_an_older_or_foreign_file_loses_nothing(fresh, copies, end, name):
    outcomes = []
    for other in sorted(copies.glob(f"*/*/{name.replace('5', '*')}")):
        shutil.copy(other, (directory := fresh(end)) / name)
        outcomes.append(outcome(directory))
    assert any("is damaged" in each for each in outcomes)


@pytest.mark.expensive
@pytest.mark.parametrize(("end", "name"), FILES)
def test_files_with_swapped_names_are_refused(fresh, end, name):
    for other in (each for at, each in FILES if at == end and each != name):
        contents = files_of(directory := fresh(end))
        (directory / name).write_bytes(contents[other])
        (directory / other).write_bytes(contents[name])
        assert "is damaged" in outcome(directory)


def test_a_torn_watermark_is_no_damage(fresh):
    path = fresh("killed") / WATERMARK
    path.write_bytes(path.read_bytes()[:-10] + bytes(10))
    assert outcome(path.parent) == "whole"


def test_a_start_deletes_only_snapshots_that_are_redundant(fresh):
    directory = fresh("stopped")
    for name in ("snapshot-3", "snapshot-5.bak", "snapshot-05", "snapshot-99-" + "a" * 16, "notes"):
        (directory / name).write_text("unknown")
    kept = set(files_of(directory))
    for index in (2, 8):
        write_snapshot(directory, index)
    assert (outcome(directory), set(files_of(directory))) == ("whole", kept)


def test_a_renamed_database_is_not_overwritten(fresh):
    directory = fresh("stopped")
    (directory / "raft.db").rename(directory / "raft.db.new")
    for name in (WATERMARK, "snapshot-5"):
        (directory / name).unlink()
    assert "it is missing, but raft.db.new is not" in outcome(directory)


@pytest.mark.expensive
@pytest.mark.parametrize("commit", COMMITS)
def test_a_database_of_a_release_is_refused_if_cut_or_behind_a_snapshot(tmp_path, commit):
    leader = unpack(commit, tmp_path)["leader"]
    directory = tmp_path / f"run/server-{leader}"
    (directory / "settings.toml").write_text(SETTINGS.format(leader))
    write_snapshot(directory, 99)
    assert "before snapshot-99" in outcome(directory)
    (directory / "snapshot-99").unlink()
    os.truncate(directory / "raft.db", 6000)
    assert "is damaged" in outcome(directory)


def test_a_longer_log_from_before_a_restore_is_refused(fresh, tmp_path):
    abandoned = shutil.copytree(restored := fresh("stopped"), tmp_path / "abandoned")
    start(restored)[0].close()
    with closing(start(abandoned)[0]) as storage:
        for index in range(9, 15):
            storage.save_now(Change(2, 1, index, (Entry(2, "c"),)), b"")
        shutil.copy(abandoned / "raft.db-wal", restored)
    assert "raft.db-wal is from another directory" in outcome(restored)


def test_a_linked_database_has_its_log_beside_the_target(fresh, tmp_path):
    database = (directory := fresh("killed")) / "raft.db"
    (disk := tmp_path / "disk").mkdir()
    database.symlink_to(database.rename(disk / "raft.db"))
    assert f"move it to {disk}/raft.db-wal" in outcome(directory)
    assert set(files_of(disk)) == {"raft.db"}
    (directory / "raft.db-wal").rename(disk / "raft.db-wal")
    assert outcome(directory) == "whole"


def test_a_broken_link_to_the_database_is_refused(tmp_path):
    (tmp_path / "settings.toml").write_text(SETTINGS.format(1))
    (tmp_path / "raft.db").symlink_to(tmp_path / "unmounted" / "raft.db")
    with pytest.raises(StorageError, match=r"is a link to .*unmounted"):
        start(tmp_path)
    assert (tmp_path / "raft.db").is_symlink()


@pytest.mark.parametrize("link", [os.link, os.symlink])
def test_deleting_a_snapshot_spares_a_linked_copy(fresh, tmp_path, monkeypatch, link):
    monkeypatch.setattr(snapshot_files, "SYNC_EVERY", 4)
    backup = tmp_path / write_snapshot(tmp_path, 1).name
    content = backup.read_bytes()
    link(backup, (directory := fresh("stopped")) / backup.name)
    assert outcome(directory) == "whole"
    assert backup.name not in files_of(directory)
    assert backup.read_bytes() == content


@pytest.mark.parametrize("make", [os.mkdir, os.mkfifo])
def test_foreign_files_with_names_of_snapshots_stay_and_stop_nothing(fresh, make):
    directory = fresh("stopped")
    files, others = {"snapshot-3", "snapshot-20261230"}, {"snapshot-1", "snapshot-20261231"}
    for name in files:
        (directory / name).write_text("unknown")
    assert outcome(directory) == "whole"
    for name in others:
        make(directory / name)
    start(directory)[0].close()
    done = jobs.run_job(jobs.RemoveOlder(write_snapshot(directory, 8)), DirectoryFiles(directory))
    left = {each.name for each in directory.glob("snapshot-*")}
    assert (done.result, left) == (None, {*files, *others, "snapshot-8"})


@pytest.mark.parametrize("content", [b"", b"\0\0", bytes(4096)], ids=["empty", "cut", "zeroed"])
def test_the_remains_of_a_snapshot_still_count_as_one(fresh, content):
    directory = fresh("stopped")
    (directory / "snapshot-99").write_bytes(content)
    assert "before snapshot-99" in outcome(directory)


@pytest.mark.parametrize(
    "content", [b"", b"ok", b"\0\0\0\x18ftyp", bytes(4096), b"unknown"], ids=len
)
def test_no_job_deletes_or_replaces_a_foreign_file(tmp_path, content):
    foreign = [tmp_path / name for name in ("snapshot-6", "snapshot-7-" + "a" * 16)]
    for path in foreign:
        path.write_bytes(content)
    write_snapshot(tmp_path, 5)
    assert "snapshot-6 exists" in write_snapshot(tmp_path, 6).problem
    latest, offered = write_snapshot(tmp_path, 8), jobs.received_file(9, 1, bytes(32))
    for job in (jobs.RemoveOlder(latest), jobs.OpenDownload(offered, latest)):
        jobs.run_job(job, DirectoryFiles(tmp_path))
    assert sorted(tmp_path.iterdir()) == [*foreign, tmp_path / latest.name]
    assert {path.read_bytes() for path in foreign} == {content}


def test_the_previous_snapshot_is_deleted_even_if_it_is_damaged(tmp_path):
    previous, latest = write_snapshot(tmp_path, 5), write_snapshot(tmp_path, 8)
    (tmp_path / previous.name).write_text("damaged")
    jobs.run_job(jobs.RemoveOlder(latest, previous), DirectoryFiles(tmp_path))
    assert [*tmp_path.iterdir()] == [tmp_path / latest.name]


@pytest.mark.parametrize(
    "name",
    [
        "server-2/raft.db",
        "server-5/raft.db-wal",
        "server-1/trace.ndjson",
        "server-3/snapshot-4",
        "server-2",
        SECRET,
    ],
)
def test_a_local_cluster_writes_nothing_into_a_directory_that_it_refuses(tmp_path, name):
    (path := tmp_path / name).parent.mkdir(exist_ok=True)
    path.write_bytes(bytes(8))
    before = set(tmp_path.rglob("*"))
    with pytest.raises(SettingsError, match=path.name):
        LocalCluster(tmp_path, 3)
    assert set(tmp_path.rglob("*")) == before


def test_a_local_cluster_writes_nothing_beside_a_log_that_is_no_file(tmp_path):
    (log := tmp_path / "server-2" / "log.ndjson").mkdir(parents=True)
    with pytest.raises(SettingsError, match="ndjson is no file"):
        LocalCluster(tmp_path, 3)
    assert set(tmp_path.rglob("*")) == {log.parent, log}


def test_a_local_cluster_writes_nothing_if_it_refuses_a_limit(tmp_path):
    with pytest.raises(SettingsError, match="maxclients"):
        LocalCluster(tmp_path, 3, options={"maxclients": "x"})
    assert not any(tmp_path.iterdir())


def test_a_new_server_starts_beside_notes_on_snapshots(tmp_path):
    (tmp_path / "settings.toml").write_text(SETTINGS.format(1))
    (tmp_path / "snapshot-notes.txt").write_text("unknown")
    with closing(start(tmp_path)[0]) as storage:
        assert storage.persistent.current_term == 0
