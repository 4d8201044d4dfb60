"""Finds the Raft in a student's checkout of MIT's 6.5840 lab, for ``raft-ref lab`` to build.

It also finds the packages that the Raft imports, and what the *harness*, the course's own test
code, demands of it.

The harness differs from year to year. Both it and the student's solution are recognised by patterns
in their Go source.

Checkouts have been laid out for GOPATH, with relative imports, and as modules of any name, and
students move them. So an import is resolved by looking for its directory.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Literal

from model_check.lab.go_source import GoFile
from raft_ref.support.text import listed

CONSTRUCTOR = r"^func\s+(Make)\s*\([^)]*\bClientEnd\b"
"""Matches the declaration of ``Make``, which creates a Raft server."""
CALL = r"^func\s*\(\s*\w+\s+\*ClientEnd\s*\)\s*(Call)\s*\("
"""Matches the declaration of ``ClientEnd.Call``, through which every RPC is sent."""
PERSISTER = r"^func\s+MakePersister\s*\(\s*\)"
"""Matches the constructor of the persister, which is the lab's simulated disk."""
_MOST_DIRECTORIES = 5000
"""The number of directories after which the search for the Raft gives up."""
HOST = re.compile(r"[\w.-]+\.[a-z]{2,}/")
"""Matches an import path that begins with a host name, such as ``github.com/``."""


class LabError(Exception):
    """The solution cannot be run. The message says why, and what to do."""

    def __init__(self, message: str, details: tuple[str, ...] = ()) -> None:
        super().__init__(message)
        self.details = details
        """Lines that Go has printed."""


@dataclass(frozen=True, kw_only=True)
class HarnessDemands:
    """The demands of a checkout's tests on a Raft. raft-ref's own runs demand no more."""

    has_snapshots: bool
    """Whether the service (the state machine on top of the Raft) calls ``Snapshot``."""
    asks_to_install: bool
    """Whether the service calls ``CondInstallSnapshot``."""
    order: Literal["", "gaps", "exact"]
    """The check of applied indexes: ``gaps`` forbids skipping an index; with snapshots,
    ``exact`` also forbids repeating an index. Empty if the tests check neither."""


class LabCheckout:
    """A student's checkout, with the one Raft package that lies at or below a directory.

    Raises:
        LabError: if there is none, or several.
        OSError: if a file cannot be read.
    """

    def __init__(self, directory: Path) -> None:
        self._files: dict[Path, list[GoFile]] = {}
        self.raft = self._find_raft(directory)
        """The directory of the Raft's package."""
        candidates = (folder / "go.mod" for folder in (self.raft, *self.raft.parents))
        self.go_mod = next((path for path in candidates if path.is_file()), None)
        self.module_text = self.go_mod.read_text("utf-8-sig", "replace") if self.go_mod else ""

    def files(self, directory: Path) -> list[GoFile]:
        """Return the Go files of a directory."""
        if directory not in self._files:
            paths = sorted(directory.glob("[!._]*.go"))
            self._files[directory] = [GoFile.read(path) for path in paths if path.is_file()]
        return self._files[directory]

    def resolve(self, file: GoFile, path: str) -> Path | None:
        """Return the directory of an import of ``file``; None if the checkout does not have it.

        If neither a relative path nor ``go.mod`` leads there, ever shorter ends of the path are
        tried near the Raft and in GOPATH. So ``6.824/labrpc`` is found as ``labrpc`` beside
        ``raft``.
        """
        if path.startswith("."):
            found = (file.path.parent / path).resolve()
            return found if _has_go(found) else None
        module = re.search(r'^\s*module\s+"?([^\s"]+)', self.module_text, re.MULTILINE)
        if self.go_mod and module and f"{path}/".startswith(f"{module[1]}/"):
            found = self.go_mod.parent / path[len(module[1]) + 1 :]
            if _has_go(found):
                return found.resolve()
        # A module that go.mod requires is Go's to fetch, even if a local directory has its name.
        required = re.findall(r"(\S+)\s+v\d", self.module_text)
        if HOST.match(path) and any(
            f"{path}/".startswith(f"{requirement}/") for requirement in required
        ):
            return None
        parts = path.split("/")
        roots = [*self.raft.parents[:3], *(parent / "vendor" for parent in self.raft.parents[:2])]
        roots += [Path(entry, "src") for entry in os.environ.get("GOPATH", "").split(":") if entry]
        candidates = (root.joinpath(*parts[skip:]) for skip in range(len(parts)) for root in roots)
        return next((candidate.resolve() for candidate in candidates if _has_go(candidate)), None)

    def is_harness(self, file: GoFile) -> bool:
        """Return whether a file of the Raft's package belongs to the course's tests.

        Not all of them end in ``_test.go``. For example, ``config.go`` counts because it imports
        ``testing`` or calls ``Make``, and defines no part of the Raft.
        """
        if file.find(CONSTRUCTOR) or file.find(r"^func\s*\(\s*\w+\s+\*?Raft\s*\)"):
            return file.is_test
        is_tester = any(imported.path == "testing" for imported in file.imports)
        return (
            file.is_test
            or is_tester
            or bool(file.find(r"\btester\.(?!Persister\b|Annotate)"))
            or bool(file.find(r"(?<![.\w])Make\("))
        )

    @cached_property
    def demands(self) -> HarnessDemands:
        """The demands of the harness, as its source shows them.

        For example, snapshots are demanded if the Raft defines ``Snapshot`` and the harness calls
        it. Without a harness, the definition is enough.
        """
        files = self.files(self.raft)
        harness = [file for file in files if self.is_harness(file)]
        has_harness = any(file.find(r"\bMake\(") for file in harness)

        def uses(method: str) -> bool:
            is_defined = any(file.find(rf"^func\s*\([^)]*\)\s*{method}\(") for file in files)
            is_called = any(file.find(rf"\.{method}\(") for file in harness)
            return is_defined and (is_called or not has_harness)

        is_exact = any(file.find(r"CommandIndex\s*!=.*lastApplied.*\+\s*1") for file in harness)
        has_order = any("out of order" in file.text for file in harness)
        order: Literal["", "gaps"] = "gaps" if has_order else ""
        return HarnessDemands(
            has_snapshots=uses("Snapshot"),
            asks_to_install=uses("CondInstallSnapshot"),
            order="exact" if is_exact else order,
        )

    def tests(self, name: str) -> list[str]:
        """Return the test of this name, or else the tests that it matches as in ``go test -run``.

        Raises:
            LabError: if there is none.
        """
        pattern = r"^func\s+(Test\w*)\s*\(\s*\w+\s+\*testing\.T\s*\)"
        files = (file for file in self.files(self.raft) if file.is_test)
        known = [found[1] for file in files for found in file.find_all(pattern)]
        try:
            chosen = [name] if name in known else [test for test in known if re.search(name, test)]
        except re.error:
            chosen = []
        if not chosen:
            choice = f"choose one of {listed(known, 60)}" if known else "it has no tests"
            raise LabError(f"{shown(self.raft)} has no test {name}: {choice}")
        return chosen

    def daemons(self) -> list[GoFile]:
        """Return the programs that the harness starts as servers, as it has done since 2026.

        ``main/NAME.go`` counts if it imports the Raft, and the harness has the string ``"NAME"``.
        """
        harness = "".join(file.text for file in self.files(self.raft) if self.is_harness(file))
        paths = sorted((self.raft.parent / "main").glob("*.go"))
        files = (GoFile.read(path) for path in paths if f'"{path.stem}"' in harness)
        return [
            file
            for file in files
            if any(self.resolve(file, imported.path) == self.raft for imported in file.imports)
        ]

    def _find_raft(self, directory: Path) -> Path:
        """Return the directory of the package that declares ``Make``.

        Among several, ``directory`` itself wins, and then a usual name: ``raft1`` over
        ``raft_old``.
        """
        found = []
        for folder in _directories(directory.resolve()):
            if any(not file.is_test and file.find(CONSTRUCTOR) for file in self.files(folder)):
                if folder == directory.resolve():
                    return folder
                found.append(folder)
        usual = [folder for folder in found if re.fullmatch(r"raft\d?", folder.name)]
        if len(usual or found) == 1:
            return (usual or found)[0]
        if found:
            names = listed([shown(folder) for folder in found], width=200)
            raise LabError(f"{directory} has several Rafts: name one of {names}")
        raise LabError(
            f"no Go file in or below {directory} has the lab's func Make(peers "
            "[]*labrpc.ClientEnd, ...): name the directory of your checkout"
        )


def shown(path: Path) -> str:
    """Return a path as the user would type it: relative, if it is below the current directory."""
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)


def _has_go(directory: Path) -> bool:
    return any(directory.glob("*.go"))


def _directories(root: Path) -> Iterator[Path]:
    """Yield ``root`` and the directories below it, except hidden and vendored directories."""
    for count, (directory, subdirectories, _) in enumerate(os.walk(root)):
        if count > _MOST_DIRECTORIES:
            raise LabError(f"{root} has too many directories: name that of your Raft")
        subdirectories[:] = sorted(
            name for name in subdirectories if name[0] != "." and name != "vendor"
        )
        yield Path(directory)
