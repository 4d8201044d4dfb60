"""Reports in the terms of d06e224, for the command lines that only that release accepted."""

from __future__ import annotations

from typing import Any

OLD_COMMANDS = {
    "check replay": "check --replay",
    "conform play": "conform --schedules",
    "conform explore": "conform --explore",
    "conform replay": "conform --replay",
    "rules sufficient": "rules --sufficient",
    "rules necessary": "rules --necessary",
    "rules profiles": "rules --profiles",
    "vectors check": "vectors --check",
    "bench cluster": "bench --cluster",
}
"""The old values of the field ``command``, by the present ones."""
OLD_NEEDS = {"redundant": "hygiene"}
"""Likewise of the field ``need``, in the report of ``rules --necessary``."""


def in_old_terms(report: dict[str, Any]) -> dict[str, Any]:
    """``report`` with the values that a script for the old command line reads."""
    command = report["command"]
    old = report | {"command": OLD_COMMANDS.get(command, command)}
    if command == "rules necessary":
        old["rules"] = [
            each | {"need": OLD_NEEDS.get(each["need"], each["need"])} for each in report["rules"]
        ]
    return old
