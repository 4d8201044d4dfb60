"""Downloads the sources of a Raft library's release, with the package tool of its language.

The benchmark of real bugs (`model_check.bench.real_bugs`) needs them as a checkout. The tool runs
in a temporary copy of the library's *adapter*, raft-ref's program that depends on the library, so
the user's registry settings apply.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

from model_check.building.build import TOOLCHAINS, adapter_variants
from model_check.building.catalogue import LibraryChoice
from model_check.building.checkout import Files, mirror, read_files
from model_check.building.toolchain import Toolchain


@contextmanager
def temporary_project(choice: LibraryChoice) -> Iterator[Toolchain]:
    """Yield the library's tools in a temporary copy of the project of its adapter. That project has
    the library as a dependency."""
    with TemporaryDirectory() as directory, TemporaryFile() as lock:
        work = Path(directory)
        mirror(adapter_variants(choice.library, choice.version)[0], work / "adapter")
        yield TOOLCHAINS[choice.library.language](choice, None, work, lock.fileno(), lambda _: None)


@cache
def release_files(name: str, version: str) -> Files:
    """Return the sources of a release, laid out as a checkout for ``--source``.

    Raises:
        TargetError: if a tool is missing, or the release cannot be downloaded.
    """
    with temporary_project(LibraryChoice(name=name, version=version)) as tools:
        files = adapter_variants(tools.choice.library, version)[0]
        return read_files(tools.download_release(files))
