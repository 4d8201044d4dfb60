"""Migrations of a live server's database from the formats of earlier releases.

======  =======  ==================================================================================
format  release  change
======  =======  ==================================================================================
1       d06e224
2       2b9d725  ``identity`` also records the name of the cluster and its members
======  =======  ==================================================================================

The tables ``state`` and ``entry``, their checksums, and the meaning of commands are the same in
both formats. So a migration takes the same time for a log of any length.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Callable, Mapping
from typing import TypeAlias

Migration: TypeAlias = Callable[[sqlite3.Connection, str, str], None]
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


MIGRATIONS: Mapping[int, Migration] = {1: _record_cluster}
"""By the format that each begins with. The caller runs all that it needs in one transaction."""
