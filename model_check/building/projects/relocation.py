"""Rewrites the references to a user's Raft project, so that a build in a copy uses only that copy.

The copy may hold the *base*, the earlier revision with which ``conform --against`` compares a
change.

A base that used the current Raft would show every new bug too, and the check would pass. References
are absolute paths in files, commands and variables, symbolic links, and installed Python packages.
Relative paths to other checkouts become absolute, since the copy is not beside them.

`Relocation.text` replaces the path of the original in one text; `tree`, `command` and `environment`
apply it to files, commands and variables. For a project in ``/src/raft``, ``-I/src/raft/include``
becomes ``-ICOPY/include``, a sibling checkout ``../util`` becomes ``/src/util``, and the virtual
environment ``/src/raft/.venv`` stays.
"""

import os
import re
import shlex
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

from model_check.building.cache import cache_directory
from model_check.building.checkout import Tree, TreeFile, directories
from model_check.building.git import HOOK_VARIABLES
from model_check.building.projects import python_imports
from model_check.building.projects.omissions import is_build_file

_PYTHON_MANIFESTS = "pyproject.toml", "setup.py", "setup.cfg"
_MANIFESTS = "go.mod", "go.work", "Cargo.toml", "pom.xml", "package.json", *_PYTHON_MANIFESTS
# A path that begins with "../", also directly after a compiler's -I, -L or -C.
_UPWARD_PATH = re.compile(r"(?:(?<![\w./})*-])|(?<=-[ILC]))(?:\.\./)+(\w[\w./-]*)")
_UNMOVED = "HOME", "PWD", "OLDPWD", "GOPATH", "_", *HOOK_VARIABLES


@dataclass(frozen=True)
class Relocation:
    """The move of a tree from the directory ``original`` to the directory ``copy``."""

    original: Path
    copy: Path

    @property
    def python_folder(self) -> Path:
        """The folder beside the copy for `sitecustomize`, and for what pip installs."""
        return self.copy.parent / "python"

    @property
    def install_folder(self) -> Path:
        """The folder beside the copy for what other tools install."""
        return self.copy.parent / "installed"

    @cached_property
    def _paths(self) -> re.Pattern[str]:
        """Matches each spelling of the original directory. The group is the path below it."""
        spellings = [str(self.original)]
        home = Path(os.path.expanduser("~"))
        if home in self.original.parents:
            below = self.original.relative_to(home)
            spellings += (f"{word}/{below}" for word in ("~", "$HOME", "${HOME}", "$(HOME)"))
        logical = Path(os.environ.get("PWD", "/"))  # the user's way there may pass a link
        spellings += (
            str(it) for it in (logical, *logical.parents) if it.resolve() == self.original
        )
        # The start of a path: not amid another, but perhaps after a flag such as -I, or file://.
        start = r"(?:(?<![\w./})*-])|(?<=-[ILC])|(?<=file://))"
        return re.compile(rf"{start}(?:{'|'.join(map(re.escape, spellings))})(?![\w.-])([\w./-]*)")

    def text(self, text: str) -> str:
        """Return ``text`` with the absolute paths redirected, except those of shared tools."""

        def moved(found: re.Match[str]) -> str:
            path = Path(os.path.normpath(f"{self.original}{found[1]}"))
            inner = [it for it in (path, *path.parents) if self.original in it.parents]
            is_shared = cache_directory() in inner or any(map(is_virtual_environment, inner))
            stays = is_shared or not path.is_relative_to(self.original)
            return found[0] if stays else f"{self.copy}{found[1]}"

        return self._paths.sub(moved, text)

    def tree(self, tree: Tree) -> Tree:
        """Return ``tree`` with its texts and links redirected."""
        return {name: self._file(name, file) for name, file in tree.items()}

    def _file(self, name: str, file: TreeFile) -> TreeFile:
        if file.is_binary:
            return file
        text = os.fsdecode(file.content)
        if file.kind == "link" and os.path.normpath(Path(name).parent / text).startswith(".."):
            text = os.path.normpath((self.original / name).parent / text)
        elif is_build_file(name):
            text = self._anchored(text, (self.original / name).parent, Path(name).name)
        return file._replace(content=os.fsencode(self.text(text)))

    def _anchored(self, text: str, directory: Path, file: str = "") -> str:
        """Return ``text`` with its relative paths to other checkouts made absolute."""
        paths = sibling_paths(text, self.original, directory, file)
        return _UPWARD_PATH.sub(lambda found: paths.get(found[0], found[0]), text)

    def command(self, text: str, directory: Path) -> str:
        """Return a shell command for the copy, which in the original runs in ``directory``. It
        keeps using the original's virtual environments, which are not copied."""

        def shared(found: re.Match[str]) -> str:
            path = directory / found[0]
            return shlex.quote(str(path)) if is_virtual_environment(path) else found[0]

        text = self._anchored(text, directory)
        # A relative folder before "/bin/", as in ".venv/bin/python".
        text = re.sub(r"(?<![^\s;&(])[\w.][\w./-]*(?=/bin/)", shared, self.text(text))
        return text.replace("PYTHONPATH=", f"PYTHONPATH={shlex.quote(str(self.python_folder))}:")

    def environment(self) -> dict[str, str]:
        """Return the variables that the commands of the written copy need."""
        changed = {}
        for name, value in os.environ.items():
            # A path that the copy lacks is a tool's cache, and stays. Search paths always move.
            moved = self.text(value)
            is_searched = name.endswith(("PATH", "FLAGS", "LIBS", "WORK"))
            if moved != value and name not in _UNMOVED and (is_searched or os.path.exists(moved)):
                changed[name] = f"{moved}:{value}" if name == "PATH" else moved
        paths = str(self.python_folder), self.text(os.environ.get("PYTHONPATH", ""))
        return {
            **changed,
            "PYTHONPATH": ":".join(filter(None, paths)),
            "PIP_PREFIX": str(self.python_folder),
            "PIP_IGNORE_INSTALLED": "1",  # or pip would uninstall the original
            "VIRTUAL_ENV": "",
            "UV_PROJECT_ENVIRONMENT": ".venv",
            "GIT_CEILING_DIRECTORIES": str(self.copy.parent),
        }

    def sitecustomize(self) -> str:
        """Return the source of the module that redirects Python's imports."""
        folders = [
            str(folder / below)
            for folder in directories(self.original, 2)
            if any((folder / name).exists() for name in _PYTHON_MANIFESTS)
            for below in ("", "src", "lib", "python")
        ]
        call = f"install({str(self.original)!a}, {str(self.copy)!a}, {folders!a})\n"
        return Path(python_imports.__file__).read_text("utf-8") + call


def sibling_paths(text: str, root: Path, directory: Path, file: str = "") -> dict[str, str]:
    """Return the absolute form of each relative path that leaves ``root`` for a checkout. ``text``
    is a command that runs in ``directory``, or the ``file`` of this name there.

    Other paths, such as ``../build``, may be outputs, which a copy must not share.
    """
    paths = {}
    for found in _UPWARD_PATH.finditer(text):
        if not os.path.normpath(directory.relative_to(root) / found[0]).startswith("../"):
            continue
        if file not in _MANIFESTS and os.path.exists(directory / found[1]):
            continue  # a script has changed to a subdirectory first
        path = Path(os.path.normpath(directory / found[0]))
        folders = (it for it in (path, *path.parents) if it not in root.parents)
        if any(os.path.exists(it / name) for it in folders for name in (".git", *_MANIFESTS)):
            paths[found[0]] = f"{path}/" if found[0].endswith("/") else str(path)
    return paths


def is_virtual_environment(folder: Path) -> bool:
    """Return whether ``folder`` is an environment of Python or conda."""
    return any(os.path.exists(folder / marker) for marker in ("pyvenv.cfg", "conda-meta"))
