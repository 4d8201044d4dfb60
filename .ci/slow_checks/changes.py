"""Asks git how the working tree differs from a commit."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from slow_checks.record import RECORD


class GitError(Exception):
    """Git is missing, the folder is not a clone, or a commit is unknown."""


def _git(root: Path, *words: str) -> str:
    try:
        output = subprocess.check_output(["git", *words], cwd=root, stderr=subprocess.DEVNULL)
    except (subprocess.CalledProcessError, FileNotFoundError) as error:
        raise GitError from error
    return os.fsdecode(output)


def merge_base(root: Path, branch: str) -> str:
    """The hash of the last commit that HEAD shares with ``branch``."""
    return _git(root, "merge-base", branch, "HEAD").strip()


def changed_files(root: Path, commit: str) -> list[str]:
    """The files that are edited, new or deleted since ``commit``, except the record."""
    tracked = _git(root, "diff", "-z", "--name-only", "--no-renames", commit, "--")
    new = _git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return [file for file in (tracked + new).split("\0")[:-1] if not file.startswith(RECORD)]


def clean_commit(root: Path, name: str) -> str | None:
    """The hash of the commit ``name``, if the working tree equals it apart from the record."""
    try:
        if changed_files(root, name):
            return None
        return _git(root, "rev-parse", "--short=12", name).strip()
    except GitError:
        return None
