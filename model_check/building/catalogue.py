"""The Raft libraries that ``--library`` can name, and the user's choice of a release or checkout.

Each library has a folder in `model_check.adapters.libraries`. Its *manifest*, ``library.toml``,
says how to fetch and build it. The folder also has the sources of its *adapter*, the program that
lets the checker feed the library's servers one event at a time. A library that owns its threads has
a *harness* instead, which runs a cluster by itself.
"""

import re
from functools import cache
from pathlib import Path
from typing import Annotated, Literal

import msgspec

from model_check.adapters.libraries import SHIPPED
from model_check.building.errors import TargetError
from model_check.building.library_part import LibraryPart
from model_check.building.protocol_code import ProtocolCode
from model_check.raft.setup import NetworkName
from raft_ref.support.documents import read_toml
from raft_ref.support.errors import InputError

MANIFEST = "library.toml"


class Library(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A library's manifest: the contents of its ``library.toml``."""

    name: str
    language: Literal["go", "rust", "java"]
    package: str
    """The name in the registry: a Go module, a crate, or Maven's ``group:artifact``."""
    former_packages: dict[str, str] = {}
    """The name under which a series of releases, such as ``3.5``, was published instead."""
    marker: str = ""
    """A file of the package, by which it is found in a checkout that gives it another name."""
    generated: str = ""
    """For a module of a larger Java project: the folder of the classes that the project's own build
    generates. A checkout gets these, and the other modules, from the tested release of its API."""
    versions: tuple[str, ...]
    """The tested releases, the default first."""
    needs: str = ""
    """The tools that a build needs, in words."""
    has_threads: bool = False
    """Whether it owns its threads, and cannot be stepped. The directory then has a harness for
    `model_check.world`, and `profile`, `network` and `options` do not apply."""
    profile: str = "paper"
    """The name of the set of safe deviations from the Raft paper that the library is allowed."""
    profile_with: dict[str, str] = {}
    """The replacement for `profile` under each option, written as ``NAME=VALUE``, that makes
    further deviations safe."""
    network: NetworkName = "once"
    """The weakest network that the library's documentation allows."""
    quick_share: Annotated[float, msgspec.Meta(gt=0, le=1)] = 1
    """The share of the usual simulated steps that ``--depth quick`` takes. Lower it only as far as
    ``raft-ref bench bugs`` still finds the library's real bugs early."""
    options: dict[str, str] = {}
    """The options of the adapter, each with its values."""
    conditions: dict[str, str] = {}
    """The common events that the harness notes in a run, each with its meaning. A user's list of
    known bugs can accept a finding only after such an event."""
    unusual_conditions: dict[str, str] = {}
    """The rare events that the harness notes, each with its meaning. A known race is recognized by
    the event that it needs, since it can show as almost any violation."""
    limits: str = ""
    """The parts of the library that the harness leaves out, as a passing verdict names them."""
    disk_faults: tuple[str, ...] = ()
    """The names of the disk faults that the harness causes. A pass names the others."""
    protocol_code: ProtocolCode = ProtocolCode()
    folder: str | None = None
    """The user's folder from which the manifest was read, if the adapter is a copy."""

    @property
    def directory(self) -> Path:
        """The directory of the adapter's sources."""
        return Path(self.folder) if self.folder else SHIPPED / self.name.replace("-", "_")

    @property
    def known_bugs_file(self) -> Path:
        """The file that names the known bugs of its releases."""
        return self.directory / "findings" / "known.toml"


def libraries() -> dict[str, Library]:
    """Return the manifests of all libraries, by name."""
    paths = sorted(SHIPPED.glob(f"*/{MANIFEST}"))
    found = (_manifest(path.read_bytes()) for path in paths)
    return {library.name: library for library in found}


@cache
def _manifest(text: bytes) -> Library:
    return msgspec.toml.decode(text, type=Library)


def copied_library(folder: str) -> Library:
    """Return the manifest of a user's copy of a shipped adapter.

    Raises:
        TargetError: if ``folder`` has no such copy.
    """
    path = Path(folder, MANIFEST)
    command = "raft-ref adapter new --library NAME DIR"
    try:
        library = msgspec.convert(read_toml(path) | {"folder": folder}, Library)
    except OSError as error:
        raise TargetError(f"cannot read {path} ({error.strerror}): {command} writes it") from None
    except InputError as error:
        raise TargetError(str(error)) from None
    except msgspec.ValidationError as error:
        raise TargetError(f"{path}: {error}; correct it") from None
    if library.name not in libraries() or not library.versions:
        raise TargetError(
            f"{path} lacks the name and versions of a shipped library: restore them, or for your "
            "own Raft, set build and adapter under [conform] in raft-ref.toml"
        )
    return library


def as_folder(path: str) -> str:
    """Return ``path`` with a slash, by which it differs from the name of a library."""
    return path if "/" in path else f"./{path}"


class LibraryChoice(LibraryPart, frozen=True, kw_only=True):
    """A release or a checkout to build, with the manifest that says how."""

    @property
    def library(self) -> Library:
        """The manifest."""
        return copied_library(self.folder) if self.folder else libraries()[self.name]

    @property
    def package(self) -> str:
        """The name of this release in the registry."""
        series = ".".join((self.version or "").split(".")[:2])
        return self.library.former_packages.get(series, self.library.package)

    @property
    def arguments(self) -> tuple[str, ...]:
        """The options that make this choice."""
        if self.source is None:
            return "--library", f"{self.folder or self.name}@{self.version}"
        return "--library", self.folder or self.name, "--source", self.source


def choose(text: str, source: Path | None = None) -> LibraryChoice:
    """Return the choice that ``NAME[@VERSION]`` and the directory of a checkout stand for. A
    name with a slash is the folder of a copied adapter.

    Raises:
        TargetError: if there is no such library, or the version cannot be that of a release.
    """
    above, slash, last = text.rpartition("/")
    name, at_sign, version = last.partition("@")
    known = libraries()
    folder: str | msgspec.UnsetType = msgspec.UNSET
    # A slash may also be part of a wrong version, as in etcd-raft@release/3.6.
    if slash and text.partition("@")[0] not in known:
        copied = copied_library(folder := f"{above}/{name}")
        name = copied.name
        known = {copied.name: copied}
    else:
        name, at_sign, version = text.partition("@")
    if name not in known:
        raise TargetError(
            f"there is no library {name!r}: choose one of {', '.join(known)}, or write an adapter "
            "with raft-ref adapter new"
        )
    if source is None:
        library = known[name]
        version = _full_version(library, version) if at_sign else library.versions[0]
        return LibraryChoice(name=name, version=version, folder=folder)
    if at_sign:
        raise TargetError(f"a checkout has its own version: leave out @{version}, or the source")
    return LibraryChoice(name=name, source=str(source), folder=folder)


def _full_version(library: Library, text: str) -> str:
    """Return the exact version that ``text`` names: ``3.6.0`` for ``v3.6``, if that is tested.

    Ranges and branches are refused: they move, and the cached build would not.
    """
    version = text.removeprefix("v")
    for tested in library.versions:
        if f"{tested}.".startswith(f"{version}."):
            return tested
    numbers = r"\d+(\.\d+)+" if library.language == "java" else r"\d+\.\d+\.\d+"
    if not re.fullmatch(rf"{numbers}([-+][\w.+-]+)?", version, re.ASCII) or "SNAPSHOT" in version:
        raise TargetError(
            f"{text!r} is not the full number of a release: write one such as {library.name}@"
            f"{library.versions[0]}, or check a branch with --source DIR"
        )
    return version
