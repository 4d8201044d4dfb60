"""Hides the files in which an earlier, real run of the Raft has left its state.

A file that a server writes in the trial is hidden anyway. But a Raft may save only now and then, or
at its shutdown. Such a file differs from a configuration: without it, a server starts with less.
"""

import os
from collections.abc import Iterable, Sized
from contextlib import suppress

from raft_ref.aio.errors import is_installed, is_ours
from raft_ref.aio.files import Files
from raft_ref.aio.machine import Machine, spare_machine
from raft_ref.aio.process import Process
from raft_ref.aio.server import defines

_MOST_FILES = 16


def hide_old_data(new: Machine, read: Iterable[str]) -> None:
    """Add to `Files.hidden` the old data among the paths that a ``new`` server has ``read``."""
    paths = [it for it in read if not (it.endswith(".py") or is_ours(it) or is_installed(it))]
    files = [*filter(os.path.isfile, paths)][:_MOST_FILES]
    amount = new.run(_amount_of_state) if files else 0
    for path in files if amount else ():
        Files.hidden.add(path)
        without = amount
        with suppress(Exception), spare_machine(new.setup, new.node) as other:  # it may need it
            without = other.run(_amount_of_state)
        if without < amount:
            amount = without
        else:
            Files.hidden.remove(path)


def _amount_of_state(process: Process) -> int:
    """A number that grows with a server's term, log and state machine."""
    state = process.first_state
    applied = None
    if defines(process.server, "applied_state"):
        with suppress(Exception):  # the trial of clients reports it
            applied = process.server.applied_state()
    keys = len(applied) if isinstance(applied, Sized) else 0
    return state.current_term + state.last_index + keys
