"""Finds the import path of a Go Raft from before modules, which has no ``go.mod``.

``raft-ref adapter new`` generates a program that imports the user's Raft, and must give such
sources a module for that. Its path has to be the one by which their packages already import each
other.
"""

import re
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from model_check.building.git import GitFailed, git

GOPATH_VERSION = "1.21"
"""The version of the language in which Go compiles such sources. Their loops reuse variables."""
_IMPORTS = re.compile(r"(?ms)^import\s*(?:\(.*?\)|[^\n]*)")
_STANDARD = re.compile(
    "archive|compress|container|crypto|database|debug|encoding|go|hash|html|image|index|io|log|"
    "math|mime|net|os|path|regexp|runtime|sync|testing|text|time|unicode"
)
"""Matches the packages of the standard library that have others below them."""


def own_files(root: Path, pattern: str) -> Iterator[Path]:
    """Yield the files below ``root`` that match ``pattern``, but for those of dependencies."""
    for path in sorted(root.rglob(pattern)):
        folders = path.relative_to(root).parts[:-1]
        if not any(it[0] in "._" or it in ("vendor", "testdata") for it in folders):
            yield path


def import_path(root: Path) -> str | None:
    """Return the path by which the packages below ``root`` import each other. Without such imports,
    it is the address of the repository, or the folder's name. None if there is no Go file."""
    if not (files := [*own_files(root, "*.go")]):
        return None
    address = _address(root)
    imported = {
        path
        for file in files
        for block in _IMPORTS.findall(file.read_text("utf-8", "replace"))
        for path in re.findall(r'"([^"]+)"', block)
    }
    if address and any(f"{path}/".startswith(f"{address}/") for path in imported):
        return address
    # A fork, or a repository that has moved, still imports its old path.
    names = root.name, (address or "").rpartition("/")[2]
    votes: Counter[str] = Counter()
    for folder in sorted({file.parent.relative_to(root).as_posix() for file in files}):
        for path in sorted(imported):
            prefix = path if folder == "." else path.removesuffix(f"/{folder}")
            is_named_so = prefix.rpartition("/")[2] in names
            if (folder == "." or prefix != path) and not _STANDARD.fullmatch(path.split("/")[0]):
                votes[prefix] += is_named_so + (folder != ".")
    # One match may be chance: other projects have a package "log", too.
    likely = [path for path, count in votes.most_common(1) if count > (1 if address else 0)]
    return (
        next(iter(likely), address) or re.sub(r"(?a)[^\w-]+", "-", root.name).strip("-") or "raft"
    )


def _address(root: Path) -> str | None:
    """Return the import path that Git's remote ``origin`` gives the folder ``root``."""
    with suppress(GitFailed):
        url = git(root, "remote", "get-url", "origin").decode().strip()
        folder = git(root, "rev-parse", "--show-prefix").decode().strip()
        found = re.fullmatch(
            r"(?:\w+://)?(?:[^@/]+@)?([\w-]+\.[\w.-]+)(?::\d+)?[:/]([\w./-]+)", url
        )
        if found:
            return f"{found[1]}/{found[2].rstrip('/').removesuffix('.git')}/{folder}".rstrip("/")
    return None
