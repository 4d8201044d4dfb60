"""Runs Git on the repository of a user's Raft, to list its files and to read earlier revisions.

Checking a Raft must not change its repository, nor run code that the repository configures. So the
commands only read: no hook or filter runs, and nothing is written or fetched.
"""

import os
import subprocess
from pathlib import Path

from model_check.building.errors import TargetError

_READ_ONLY = {"GIT_OPTIONAL_LOCKS": "0", "GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
HOOK_VARIABLES = "GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE"
"""The variables by which a Git hook names its own repository, which need not be the checkout's."""


class GitFailed(TargetError):
    """Git is missing, or has refused a command."""


def repository_root(directory: Path) -> Path | None:
    """Return the root of the Git work tree that has the absolute path ``directory``, if any."""
    folders = directory, *directory.parents
    return next((folder for folder in folders if os.path.exists(folder / ".git")), None)


def outside_hooks() -> dict[str, str]:
    """Return the environment without the `HOOK_VARIABLES`."""
    return {name: value for name, value in os.environ.items() if name not in HOOK_VARIABLES}


def git(directory: Path, *arguments: str, given: bytes = b"") -> bytes:
    """Return the output of a Git command that is ``given`` this input."""
    try:
        done = subprocess.run(  # noqa: S603 - the user's Git
            ["git", "-c", "core.fsmonitor=", "-C", directory, *arguments],  # noqa: S607
            input=given,
            capture_output=True,
            check=False,
            env=outside_hooks() | _READ_ONLY,
        )
    except OSError as error:
        raise GitFailed(f"cannot start git: {error.strerror}") from None
    if done.returncode:
        raise GitFailed(" ".join(done.stderr.decode(errors="replace").split()))
    return done.stdout


def commit_of(revision: str, source: Path) -> str | None:
    """Return the hash of the commit that ``revision`` names, if it names one."""
    try:
        found = git(source, "rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")
    except GitFailed:
        return None
    return found.decode().strip() if found.strip().isalnum() else None
