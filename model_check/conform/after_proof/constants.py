"""Finds the numbers and texts that a Raft's code treats specially, such as a batch size.

The proof names those that the code compares an unknown with. It misses a bound of a slice, and all
that follows a *refusal*, which is code that it cannot follow. So the constants in the source are
read too, as a fuzzer fills its dictionary. Each gets a weight by where it stands.
"""

import ast
import linecache
import operator
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple

from model_check.building.source_code import python_functions
from model_check.proof.adapter.result import CodeLine, SizeProof, Threshold

DECISIVE = 3.0
"""The weight of a constant in a refused line, or in a comparison on the path of a failed goal."""
RELATED = 1.0
"""The weight of one in any other comparison, or elsewhere on such a path."""
UNRELATED = 0.2
"""The weight of one anywhere else."""
LEAST_NUMBER = 4
"""Ordinary runs reach all smaller sizes."""
NEAR = 2
"""The distance up to which a number of the proof is taken to be due to a constant."""
LARGEST_EXPONENT = 64
_DECIDES = re.compile(r"[<>%&]|[=!]=|\b(?:min|max)\(")
_TESTS_COMMAND = re.compile(
    r"(?i)(?:command|cmd|data|payload)\W*(?:[=!]=|in\b|(?:starts|ends)with)"
)
"""Patterns for the lines whose numbers and texts the proof would have named, but for a refusal."""
_OPERATORS: Mapping[type, Callable[[int, int], int]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Pow: operator.pow,
    ast.LShift: operator.lshift,
}


class CodeConstant(NamedTuple):
    """A number or a text, and a line that uses it."""

    value: int | str
    line: CodeLine
    context: str
    """The text of the line, and the fields that the proof has seen compared with the value."""
    weight: float


def constants_of(proof: SizeProof, sources: Iterable[str] = ()) -> list[CodeConstant]:
    """Return the constants that may explain why ``proof`` does not hold, the weightiest first. They
    come from the files that it names, and from the further ``sources``."""
    on_paths = {line for goal in proof.failed for line in goal.path}
    refused = {refusal.line for refusal in proof.refusals if refusal.line}
    weights = {_place(line): RELATED for line in on_paths}
    weights |= {_place(line): DECISIVE for line in refused}
    lines = *on_paths, *refused, *(threshold.line for threshold in proof.thresholds)
    written = [*_written_constants({*sources, *(line.file for line in lines)})]
    found = [
        CodeConstant(
            _as_written(threshold, written),
            threshold.line,
            " ".join([*threshold.fields, _text_of(threshold.line)]),
            DECISIVE if _place(threshold.line) in weights else RELATED,
        )
        for threshold in proof.thresholds
    ]
    for value, line in written:
        text = _text_of(line)
        is_text = isinstance(value, str)
        decision = _TESTS_COMMAND if is_text else _DECIDES
        is_unseen = bool(proof.refusals and decision.search(text))
        weight = weights.get(_place(line), RELATED if is_unseen else UNRELATED)
        # Most texts are keys and names of roles.
        if not is_text or is_unseen or weight == DECISIVE or value in proof.commands:
            found.append(CodeConstant(value, line, text, weight))
    distinct: dict[object, CodeConstant] = {}
    for constant in sorted(found, key=lambda constant: -constant.weight):
        if isinstance(constant.value, str) or constant.value >= LEAST_NUMBER:
            distinct.setdefault((constant.value, _place(constant.line)), constant)
    return [*distinct.values()]


def _as_written(threshold: Threshold, written: Iterable[tuple[int | str, CodeLine]]) -> int:
    """Return the number of the source that ``threshold`` stands for. The proof simplifies its
    comparisons, so a batch of 16 may give it 14, 15 and 16."""
    numbers = (
        value
        for value, line in written
        if isinstance(value, int) and _place(line) == _place(threshold.line)
    )
    return next((it for it in numbers if abs(it - threshold.value) <= NEAR), threshold.value)


def _place(line: CodeLine) -> tuple[str, int]:
    return line.file, line.number


def _text_of(line: CodeLine) -> str:
    return linecache.getline(line.file, line.number).strip()


def _written_constants(files: Iterable[str]) -> Iterator[tuple[int | str, CodeLine]]:
    """Yield the literals and the named constants in the functions of ``files``."""
    by_folder = cache(named_constants)
    for file in sorted(files):
        named = by_folder(Path(file).parent)
        for function, tree in python_functions(file, "".join(linecache.getlines(file))):
            for value, number in _values_in(tree, named):
                yield value, CodeLine(file, number, function.name)


def named_constants(folder: Path) -> dict[str, int | str]:
    """Return the constants that the modules in ``folder`` assign to a name or an attribute."""
    named: dict[str, int | str] = {}
    for path in sorted(folder.glob("*.py")):
        with suppress(OSError, SyntaxError, ValueError):
            for node in ast.walk(ast.parse(path.read_bytes())):
                if isinstance(node, ast.Assign | ast.AnnAssign) and node.value:
                    target = node.targets[0] if isinstance(node, ast.Assign) else node.target
                    name, value = name_of(target), value_of(node.value, named)
                    is_large = isinstance(value, int) and value >= LEAST_NUMBER
                    if value is not None and (is_large or name.isupper()):
                        named[name] = value
    named.pop("", None)
    return named


def _values_in(node: ast.AST, named: Mapping[str, int | str]) -> Iterator[tuple[int | str, int]]:
    """Yield the value and the line of each largest constant expression in ``node``."""
    if isinstance(node, ast.expr) and (value := value_of(node, named)) is not None:
        yield value, node.lineno
    else:
        for child in ast.iter_child_nodes(node):
            yield from _values_in(child, named)


def name_of(node: ast.expr) -> str:
    """Return the name of a variable or an attribute; empty for any other expression."""
    match node:
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
        case _:
            return ""


def value_of(node: ast.expr, named: Mapping[str, int | str]) -> int | str | None:
    """Return the value of a constant expression; None for any other.

    >>> value_of(ast.parse("(1 << BITS) - 1", mode="eval").body, {"BITS": 8})
    255
    """
    match node:
        case ast.Constant(value=int() | str() as value):
            return value
        case ast.BinOp(left, op, right) if type(op) in _OPERATORS:
            first, second = value_of(left, named), value_of(right, named)
            if not (isinstance(first, int) and isinstance(second, int)):
                return None
            is_exponent = isinstance(op, ast.Pow | ast.LShift)
            if is_exponent and not 0 <= second <= LARGEST_EXPONENT:
                return None
            return _OPERATORS[type(op)](first, second)
        case _:
            return named.get(name_of(node))
