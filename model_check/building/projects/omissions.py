"""Chooses the files to leave out when a user's Raft project is copied for another build.

Such a copy has an earlier revision or instrumented sources, and its size is limited.

These are the files that the project lists under ``exclude``. If the repository is too large to
copy, they are also the files that the build is least likely to need.

`Omissions.kept` chooses these. It splits the tree into *parts*, each a small folder or a single
file, and drops parts until the rest fits: data before code, those that the project does not mention
before those that it does, and large before small. Manifests, build scripts and the code in the
project file's folder are never dropped for their size.
"""

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from model_check.building import checkout
from model_check.building.errors import TargetError
from model_check.building.projects.file import PROJECT_FILE, Project
from raft_ref.support.limits import size
from raft_ref.support.text import listed

_BUILD_FILE = re.compile(
    r"(?i)(gnu)?makefile|justfile|cmakelists\.txt|meson\.build|cargo\.(toml|lock)|pom\.xml"
    r"|go\.(mod|sum|work)|package\.json|pyproject\.toml|rebar\.config|.*\.(mk|sh|gradle(\.kts)?)"
)
_SOURCE = re.compile(r"\.(?:py|go|rs|java|kt|scala|[ch](?:c|pp|xx)?|[eh]rl|exs?|[cm]?[jt]s|jar)$")
_CRATE_ROOTS = "lib.rs", "main.rs"
"""Cargo refuses a workspace in which a member lacks these."""
_PARTS = 16
"""A folder is left out whole only if its size is at most the limit divided by this number."""


def is_build_file(name: str) -> bool:
    """Return whether the path is that of a manifest or a script, by its name."""
    return bool(_BUILD_FILE.fullmatch(name.rpartition("/")[2]))


def from_root(project: Project, *paths: str) -> list[str]:
    """Return ``paths`` of the project file as paths from the project's root."""
    root = project.root
    return [os.path.relpath(project.directory / path, root) for path in paths]


def matches(name: str, pattern: str) -> bool:
    """Return whether the path ``name`` is, or lies below, a path that fits ``pattern``."""
    return pattern in (".", name) or fnmatchcase(name, pattern) or fnmatchcase(name, f"{pattern}/*")


class Omissions:
    """The files that copies of a project leave out. Trees that share an instance omit the same."""

    def __init__(self, project: Project) -> None:
        self._project = project
        self._excluded = from_root(project, *project.table.exclude or ())
        self._bulk: set[str] = set()
        """The files and folders that were left out for their size."""

    @property
    def note(self) -> str:
        """A sentence to append, on what was left out for its size; empty if nothing was."""
        # Name at most the two top folders of each.
        tops = dict.fromkeys("/".join(name.split("/")[:-1][:2]) or name for name in self._bulk)
        places = listed(sorted(tops), 4)
        return places and (
            f". A copy holds at most {size(checkout.LARGEST_CHECKOUT)}, so it lacks files in "
            f"{places}; to choose others, list them as exclude in {self._project}"
        )

    def kept(self, sizes: Mapping[str, int]) -> Collection[str]:
        """Return the files to copy, given each file's size by its path. Remember what is left out.

        Raises:
            TargetError: if even those that may be needed are too large.
        """
        sizes = {name: length for name, length in sizes.items() if not self._is_omitted(name)}
        if (excess := sum(sizes.values()) - checkout.LARGEST_CHECKOUT) <= 0:
            return sizes.keys()
        parts = dict(_parts({it: sizes[it] for it in sizes if not _is_always_kept(it)}))
        for name in self._dispensable(parts, sizes):
            self._bulk.add(name)
            if (excess := excess - sum(parts[name].values())) <= 0:
                return [name for name in sizes if not self._is_omitted(name)]
        largest = sorted(parts.keys() - self._bulk, key=lambda name: -sum(parts[name].values()))
        raise TargetError(
            f"the project has over {size(checkout.LARGEST_CHECKOUT)} of files to copy, most in "
            f"{listed(largest, 3)}: list the folders that its build does not need as "
            f'exclude = ["FOLDER"] in {self._project}'
        )

    def is_wanted(self, name: str, _size: int) -> bool:
        """Return whether a file or a submodule is still to be copied."""
        return not self._is_omitted(name)

    def _is_omitted(self, name: str) -> bool:
        if any(matches(name, pattern) for pattern in self._excluded):
            return True
        if not self._bulk or _is_always_kept(name):
            return False
        return name in self._bulk or not self._bulk.isdisjoint(_folders(name))

    def _dispensable(
        self, parts: Mapping[str, Mapping[str, int]], sizes: Mapping[str, int]
    ) -> list[str]:
        """Return the ``parts`` that may be left out: data before code, distant before near, and
        large before small. The project's own code is never among them."""
        (home,), words = from_root(self._project, "."), self._words(sizes)
        ranks = {}
        for name, files in parts.items():
            has_code = any(map(_SOURCE.search, files))
            is_own = matches(name, home) or matches(home, name)
            if not (has_code and is_own):
                path = PurePosixPath(name)
                # A part that is a single file counts as named if its folder is.
                is_named = (path.parent if name in files else path).name in words
                ranks[name] = has_code, is_own or is_named, -sum(files.values()), name
        return sorted(ranks, key=ranks.__getitem__)

    def _words(self, sizes: Mapping[str, int]) -> set[str]:
        """Return the words of the project's commands, manifests and code. Imports and paths name
        the folders that it needs."""
        project = self._project
        (home,) = from_root(self._project, ".")
        words = {*re.findall(r"[\w-]+", f"{project.table.build} {project.table.adapter}")}
        for name, length in sizes.items() if home != "." else ():
            is_code = is_build_file(name) or _SOURCE.search(name)
            if is_code and length <= checkout.LARGEST_FILE and matches(name, home):
                with suppress(OSError):  # only the base has it
                    words.update(re.findall(r"[\w-]+", (project.root / name).read_text("latin-1")))
        return words


def _is_always_kept(name: str) -> bool:
    return is_build_file(name) or name.rpartition("/")[2] in (*_CRATE_ROOTS, PROJECT_FILE)


def _folders(name: str) -> Iterator[str]:
    return (name[: found.start()] for found in re.finditer("/", name))


def _parts(sizes: Mapping[str, int]) -> Iterator[tuple[str, dict[str, int]]]:
    """Yield the largest folders that are small enough, and the other files, with their sizes."""
    totals = defaultdict[str, int](int)
    parts = defaultdict[str, dict[str, int]](dict)
    for name, length in sizes.items():
        for folder in _folders(name):
            totals[folder] += length
    most = checkout.LARGEST_CHECKOUT // _PARTS
    for name, length in sizes.items():
        parts[next((it for it in _folders(name) if totals[it] <= most), name)][name] = length
    yield from parts.items()
