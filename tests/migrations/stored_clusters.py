"""The clusters that releases have stored; `record_cluster` describes and records them."""

import json
import shutil
import sqlite3
from contextlib import closing
from pathlib import Path

from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import Identity
from tests.migrations.record_cluster import described, server_of

RELEASES = Path(__file__).with_name("releases")
COMMITS = sorted(path.parent.name for path in RELEASES.glob("*/cluster.zip"))
FORMAT_1 = "d06e224"
MIGRATED = (FORMAT_1, "2b9d725", "fe6c759")
"""The releases whose storage has an earlier format."""


def unpack(commit, directory):
    """Returns the content of ``expected.json``."""
    shutil.unpack_archive(RELEASES / commit / "cluster.zip", directory)
    return json.loads((directory / "expected.json").read_text())


def identity_of(name):
    return Identity(server_of(name), "/srv/raft", (1, 2, 3))


def content_of(path, identity):
    """The database as a server opens it today, in the form of ``expected.json``."""
    with closing(SqliteStorage(path, identity)) as storage:
        return described(storage, StateMachine())


def execute(path, script):
    with closing(sqlite3.connect(path)) as database:
        database.executescript(script)


def dump(path):
    """All tables and rows, read from a copy: closing a database changes its files."""
    copy = path.parent.with_name("dumped")
    shutil.copytree(path.parent, copy, copy_function=shutil.copyfile)
    try:
        with closing(sqlite3.connect(copy / path.name)) as database:
            return list(database.iterdump())
    finally:
        copy.chmod(0o700)
        shutil.rmtree(copy)


def files_of(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir()}


def connect_with(before_statement):
    """A replacement for `sqlite3.connect` that calls a function before each statement and close."""
    connect = sqlite3.connect

    class Connection(sqlite3.Connection):
        def execute(self, statement, *values):
            before_statement(statement)
            return super().execute(statement, *values)

        def close(self):
            before_statement(None)
            super().close()

    return lambda *arguments, **options: connect(*arguments, **options, factory=Connection)
