"""The faults of a source file, and a sample of those of a folder.

mutmut itself compiles all variants of a function side by side, and skips decorated functions,
which every rule and every kernel is. So only its operators are used, and a fault is written into
the source.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from random import Random

import libcst as cst
import msgspec
from libcst.metadata import CodeRange, MetadataWrapper, WhitespaceInclusivePositionProvider

from tests.mutation.operators import altered, weakened, with_quantifiers


class Change(msgspec.Struct, frozen=True, omit_defaults=True):
    """Names a fault by its content, so that the name survives edits elsewhere in the file."""

    file: str
    function: str
    before: str
    """The lines that change, with each run of white space as one space."""
    after: str
    occurrence: int = 1
    """Tells equal changes in one function apart."""

    def __str__(self) -> str:
        nth = f" (occurrence {self.occurrence})" if self.occurrence > 1 else ""
        return f"{self.file}, {self.function}{nth}\n  - {self.before}\n  + {self.after}"


@dataclass(frozen=True)
class Fault:
    """A change, and how to make it in the file as it is now."""

    change: Change
    weakens: bool
    lines: range
    """The numbers of the changed lines, from 1."""
    text: str
    """The text that replaces these lines."""

    def applied_to(self, source: str) -> str:
        """The source of the file with this fault."""
        lines = source.splitlines(keepends=True)
        lines[self.lines.start - 1 : self.lines.stop - 1] = [self.text]
        return with_quantifiers("".join(lines))


def sample(root: Path, source: str, seed: int, size: int) -> list[Fault]:
    """``size`` random faults in the file or folder ``source``. Half of them weaken a check."""
    place = root / source
    paths = [place] if place.is_file() else sorted(place.rglob("*.py"))
    faults = [
        fault
        for path in paths
        for fault in faults_in(path.relative_to(root).as_posix(), path.read_text("utf-8"))
    ]
    Random(seed).shuffle(faults)  # noqa: S311 - no secret
    weakening = [fault for fault in faults if fault.weakens][: size // 2]
    return [*weakening, *(fault for fault in faults if not fault.weakens)][:size]


def faults_in(
    file: str, source: str, more: Callable[[cst.CSTNode], Iterable[cst.CSTNode]] = lambda _: ()
) -> Iterator[Fault]:
    """All faults in the bodies of the functions of ``source``, the text of ``file``; also those of
    the operator ``more``."""
    wrapper = MetadataWrapper(cst.parse_module(source), unsafe_skip_copy=True)
    places = wrapper.resolve(WhitespaceInclusivePositionProvider)
    starts = [0, *accumulate(map(len, source.splitlines(keepends=True)))]
    seen: Counter[tuple[str, str, str]] = Counter()
    for name, function in _functions(wrapper.module):
        for node, parent in _descendants(function.body):
            others = *altered(node), *more(node)
            for weakens, nodes in ((True, weakened(node, parent)), (False, others)):
                for code in map(wrapper.module.code_for_node, nodes):
                    lines, old, new = _spliced(source, starts, places[node], code)
                    key = (name, one_line(old), one_line(new))
                    seen[key] += 1
                    yield Fault(Change(file, *key, seen[key]), weakens, lines, new)


def one_line(code: str) -> str:
    """``code`` with each run of white space as one space."""
    return " ".join(code.split())


def _spliced(source: str, starts: list[int], place: CodeRange, code: str) -> tuple[range, str, str]:
    """The lines that ``place`` touches, their text, and their text with ``code`` in that place."""
    first, last = starts[place.start.line - 1], starts[place.end.line - 1]
    end = starts[place.end.line]
    new = source[first : first + place.start.column] + code + source[last + place.end.column : end]
    return range(place.start.line, place.end.line + 1), source[first:end], new


def _functions(node: cst.CSTNode, prefix: str = "") -> Iterator[tuple[str, cst.FunctionDef]]:
    """The outermost functions and methods, with their qualified names."""
    for child in node.children:
        if isinstance(child, cst.FunctionDef):
            yield prefix + child.name.value, child
        elif isinstance(child, cst.ClassDef):
            yield from _functions(child.body, f"{prefix}{child.name.value}.")


def _descendants(node: cst.CSTNode) -> Iterator[tuple[cst.CSTNode, cst.CSTNode]]:
    """Each node below ``node`` with its parent, except in annotations, which are never run."""
    for child in node.children:
        if not isinstance(child, cst.Annotation):
            yield child, node
            yield from _descendants(child)
