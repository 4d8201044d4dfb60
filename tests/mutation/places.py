"""Finds the code of a fault, and a test, by name and content. So a record survives a move."""

from __future__ import annotations

import ast
import dataclasses
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from msgspec.structs import replace

from tests.mutation.faults import Change, Fault, faults_in, one_line
from tests.mutation.packages import OTHER_TIERS, SOURCE_FOLDERS


class Place(NamedTuple):
    """An outermost function or method."""

    file: str
    function: str
    lines: range


class Project:
    """The source and the README's tests below ``root``. Each file is read once."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._parsed: dict[str, list[Place]] = {}

    @cached_property
    def sources(self) -> dict[str, str]:
        """The text of each source file."""
        return self._read(*(f"{folder}/**/*.py" for folder in SOURCE_FOLDERS))

    @cached_property
    def tests(self) -> dict[str, str]:
        """The text of each file of the README's tests."""
        found = self._read("tests/**/test_*.py")
        return {file: text for file, text in found.items() if not file.startswith(OTHER_TIERS)}

    def _read(self, *patterns: str) -> dict[str, str]:
        paths = sorted(path for pattern in patterns for path in self._root.glob(pattern))
        return {path.relative_to(self._root).as_posix(): path.read_text("utf-8") for path in paths}

    def place_of(self, change: Change) -> Place | None:
        """The function that has the code of ``change`` now; None if none has, or several may.

        The function may have moved to another file or class, or have another name in a file of
        the same name. If both names differ, equal code is taken for a coincidence.
        """
        if self._is_in(change.file, change.before):
            for place in self.functions(change.file):
                if place.function == change.function and change.before in self._code(place):
                    return place
        name, file_name = _last(change.function), PurePosixPath(change.file).name
        similarity = {
            place: (
                _last(place.function) == name,
                place.file.endswith(f"/{file_name}"),
                place.function == change.function,
                place.file == change.file,
            )
            for file, text in self.sources.items()
            if f"{name}(" in text or file.endswith(f"/{file_name}")
            if self._is_in(file, change.before)
            for place in self.functions(file)
            if change.before in self._code(place)
        }
        best = [place for place, each in similarity.items() if each == max(similarity.values())]
        return best[0] if len(best) == 1 and any(similarity[best[0]]) else None

    def fault(self, change: Change) -> Fault | None:
        """The fault that makes ``change`` where its code is now; None if the code is gone."""
        if (place := self.place_of(change)) is None:
            return None
        moved = replace(change, file=place.file, function=place.function)
        for fault in faults_in(place.file, self._alone(place)):
            if replace(fault.change, function=place.function) == moved:
                return dataclasses.replace(fault, change=moved)
        return self._as_written(moved, place)

    def _as_written(self, change: Change, place: Place) -> Fault | None:
        """A fault that no operator makes, such as an entry that was edited to follow its code.

        It must replace exactly one line, and leave valid Python: any test kills a syntax error.
        """
        source = self.sources[place.file]
        lines = source.splitlines()
        found = [number for number in place.lines if one_line(lines[number - 1]) == change.before]
        if len(found) != 1 or change.occurrence != 1:
            return None
        line = lines[found[0] - 1]
        text = f"{line.removesuffix(line.lstrip())}{change.after}\n"
        fault = Fault(change, weakens=False, lines=range(found[0], found[0] + 1), text=text)
        try:
            ast.parse(fault.applied_to(source))
        except SyntaxError:
            return None
        return fault

    def test(self, test: str) -> str | None:
        """The present id of a test whose file may have moved; None if it is gone."""
        file, separator, rest = test.partition("::")
        definition = f"def {rest.partition('[')[0].rpartition('::')[2]}(" if rest else ""
        if file in self.tests and definition in self.tests[file]:
            return test
        having = [each for each, text in self.tests.items() if definition in text]
        same_name = [each for each in having if each.endswith(f"/{PurePosixPath(file).name}")]
        found = same_name or having
        return f"{found[0]}{separator}{rest}" if len(found) == 1 else None

    def functions(self, file: str) -> list[Place]:
        """The outermost functions and methods of a source file."""
        if file not in self._parsed:
            self._parsed[file] = list(_functions(file, ast.parse(self.sources[file]).body, ""))
        return self._parsed[file]

    def _is_in(self, file: str, code: str) -> bool:
        return file in self.sources and code in one_line(self.sources[file])

    def _code(self, place: Place) -> str:
        return one_line(self._alone(place))

    def _alone(self, place: Place) -> str:
        """A module with only this function, on the same lines. libcst is slow on whole files."""
        lines = self.sources[place.file].splitlines(keepends=True)
        head = "class _:" if "." in place.function else ""
        before = place.lines.start - 1
        return head + "\n" * before + "".join(lines[before : place.lines.stop - 1])


def _functions(file: str, body: list[ast.stmt], prefix: str) -> Iterator[Place]:
    for node in body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            lines = range(node.lineno, (node.end_lineno or node.lineno) + 1)
            yield Place(file, prefix + node.name, lines)
        elif isinstance(node, ast.ClassDef):
            yield from _functions(file, node.body, f"{prefix}{node.name}.")


def _last(function: str) -> str:
    """The name without its class. A private function may become public when it moves."""
    return function.rpartition(".")[2].lstrip("_")
