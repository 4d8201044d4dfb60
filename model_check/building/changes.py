r"""Finds the code that a user has changed, by comparing a Raft's sources with those of its base.

The *base* is the revision that ``conform --against`` names. Each version is given as a mapping from
the name of a file to its text. Two questions are answered:

- `changed_lines`: which functions differ? A new bug is probably in one, so the answer lists them
  first among its places.
- `unreached_changes`: which changed lines has no run executed? A pass says nothing about those.

Functions are compared by their name and their code. So comments, layout and a move to another file
are no changes:

>>> base = {"a.py": "def vote():\n    grant()\n    store()\n"}
>>> new = {"b.py": "def vote():\n    grant()  # why\n    send()\n"}
>>> {function.name: lines for function, lines in changed_lines(new, base).items()}
{'vote': [3]}
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from difflib import SequenceMatcher
from typing import NamedTuple

from model_check.building.probes.table import SourceProbe
from model_check.building.source_code import SourceFunction, code_lines, functions_in

type Sources = Mapping[str, str]
"""The text of each file, by its name."""


def changed_lines(sources: Sources, base: Sources) -> dict[SourceFunction, list[int]]:
    """Return each function of ``sources`` that is new or differs from ``base``, with the number of
    the first line of each change in it. For a deletion, that is the line after it."""
    return {
        body.function: [body.line_number(edit.start) for edit in edits]
        for body, edits in _changed_functions(sources, base)
    }


def unreached_changes(
    blocks: Iterable[tuple[SourceProbe, int]], sources: Sources, base: Sources
) -> list[tuple[str, int]]:
    """Return the file and the number of each new or changed line that has not run.

    ``blocks`` has the blocks of code in ``sources``, each with 1 if it has run, and otherwise 0. A
    line that two blocks share, such as a condition and the start of its branch, has run if either
    block has.
    """
    missed = set[tuple[str, int]]()
    reached = set[tuple[str, int]]()
    for block, has_run in blocks:
        span = range(block.line, block.last_line + 1)
        if has_run:
            # Outside Go, the span includes inner blocks, so only the block's own lines count.
            reached.update((block.file, line) for line in block.lines or span)
        else:
            missed.update((block.file, line) for line in span)
    changed = {
        (body.function.file, line)
        for body, edits in _changed_functions(sources, base)
        for edit in edits
        for line in _lines_that_test(edit, body)
    }
    return sorted((changed & missed) - reached)


class _Body(NamedTuple):
    """The lines of a function that have code, without comments and white space."""

    function: SourceFunction
    code: list[str]
    numbers: list[int]
    """The number in the file of each line of `code`."""

    def line_number(self, index: int) -> int:
        """Return the number of the line ``code[index]``; after the last one, that of the end."""
        return self.numbers[index] if index < len(self.numbers) else self.function.last_line


def _changed_functions(sources: Sources, base: Sources) -> Iterator[tuple[_Body, list[range]]]:
    """Yield each new or changed function with its *edits*: the ranges of indexes into its code that
    differ from the base. The range of a deletion is empty."""
    old_by_name = defaultdict[str, list[list[str]]](list)
    for old in _bodies(base, unless_in=sources):
        old_by_name[old.function.name].append(old.code)
    for body in _bodies(sources, unless_in=base):
        # Several functions may have one name. A new function is compared with an empty one.
        namesakes = old_by_name[body.function.name] or [[]]
        # Joined lines are compared, since other line breaks are no change.
        if all("".join(old_code) != "".join(body.code) for old_code in namesakes):
            diffs = (SequenceMatcher(a=it, b=body.code, autojunk=False) for it in namesakes)
            opcodes = max(diffs, key=SequenceMatcher.ratio).get_opcodes()
            yield body, [range(start, end) for tag, _, _, start, end in opcodes if tag != "equal"]


def _bodies(sources: Sources, unless_in: Sources) -> Iterator[_Body]:
    """Yield the functions of ``sources``, except in files that are the same in ``unless_in``."""
    for file, text in sources.items():
        if text == unless_in.get(file):
            continue
        code_at = dict(enumerate(code_lines(file, text), start=1))
        for function in functions_in(file, text):
            span = range(function.line, function.last_line + 1)
            numbers = [number for number in span if code_at[number]]
            yield _Body(function, [code_at[number] for number in numbers], numbers)


def _lines_that_test(edit: range, body: _Body) -> list[int]:
    """Return the lines that must run for ``edit`` to be tested.

    Deleted code has no line, so a neighbour in the same block stands for it. That is the next line,
    unless this closes the block and the previous line is a statement in it.
    """
    if edit:
        return [body.line_number(index) for index in edit]
    padded = ["", *body.code, ""]
    previous_line = padded[edit.start]
    next_line = padded[edit.start + 1]
    was_last_in_block = next_line.startswith("}") and not previous_line.endswith(("{", "}"))
    return [body.line_number(edit.start - 1 if was_last_in_block else edit.start)]
