"""The classes and functions of `spec` that have changed."""

from raft_ref.compat.changes import Adaptation, renamed_methods

CHANGED: dict[str, Adaptation] = {
    # --- after d06e224 ---
    "spec.monitor.checker:RuleChecker": renamed_methods(judge="check"),
    "spec.rules.rule:Rule": renamed_methods(judge="check"),
}
