"""Keeps the run of a test's bug in the project, where CI can upload it for a replay."""

import os
import re
import shutil
import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from raft_ref.entry.checker import Session

FOLDER = "raft-ref-findings"
"""Its name has no leading dot, since GitHub does not upload hidden files."""
_OWN_FILES = re.compile(r"\d+\.txt|details\.txt|replay\.sh|\.gitignore")
_LONGEST_NAME = 100


@contextmanager
def findings_directory(subject: str) -> Iterator[str]:
    """Provide the path at which the running test saves a finding of ``subject``, without its
    earlier files. Git ignores the directory, which exists only while there is a finding."""
    test = os.environ.get("PYTEST_CURRENT_TEST", "").removesuffix(" (call)").rpartition("/")[2]
    name = re.sub(r"[^\w.]+", "-", f"{test.replace('.py::', '.')} {subject}").strip("-")
    root = Path(Session.root or os.getcwd())
    directory = root / FOLDER / name[-_LONGEST_NAME:]
    with suppress(OSError):
        for path in directory.iterdir():
            if _OWN_FILES.fullmatch(path.name):
                path.unlink()
        directory.rmdir()
    # In a read-only checkout, the empty path leaves the finding in the user's cache.
    yield os.path.relpath(directory) if os.access(root, os.W_OK) else ""
    with suppress(OSError):
        if (script := directory / "replay.sh").exists():
            (directory / ".gitignore").write_text("*\n", "utf-8")
            if root == Path.cwd():
                script.write_bytes(_portable(script.read_bytes(), root))


def _portable(command: bytes, root: Path) -> bytes:
    """Return a command that also works in another checkout, from its ``root``."""
    found = shutil.which("python")
    if found and os.path.dirname(found) == os.path.dirname(sys.executable):
        command = command.replace(os.fsencode(sys.executable), b"python")
    return re.sub(rb"(?<=[ '])" + re.escape(os.fsencode(root)) + rb"(?=[/\s'])", b".", command)
