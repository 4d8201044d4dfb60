"""The base class of the toolchains, which build adapters in Go, Rust and Java.

A subclass knows how to compile its language. This module has the common parts: it finds the library
in a user's checkout, runs a tool, and turns the output of a failed tool into an error that says
what to do.

An *adapter* is a small program that links a Raft library, so that the checker can drive it.
"""

import os
import re
import shutil
from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar, Literal

from model_check.building.catalogue import Library, LibraryChoice
from model_check.building.checkout import (
    Checkout,
    Files,
    directories,
    read_files,
    without_saved_runs,
)
from model_check.building.confinement import Confinement, require_no_denial
from model_check.building.errors import TargetError
from model_check.building.processes import run_tool
from raft_ref.support.text import abridged, listed

type Instrumentation = Literal["none", "probes", "coverage"]
"""The code that a build adds to the library: `model_check.building.probes`, or the counters of the
language's coverage tool."""

DEEPEST_PACKAGE = 3
"""The number of directory levels of a checkout in which the library is looked for."""
_INTERRUPTED = re.compile(r"signal: (killed|terminated)|SIGKILL|SIGTERM|[Nn]o space left on device")
"""Matches the output of a tool whose compiler was killed, or ran out of disk space."""


class CompileError(TargetError):
    """The sources do not compile. The adapter's files for another API of the library may."""

    def __init__(self, message: str, output: str = "", line: str = "") -> None:
        super().__init__(message)
        self.output = output
        self.line = line
        """The first error in the output."""


class MissingSources(TargetError):
    """The registry has no sources of a release. It may still have the compiled library."""


@dataclass(frozen=True, kw_only=True)
class OutputPatterns:
    """Regular expressions for lines that the tools of a language print."""

    download: str
    """Matches a download. Its group names the package."""
    too_old: str
    """Matches a complaint that the installed tools are too old."""
    no_network: str
    """Matches a failure to reach the registry."""
    no_version: str
    """Matches a complaint that the release does not exist. ``PACKAGE`` stands for its package."""
    error: str
    """Matches an error of the compiler."""
    in_library: str
    """Matches a sign that the library's own sources do not compile."""
    in_adapter: str
    """Matches a sign that the adapter's sources do not compile."""
    bad_setting: str = "(?!)"
    """Matches a complaint about a directory or a program that the user's settings name."""


@dataclass(frozen=True)
class Toolchain(ABC):
    """The tools of a language, during one build."""

    choice: LibraryChoice
    checkout: Checkout | None
    work: Path
    """The build directory, with the adapter's files in ``adapter``, the checkout's in
    ``source``."""
    lock: int
    """The descriptor of the lock on `work`. Tools inherit it, so a tool that outlives a killed
    raft-ref still keeps other builds out."""
    say: Callable[[str], None]
    """Shows a line of progress."""
    instrumentation: Instrumentation = "none"

    tools: ClassVar[tuple[str, ...]]
    """The programs that must be installed. The first of them downloads the dependencies."""
    remedy: ClassVar[str]
    """The advice on how to install the tools."""
    protocol_file: ClassVar[str]
    """The name of the source file that talks to the checker, shared by this language's adapters."""
    manifest: ClassVar[str]
    """The name of the file that describes a package."""
    patterns: ClassVar[OutputPatterns]
    program: ClassVar[str] = "adapter"
    """The file of a build that is started."""

    @abstractmethod
    def compile(self, files: Files, output: Path) -> None:
        """Build the adapter that consists of ``files`` into the empty directory ``output``."""

    @abstractmethod
    def download_release(self, files: Files) -> Path:
        """Return a directory with the release's sources, for the adapter with these ``files``."""

    @classmethod
    @abstractmethod
    def package_in(cls, directory: Path) -> str | None:
        """Return the name of the package whose root is ``directory``, if there is one."""

    @classmethod
    def root_of(cls, package: Path, source: Path) -> Path:
        """Return the directory to copy for building a ``package`` that was found in ``source``."""
        return source

    @classmethod
    def command(cls, build: Path) -> tuple[str, ...]:
        """Return the command that starts the adapter in the directory ``build``."""
        return (str(build / cls.program),)

    @classmethod
    def build_of(cls, command: Sequence[str]) -> Path:
        """Return the directory of the build that a result of `command` starts."""
        return Path(command[0]).parent

    def environment(self) -> Mapping[str, str]:
        """Return the build's environment variables: the user's, minus project-specific flags."""
        return os.environ

    @classmethod
    def find_tool(cls, name: str) -> str:
        """Return the absolute path of a tool.

        Raises:
            TargetError: if it is not installed.
        """
        if (path := shutil.which(name)) is None:
            others = ", ".join(tool for tool in cls.tools if tool != name)
            also = others and f" (a build also needs {others})"
            raise TargetError(
                f"this library needs {name}, which is not on the PATH{also}: {cls.remedy}"
            )
        return os.path.abspath(path)

    @classmethod
    def read_checkout(cls, library: Library, source: Path) -> Checkout:
        """Find ``library`` in or below the directory ``source``, and return its files."""
        package = cls.find_package(library, source)
        root = cls.root_of(package, source)
        return Checkout(without_saved_runs(read_files(root)), package.relative_to(root))

    @classmethod
    def find_package(cls, library: Library, source: Path) -> Path:
        """Return the directory of ``library`` in or below the directory ``source``.

        A fork may have another name, so the package is first recognised by a typical file, such as
        etcd raft's ``rawnode.go``, and only then by its name. The match nearest to ``source`` wins.

        Raises:
            TargetError: if there is none, or several that are equally near.
        """
        found = [
            directory
            for directory in directories(source, DEEPEST_PACKAGE)
            if (directory / library.marker).is_file() and cls.package_in(directory) is not None
        ] or [
            directory
            for directory in directories(source, DEEPEST_PACKAGE)
            # Of Maven's ``group:artifact``, only the artifact names the directory.
            if cls.package_in(directory) == library.package.rpartition(":")[2]
        ]
        if not found:
            raise TargetError(
                f"{source} is not a checkout of {library.name}: it has neither {library.package} "
                f"nor another package with {library.marker}; give --source the root of a checkout"
            )
        least_depth = min(len(directory.parts) for directory in found)
        package, *others = (directory for directory in found if len(directory.parts) == least_depth)
        if others:
            raise TargetError(
                f"{package} and {others[0]} both hold {library.name}: give --source one of them"
            )
        return package

    def run(
        self, tool: str, *arguments: str | Path, variables: Mapping[str, str] | None = None
    ) -> str:
        """Run a tool in the adapter's directory, and return its output.

        ``variables`` are added to its environment. A PATH among them also chooses the tool.

        Raises:
            TargetError: if it fails.
        """
        environment = {**self.environment(), **(variables or {})}
        chosen = variables and shutil.which(tool, path=environment.get("PATH"))
        command = chosen or self.find_tool(tool), *arguments
        source = self.choice.source  # its build may run the user's code, such as build.rs
        run = Confinement(self.work, [self.manifest], Path(source)).run if source else run_tool
        exit_code, output = run(command, self.work / "adapter", environment, [self.lock])
        if exit_code < 0:
            raise self._interrupted(tool, f"signal {-exit_code}")
        if exit_code and source:
            require_no_denial(f"the build of {self.choice}", output)
        if exit_code:
            raise self.failure(tool, output)
        if downloaded := re.findall(self.patterns.download, output, re.MULTILINE):
            self.say(f"{tool} downloaded {listed(downloaded, 8)}")
        return output

    def _interrupted(self, tool: str, why: str) -> TargetError:
        return TargetError(
            f"{tool} could not finish the build for {self.choice} ({why}): check the free memory "
            "and disk space, and run the command again"
        )

    def failure(self, tool: str, output: str) -> TargetError:
        """Return the error for a tool that has failed with this output.

        Problems of the machine, the tools and the network are ruled out before the library's code
        is blamed. For example, ``dial tcp`` in Go's output gives advice about the network.
        """
        choice = self.choice
        library = self.choice.library
        patterns = self.patterns
        for copy in (f"{self.work}/source/", "../source/", f"{self.work}/"):
            output = output.replace(copy, "")

        def first_line_with(pattern: str) -> str:
            found = re.search(rf"^.*(?:{pattern}).*", output, re.MULTILINE)
            return abridged(" ".join(found[0].split()), 400) if found else ""

        if found := _INTERRUPTED.search(output):
            return self._interrupted(tool, found[0])
        if line := first_line_with(patterns.too_old):
            return TargetError(f"this {tool} cannot build {choice} ({line}): {self.remedy}")
        if line := first_line_with(patterns.bad_setting):
            return TargetError(f"{tool} cannot work with its settings ({line}): correct them")
        if line := first_line_with(patterns.no_network):
            return TargetError(
                f"{tool} cannot download what {choice} needs ({line}): check the network, and the "
                f"proxy and offline settings of {tool}. Only the first build downloads"
            )
        tested = ", ".join(library.versions)
        no_version = patterns.no_version.replace("PACKAGE", re.escape(choice.package))
        if choice.version and first_line_with(no_version):
            return TargetError(
                f"{tool} finds no version {choice.version} of {choice.package}: choose a "
                f"release, such as {tested}, or a checkout with --source DIR"
            )
        remedy = "the checkout must compile, and have" if choice.source else "choose a release with"
        remedy += f" the API of {tested}"
        if choice.version in library.versions:
            remedy = f"this release is tested, so check the toolchain, or {self.remedy}"
        line = (
            first_line_with(patterns.error)
            or first_line_with(r"\S")
            or f"{tool} failed without a message"
        )
        return CompileError(
            f"the adapter does not build with {choice} ({line}): {remedy}", output, line
        )
