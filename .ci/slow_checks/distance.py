"""Measures how near a part is to a file: the nearer, the likelier it notices a fault there."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from enum import IntEnum, auto
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path

from slow_checks.parts import Part

_IMPORT = re.compile(
    r"^ *(?:from|import) ((?:model_check|raft_ref|spec|tests)\b[\w.]*)(?: import (\([^)]*|.*))?",
    re.MULTILINE,
)
_ENTRY_POINTS = ("model_check/__init__.py", "model_check/cli", "raft_ref/entry", "*/compat")
"""The paths whose imports are not followed, since they lead to all code. A part lists in its
sources the code that it uses through them."""

_COUNTS_AS = {"raft_ref/compat": "raft_ref/node.py", "spec/compat": "spec/rule_forms.py"}
"""For the code that serves earlier releases: a central file of its package, whose parts it also
selects. That code runs whenever the package is imported."""


class Link(IntEnum):
    """The ways in which a part can depend on a file, from the nearest to the farthest."""

    OWN = auto()
    """The file is a test, a script or the table of the part."""
    LISTED = auto()
    """The file is below one of the part's ``sources``."""
    IMPORTED = auto()
    """The part's tests import the file, directly or not."""
    SHARED = auto()
    """The file configures all parts."""


@dataclass(frozen=True, order=True)
class Distance:
    """The distance from a part to a file. Smaller is nearer."""

    link: Link
    degree: int = 0
    """The number of files below the listed source, or the length of the chain of imports."""

    def explain(self, file: str) -> str:
        """The reason why a change of ``file`` selects the part."""
        return {
            Link.OWN: f"runs {file}",
            Link.LISTED: f"lists {file}" + (f", as 1 of {self.degree}" if self.degree > 1 else ""),
            Link.IMPORTED: f"imports {file}, at depth {self.degree}",
            Link.SHARED: f"is configured by {file}",
        }[self.link]


def is_below(file: str, path: str) -> bool:
    """Whether ``file`` is ``path`` or lies below it. A ``*`` in ``path`` matches within a name."""
    if not file.startswith(path.partition("*")[0]):  # the usual case, decided quickly
        return False
    names, patterns = file.split("/"), path.split("/")
    return len(names) >= len(patterns) and all(map(fnmatchcase, names, patterns))


class Dependencies:
    """The dependencies of parts on the ``files`` of the project in ``root``."""

    def __init__(self, root: Path, files: Sequence[str]) -> None:
        self._root, self._files = root, frozenset(files)
        self._size = cache(self._count_files)
        self._own = cache(self._find_own_paths)
        self._depths = cache(self._find_import_depths)
        self._imports = cache(self._read_imports)

    def distance(self, part: Part, file: str) -> Distance | None:
        """The distance from ``part`` to ``file``, which need not exist; None if it is unused."""
        if any(is_below(file, path) for path in self._own(part)):
            return Distance(Link.OWN)
        files = [file, *(central for path, central in _COUNTS_AS.items() if is_below(file, path))]
        if listed := [path for path in part.sources for name in files if is_below(name, path)]:
            return Distance(Link.LISTED, min(map(self._size, listed)))
        depths = self._depths(part)
        if imported := [depths[name] for name in files if name in depths]:
            return Distance(Link.IMPORTED, min(imported))
        return None

    def _count_files(self, path: str) -> int:
        return sum(is_below(file, path) for file in self._files)

    def _find_own_paths(self, part: Part) -> list[str]:
        """The folder of a part's tests, and the scripts and modules that its commands run."""
        steps = " ".join(part.steps(self._root))
        paths = [part.tests, *re.findall(r"\b(?:docs|tests)/[\w./-]+", steps)]
        for module in re.findall(r"python -m (\S+)", steps):
            stem = module.replace(".", "/")
            paths += [f"{stem}.py", f"{stem}/__main__.py"]
        return paths

    def _find_import_depths(self, part: Part) -> dict[str, int]:
        """For each module that a part loads, the shortest chain of imports from its own files."""
        level = {path for path in self._own(part) if path.endswith(".py")}
        tests = (self._root / part.tests).glob("*.py")
        level.update(f"{part.tests}/{path.name}" for path in tests)
        depths: dict[str, int] = {}
        depth = 0
        while level:
            depths |= dict.fromkeys(level, depth)
            level = {module for file in level for module in self._imports(file)} - depths.keys()
            depth += 1
        return depths

    def _read_imports(self, file: str) -> set[str]:
        """The files that loading ``file`` can load directly, also within functions.

        An import of ``a.b`` gives both ``a/b.py`` and ``a/b/__init__.py``, whether they exist or
        not, so that a deleted module still selects the parts that import it.
        """
        if file not in self._files or any(is_below(file, path) for path in _ENTRY_POINTS):
            return set()
        try:
            source = (self._root / file).read_text("utf-8", errors="replace")
        except FileNotFoundError:  # deleted, but still in git's index
            return set()
        stems = []
        for module, names in _IMPORT.findall(source):
            stem = module.replace(".", "/")
            stems += [stem, *(f"{stem}/{name}" for name in re.findall(r"\b[a-z_]\w*", names))]
        loaded = {stem + ending for stem in stems for ending in (".py", "/__init__.py")}
        folder = file
        while folder := folder.rpartition("/")[0]:
            loaded.add(f"{folder}/__init__.py")
            if file.startswith("tests/slow/"):
                loaded.add(f"{folder}/conftest.py")
        return loaded
