"""Prepares the build of a project whose Go Raft owns its threads, and starts its adapter once.

The checker runs such a Raft in virtual time, with repeatable scheduling, which needs a patched
standard library: the *overlay*. The *adapter* is the user's program that starts one server, and the
*world* simulates the network and the faults around the servers. A *life* lasts from a start to a
crash.

The project's own ``build`` compiles the adapter. Its environment makes Go use the overlay of
`model_check.building.go_overlay`, to which this module adds the project's ``main_files`` and its
vendored modules. raft-ref then builds the kit's *world*, which starts the adapter once for each
life of a server.
"""

import os
import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.adapters.kits import GOROUTINES, KITS, update_file
from model_check.building.errors import TargetError
from model_check.building.go import find_go
from model_check.building.go_overlay import SUPPORTED, make_overlay
from model_check.building.processes import run_tool
from model_check.building.projects.file import WORLD, Project
from model_check.building.projects.go_modules import adapter_manifest, go_version, version_numbers
from raft_ref.support.documents import read_text
from raft_ref.support.text import abridged

_OVERLAY = KITS.parent / "overlay"
_PACKAGE_CLAUSE = re.compile(r"(?s)\A((?:\ufeff|\s|//[^\n]*\n|/\*.*?\*/)*package\s+)\w+")
_CONSTRAINT = re.compile(r"(?m)^//go:build (.*?)[ \t\r]*$")
_WITHOUT_CGO = re.compile(r"(?m)^//(?:go:| ?\+)build .*!cgo")
_LOOP_VARIABLES = [1, 22]
"""The version of Go from which each iteration of a loop has its own variables."""
_CGO_PACKAGES = '{{if and .CgoFiles (not .Standard)}}{{.Dir}}{{"\\t"}}{{index .CgoFiles 0}}{{end}}'


def threaded_environment(
    project: Project, environment: Mapping[str, str], vendored: Mapping[str, str]
) -> dict[str, str]:
    """Write the overlay, and return the ``environment`` in which Go uses it. ``vendored`` is the
    overlay for the project's vendored modules.

    Raises:
        TargetError: if the overlay does not fit this Go, or the project does not use the kit.
        OSError: if a file cannot be read or written.
    """
    if (manifest := adapter_manifest(project)) is None:
        cause = f"no go.mod below this file depends on {(KITS / GOROUTINES).as_posix()}"
        remedy = "raft-ref adapter new --lang go --threads DIR writes such an adapter"
        raise project.error("threads", cause, remedy)
    place = project.directory / _OVERLAY
    kit = project.directory / KITS / GOROUTINES
    if (go := find_go(manifest.parent)).failed_download:  # the build would try it again
        raise TargetError(
            f"Go cannot download the toolchain that GOTOOLCHAIN or go.mod asks for "
            f"({go.failed_download}): check GOPROXY and the network, or install Go {SUPPORTED}"
        )
    overlay = make_overlay(go.root, place, [kit])
    own = {str(path): str(source) for path, source in _main_files(project, manifest.parent)}
    overlay = replace(overlay, replacements={**overlay.replacements, **vendored, **own})
    # Without paths, all projects and their copies share the compiled standard library.
    flags = [environment.get("GOFLAGS", ""), "-trimpath", overlay.write(place / "overlay.json")]
    # Go splits GOFLAGS at spaces, unless a flag is quoted.
    flags[-1] = f'"{flags[-1]}"' if re.search(r"\s", flags[-1]) else flags[-1]
    return {**environment, **overlay.environment, "GOFLAGS": " ".join(flags).strip()}


def _main_files(project: Project, adapter: Path) -> Iterator[tuple[Path, Path]]:
    """Yield the overlay that puts the ``main_files`` into the folder ``adapter``. Each keeps its
    name and its lines, by which stacks are read."""
    sources: dict[str, Path] = {}
    for pattern in project.table.main_files or ():
        absolute = project.directory / pattern
        found = sorted(Path(absolute.anchor).glob(str(absolute.relative_to(absolute.anchor))))
        if not (files := [it for it in found if it.is_file() and it.parent != adapter]):
            remedy = 'write a pattern such as "cmd/server/*.go"'
            raise project.error("main_files", f"{pattern} names no file of your Raft", remedy)
        for file in (it for it in files if not it.name.endswith("_test.go")):
            other = sources.setdefault(file.name, file)
            if other != file or (other := adapter / file.name).exists():
                first, second = (os.path.relpath(it, project.directory) for it in (other, file))
                cause = f"{first} and {second} would have the same name in the adapter's package"
                raise project.error("main_files", cause, f"rename or leave out {first}")
    for name, file in sources.items():
        if file.suffix == ".go":
            copy = project.directory / _OVERLAY / "main" / name
            update_file(copy, _in_package_main(read_text(file), _shares_loop_variables(file)))
            yield adapter / name, copy
        else:  # for go:embed
            yield adapter / name, file


def _shares_loop_variables(file: Path) -> bool:
    """Return whether ``file`` is in a module for a Go whose loops reuse their variables."""
    manifests = (folder / "go.mod" for folder in file.parents)
    manifest = next(filter(Path.is_file, manifests), None)
    return bool(manifest and version_numbers(go_version(read_text(manifest))) < _LOOP_VARIABLES)


def _in_package_main(text: str, is_older: bool) -> str:
    r"""Return a Go file as part of the package main. If it ``is_older`` than the adapter's module,
    a build constraint keeps the meaning of its loops, and so their bugs.

    >>> _in_package_main("// package a\npackage raft\n", False)
    '// package a\npackage main\n'
    >>> _in_package_main("package raft\n", True)
    '//go:build go1.21\n\n//line :1:1\npackage main\n'
    """
    text = _PACKAGE_CLAUSE.sub(r"\1main", text)
    if not is_older:
        return text
    text, count = _CONSTRAINT.subn(r"//go:build go1.21 && (\1)", text, 1)
    return text if count else f"//go:build go1.21\n\n//line :1:1\n{text}"


def refuse_cgo(project: Project, environment: Mapping[str, str], *, is_built: bool) -> None:
    """Raise `TargetError` if the adapter imports a package that needs cgo. Without cgo, Go would
    leave out some of its files. If the adapter ``is_built``, no dependency needs them."""
    manifest = adapter_manifest(project)
    assert manifest is not None

    def packages(template: str, cgo: str) -> str:
        # The build has updated go.mod, so a package that cannot be loaded is that build's error.
        command = "go", "list", "-e", "-mod=readonly", "-deps", "-f", template, "."
        settings = {**environment, "CGO_ENABLED": cgo, "GOWORK": "off"}
        return run_tool(command, manifest.parent, settings)[1]

    with_c = re.findall(r"(?m)^(/.*)\t(.*)$", packages(_CGO_PACKAGES, "1"))
    # Pebble and Badger import a compressor in C only if there is cgo.
    imported = packages("{{.Dir}}", "0").splitlines() if with_c else []
    for folder, name in with_c:
        is_own = Path(folder).is_relative_to(project.root) and "/vendor/" not in folder
        texts = {it.name: it.read_text("utf-8", "replace") for it in Path(folder).glob("*.go")}
        has_fallback = any(map(_WITHOUT_CGO.search, texts.values()))
        # C code does no harm if a build without cgo skips the package, or has Go code for it.
        if folder not in imported or has_fallback or (is_built and not is_own):
            continue
        line = texts.get(name, "").partition('"C"')[0].count("\n") + 1
        file = Path(folder, name)
        shown = os.path.relpath(file) if file.is_relative_to(project.root) else file
        raise TargetError(
            f"{shown}, line {line}: the adapter needs cgo, but C code would bypass the simulated "
            "clock, network and disk: give the Raft a store or library in pure Go, or check it as "
            "a program, with raft-ref adapter new --program"
        )


def build_world(project: Project, environment: Mapping[str, str]) -> None:
    """Build `WORLD`, with the overlay and the Go of the adapter's ``environment``.

    Raises:
        TargetError: if that fails.
    """
    command = "go", "build", "-mod=mod", "-buildvcs=false", "-o", project.directory / WORLD
    kit = project.directory / KITS / GOROUTINES
    settings = {**environment, "GOWORK": "off"}
    exit_code, output = run_tool([*command, "./world"], kit, settings)
    if exit_code:
        raise TargetError(f"the kit does not compile: {abridged(' '.join(output.split()), 400)}")


def start_failure(command: tuple[str, ...]) -> str:
    """Return why the ``command`` of such a project cannot start its adapter; empty if it can."""
    with TemporaryDirectory(prefix="raft-ref-runs-") as scratch:
        # With this variable, the world only checks that the adapter starts, and makes no run.
        settings = {"RAFT_REF_LAB_HELLO": "1", "RAFT_REF_LAB_SCRATCH": scratch}
        exit_code, output = run_tool(command, Path.cwd(), os.environ | settings)
    return (abridged(" ".join(output.split()), 400) or "no message") if exit_code else ""
