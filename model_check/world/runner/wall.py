"""Starts a run's process so that it and its servers can change only the runs' own files.

A user's Raft runs unchanged in a simulated cluster, and must not write to the real machine. So
Linux's Landlock restricts the process. The Python kit has the same wall, with the limits that
`raft_ref.aio.sandbox.wall` lists. The Go packages ``disk`` and ``wall`` redirect or explain nearly
all calls before they reach it.
"""

import os
import shutil
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from raft_ref.support import landlock
from raft_ref.support.scratch import claim_directory


@contextmanager
def scratch_directory() -> Iterator[Path]:
    """Provide an empty directory for the servers' files, which is deleted afterwards."""
    path, lock = claim_directory()
    try:
        yield Path(path)
    finally:
        shutil.rmtree(path, ignore_errors=True)
        os.close(lock)


def behind_wall[ProcessT](
    writable: Iterable[str | Path], start: Callable[[], ProcessT]
) -> ProcessT:
    """Call ``start`` on a thread that can change only the ``writable`` paths, which must exist, and
    cannot reach other processes or hosts. A process that it starts inherits these limits."""

    def restricted() -> ProcessT:
        landlock.restrict(writable, isolates=True)
        return start()

    with ThreadPoolExecutor(1) as thread:
        return thread.submit(restricted).result()
