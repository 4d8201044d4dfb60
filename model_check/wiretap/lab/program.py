"""Copies a checkout into a module of its own, with the hook, and builds it."""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, TypeAlias

from model_check.libraries.go import GoInstallation, minor_in
from model_check.libraries.go_runtime import STEERING, build_in_virtual_time
from model_check.libraries.toolchain import CompileError
from model_check.wiretap.lab.checkout import CALL, HOST, PERSISTER, LabCheckout, LabError, shown
from model_check.wiretap.lab.edits import HOOK, HOOK_IMPORT, MODULE, RENAMED, BuildKind, hooked
from model_check.wiretap.lab.go_source import GoEdit, GoFile

_LOOP_VARIABLES = 22
"""The minor version of Go that gave each turn of a loop its own variables."""
_MOST_LINES = 20
_OURS = Path(__file__).parent
_TIMELINE = "github.com/anishathalye/porcupine"
_Extent: TypeAlias = Literal["all", "no timeline", "no tester"]
_DRIVER = "raftrefdriver"
_MAIN = f"""package main
{HOOK_IMPORT}
import raft "{MODULE}/%s"
func main() {{ {HOOK}.Steer(raft.Make) }}
"""


@dataclass(frozen=True, kw_only=True)
class LabProgram:
    """A solution that has been built."""

    binary: Path
    root: Path
    """That of the copy, with a directory for each package."""
    folders: tuple[str, ...]
    """Those beside the Raft's files. It may expect them, for its logs."""
    kind: BuildKind
    solution: frozenset[str]
    """The paths of the files that are no part of the harness."""


def build(checkout: LabCheckout, go: GoInstallation, kind: BuildKind, place: Path) -> LabProgram:
    """Build a copy in the new directory ``place``.

    Raises:
        LabError: if it does not compile.
    """
    wanted = minor_in(checkout.module_text) or 0
    kind = replace(kind, copies_loop_variables=go.minor < _LOOP_VARIABLES <= wanted)
    # The tester of the newer labs needs a module from the network and a new Go, and its annotations
    # need a running test. Steered runs do without it, unless the solution uses more of it.
    copy = _ModuleCopy(checkout, go, kind, place / "src", "all" if kind.is_test else "no tester")
    errors = copy.build()
    lacking = "undefined" if copy.has_left_out else _TIMELINE
    if errors and any(lacking in each for each in errors):
        shutil.rmtree(place)
        with suppress(LabError):  # if this does not help, the first errors are the ones to mend
            copy = _ModuleCopy(checkout, go, kind, place / "src", "no timeline")
            errors = copy.build() and errors
    if errors is None:
        return copy.program
    message = f"{shown(checkout.raft)} does not compile with {go.version}"
    if _lacks_module(errors):
        message += ": a module that it imports is missing; run go mod download there"
    elif wanted > go.minor:
        message += f", and its go.mod asks for 1.{wanted}: put that Go first on the PATH"
    else:
        message += ": mend these errors first"
    lines = [_as_the_user_wrote(each, copy.program.root) for each in errors]
    raise LabError(message, tuple(each for each in lines if not each.startswith("#"))[:_MOST_LINES])


def _lacks_module(errors: list[str]) -> bool:
    return any(re.search(r"go: (downloading|finding|\S+@v)|module lookup", each) for each in errors)


def _as_the_user_wrote(line: str, root: Path) -> str:
    """Go names files relative to the copy."""
    line = re.sub(r"^(?:\.\./|/)[^:]*", lambda found: shown((root / found[0]).resolve()), line)
    return re.sub(rf"{RENAMED}(?=[A-Z])|{MODULE}/", "", line).replace("\t", "    ")


class _ModuleCopy:
    """The packages that a Raft needs, side by side in one module."""

    def __init__(
        self,
        checkout: LabCheckout,
        go: GoInstallation,
        kind: BuildKind,
        root: Path,
        extent: _Extent,
    ) -> None:
        self._checkout, self._go, self._kind, self._root = checkout, go, kind, root
        self._is_slim, self._has_timeline = extent == "no tester", extent != "no timeline"
        self._names: dict[Path, str] = {}
        self._copied: list[GoFile] = []
        self._solution: set[str] = set()
        self._needs_modules = False
        self.has_left_out = False
        self._daemons = checkout.daemons() if kind.is_test else []
        own = self._add_package(checkout.raft)
        for each in self._daemons:
            self._add_file(each, "main", is_solution=False)
        self._require(CALL, "func (e *ClientEnd) Call")
        self._require(PERSISTER, "func MakePersister()")
        self._add_ours(_OURS / "hook", HOOK)
        self._add_ours(STEERING, HOOK)
        if not kind.is_test:
            self._write(f"{_DRIVER}/main.go", _MAIN % own)
        self._write_module()
        self.program = LabProgram(
            binary=root.parent / "program",
            root=root,
            folders=tuple(each.name for each in checkout.raft.iterdir() if each.is_dir()),
            kind=kind,
            solution=frozenset(self._solution),
        )

    def build(self) -> list[str] | None:
        """None, or the errors."""
        try:
            if self._kind.is_virtual:
                build_in_virtual_time(self._go.root, self._root.parent, self._compile)
            else:
                self._compile([])
        except CompileError as error:
            return error.output.splitlines()
        return None

    def _compile(self, flags: list[str]) -> None:
        flags += ["-ldflags=-s -w"]
        flags += [] if (self._root / "vendor").exists() else ["-mod=mod"]
        for each in self._daemons:
            source = Path("main", each.path.name)
            self._go.run(["build", *flags, "-o", source.with_suffix(""), source], self._root)
        command = ["test", "-c", "-vet=off"] if self._kind.is_test else ["build"]
        package = self._names[self._checkout.raft] if self._kind.is_test else _DRIVER
        self._go.run([*command, *flags, "-o", self.program.binary, f"./{package}"], self._root)

    def _add_ours(self, folder: Path, name: str) -> None:
        for source in folder.iterdir():
            self._write(f"{name}/{source.name}", source.read_text("utf-8"))

    def _add_package(self, directory: Path) -> str:
        if directory in self._names:
            return self._names[directory]
        name = re.sub(r"[^A-Za-z0-9]", "", directory.name) or "package"
        while name in {*self._names.values(), "main", "internal", "vendor", HOOK, _DRIVER}:
            name += "x"
        self._names[directory] = name
        checkout = self._checkout
        is_raft, files = directory == checkout.raft, checkout.files(directory)
        files = [each for each in files if not each.is_test or (is_raft and self._kind.is_test)]
        files = [each for each in files if each.package != "main"]  # scripts that Go ignores
        is_tester = not is_raft and any(each.find(PERSISTER) for each in files)
        is_course = (
            is_tester or directory.name == "labgob" or any(each.find(CALL) for each in files)
        )
        is_course = is_course or not (is_raft or self._is_imported_by_solution(directory))
        for file in files:
            has_persister = bool(file.find(r"^func\s*(\(\w+ \*Persister\)|MakePersister\b)"))
            is_harness = checkout.is_harness(file) if is_raft else is_tester
            if self._is_slim and is_harness and not has_persister:
                self.has_left_out = True
                continue
            self._add_file(file, name, is_solution=not (is_harness or is_course or has_persister))
        if self._is_slim and is_tester:
            self._write(f"{name}/{HOOK}.go", "\n".join(self._annotations(files)))
        return name

    def _is_imported_by_solution(self, directory: Path) -> bool:
        return any(
            self._checkout.resolve(file, each.path) == directory
            for file in self._copied
            if str(file.path) in self._solution
            for each in file.imports
            if not self._go.is_standard(each.path)
        )

    def _annotations(self, tester: list[GoFile]) -> Iterator[str]:
        """Functions that do nothing, for those that draw the tester's timeline."""
        yield f"package {next(each.package for each in tester if each.find(PERSISTER))}"
        pattern = r"^func\s+(Annotate\w*)\s*\([^)]*\)\s*\{"
        for name in sorted({found[1] for each in tester for found in each.find_all(pattern)}):
            yield f"func {name}(...interface{{}}) {{}}"

    def _add_file(self, file: GoFile, package: str, *, is_solution: bool) -> None:
        self._copied.append(file)
        if is_solution:
            self._solution.add(str(file.path))
        edits = []
        for each in file.imports:
            if self._go.is_standard(each.path):
                continue
            if each.path == _TIMELINE and not self._has_timeline:
                self._add_ours(_OURS / "timeline", f"{HOOK}/timeline")
                edits.append(GoEdit(each.start, each.end, f"{MODULE}/{HOOK}/timeline"))
            elif directory := self._checkout.resolve(file, each.path):
                edits.append(
                    GoEdit(each.start, each.end, f"{MODULE}/{self._add_package(directory)}")
                )
            elif HOST.match(each.path):
                self._needs_modules = True
            else:
                self._missing(file, each.path, each.start)
        text = hooked(file, self._kind, edits, is_solution=is_solution)
        self._write(f"{package}/{file.path.name}", text)

    def _missing(self, file: GoFile, path: str, position: int) -> None:
        raise LabError(
            f"{shown(file.path)}:{file.line_at(position)} imports {path}, which is neither in the "
            f"checkout nor a part of {self._go.version}: restore the package, or use a newer Go"
        )

    def _require(self, pattern: str, declaration: str) -> None:
        if not any(each.find(pattern) for each in self._copied):
            raise LabError(
                f"no package that {shown(self._checkout.raft)} imports has the lab's "
                f"{declaration}: restore it, or record the messages yourself for raft-ref wire"
            )

    def _write_module(self) -> None:
        go_mod, text = self._checkout.go_mod, self._checkout.module_text
        # Without a go.mod, Go itself assumes the language from before 1.22.
        language = max(13, min(self._go.minor, minor_in(text) or _LOOP_VARIABLES - 1))
        rest = ""
        if go_mod and self._needs_modules:
            rest = re.sub(r"(?m)^\s*(module|go|toolchain)\s.*", "", text)
            if (sums := go_mod.with_name("go.sum")).is_file():
                shutil.copyfile(sums, self._root / sums.name)
            if (go_mod.parent / "vendor" / "modules.txt").is_file():
                shutil.copytree(go_mod.parent / "vendor", self._root / "vendor")
            else:
                rest = re.sub(r"(?<==>)\s*(\.\S*)", lambda to: f' "{go_mod.parent / to[1]}"', rest)
        self._write("go.mod", f"module {MODULE}\n\ngo 1.{language}\n{rest}")

    def _write(self, name: str, text: str) -> None:
        path = self._root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode("utf-8", "surrogateescape"))
