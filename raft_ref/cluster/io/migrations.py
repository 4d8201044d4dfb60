"""Migrations of a live server's database from the formats of earlier releases.

======  =======  ==================================================================================
format  release  change
======  =======  ==================================================================================
1       0.1.0
2       0.1.0    ``identity`` also records the name of the cluster and its members
3       0.3.0    ``entry`` has a ``kind``; ``record`` has the snapshot, and all that changes rarely
4       0.4.0    ``state`` numbers the transactions; ``run`` has the starts of the server
======  =======  ==================================================================================

Term and vote, the rows of commands, their checksums, and their meaning are the same in all
formats. So a migration takes the same time for a log of any length.
"""

import sqlite3
from collections.abc import Callable, Mapping
from zlib import crc32

type Migration = Callable[[sqlite3.Connection, str, str], None]
"""Converts a database to the next format, given the name and the members of its cluster as the
table ``identity`` stores them. Raises `sqlite3.DatabaseError` if it is not in the format that it
records."""


def _record_cluster(database: sqlite3.Connection, cluster: str, members: str) -> None:
    found = database.execute("SELECT * FROM identity")
    (server, *_), *_ = found.fetchall()
    if [name for name, *_ in found.description] != ["server", "format"]:
        raise sqlite3.DatabaseError("it records format 1, but has the columns of another")
    database.execute("DROP TABLE identity")
    database.execute(
        "CREATE TABLE identity (server INTEGER NOT NULL, format INTEGER NOT NULL, "
        "cluster TEXT NOT NULL, members TEXT NOT NULL)"
    )
    database.execute("INSERT INTO identity VALUES (?, 2, ?, ?)", (server, cluster, members))


def _add_record(database: sqlite3.Connection, _cluster: str, _members: str) -> None:
    database.execute("ALTER TABLE entry ADD COLUMN kind INTEGER NOT NULL DEFAULT 0")
    database.execute("CREATE TABLE record (content TEXT NOT NULL, checksum INTEGER NOT NULL)")
    database.execute("INSERT INTO record VALUES ('{}', ?)", (crc32(b"{}"),))
    database.execute("UPDATE identity SET format = 3")


def _add_serial(database: sqlite3.Connection, _cluster: str, _members: str) -> None:
    for column in ("serial", "is_open", "serial_checksum"):
        database.execute(f"ALTER TABLE state ADD COLUMN {column} INTEGER NOT NULL DEFAULT 0")
    database.execute("CREATE TABLE run (epoch INTEGER PRIMARY KEY, token INTEGER NOT NULL)")
    database.execute("UPDATE identity SET format = 4")


MIGRATIONS: Mapping[int, Migration] = {1: _record_cluster, 2: _add_record, 3: _add_serial}
"""By the format that each begins with. The caller runs all that it needs in one transaction."""
