"""Functions that `spec` no longer has. `spec.compat.modules` leads their old paths here."""

from __future__ import annotations

from raft_ref.compat.deprecation import deprecated
from raft_ref.types import Entry, Log
from spec.property_forms import Renaming
from spec.renaming import rename


@deprecated("rename_entry", "spec.renaming.rename")
def rename_entry(entry: Entry, renaming: Renaming) -> Entry:
    """``entry`` with its command renamed."""
    return rename(entry, renaming)


@deprecated("rename_log", "spec.renaming.rename")
def rename_log(log: Log, renaming: Renaming) -> Log:
    """``log`` with its commands renamed."""
    return rename(log, renaming)
