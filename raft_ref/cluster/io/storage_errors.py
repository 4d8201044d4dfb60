"""Turns failures of a live Raft server's database and files into messages for its operator.

A server that cannot trust its stored term, vote or log must stop. The code that reads and writes
them runs inside `storage_errors`, so that it stops with a `StorageError` that names the file, the
problem and, where there is one, the remedy.
"""

import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from raft_ref.cluster.server.storage import StorageError

REPLACE = "remove it (raft-ref cluster remove), and add a server with a new number"

_OF_DISK = ("SQLITE_FULL", "SQLITE_IOERR", "SQLITE_READONLY", "SQLITE_CANTOPEN")
_DISK_REMEDY = "check that the disk has room, and that the file and its directory may be written"


def damaged(path: Path, problem: str) -> StorageError:
    """The error for a file that is damaged, or does not fit the others."""
    return StorageError(
        f"{path} is damaged: {problem}; give the server all its latest files, or {REPLACE}"
    )


def in_use(path: Path) -> StorageError:
    """The error for a database that another process has open."""
    return StorageError(f"{path} is in use by another process")


@contextmanager
def storage_errors(path: Path, action: str) -> Iterator[None]:
    """Turn the errors of SQLite and of the system into `StorageError`."""
    try:
        yield
    except sqlite3.OperationalError as error:
        if "locked" in str(error):
            raise in_use(path) from None
        if "no such" in str(error):  # a table or a column
            raise damaged(path, str(error)) from None
        is_of_disk = getattr(error, "sqlite_errorname", "").startswith(_OF_DISK)
        remedy = f"; {_DISK_REMEDY}" if is_of_disk else ""
        raise StorageError(f"cannot {action} {path}: {error}{remedy}") from None
    except (sqlite3.DatabaseError, ValueError, TypeError, AttributeError) as error:
        raise damaged(path, str(error)) from None
    except OSError as error:
        raise StorageError(f"cannot {action} {path}: {error}; {_DISK_REMEDY}") from None
    except OverflowError as error:
        raise StorageError(f"cannot {action} {path}: {error}") from None
