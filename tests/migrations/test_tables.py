"""A table that cannot be trusted is begun again; no other file is changed."""

import shutil
import sqlite3
from contextlib import closing

import pytest

from model_check.stepped.exploring.table_file import TableError, TableFile, UntrustedTable
from tests.migrations.record_files import RELEASES


@pytest.fixture
def path(tmp_path):
    return shutil.copy(RELEASES / "2b9d725" / "files" / "learnt.db", tmp_path / "learnt.db")


@pytest.fixture
def identity(path):
    with closing(sqlite3.connect(path)) as connection:
        return dict(connection.execute("SELECT * FROM identity WHERE name != 'version'"))


def execute(path, script):
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(script)


DAMAGES = {
    "another version": lambda path: execute(path, "UPDATE identity SET value = 9 WHERE value = 3"),
    "adapter changed": lambda path: execute(path, "DELETE FROM identity WHERE name = 'contents'"),
    "no such table": lambda path: execute(path, "DROP TABLE steps"),
    "malformed": lambda path: path.write_bytes(path.read_bytes()[:5000]),
    "not a database": lambda path: path.write_bytes(bytes(16) + path.read_bytes()[16:]),
}


@pytest.mark.parametrize("reason", DAMAGES)
def test_an_untrusted_table_is_begun_again(path, identity, reason):
    DAMAGES[reason](path)
    with closing(TableFile(path, identity)) as file:
        with pytest.raises(UntrustedTable, match=reason):
            file.rows()
        file.begin_again()
        file.add(1, 0, "event", None, "failure")
        file.save()
    with closing(TableFile(path, identity)) as file:
        assert file.rows() == [(1, 1, 0, "event", None, "failure")]


def other_database(path):
    execute(path, "CREATE TABLE identity (name, value); CREATE TABLE steps (how TEXT)")


def damaged_database(path):
    other_database(path)
    path.write_bytes(path.read_bytes()[:5000])


@pytest.mark.parametrize(
    "write",
    [
        lambda path: path.write_text("\n"),
        lambda path: path.write_text("notes " * 1000),
        lambda path: execute(path, "CREATE TABLE log (entry TEXT)"),
        other_database,
        damaged_database,
    ],
)
def test_a_file_that_is_no_table_stays_as_it_is(tmp_path, write):
    path = tmp_path / "precious"
    write(path)
    before = path.read_bytes()
    with closing(TableFile(path, {})) as file, pytest.raises(TableError, match="is not a table"):
        file.rows()
    assert path.read_bytes() == before


def test_a_table_for_other_options_is_refused(path, identity):
    with (
        closing(TableFile(path, identity | {"options": "bug=crashes"})) as file,
        pytest.raises(TableError, match="another options"),
    ):
        file.rows()


def test_a_table_that_another_process_has_locked_is_not_emptied(path, identity):
    before = path.read_bytes()
    with closing(sqlite3.connect(path)) as other, closing(TableFile(path, identity)) as file:
        other.execute("BEGIN IMMEDIATE")
        file._connection.execute("PRAGMA busy_timeout = 0")
        with pytest.raises(TableError, match="database is locked"):
            file.begin_again()
    assert path.read_bytes() == before
