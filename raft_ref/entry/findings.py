"""Keeps the run of a test's bug in the project, where CI can upload it for a replay."""

import os
import re
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path

from raft_ref.entry.checker import Session
from raft_ref.support.checksums import record, remove_unless_changed

FOLDER = "raft-ref-findings"
"""Its name has no leading dot, since GitHub does not upload hidden files."""
_LONGEST_NAME = 100


@contextmanager
def findings_directory(subject: str) -> Iterator[str]:
    """Provide the path at which the running test saves a finding of ``subject``, without its
    earlier files. Git ignores the directory, which exists only while there is a finding."""
    test = os.environ.get("PYTEST_CURRENT_TEST", "").removesuffix(" (call)").rpartition("/")[2]
    name = re.sub(r"[^\w.]+", "-", f"{test.replace('.py::', '.')} {subject}").strip("-")
    root = Path(Session.root or os.getcwd())
    directory = _emptied(root / FOLDER / name[-_LONGEST_NAME:])
    # In a read-only checkout, the empty path leaves the finding in the user's cache.
    yield os.path.relpath(directory) if os.access(root, os.W_OK) else ""
    with suppress(OSError):
        if (script := directory / "replay.sh").exists():
            (directory / ".gitignore").write_text("*\n", "utf-8")
            record(directory / ".gitignore")
            if root == Path.cwd():
                script.write_bytes(_portable(script.read_bytes(), root))
                record(script)


def _emptied(directory: Path) -> Path:
    """Remove ``directory``, and return it. If the user has changed it, use one with a number."""
    free = directory
    for number in count(2):
        remove_unless_changed(free)
        if not os.path.lexists(free):
            break
        free = directory.with_name(f"{directory.name}-{number}")
    return free


def _portable(command: bytes, root: Path) -> bytes:
    """Return a command that also works in another checkout, from its ``root``."""
    found = shutil.which("python")
    if found and os.path.dirname(found) == os.path.dirname(sys.executable):
        command = command.replace(os.fsencode(sys.executable), b"python")
    return re.sub(rb"(?<=[ '])" + re.escape(os.fsencode(root)) + rb"(?=[/\s'])", b".", command)
