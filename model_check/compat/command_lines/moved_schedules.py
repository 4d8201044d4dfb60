"""The paths of schedules that earlier releases had below ``tests/`` and ``model_check/``."""

from __future__ import annotations

import os
from dataclasses import dataclass
from pathlib import Path

from model_check.compat.command_lines.forms import OldForm
from model_check.compat.command_lines.line import CommandLine, Token

_NOW_IN_DOCS = {
    "schedules/outdated-candidate.txt": "how-to/outdated-candidate.txt",
    "peers/canonical_raft/votes-twice.txt": "findings/schedules/canonical-raft-votes-twice.txt",
    "peers/etcd/removed-leader-reads.txt": "findings/schedules/etcd-removed-leader-reads.txt",
    "peers/etcd/stale-read.txt": "findings/schedules/etcd-stale-read.txt",
    "peers/ra/conflicting-suffix.txt": "findings/schedules/ra-conflicting-suffix.txt",
    "peers/ra/read-waits.txt": "findings/schedules/ra-read-waits.txt",
}
"""The present path below ``docs/``, by the old path below ``tests/``."""


@dataclass(frozen=True)
class MovedSchedule(OldForm):
    """The old path of a schedule, in any clone. A file that is still there keeps its meaning."""

    of: str
    """The command to which it applies."""
    option: str | None = None
    """The option that takes the path; None if it is the command's first argument."""

    def rewrite(self, line: CommandLine) -> None:
        """Replace the path by the schedule's name, or by its present path."""
        if line.command != self.of:
            return
        for place, (text, value) in enumerate(line.words):
            if self.option is None and not text.startswith("-"):
                if present := _present_form(text, line.value_of("--library")):
                    line.words[place] = Token(present)
                    line.outdated.append(text)
                return  # further arguments are the adapter's command
            if text == self.option and value and (present := _present_form(value)):
                line.words[place] = Token(text, present)
                line.outdated.append(value)


def _present_form(argument: str, chosen_library: str | None = None) -> str | None:
    """Return the argument that now stands for a moved schedule; None for any other argument."""
    if os.path.exists(argument):
        return None
    path = Path(argument)
    for old, new in _NOW_IN_DOCS.items():
        if path.match(f"tests/{old}"):
            moved = path.parents[len(Path(old).parts)] / "docs" / new
            return str(moved) if os.path.exists(moved) else None
    if path.match("tests/libraries/*/*.txt"):
        folder = path.parent
    elif any(
        path.match(f"model_check/{old}libraries/*/findings/*.txt") for old in ("", "adapters/")
    ):
        folder = path.parents[1]
    else:
        return None
    # Imported here: every command imports this module, and most need no library.
    from model_check.targets.catalogue import libraries
    from model_check.targets.known_bugs import shipped_schedules

    for library in libraries().values():
        schedules = shipped_schedules(library)
        if library.directory.name == folder.name and path.stem in schedules:
            is_chosen = (chosen_library or "").partition("@")[0] == library.name
            is_found_by_name = is_chosen and not os.path.exists(path.stem)
            return path.stem if is_found_by_name else str(schedules[path.stem])
    return None
