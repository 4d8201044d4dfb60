"""Finds the Raft in a checkout, the packages that it imports, and what its harness demands.

Checkouts have been laid out for GOPATH, with relative imports, and as modules of any name, and
students move them. So an import is resolved by looking for its directory.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Literal

from model_check.wiretap.lab.go_source import GoFile
from raft_ref.files.text import listed

CONSTRUCTOR = r"^func\s+(Make)\s*\([^)]*\bClientEnd\b"
CALL = r"^func\s*\(\s*\w+\s+\*ClientEnd\s*\)\s*(Call)\s*\("
PERSISTER = r"^func\s+MakePersister\s*\(\s*\)"
_MOST_DIRECTORIES = 5000
HOST = re.compile(r"[\w.-]+\.[a-z]{2,}/")


class LabError(Exception):
    """The solution cannot be run. The message says why, and what to do."""

    def __init__(self, message: str, details: tuple[str, ...] = ()) -> None:
        super().__init__(message)
        self.details = details
        """Lines that Go has printed."""


@dataclass(frozen=True, kw_only=True)
class HarnessDemands:
    """The demands of a checkout's tests on a Raft. A steered run asks no more."""

    has_snapshots: bool
    asks_to_install: bool
    """Whether the service calls ``CondInstallSnapshot``."""
    order: Literal["", "gaps", "exact"]
    """Whether applied indexes may have no gap, or with snapshots, no repetition either."""


class LabCheckout:
    """The Raft at or below a directory.

    Raises:
        LabError: if there is none, or several.
        OSError: if a file cannot be read.
    """

    def __init__(self, directory: Path) -> None:
        self._files: dict[Path, list[GoFile]] = {}
        self.raft = self._find_raft(directory)
        """The directory of its package."""
        places = (each / "go.mod" for each in (self.raft, *self.raft.parents))
        self.go_mod = next((each for each in places if each.is_file()), None)
        self.module_text = self.go_mod.read_text("utf-8-sig", "replace") if self.go_mod else ""

    def files(self, directory: Path) -> list[GoFile]:
        """The Go files of a directory."""
        if directory not in self._files:
            paths = sorted(directory.glob("[!._]*.go"))
            self._files[directory] = [GoFile.read(each) for each in paths if each.is_file()]
        return self._files[directory]

    def resolve(self, file: GoFile, path: str) -> Path | None:
        """The directory of an import; None for a package that Go finds by itself."""
        if path.startswith("."):
            found = (file.path.parent / path).resolve()
            return found if _has_go(found) else None
        module = re.search(r'^\s*module\s+"?([^\s"]+)', self.module_text, re.MULTILINE)
        if self.go_mod and module and f"{path}/".startswith(f"{module[1]}/"):
            found = self.go_mod.parent / path[len(module[1]) + 1 :]
            if _has_go(found):
                return found.resolve()
        required = re.findall(r"(\S+)\s+v\d", self.module_text)
        if HOST.match(path) and any(f"{path}/".startswith(f"{each}/") for each in required):
            return None
        parts = path.split("/")
        roots = [*self.raft.parents[:3], *(each / "vendor" for each in self.raft.parents[:2])]
        roots += [Path(each, "src") for each in os.environ.get("GOPATH", "").split(":") if each]
        places = (root.joinpath(*parts[skip:]) for skip in range(len(parts)) for root in roots)
        return next((each.resolve() for each in places if _has_go(each)), None)

    def is_harness(self, file: GoFile) -> bool:
        """Whether a file of the Raft's package belongs to the tests."""
        if file.find(CONSTRUCTOR) or file.find(r"^func\s*\(\s*\w+\s+\*?Raft\s*\)"):
            return file.is_test
        is_tester = any(each.path == "testing" for each in file.imports)
        return (
            file.is_test
            or is_tester
            or bool(file.find(r"\btester\.(?!Persister\b|Annotate)"))
            or bool(file.find(r"(?<![.\w])Make\("))
        )

    @cached_property
    def demands(self) -> HarnessDemands:
        """Those of its harness. Without one, the methods of the Raft decide."""
        files = self.files(self.raft)
        harness = [each for each in files if self.is_harness(each)]
        has_harness = any(each.find(r"\bMake\(") for each in harness)

        def uses(method: str) -> bool:
            is_defined = any(each.find(rf"^func\s*\([^)]*\)\s*{method}\(") for each in files)
            is_called = any(each.find(rf"\.{method}\(") for each in harness)
            return is_defined and (is_called or not has_harness)

        is_exact = any(each.find(r"CommandIndex\s*!=.*lastApplied.*\+\s*1") for each in harness)
        has_order = any("out of order" in each.text for each in harness)
        return HarnessDemands(
            has_snapshots=uses("Snapshot"),
            asks_to_install=uses("CondInstallSnapshot"),
            order="exact" if is_exact else "gaps" if has_order else "",
        )

    def tests(self, name: str) -> list[str]:
        """The test of this name, or else those that it matches as in ``go test -run``.

        Raises:
            LabError: if there is none.
        """
        pattern = r"^func\s+(Test\w*)\s*\(\s*\w+\s+\*testing\.T\s*\)"
        files = (each for each in self.files(self.raft) if each.is_test)
        known = [found[1] for each in files for found in each.find_all(pattern)]
        try:
            chosen = [name] if name in known else [each for each in known if re.search(name, each)]
        except re.error:
            chosen = []
        if not chosen:
            choice = f"choose one of {listed(known, 60)}" if known else "it has no tests"
            raise LabError(f"{shown(self.raft)} has no test {name}: {choice}")
        return chosen

    def daemons(self) -> list[GoFile]:
        """The programs that the harness starts as servers, as it has done since 2026."""
        harness = "".join(each.text for each in self.files(self.raft) if self.is_harness(each))
        paths = sorted((self.raft.parent / "main").glob("*.go"))
        files = (GoFile.read(each) for each in paths if f'"{each.stem}"' in harness)
        return [
            file
            for file in files
            if any(self.resolve(file, each.path) == self.raft for each in file.imports)
        ]

    def _find_raft(self, directory: Path) -> Path:
        found = []
        for each in _directories(directory.resolve()):
            if any(not file.is_test and file.find(CONSTRUCTOR) for file in self.files(each)):
                if each == directory.resolve():
                    return each
                found.append(each)
        usual = [each for each in found if re.fullmatch(r"raft\d?", each.name)]
        if len(usual or found) == 1:
            return (usual or found)[0]
        if found:
            names = listed([shown(each) for each in found], width=200)
            raise LabError(f"{directory} has several Rafts: name one of {names}")
        raise LabError(
            f"no Go file in or below {directory} has the lab's func Make(peers "
            "[]*labrpc.ClientEnd, ...): name the directory of your checkout"
        )


def shown(path: Path) -> str:
    """A path as the user would type it."""
    return str(path.relative_to(Path.cwd()) if path.is_relative_to(Path.cwd()) else path)


def _has_go(directory: Path) -> bool:
    return any(directory.glob("*.go"))


def _directories(root: Path) -> Iterator[Path]:
    for count, (directory, inner, _) in enumerate(os.walk(root)):
        if count > _MOST_DIRECTORIES:
            raise LabError(f"{root} has too many directories: name that of your Raft")
        inner[:] = sorted(each for each in inner if each[0] != "." and each != "vendor")
        yield Path(directory)
