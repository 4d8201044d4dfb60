"""Says why the adapter for a Raft library does not build: broken sources, or another API.

An *adapter* is raft-ref's program that links the library, so that the checker can drive its
servers.

The adapter has a variant for each API of the library, so a build that fails has one error per
variant. One error is reported: preferably one in the adapter's code, which means that the library
compiles but has another API; else one in the library's code. ``choice.source`` is the user's
checkout, or None for a release.
"""

import os
import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from model_check.building.errors import TargetError
from model_check.building.processes import run_tool
from model_check.building.toolchain import CompileError, Toolchain

_LACKS_PART = r"does not have (?:that|these) feature|does not contain package"
"""Matches a complaint that the library has no feature or package that the adapter uses."""
_DECLARED_VERSIONS = {
    "Cargo.toml": r'(?m)^\[(?:workspace\.)?package\]\s*\n(?:(?!\[).*\n)*?version\s*=\s*"([^"]+)"',
    "gradle.properties": r"(?m)^version\s*=\s*(\S+)",
    "pom.xml": r"<version>(\d[^<]*)<",
}


def is_in_adapter(failure: CompileError, toolchain: Toolchain) -> bool:
    """Return whether the compiler has accepted the library, and rejected the adapter."""
    is_named = re.search(toolchain.patterns.in_adapter, failure.output, re.MULTILINE)
    return bool(is_named) and not _is_in_library(failure, toolchain)


def _is_in_library(failure: CompileError, toolchain: Toolchain) -> bool:
    return bool(re.search(toolchain.patterns.in_library, failure.output, re.MULTILINE))


def build_error(failures: Sequence[CompileError], toolchain: Toolchain) -> TargetError:
    """Return the error for a build whose variants have all failed, and write its log."""
    choice = toolchain.choice
    log = toolchain.work / "build.log"
    mismatches = [failure for failure in failures if is_in_adapter(failure, toolchain)]
    broken = [failure for failure in failures if _is_in_library(failure, toolchain)]
    others = [failure for failure in failures if not re.search(_LACKS_PART, failure.output)]
    # The variant with the shortest errors is probably the one for this version.
    nearest = min(
        mismatches or broken or others or failures, key=lambda failure: len(failure.output)
    )
    log.write_text(nearest.output, "utf-8")
    message = str(nearest)
    # A library with `generated` classes is one module of a larger Java project.
    if choice.source is not None and broken and not mismatches and choice.library.generated:
        package = toolchain.find_package(choice.library, Path(choice.source).resolve())
        message = (
            f"{choice} ({_version_of(package)}) does not compile by itself ({nearest.line}). Only "
            "this module is compiled, against the other modules of release "
            f"{' or '.join(choice.library.versions)}: correct the checkout, or apply its change to "
            "such a release"
        )
    elif choice.folder and mismatches:
        message = f"the adapter in {choice.folder} does not fit {choice} ({nearest.line}): adapt it"
    elif choice.source is not None and (mismatches or not others):
        package = toolchain.find_package(choice.library, Path(choice.source).resolve())
        message = (
            f"{choice} ({_version_of(package)}) has an API that raft-ref does not support: the "
            f"adapter does not build with it ({nearest.line}). Check a revision with the API of "
            f"{', '.join(choice.library.versions)}, or update raft-ref, or adapt the copy that "
            f"raft-ref adapter new --library {choice.name} DIR writes"
        )
    elif choice.source is not None and broken:
        message = f"{choice} does not compile by itself ({nearest.line}): correct the checkout"
    elif choice.library.needs and not mismatches:
        message += f". A build needs {choice.library.needs}"
    return TargetError(f"{message}. The whole output is in {log}")


def declared_version(package: Path) -> str | None:
    """Return the version that the files of a checkout's package declare, if any."""
    for name, pattern in _DECLARED_VERSIONS.items():
        for path in (package / name, package.parent / name):  # a module may inherit its version
            if path.is_file() and (found := re.search(pattern, path.read_text("utf-8", "replace"))):
                return found[1]
    return None


def _version_of(package: Path) -> str:
    """Return a phrase with the version that a checkout declares, or else with its Git revision."""
    if version := declared_version(package):
        return f"version {version}"
    with suppress(OSError):
        exit_code, output = run_tool(["git", "describe", "--tags", "--always"], package, os.environ)
        if not exit_code:
            return f"version {output.split()[-1]}"
    return "no version in its files or in Git"
