"""Decides in which directories ``raft-ref adapter new`` creates its files.

There are two: the folder of the *adapter*, the program through which the checker will drive the
user's Raft, and the directory of the *project file* ``raft-ref.toml``, which says how to build and
start it.
"""

import os
from dataclasses import dataclass
from pathlib import Path

from model_check.building.git import repository_root
from model_check.building.projects.file import PROJECT_FILE

DEFAULT_FOLDER = Path("raft-check")
_MANIFESTS = "go.mod", "go.work", "Cargo.toml", "pyproject.toml", "pom.xml", "package.json"


@dataclass(frozen=True)
class Layout:
    """The absolute directories of a project: `folder` is in `project`, which is in `checkout`."""

    folder: Path
    """The adapter's directory."""
    project: Path
    """The project file's directory."""
    checkout: Path
    """The root of the user's sources; `folder` if it is outside them."""

    def above(self, name: str) -> list[Path]:
        """Return the checkout's files of this name in or above `folder`, the nearest first."""
        folders = self.folder, *self.folder.parents
        paths = (it / name for it in folders if it.is_relative_to(self.checkout))
        return [path for path in paths if path.is_file()]


def choose_layout(directory: Path | None) -> Layout:
    """Return the layout for an adapter in ``directory``, or else in `DEFAULT_FOLDER`.

    The project file goes into the current directory, if that is in the adapter's checkout and has
    no such file yet. Otherwise it goes beside the adapter.
    """
    here = Path.cwd()
    folder = Path(os.path.realpath(directory or DEFAULT_FOLDER))
    is_below = folder.is_relative_to(here)
    has_sources = directory is None or any((here / name).exists() for name in _MANIFESTS)
    checkout = repository_root(folder) or (here if is_below and has_sources else folder)
    fits = is_below and here.is_relative_to(checkout) and not os.path.lexists(here / PROJECT_FILE)
    return Layout(folder, here if fits else folder, checkout)


def relative(path: Path, start: Path | None = None) -> str:
    """Return the path, with slashes, from ``start`` or the current directory to ``path``."""
    return Path(os.path.relpath(path, start)).as_posix()
