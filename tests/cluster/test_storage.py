"""The storage restores what was saved, or detects that it cannot."""

import os
import shutil
import sqlite3
import subprocess
import sys
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as some

from raft_ref import Entry, Members, PersistentState
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.io.watermark import Watermark, reset_watermark
from raft_ref.cluster.server.storage import (
    Change,
    Identity,
    SnapshotFile,
    StorageError,
    StoredBase,
    changed,
)
from tests.support.sizes import sized

OWN = Identity(1, "one", (1, 2, 3))

CHANGES = [
    Change(1, 1, 1, (Entry(1, "a"), Entry(1, "b"))),
    Change(2, None, 3),
    Change(2, 3, 3, (Entry(2, "c" * 9000),)),
    Change(3, 3, 2, (Entry(3, "é\n"),)),
]


@pytest.fixture
def path(tmp_path: Path) -> Path:
    return tmp_path / "raft.db"


def save(path: Path, *changes: Change) -> PersistentState:
    """Save changes; returns the state after them."""
    storage = SqliteStorage(path, OWN)
    state = storage.persistent
    for change in changes:
        storage.save_now(change, b"note")
        state = changed(state, change)
    storage.close()
    return state


def reopened(path: Path) -> PersistentState:
    storage = SqliteStorage(path, OWN)
    storage.close()
    return storage.persistent


def killed(path: Path, *changes: Change) -> PersistentState:
    """Save changes, and leave the files as they are when the server is killed at that moment."""
    storage = SqliteStorage(path, OWN)
    state = storage.persistent
    for change in changes:
        storage.save_now(change, b"note")
        state = changed(state, change)
    shutil.copytree(path.parent, path.parent.with_name("killed"))
    storage.close()
    shutil.rmtree(path.parent)
    path.parent.with_name("killed").rename(path.parent)
    return state


@pytest.fixture
def home(tmp_path: Path) -> Path:
    (tmp_path / "home").mkdir()
    return tmp_path / "home" / "raft.db"


def test_saved_changes_are_restored(path: Path) -> None:
    assert reopened(path) == PersistentState()
    for number in range(len(CHANGES)):
        kept = save(path, CHANGES[number])
        assert reopened(path) == kept


def test_the_last_note_is_kept(path: Path) -> None:
    storage = SqliteStorage(path, OWN)
    storage.save_now(CHANGES[0], b"one")
    storage.save_now(CHANGES[1], b"other")
    storage.close()
    with closing(SqliteStorage(path, OWN)) as again:
        assert again.note == b"other"


entries = some.lists(some.builds(Entry, some.integers(1, 2**53 - 1), some.text())).map(tuple)


@pytest.mark.expensive
@settings(
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
    max_examples=5,
)
@given(entries, some.none() | some.integers(0, 9))
def test_any_entry_is_restored(tmp_path: Path, new: tuple[Entry, ...], vote: int | None) -> None:
    path = tmp_path / "any.db"
    for file in tmp_path.iterdir():
        file.unlink()
    assert save(path, Change(7, vote, 1, new)) == reopened(path)


def test_changes_of_a_killed_server_are_restored(home: Path) -> None:
    kept = killed(home, *CHANGES)
    assert home.with_name("raft.db-wal").stat().st_size > 0
    assert reopened(home) == kept


@pytest.mark.expensive
def test_an_interrupted_write_is_atomic(home: Path) -> None:
    killed(home, *CHANGES[:3])
    log = home.with_name("raft.db-wal")
    whole, database = log.read_bytes(), home.read_bytes()
    states = [PersistentState()]
    for change in CHANGES[:3]:
        states.append(changed(states[-1], change))
    found = []
    for length in (*range(0, len(whole), 1024), len(whole)):
        home.write_bytes(database)
        log.write_bytes(whole[:length])
        reset_watermark(home.with_name("raft.db-watermark"), Watermark(1, 0, 0))  # as at the start
        found.append(states.index(reopened(home)))
    assert found == sorted(found)
    assert set(found) == {0, 1, 2, 3}


def based(index: int, term: int) -> StoredBase:
    return StoredBase(
        index, term, Members.all_voting([1, 5]), SnapshotFile("name", index, 9, b"sum")
    )


COMPACTIONS = [
    Change(1, 1, 1, (Entry(1, None), *[Entry(1, "a")] * 600, Entry(1, None, based(1, 1).members))),
    Change(1, 1, 603, (), based(590, 1)),
    Change(2, None, 595, (Entry(2, "b"),), epoch=3),
    Change(2, None, 596, (), based(595, 2)),
    Change(2, None, 596, (Entry(2, "c"),) * 3),
    Change(3, None, 598, (Entry(3, "d"),), based(597, 3)),
    Change(4, None, 1001, (), based(1000, 4)),
    Change(4, None, 1001, (Entry(4, "e"),)),
]


def test_compacted_and_replaced_logs_are_restored(path: Path, tmp_path: Path) -> None:
    for change in COMPACTIONS:
        kept = save(path, change)
        assert reopened(path) == kept
    assert save(tmp_path / "other.db", *COMPACTIONS) == kept
    with closing(sqlite3.connect(tmp_path / "other.db")) as database:
        assert database.execute("SELECT position FROM entry").fetchall() == [(1001,)]
    assert reopened(tmp_path / "other.db") == kept


def test_a_start_gives_back_the_space_of_a_long_log(
    path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("raft_ref.cluster.io.sqlite.MAX_UNUSED", 10**5)
    long = Change(1, 1, 1, (Entry(1, "x" * 1000),) * 1000)
    kept = save(path, long, Change(1, 1, 1001, (), based(999, 1)))
    assert path.stat().st_size > 10**6
    assert reopened(path) == kept
    assert path.stat().st_size < 10**5
    assert reopened(path) == kept


# --- damage ----------------------------------------------------------------------------------


def change_file(path: Path, *statements: str) -> None:
    with closing(sqlite3.connect(path)) as database, database:
        for statement in statements:
            database.execute(statement)


def flip(path: Path, place: int) -> None:
    content = bytearray(path.read_bytes())
    content[place] ^= 0x10
    path.write_bytes(content)


@pytest.mark.expensive
@pytest.mark.parametrize("part", range(sized(1, full=3)))
def test_a_flipped_bit_is_detected_or_harmless(path: Path, tmp_path: Path, part: int) -> None:
    kept = save(path, *CHANGES, Change(4, 1, 3, tuple(Entry(4, f"{n}" * 50) for n in range(99))))
    original, noticed = path.read_bytes(), 0
    places = range(0, len(original), 97)[part::3]
    for place in places:
        copy = tmp_path / "copy.db"
        copy.write_bytes(original)
        copy.with_name("copy.db-watermark").unlink(missing_ok=True)
        flip(copy, place)
        try:
            assert reopened(copy) == kept
        except StorageError:
            noticed += 1
    # The rest, and the page of `run`, are unused.
    assert noticed > (len(places) - 4096 // places.step) // 3


@pytest.mark.parametrize("length", [0, 1, 100, 4096, 8192])
def test_a_truncated_file_is_detected(path: Path, length: int) -> None:
    save(path, *CHANGES)
    os.truncate(path, length)
    with pytest.raises(StorageError, match="is damaged"):
        reopened(path)


def test_damage_is_detected_that_sqlite_ignores(
    home: Path,
) -> None:
    killed(home, *CHANGES)
    flip(home.with_name("raft.db-wal"), 32 + 24 + 100)
    with pytest.raises(StorageError, match=r"frame 1 of raft\.db-wal is damaged"):
        SqliteStorage(home, OWN)
    with closing(sqlite3.connect(home)) as database:
        assert database.execute("SELECT current_term FROM state").fetchall() == [(0,)]


def test_a_damaged_header_of_the_write_ahead_log_is_detected(home: Path) -> None:
    killed(home, *CHANGES)
    flip(home.with_name("raft.db-wal"), 20)
    with pytest.raises(StorageError, match=r"the header of raft\.db-wal is damaged"):
        reopened(home)


@pytest.mark.expensive
@pytest.mark.parametrize(
    "statement",
    [
        "DELETE FROM entry WHERE position = 2",
        "DELETE FROM entry WHERE position = 1",
        "UPDATE entry SET command = 'x' WHERE position = 1",
        "UPDATE entry SET term = 9 WHERE position = 2",
        "UPDATE state SET current_term = 2",
        "UPDATE state SET voted_for = NULL",
        "UPDATE state SET last_index = 1",
        "DELETE FROM state",
        "INSERT INTO entry VALUES (3, 1, 'x', 1, 0)",
        "UPDATE entry SET kind = 1 WHERE position = 2",
        "UPDATE record SET content = '{\"epoch\":1}'",
        "DELETE FROM record",
        "DROP TABLE entry",
    ],
)
def test_modified_rows_are_detected(path: Path, statement: str) -> None:
    save(path, *CHANGES)
    change_file(path, statement)
    with pytest.raises(StorageError, match="is damaged"):
        reopened(path)


def test_a_missing_database_is_detected_by_its_log(home: Path) -> None:
    killed(home, *CHANGES)
    home.unlink()
    with pytest.raises(StorageError, match=r"it is missing, but raft\.db-wal is not"):
        reopened(home)


# --- identity, format, locks, space ----------------------------------------------------------


@pytest.mark.parametrize(
    ("other", "problem"),
    [
        (Identity(2, "one", (1, 2, 3)), "to server 1, and the settings are for server 2"),
        (Identity(1, "two", (1, 2, 3)), "to cluster 'one', and the settings are for cluster 'two'"),
        (Identity(1, "one", (1, 2)), r"servers \[1, 2, 3\], and .* one of servers \[1, 2\]"),
    ],
)
def test_a_database_of_another_server_or_cluster_is_refused(
    path: Path, other: Identity, problem: str
) -> None:
    kept = save(path, *CHANGES)
    with pytest.raises(StorageError, match=f"{problem}: correct the settings") as caught:
        SqliteStorage(path, other)
    assert len(str(caught.value).splitlines()) == 1
    assert reopened(path) == kept


def test_a_database_of_a_newer_format_is_refused(path: Path) -> None:
    save(path)
    change_file(path, "UPDATE identity SET format = 99")
    with pytest.raises(StorageError, match="written by a newer raft-ref, in format 99"):
        reopened(path)


@pytest.mark.expensive
def test_a_database_in_use_is_refused(path: Path) -> None:
    storage = SqliteStorage(path, OWN)
    program = (
        "from raft_ref.cluster.io.sqlite import *; import sys; "
        "SqliteStorage(Path(sys.argv[1]), Identity(1, 'one', (1, 2, 3)))"
    )
    other = subprocess.run(  # noqa: S603
        [sys.executable, "-c", program, str(path)], capture_output=True, text=True, check=False
    )
    assert "is in use by another process" in other.stderr
    storage.close()


def test_a_full_disk_is_an_error_without_loss(path: Path) -> None:
    storage = SqliteStorage(path, OWN)
    storage.save_now(CHANGES[0], b"")
    storage._database.execute("PRAGMA max_page_count = 10")
    with pytest.raises(StorageError, match="database or disk is full"):
        storage.save_now(Change(2, None, 3, (Entry(2, "x" * 200_000),)), b"")
    storage.close()
    assert reopened(path) == changed(PersistentState(), CHANGES[0])


@pytest.mark.parametrize("name", ["nowhere/raft.db", "."])
def test_an_unusable_path_is_a_one_line_error(tmp_path: Path, name: str) -> None:
    with pytest.raises(StorageError) as caught:
        SqliteStorage(tmp_path / name, OWN)
    assert len(str(caught.value).splitlines()) == 1


def test_each_commit_has_settings_that_make_it_durable(path: Path, monkeypatch) -> None:
    """With a rollback journal, a power loss can undo a commit unless ``synchronous`` is EXTRA."""
    commits = []

    class Recording(sqlite3.Connection):
        def execute(self, statement, *values):
            if statement == "COMMIT":
                asked = (f"PRAGMA {name}" for name in ("journal_mode", "synchronous"))
                commits.append(tuple(self.cursor().execute(it).fetchone()[0] for it in asked))
            return super().execute(statement, *values)

    monkeypatch.setattr(sqlite3, "connect", partial(sqlite3.connect, factory=Recording))
    save(path, *CHANGES)
    assert len(commits) > len(CHANGES)
    assert {*commits} == {("delete", 3), ("wal", 3)}
