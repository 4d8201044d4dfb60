"""The classes and functions of `spec` that have changed, and their old forms."""

from __future__ import annotations

from typing import TYPE_CHECKING

from raft_ref.compat.changes import Adaptation, renamed_methods
from raft_ref.compat.deprecation import deprecated

if TYPE_CHECKING:
    from raft_ref.types import Entry, Log
    from spec.property_forms import Renaming


@deprecated("rename_entry", "spec.renaming.rename")
def rename_entry(entry: Entry, renaming: Renaming) -> Entry:
    """``entry`` with its command renamed."""
    from spec.renaming import rename

    return rename(entry, renaming)


@deprecated("rename_log", "spec.renaming.rename")
def rename_log(log: Log, renaming: Renaming) -> Log:
    """``log`` with its commands renamed."""
    from spec.renaming import rename

    return rename(log, renaming)


CHANGED: dict[str, Adaptation] = {
    # --- after d06e224 ---
    "spec.monitor.checker:RuleChecker": renamed_methods(judge="check"),
    "spec.rule_forms:Rule": renamed_methods(judge="check"),
}
