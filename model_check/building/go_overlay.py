"""Patches Go's standard library, so that a program runs in virtual time and a seed repeats its run.

The checker uses that to test a Go Raft with its own goroutines and timers: it must control the
scheduling, and repeat a failing run. The *kit for goroutines* is raft-ref's Go module for such
Rafts.

The patches are data: the TOML files in the folder ``overlay`` of the kit for goroutines. The files
below its folder ``_std`` are added to the packages that they name. An overlay (``go build
-overlay``) makes Go compile patched copies, so the installed Go stays as it is.

A patch has these keys:

- ``file``: a path below ``GOROOT/src``;
- ``function``, optional: the start of the top-level declaration in which the patch applies;
- ``first``: statements for the start of that function; or ``find``, a text that occurs exactly
  once, with ``before``, ``after`` or ``replace``;
- ``go``, optional: the releases for which the patch is meant, such as ``["1.27"]``.

The kit also compiles without the overlay, for editors. Its files that need the overlay have the
build constraint ``raftref``. The overlay settles that constraint, since a ``-tags`` in the user's
build command would override one in ``GOFLAGS``.
"""

import json
import os
import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from model_check.adapters import SOURCES, kits
from model_check.building.errors import TargetError

KIT = SOURCES / "kits/world"
"""The folder of the kit for Rafts with goroutines."""
RELEASES = ("1.26", "1.27")
"""The releases of Go with which the patches are tested. Each schedules in its own way, so the older
one is needed to replay the runs that users have saved with it."""
TESTED_TOOLCHAIN = "go1.27.5"
SUPPORTED = RELEASES[-1]
"""The release that new adapters require, and that messages ask for."""
_CONSTRAINT = re.compile(r"^(//go:build .*?)\braftref\b", re.MULTILINE)


class UnsupportedGo(TargetError):
    """The patches do not fit this release of Go."""

    @classmethod
    def of(cls, release: str, problem: str) -> UnsupportedGo:
        """Return the error for a ``release``, with the remedy."""
        return cls(
            f"raft-ref cannot run goroutines in virtual time with Go {release}: {problem}. "
            f"Use Go {SUPPORTED}, for example by setting "
            f"GOTOOLCHAIN={TESTED_TOOLCHAIN}, or look for a newer raft-ref. "
            "With any Go, raft-ref adapter new --program checks your Raft as a program"
        )


@dataclass(frozen=True)
class Overlay:
    """The means to build with the patched standard library."""

    replacements: dict[str, str]
    """The file that Go reads in place of each other one."""
    environment: dict[str, str]
    """The variables that each go command needs."""

    def write(self, path: Path) -> str:
        """Write the replacements to ``path``, and return the flag that makes Go use them."""
        kits.update_file(path, json.dumps({"Replace": self.replacements}, indent=1))
        return f"-overlay={path}"


def make_overlay(root: Path, place: Path, kit_folders: Iterable[Path] = ()) -> Overlay:
    """Write patched files for the GOROOT ``root`` below ``place``, and return their overlay.

    ``kit_folders`` are the copies of the kit that the build uses.

    Raises:
        UnsupportedGo: if a patch does not fit.
    """
    place = place.absolute()
    texts = patched_sources(root)
    environment = {"CGO_ENABLED": "0"}
    if "toolchain@" in root.name:
        # Go refuses an overlay of its module cache, where a downloaded toolchain lies.
        root = kits.update_link(place / root.name.rpartition("-go")[2], root)
        path = f"{root / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
        environment |= {"GOROOT": str(root), "GOTOOLCHAIN": "local", "PATH": path}
    files = {root / "src" / name: (place / "std" / name, text) for name, text in texts.items()}
    for folder in kit_folders:
        for source in folder.rglob("*.go"):
            # Every build has the tag gc, which names the compiler.
            text, count = _CONSTRAINT.subn(r"\1gc", source.read_text("utf-8"))
            if count:
                files[source.absolute()] = place / "kit" / source.relative_to(folder), text
    replacements = {}
    for source, (copy, text) in files.items():
        # With its own suffix, the copy would be a package of the module in which it lies.
        replacements[str(source)] = f"{copy}.txt"
        kits.update_file(Path(f"{copy}.txt"), text)
    return Overlay(replacements, environment)


def patched_sources(root: Path) -> dict[str, str]:
    """Return the text of each patched or added file, by its path below ``root/src``.

    Raises:
        UnsupportedGo: if a patch does not fit.
    """
    release = _release_of(root)
    if release not in RELEASES:
        raise UnsupportedGo.of(release, "its patches of Go's runtime are not made for that release")
    texts: dict[str, str] = {}
    for subject in sorted((KIT / "overlay").glob("*.toml")):
        for patch in tomllib.loads(subject.read_text("utf-8"))["patch"]:
            name = patch["file"]
            if release not in patch.get("go", RELEASES):
                continue
            try:
                text = texts.get(name) or (root / "src" / name).read_text("utf-8")
                texts[name] = _apply(patch, text)
            except (OSError, LookupError) as error:
                problem = f"a patch in {subject.name} does not fit {root / 'src' / name} ({error})"
                raise UnsupportedGo.of(release, problem) from None
    added = KIT / "overlay" / "_std"
    for path in added.rglob("*.go"):
        texts[path.relative_to(added).as_posix()] = path.read_text("utf-8")
    cases = ",\n".join(f'"{each}"' for each in sorted(_packages(root / "src")))
    texts["runtime/raftref_packages.go"] = (
        "package runtime\n\nfunc RaftrefIsStandard(path string) bool {\n"
        f"switch path {{\ncase {cases}:\nreturn true\n}}\nreturn false\n}}\n"
    )
    return texts


def _release_of(root: Path) -> str:
    """Return the release of the Go in ``root``, such as ``1.26``."""
    path = root / "src" / "internal" / "goversion" / "goversion.go"
    found = path.is_file() and re.search(r"const Version = (\d+)", path.read_text("utf-8"))
    return f"1.{found[1]}" if found else f"in {root}"


def _apply(patch: Mapping[str, str], text: str) -> str:
    """Return the patched text of a file. Its lines keep their numbers, unless the patch adds some.

    Raises:
        LookupError: if the patch does not fit.
    """
    start, end = 0, len(text)
    if "function" in patch:
        start = _only_index(text, "\n" + patch["function"]) + 1
        end = text.find("\n}\n", start) + 1
    scope = text[start:end]
    if "first" in patch:
        # An earlier patch may already follow the brace.
        brace = re.search(r" \{(?=\n| /\*raftref\*/)", scope)
        if brace is None:
            raise LookupError(f"{patch['function']!r} has no body")
        at = start + brace.end()
        return f"{text[:at]} /*raftref*/ {patch['first'].strip()};{text[at:]}"
    old = patch["find"]
    at = start + _only_index(scope, old)
    new = patch.get("before", "") + patch.get("replace", old) + patch.get("after", "")
    return text[:at] + new + text[at + len(old) :]


def _only_index(text: str, part: str) -> int:
    """Return the index of ``part``, which must occur exactly once."""
    if (count := text.count(part)) != 1:
        raise LookupError(f"{part.strip()!r} occurs {count} times")
    return text.index(part)


def _packages(source: Path) -> Iterator[str]:
    """Yield the import paths of the standard library."""
    for directory, folders, names in os.walk(source):
        folders[:] = [each for each in folders if each not in {"cmd", "testdata"}]
        if any(name.endswith(".go") for name in names):
            yield Path(directory).relative_to(source).as_posix()
