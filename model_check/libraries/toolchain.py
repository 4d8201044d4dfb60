"""The common part of the toolchains: finding a package, running a tool, explaining its failure."""

from __future__ import annotations

import os
import re
import shutil
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

from model_check.libraries.catalogue import Library, LibraryChoice, LibraryError
from model_check.libraries.checkout import Checkout, Files, directories, read_files
from model_check.libraries.processes import run_tool
from raft_ref.files.text import abridged, listed

DEEPEST_PACKAGE = 3
"""The levels of a checkout in which the library is looked for."""
_INTERRUPTED = re.compile(r"signal: (killed|terminated)|SIGKILL|SIGTERM|[Nn]o space left on device")


class CompileError(LibraryError):
    """The build failed, but may succeed with the adapter's files for another API."""

    def __init__(self, message: str, output: str = "") -> None:
        super().__init__(message)
        self.output = output


@dataclass(frozen=True, kw_only=True)
class OutputPatterns:
    """Regular expressions for lines that the tools of a language print."""

    download: str
    """Its group names what was downloaded."""
    too_old: str
    no_network: str
    no_version: str
    """``PACKAGE`` stands for the library's package."""
    error: str


@dataclass(frozen=True)
class Toolchain(ABC):
    """The tools of a language, during one build."""

    choice: LibraryChoice
    checkout: Checkout | None
    work: Path
    """It has the adapter's files in ``adapter``, and the checkout's in ``source``."""
    lock: int
    """Tools inherit it: one that outlives a killed raft-ref still keeps other builds out."""
    say: Callable[[str], None]

    tools: ClassVar[tuple[str, ...]]
    """The first one downloads."""
    remedy: ClassVar[str]
    """How to get the tools."""
    plumbing: ClassVar[str]
    """The skeleton's file that speaks the protocol."""
    patterns: ClassVar[OutputPatterns]
    program: ClassVar[str] = "adapter"
    """The file of a build that is started."""

    @abstractmethod
    def compile(self, files: Files, output: Path) -> None:
        """Build the adapter that consists of ``files`` into the empty directory ``output``."""

    @classmethod
    @abstractmethod
    def package_in(cls, directory: Path) -> str | None:
        """The name of the package whose root is ``directory``, if there is one."""

    @classmethod
    def root_of(cls, package: Path, source: Path) -> Path:
        """The directory with all that is needed to build a ``package`` found in ``source``."""
        return source

    @classmethod
    def command(cls, build: Path) -> tuple[str, ...]:
        """The command that starts a build."""
        return (str(build / cls.program),)

    def environment(self) -> Mapping[str, str]:
        """The user's, without the settings that are meant for other projects."""
        return os.environ

    @classmethod
    def find_tool(cls, name: str) -> str:
        """The path of a tool.

        Raises:
            LibraryError: if it is not installed.
        """
        if (path := shutil.which(name)) is None:
            raise LibraryError(f"this library needs {name}, which is not on the PATH: {cls.remedy}")
        return os.path.abspath(path)

    @classmethod
    def read_checkout(cls, library: Library, source: Path) -> Checkout:
        """The checkout of ``library`` in ``source``.

        Raises:
            LibraryError: if there is none, or several that are equally near.
        """
        found = [
            each
            for each in directories(source, DEEPEST_PACKAGE)
            if (each / library.marker).is_file() and cls.package_in(each) is not None
        ] or [
            each
            for each in directories(source, DEEPEST_PACKAGE)
            if cls.package_in(each) == library.package.rpartition(":")[2]
        ]
        if not found:
            raise LibraryError(
                f"{source} is not a checkout of {library.name}: it has neither {library.package} "
                f"nor another package with {library.marker}; give --source the root of a checkout"
            )
        least = min(len(each.parts) for each in found)
        package, *others = (each for each in found if len(each.parts) == least)
        if others:
            raise LibraryError(
                f"{package} and {others[0]} both hold {library.name}: give --source one of them"
            )
        root = cls.root_of(package, source)
        return Checkout(read_files(root), package.relative_to(root))

    def run(self, tool: str, *arguments: str | Path) -> str:
        """Run a tool in the adapter's directory, and return its output.

        Raises:
            LibraryError: if it fails.
        """
        command = self.find_tool(tool), *arguments
        exit_code, output = run_tool(
            command, self.work / "adapter", self.environment(), [self.lock]
        )
        if exit_code < 0:
            raise self._interrupted(tool, f"signal {-exit_code}")
        if exit_code:
            raise self.failure(tool, output)
        if downloaded := re.findall(self.patterns.download, output, re.MULTILINE):
            self.say(f"{tool} downloaded {listed(downloaded, 8)}")
        return output

    def _interrupted(self, tool: str, why: str) -> LibraryError:
        return LibraryError(
            f"{tool} could not finish the build for {self.choice} ({why}): check the free memory "
            "and disk space, and run the command again"
        )

    def failure(self, tool: str, output: str) -> LibraryError:
        """The error for a tool that has failed with this output."""
        choice, library, patterns = self.choice, self.choice.library, self.patterns
        for copy in (f"{self.work}/source/", "../source/", f"{self.work}/"):
            output = output.replace(copy, "")

        def quoted(pattern: str) -> str:
            found = re.search(rf"^.*(?:{pattern}).*", output, re.MULTILINE)
            return abridged(" ".join(found[0].split()), 400) if found else ""

        if found := _INTERRUPTED.search(output):
            return self._interrupted(tool, found[0])
        if line := quoted(patterns.too_old):
            return LibraryError(f"this {tool} cannot build {choice} ({line}): {self.remedy}")
        if line := quoted(patterns.no_network):
            return LibraryError(
                f"{tool} cannot download what {choice} needs ({line}): check the network, and the "
                f"proxy and offline settings of {tool}. Only the first build downloads"
            )
        tested = ", ".join(library.versions)
        no_version = patterns.no_version.replace("PACKAGE", re.escape(library.package))
        if choice.version and quoted(no_version):
            return LibraryError(
                f"{tool} finds no version {choice.version} of {library.package}: choose a "
                f"release, such as {tested}, or a checkout with --source DIR"
            )
        remedy = "the checkout must compile, and have" if choice.source else "choose a release with"
        remedy += f" the API of {tested}"
        if choice.version in library.versions:
            remedy = f"this release is tested, so check the toolchain, or {self.remedy}"
        line = quoted(patterns.error) or quoted(r"\S") or f"{tool} failed without a message"
        return CompileError(f"the adapter does not build with {choice} ({line}): {remedy}", output)
