"""Asks git how the working tree differs from a commit."""

from __future__ import annotations

import os
import subprocess
import tomllib
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

from slow_checks.normal_form import normal_form
from slow_checks.parts import PARTS, Part
from slow_checks.record import RECORD

PROJECT = "pyproject.toml"


class GitError(Exception):
    """Git is missing, the folder is not a clone, or a commit or a file is unknown."""


def _git(root: Path, *words: str) -> bytes:
    try:
        return subprocess.check_output(["git", *words], cwd=root, stderr=subprocess.DEVNULL)
    except (subprocess.CalledProcessError, FileNotFoundError) as error:
        raise GitError from error


def _paths(root: Path, command: str, *words: str) -> list[str]:
    return os.fsdecode(_git(root, command, "-z", *words)).split("\0")[:-1]


def project_files(root: Path) -> list[str]:
    """The files that git tracks, and the new ones that it does not ignore."""
    return _paths(root, "ls-files", "--cached", "--others", "--exclude-standard")


def merge_base(root: Path, branch: str) -> str:
    """The hash of the last commit that HEAD shares with ``branch``."""
    return _git(root, "merge-base", branch, "HEAD").decode().strip()


def clean_commit(root: Path, name: str) -> str | None:
    """The hash of the commit ``name``, if the working tree equals that commit."""
    try:
        if Changes(root, name).files:
            return None
        return _git(root, "rev-parse", "--short=12", name).decode().strip()
    except GitError:
        return None


class Changes:
    """The differences between a commit and the working tree. Raises `GitError` without either."""

    def __init__(self, root: Path, commit: str) -> None:
        self._root, self._commit = root, commit
        tracked = _paths(root, "diff", "--name-only", "--no-renames", commit, "--")
        new = _paths(root, "ls-files", "--others", "--exclude-standard")
        self.files = [file for file in tracked + new if not file.startswith(RECORD)]
        """The files that are edited, new or deleted, except the record."""
        self.is_significant = cache(self._is_significant)
        self._tables = cache(self._read_tables)

    def _is_significant(self, file: str) -> bool:
        """Whether more than comments and layout have changed in one of `files`."""
        old, new = self._versions(file)
        if old is None or new is None or old == new:  # equal content: the permissions have changed
            return True
        return normal_form(file, old) != normal_form(file, new)

    def settings_of(self, part: Part) -> Iterator[str]:
        """The configuration files in which a setting has changed that can affect ``part``."""
        for file in (PARTS, PROJECT):
            if file in self.files:
                old, new = (_settings(part, file, tables) for tables in self._tables(file))
                if old != new:
                    yield file

    def _versions(self, file: str) -> tuple[bytes | None, bytes | None]:
        """The old and the new content of ``file``; None for a version that does not exist."""
        path = self._root / file
        new = path.read_bytes() if path.is_file() else None
        try:
            return _git(self._root, "cat-file", "blob", f"{self._commit}:{file}"), new
        except GitError:
            return None, new

    def _read_tables(self, file: str) -> list[dict[str, Any]]:
        return [_parse_toml(content) for content in self._versions(file)]


def _parse_toml(content: bytes | None) -> dict[str, Any]:
    """The tables of a file. A missing or damaged file has none, so all its settings differ."""
    try:
        return tomllib.loads((content or b"").decode())
    except ValueError:
        return {}


def _settings(part: Part, file: str, tables: dict[str, Any]) -> list[object]:
    """The settings in a configuration file that can affect the result of ``part``."""
    if file == PARTS:
        table = tables.get(part.table, {})
        return [table.get(key) for key in ("debian", "extras", "setup", "commands", "serial")]
    project, tools = tables.get("project", {}), tables.get("tool", {})
    return [project.get("dependencies"), project.get("optional-dependencies"), tools.get("pytest")]
