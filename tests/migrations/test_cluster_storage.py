"""The databases of all releases open whole, and a migration is all or nothing."""

import logging
import re
import shutil
import sqlite3
from contextlib import closing, suppress
from itertools import count

import pytest

from raft_ref import AppendEntries, Entry
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.io.wire import LENGTH_SIZE, decode_frame, encode_frame
from raft_ref.cluster.server.frames import RaftFrame
from raft_ref.cluster.server.replication import server_config
from raft_ref.cluster.server.storage import Change, Identity, StorageError
from tests.migrations.stored_clusters import (
    COMMITS,
    FORMAT_1,
    connect_with,
    content_of,
    dump,
    execute,
    files_of,
    identity_of,
    unpack,
)
from tests.support.sizes import each_value_once


class Old:
    """The database of the killed leader in format 1, with a write-ahead log."""

    def __init__(self, directory):
        self.expected = unpack(FORMAT_1, directory)
        name = f"run/server-{self.expected['leader']}"
        self.path, self.identity = directory / name / "raft.db", identity_of(name)
        self.content = self.expected["databases"][name]
        self.log = self.path.with_name("raft.db-wal")
        assert self.log.stat().st_size > 0

    def copy(self, name):
        return shutil.copytree(self.path.parent, self.path.parent.with_name(name)) / "raft.db"

    def refusal(self, identity=None):
        with pytest.raises(StorageError) as caught:
            SqliteStorage(self.path, identity or self.identity)
        return str(caught.value)


@pytest.fixture
def old(tmp_path):
    return Old(tmp_path)


@pytest.mark.expensive
@pytest.mark.parametrize("commit", COMMITS)
def test_each_database_has_the_same_state_replies_and_store(tmp_path, commit):
    for name, content in unpack(commit, tmp_path)["databases"].items():
        assert content_of(tmp_path / name / "raft.db", identity_of(name)) == content, name


def test_a_migration_is_logged_once_and_the_database_can_be_written(old, caplog):
    caplog.set_level(logging.INFO)
    with closing(SqliteStorage(old.path, old.identity)) as storage:
        storage.save_now(Change(9, None, len(old.content["entries"]) + 1, (Entry(9, "x"),)), b"")
    assert content_of(old.path, old.identity)["entries"] == [*old.content["entries"], [9, "x"]]
    ((event, details),) = ((each.message, each.details) for each in caplog.records)
    assert (event, details["from_format"], details["to_format"]) == ("database migrated", 1, 4)
    assert set(files_of(old.path.parent)) == {
        "raft.db",
        "raft.db-watermark",
        "settings.toml",
        "trace.ndjson",
    }


def test_a_migrated_database_equals_a_new_one(tmp_path):
    unpack(FORMAT_1, tmp_path)
    (tmp_path / "new").mkdir()
    dumps = []
    for path in (tmp_path / "empty/raft.db", tmp_path / "new/raft.db"):
        SqliteStorage(path, identity_of("empty")).close()
        dumps.append("".join("".join(dump(path)).split()))
    assert dumps[0] == dumps[1]


def test_a_migrated_database_belongs_to_its_cluster(old):
    content_of(old.path, old.identity)
    other = Identity(old.identity.server, "other", (1, 2, 3))
    assert "belongs to cluster '/srv/raft'" in old.refusal(other)


def test_the_longest_entry_can_be_replicated_among_servers_of_any_number(old):
    one, other = 2**63 - 1, 0
    entries = tuple(Entry(*each) for each in old.expected["databases"]["sessions"]["entries"])
    at_start = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    frame = RaftFrame(
        AppendEntries(source=one, destination=other, term=3, entries=entries, **at_start)
    )
    config = server_config(other, frozenset({one, other}))
    assert decode_frame(encode_frame(frame)[LENGTH_SIZE:], config, one, 3) == frame


# --- interruptions -------------------------------------------------------------------------------


def without_serial(lines):
    """A dump without the number of the last transaction, which a start and a stop raise."""
    return tuple(re.sub(r"""(^INSERT INTO "state".*')[,\d]+""", r"\1", each) for each in lines)


@pytest.mark.expensive
def test_a_kill_before_any_statement_or_within_the_commit_loses_nothing(old, monkeypatch):
    before, copies = dump(old.path), []
    with monkeypatch.context() as patch:
        copying = connect_with(lambda _: copies.append(old.copy(f"at-{len(copies)}")))
        patch.setattr(sqlite3, "connect", copying)
        start = old.log.stat().st_size
        SqliteStorage(old.path, old.identity).close()
    migrated = next(each for each in copies if dump(each) != before)
    whole = files_of(migrated.parent)["raft.db-wal"]
    assert len(whole) > start
    for length in range(start, len(whole), 2000):
        torn = shutil.copytree(migrated.parent, old.path.parent.with_name(f"torn-{length}"))
        (torn / "raft.db-wal").write_bytes(whole[:length])
        copies.append(torn / "raft.db")
    found = {without_serial(dump(path)) for path in copies}
    assert found == {without_serial(before), without_serial(dump(old.path))}
    for path in copies:
        assert content_of(path, old.identity) == old.content


@pytest.mark.expensive
def test_a_failure_of_any_statement_loses_nothing(old, monkeypatch):
    before, failed = dump(old.path), []
    for failing in count():
        path, numbers = old.copy(f"at-{failing}"), count()

        def fail(statement, failing=failing, numbers=numbers):
            if statement is not None and next(numbers) == failing:
                failed.append(statement)
                raise sqlite3.OperationalError("disk I/O error")

        with monkeypatch.context() as patch, suppress(StorageError):
            patch.setattr(sqlite3, "connect", connect_with(fail))
            SqliteStorage(path, old.identity).close()
        if len(failed) == failing:
            break
        if failed[:-1].count("COMMIT") < 2:  # that of the lock, and that of the migration
            assert dump(path) == before, failed[-1]
        assert content_of(path, old.identity) == old.content, failed[-1]
    assert "DROP TABLE identity" in failed


# --- refusals ------------------------------------------------------------------------------------


@pytest.mark.expensive
@pytest.mark.parametrize(
    "statement",
    [
        "UPDATE entry SET command = replace(command, 'blue', 'blur')",
        "UPDATE entry SET term = term + 1 WHERE position = 1",
        "DELETE FROM entry WHERE position = 2",
        "UPDATE state SET voted_for = NULL",
        "UPDATE state SET current_term = current_term + 1",
        "DELETE FROM identity",
        "ALTER TABLE identity ADD COLUMN cluster",
        "UPDATE identity SET format = 2",
    ],
)
def test_a_damaged_database_is_not_migrated(old, statement):
    execute(old.path, statement)
    before = dump(old.path)
    assert "is damaged" in old.refusal()
    assert dump(old.path) == before


def test_a_damaged_write_ahead_log_is_not_migrated(old):
    content = bytearray(old.log.read_bytes())
    content[200] ^= 1
    old.log.write_bytes(content)
    before = files_of(old.path.parent)
    assert "frame 1 of raft.db-wal is damaged" in old.refusal()
    assert files_of(old.path.parent) == before


def test_the_database_of_another_server_is_not_migrated(old):
    before = dump(old.path)
    assert "the settings are for server 7" in old.refusal(Identity(7, "/srv/raft", (1, 2, 7)))
    assert dump(old.path) == before


@pytest.mark.parametrize("state", ["stopped", "killed", "rollback journal"])
@pytest.mark.parametrize(
    ("version", "by"), [(5, "a newer"), (0, "an unknown"), ("b", "an unknown")]
)
@each_value_once
def test_an_unknown_format_is_neither_called_damaged_nor_changed(old, state, version, by):
    with closing(sqlite3.connect(old.path)) as database:
        if state == "rollback journal":
            database.execute("PRAGMA journal_mode = DELETE")
        database.executescript(
            "DROP TABLE entry; DROP TABLE state; DROP TABLE identity; CREATE TABLE identity(format)"
        )
        database.execute("INSERT INTO identity VALUES (?)", (version,))
        database.commit()
        if state == "killed":
            killed = old.copy("killed?#%")  # characters that a URI reserves
            killed.with_name("raft.db-shm").unlink()
    old.path = killed if state == "killed" else old.path
    before = files_of(old.path.parent)
    assert f"written by {by} raft-ref, in format {version!r}" in old.refusal()
    assert files_of(old.path.parent) == before
