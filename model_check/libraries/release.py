"""Gets the sources of a Raft library's release from its registry, with the language's own tool."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

from model_check.libraries.build import TOOLCHAINS, adapter_variants
from model_check.libraries.catalogue import LibraryChoice
from model_check.libraries.checkout import Files, mirror, read_files
from model_check.libraries.toolchain import Toolchain

_UNPACK = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1:unpack"
"""The Maven goal that downloads a jar, and unpacks it into a directory."""


@contextmanager
def temporary_project(choice: LibraryChoice) -> Iterator[Toolchain]:
    """Yield the library's tools in a temporary copy of its adapter's project."""
    with TemporaryDirectory() as directory, TemporaryFile() as lock:
        work = Path(directory)
        mirror(adapter_variants(choice.library)[0], work / "adapter")
        yield TOOLCHAINS[choice.library.language](choice, None, work, lock.fileno(), lambda _: None)


@cache
def release_files(name: str, version: str) -> Files:
    """Return the sources of a release, laid out as a checkout for ``--source``.

    Raises:
        LibraryError: if a tool is missing, or the release cannot be downloaded.
    """
    with temporary_project(LibraryChoice(name=name, version=version)) as tools:
        return read_files(_download(tools))


def _download(tools: Toolchain) -> Path:
    """Return the directory with the chosen release, which is downloaded if necessary."""
    library, version = tools.choice.library, tools.choice.version
    match library.language:
        case "go":
            release = f"{tools.choice.package}@v{version}"
            printed = tools.run("go", "mod", "download", "-json", release)
            return Path(json.loads(printed[printed.index("{") :])["Dir"])
        case "rust":
            if version != library.versions[0]:  # the adapter's project requires the default
                tools.run("cargo", "add", f"{library.package}@={version}")
            *_, printed = tools.run("cargo", "metadata", "--format-version=1").splitlines()
            crates = {crate["name"]: crate for crate in json.loads(printed)["packages"]}
            return Path(crates[library.package]["manifest_path"]).parent
        case "java":
            root, jar = tools.work / "source", f"{library.package}:{version}:jar:sources"
            target = f"-DoutputDirectory={root}/src/main/java"
            tools.run("mvn", "--batch-mode", _UNPACK, f"-Dartifact={jar}", target)
            return root
