"""Makes Python import a project's modules from a copy, however the original is installed.

``conform --against`` runs an earlier revision of a user's Raft from a copy. With an editable
install, Python would still import today's code, and every new bug would look old.

This file is the ``sitecustomize`` of the copy's commands, with a call of `install` appended. The
user's own Python runs it, so it imports only the standard library.
"""

import glob
import os
import site
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import module_from_spec, spec_from_file_location
from types import ModuleType


class CopyFinder:
    """Finds in ``copy`` each module that would come from ``original``, or that was installed from
    one of the original's ``source_folders``."""

    def __init__(self, original: str, copy: str, source_folders: Sequence[str]) -> None:
        self._original = original
        self._copy = copy
        self._source_folders = source_folders
        self._own = os.path.dirname(copy)
        self._standard_library = os.path.dirname(os.path.realpath(os.__file__))

    def moved(self, path: str) -> str:
        """Return the copy's counterpart of a ``path`` in the original, or else the path."""
        real = os.path.realpath(path)
        stays = _is_installed(real) or _is_in(real, self._own, self._standard_library)
        if stays or not _is_in(real, self._original):
            return path
        return self._copy + real[len(self._original) :]

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return what the other finders return, but in the copy."""
        others = (it for it in sys.meta_path if it is not self and hasattr(it, "find_spec"))
        spec = next(filter(None, (finder.find_spec(name, path, target) for finder in others)), None)
        if spec is None or spec.origin is None or not spec.has_location:
            return spec
        origin = spec.origin
        if _is_installed(origin) and not _is_in(origin, self._own):
            parents = name.split(".")[:-1]
            folders = [os.path.join(folder, *parents) for folder in self._source_folders]
            source = PathFinder.find_spec(name, folders)
            origin = source.origin if source and source.origin else origin
        if (moved := self.moved(origin)) == origin:
            return spec
        if not os.path.exists(moved):
            raise ModuleNotFoundError(f"this revision has no module {name!r}", name=name)
        return spec_from_file_location(name, moved)


def _is_in(path: str, *folders: str) -> bool:
    return any((path + os.sep).startswith(folder + os.sep) for folder in folders)


def _is_installed(path: str) -> bool:
    return not {"site-packages", "dist-packages"}.isdisjoint(path.split(os.sep))


def install(original: str, copy: str, source_folders: Sequence[str]) -> None:
    """Redirect the imports, and run the ``sitecustomize`` that this file hides."""
    here = os.path.dirname(__file__)
    finder = CopyFinder(original, copy, source_folders)
    earlier = [finder.moved(entry) for entry in sys.path if entry != here]
    sys.path[:] = earlier
    for prefix in (here, f"{here}/local"):  # where pip installs during the copy's build
        for folder in glob.glob(f"{glob.escape(prefix)}/lib*/*/*-packages"):
            site.addsitedir(folder)
    # The folders that were just added come first; the sort is stable.
    sys.path.sort(key=lambda entry: entry in earlier)
    sys.meta_path.insert(0, finder)
    hidden = PathFinder.find_spec("sitecustomize")
    if hidden and hidden.loader:
        hidden.loader.exec_module(module_from_spec(hidden))
