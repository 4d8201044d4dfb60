"""Copies a student's Raft into a Go module of its own, instruments the copy, and builds it.

``raft-ref lab`` checks a solution of the Raft lab of MIT's 6.5840. The *hook* is its Go package
that records the messages and injects faults.

`build` is the entry point. `_ModuleCopy` follows the imports from the Raft's package, copies each
local package side by side, and rewrites the import paths, so the checkout's layout does not matter.
It classes each file as the student's or the course's, since `edits` instruments them differently.
It also adds the hook. The checkout itself is never changed.

With ``--test``, the result is the binary of the course's tests. Otherwise it is a program in which
the hook drives the Raft. Newer labs keep their harness in a package ``tester``, which needs a
module from the network. So that program is first built with only the tester's persister, and a stub
replaces the module if it cannot be downloaded.
"""

import json
import re
import shutil
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal

from model_check.adapters import SOURCES
from model_check.building.go import GoInstallation, minor_in
from model_check.building.go_runtime import STEERING, virtual_time
from model_check.building.toolchain import CompileError
from model_check.lab.checkout import CALL, HOST, PERSISTER, LabCheckout, LabError, shown
from model_check.lab.edits import HOOK, HOOK_IMPORT, MODULE, RENAMED_PREFIX, BuildKind, hooked
from model_check.lab.go_source import GoEdit, GoFile
from model_check.world.runner.process import ClusterProgram

_LOOP_VARIABLES_SINCE = 22
"""The minor version of Go that gave each iteration of a loop its own variables."""
_MOST_ERROR_LINES = 20
_SHIPPED = SOURCES / "lab"
_TIMELINE = "github.com/anishathalye/porcupine"
"""The module with which the tester draws a timeline. ``timeline/`` is a stub for use offline."""
type _Extent = Literal["all", "no timeline", "no tester"]
"""How much of the harness a copy has: all, all with a stub for `_TIMELINE`, or only the
persister (the simulated disk)."""
_DRIVER = "raftrefdriver"
"""The package of `_MAIN`, the program in which the hook drives the Raft."""
_MAIN = f"""package main
{HOOK_IMPORT}
import raft "{MODULE}/%s"
func main() {{ {HOOK}.Steer(raft.Make) }}
"""
_SOLUTION = f"package {HOOK}\nvar solution = map[string]bool{{%s}}\n"
"""The Go file that tells the hook the paths of the student's own files."""


@dataclass(frozen=True, kw_only=True)
class LabProgram(ClusterProgram):
    """A built solution. Its `root` has the copy, with a directory for each package."""

    is_test: bool
    """Whether the course's tests drive the Raft, instead of the hook."""
    solution: frozenset[str]
    """The paths of the files that are no part of the harness."""


def build(
    checkout: LabCheckout, go: GoInstallation, kind: BuildKind, work_directory: Path
) -> LabProgram:
    """Build a copy in the new directory ``work_directory``.

    If the first attempt lacks a part of the tester, or cannot download `_TIMELINE`, a second
    attempt has the whole tester and the stub.

    Raises:
        LabError: if it does not compile.
        UnsupportedGo: if this Go has no virtual time, and ``kind`` asks for it.
    """
    wanted = minor_in(checkout.module_text) or 0
    kind = replace(kind, copies_loop_variables=go.minor < _LOOP_VARIABLES_SINCE <= wanted)
    # The tester of the newer labs needs a module from the network and a new Go, and its annotations
    # need a running test. Our own runs first try with only the tester's persister.
    copy = _ModuleCopy(
        checkout, go, kind, work_directory / "src", "all" if kind.is_test else "no tester"
    )
    errors = copy.build()
    lacking = "undefined" if copy.has_left_out else _TIMELINE
    if errors and any(lacking in line for line in errors):
        shutil.rmtree(work_directory)
        with suppress(LabError):  # if this does not help, the first errors are the ones to fix
            copy = _ModuleCopy(checkout, go, kind, work_directory / "src", "no timeline")
            if copy.build() is None:
                errors = None
    if errors is None:
        return copy.program
    message = f"{shown(checkout.raft)} does not compile with {go.version}"
    if _lacks_module(errors):
        message += ": a module that it imports is missing; run go mod download there"
    elif wanted > go.minor:
        message += f", and its go.mod asks for 1.{wanted}: put that Go first on the PATH"
    else:
        message += ": fix these errors first"
    lines = [_as_the_user_wrote(line, copy.program.root) for line in errors]
    raise LabError(
        message, tuple(line for line in lines if not line.startswith("#"))[:_MOST_ERROR_LINES]
    )


def _lacks_module(errors: list[str]) -> bool:
    """Return whether Go's errors are about downloading a module."""
    return any(re.search(r"go: (downloading|finding|\S+@v)|module lookup", line) for line in errors)


def _as_the_user_wrote(line: str, root: Path) -> str:
    """Return a line of Go's errors with the checkout's paths and names, instead of the copy's."""
    line = re.sub(r"^(?:\.\./|/)[^:]*", lambda found: shown((root / found[0]).resolve()), line)
    return re.sub(rf"{RENAMED_PREFIX}(?=[A-Z])|{MODULE}/", "", line).replace("\t", "    ")


class _ModuleCopy:
    """The packages that a Raft needs, side by side in one module. The constructor writes them."""

    def __init__(
        self,
        checkout: LabCheckout,
        go: GoInstallation,
        kind: BuildKind,
        root: Path,
        extent: _Extent,
    ) -> None:
        self._checkout = checkout
        self._go = go
        self._kind = kind
        self._root = root
        self._omits_tester = extent == "no tester"
        self._has_timeline = extent != "no timeline"
        self._names: dict[Path, str] = {}
        """The name in the copy of each directory that has been copied."""
        self._copied: list[GoFile] = []
        self._solution: set[str] = set()
        self._needs_modules = False
        self.has_left_out = False
        """Whether a file of the harness was not copied."""
        self._daemons = checkout.daemons() if kind.is_test else []
        raft_package = self._add_package(checkout.raft)
        for daemon in self._daemons:
            self._add_file(daemon, "main", is_solution=False)
        self._require(CALL, "func (e *ClientEnd) Call")
        self._require(PERSISTER, "func MakePersister()")
        self._add_shipped_package(_SHIPPED / "hook", HOOK)
        # `STEERING` has the hook's files that record a run and inject its faults.
        self._add_shipped_package(STEERING, HOOK)
        if kind.is_virtual:
            self._add_shipped_package(_SHIPPED / "virtual", HOOK)
            paths = (json.dumps(path, ensure_ascii=False) for path in sorted(self._solution))
            self._write(f"{HOOK}/solution.go", _SOLUTION % "".join(f"{p}: true, " for p in paths))
        if not kind.is_test:
            self._write(f"{_DRIVER}/main.go", _MAIN % raft_package)
        self._write_module()
        self.program = LabProgram(
            binary=root.parent / "program",
            root=root,
            folders=tuple(path.name for path in checkout.raft.iterdir() if path.is_dir()),
            is_virtual=kind.is_virtual,
            is_test=kind.is_test,
            solution=frozenset(self._solution),
        )

    def build(self) -> list[str] | None:
        """Compile the copy. Return the lines of Go's errors, or None on success."""
        try:
            if self._kind.is_virtual:
                self._compile(*virtual_time(self._go.root, self._root.parent / "overlay"))
            else:
                self._compile([], {})
        except CompileError as error:
            return error.output.splitlines()
        return None

    def _compile(self, flags: list[str], variables: dict[str, str]) -> None:
        """Compile any servers that the harness starts as processes, and then the program."""
        flags += ["-ldflags=-s -w"]
        if not (self._root / "vendor").exists():
            flags.append("-mod=mod")
        for daemon in self._daemons:
            source = Path("main", daemon.path.name)
            arguments: list[str | Path] = ["build", *flags, "-o", source.with_suffix(""), source]
            self._go.run(arguments, self._root, variables)
        command = ["test", "-c", "-vet=off"] if self._kind.is_test else ["build"]
        package = self._names[self._checkout.raft] if self._kind.is_test else _DRIVER
        arguments = [*command, *flags, "-o", self.program.binary, f"./{package}"]
        self._go.run(arguments, self._root, variables)

    def _add_shipped_package(self, folder: Path, name: str) -> None:
        for source in folder.iterdir():
            text = source.read_text("utf-8").replace("\npackage steering\n", f"\npackage {name}\n")
            self._write(f"{name}/{source.name}", text)

    def _add_package(self, directory: Path) -> str:
        """Copy a package and its imports, unless that is done, and return its name in the copy.

        Each file is classed as the student's or the course's. For example, ``labrpc`` is the
        course's since it declares ``Call``, while a logging package that ``raft.go`` imports is the
        student's.
        """
        if directory in self._names:
            return self._names[directory]
        name = re.sub(r"[^A-Za-z0-9]", "", directory.name) or "package"
        while name in {*self._names.values(), "main", "internal", "vendor", HOOK, _DRIVER}:
            name += "x"
        self._names[directory] = name
        checkout = self._checkout
        is_raft = directory == checkout.raft
        files = checkout.files(directory)
        files = [file for file in files if not file.is_test or (is_raft and self._kind.is_test)]
        files = [file for file in files if file.package != "main"]  # scripts that Go ignores
        is_tester = not is_raft and any(file.find(PERSISTER) for file in files)
        is_course = (
            is_tester or directory.name == "labgob" or any(file.find(CALL) for file in files)
        )
        is_course = is_course or not (is_raft or self._is_imported_by_solution(directory))
        for file in files:
            has_persister = bool(file.find(r"^func\s*(\(\w+ \*Persister\)|MakePersister\b)"))
            is_harness = checkout.is_harness(file) if is_raft else is_tester
            if self._omits_tester and is_harness and not has_persister:
                self.has_left_out = True
                continue
            self._add_file(file, name, is_solution=not (is_harness or is_course or has_persister))
        if self._omits_tester and is_tester:
            self._write(f"{name}/{HOOK}.go", "\n".join(self._annotation_stubs(files)))
        return name

    def _is_imported_by_solution(self, directory: Path) -> bool:
        return any(
            self._checkout.resolve(file, imported.path) == directory
            for file in self._copied
            if str(file.path) in self._solution
            for imported in file.imports
            if not self._go.is_standard(imported.path)
        )

    def _annotation_stubs(self, tester: list[GoFile]) -> Iterator[str]:
        """Yield the lines of a Go file that stubs each of the tester's ``Annotate`` functions."""
        yield f"package {next(file.package for file in tester if file.find(PERSISTER))}"
        pattern = r"^func\s+(Annotate\w*)\s*\([^)]*\)\s*\{"
        for name in sorted({found[1] for file in tester for found in file.find_all(pattern)}):
            yield f"func {name}(...interface{{}}) {{}}"

    def _add_file(self, file: GoFile, package: str, *, is_solution: bool) -> None:
        """Write the instrumented ``file``, and copy the local packages that it imports."""
        self._copied.append(file)
        if is_solution:
            self._solution.add(str(file.path))
        edits = []
        for imported in file.imports:
            if self._go.is_standard(imported.path):
                continue
            if imported.path == _TIMELINE and not self._has_timeline:
                self._add_shipped_package(_SHIPPED / "timeline", f"{HOOK}/timeline")
                edits.append(GoEdit(imported.start, imported.end, f"{MODULE}/{HOOK}/timeline"))
            elif directory := self._checkout.resolve(file, imported.path):
                edits.append(
                    GoEdit(imported.start, imported.end, f"{MODULE}/{self._add_package(directory)}")
                )
            elif HOST.match(imported.path):
                self._needs_modules = True
            else:
                self._refuse_import(file, imported.path, imported.start)
        text = hooked(file, self._kind, edits, is_solution=is_solution)
        self._write(f"{package}/{file.path.name}", text)

    def _refuse_import(self, file: GoFile, path: str, position: int) -> None:
        raise LabError(
            f"{shown(file.path)}:{file.line_at(position)} imports {path}, which is neither in the "
            f"checkout nor a part of {self._go.version}: restore the package, or use a newer Go"
        )

    def _require(self, pattern: str, declaration: str) -> None:
        """Raise a `LabError` unless some copied file has this declaration of the lab."""
        if not any(file.find(pattern) for file in self._copied):
            raise LabError(
                f"no package that {shown(self._checkout.raft)} imports has the lab's "
                f"{declaration}: restore it, or record the messages yourself for raft-ref wire"
            )

    def _write_module(self) -> None:
        """Write ``go.mod``. It has the checkout's dependencies only if a copied file needs any."""
        go_mod = self._checkout.go_mod
        text = self._checkout.module_text
        # Without a go.mod, Go itself assumes the language from before 1.22.
        language = max(13, min(self._go.minor, minor_in(text) or _LOOP_VARIABLES_SINCE - 1))
        rest = ""
        if go_mod and self._needs_modules:
            rest = re.sub(r"(?m)^\s*(module|go|toolchain)\s.*", "", text)
            if (sums := go_mod.with_name("go.sum")).is_file():
                shutil.copyfile(sums, self._root / sums.name)
            if (go_mod.parent / "vendor" / "modules.txt").is_file():
                shutil.copytree(go_mod.parent / "vendor", self._root / "vendor")
            else:
                # The copy lies elsewhere, so the relative paths of replace directives become
                # absolute.
                rest = re.sub(r"(?<==>)\s*(\.\S*)", lambda to: f' "{go_mod.parent / to[1]}"', rest)
        self._write("go.mod", f"module {MODULE}\n\ngo 1.{language}\n{rest}")

    def _write(self, name: str, text: str) -> None:
        path = self._root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode("utf-8", "surrogateescape"))
