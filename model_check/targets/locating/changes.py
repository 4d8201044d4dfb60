"""Finds the functions in which a library's sources differ from those of a base.

Both versions are given as texts by their file names. The report lists changed functions first among
a bug's likely places.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from difflib import SequenceMatcher

from model_check.targets.probes.table import SourceProbe
from model_check.targets.source_code import SourceFunction, code_lines, functions_in


def changed_lines(
    sources: Mapping[str, str], base: Mapping[str, str], *, every: bool = False
) -> dict[SourceFunction, list[int]]:
    """Return each new or changed function, with the first or ``every`` line of each change in it.

    Comments, layout and moves to another file are no changes. A deletion is reported at the line
    after it. Of several old functions with the same name, the most similar is compared.
    """
    old = defaultdict[str, list[list[str]]](list)
    for function, lines in _functions(base, sources):
        old[function.name].append([*lines.values()])
    changed = {}
    for function, lines in _functions(sources, base):
        numbers, code = [*lines, function.last_line], [*lines.values()]
        if "".join(code) not in map("".join, old[function.name]):
            namesakes = (
                SequenceMatcher(None, old_code, code, False)
                for old_code in old[function.name] or [[]]
            )
            edits = max(namesakes, key=SequenceMatcher.ratio).get_opcodes()
            changed[function] = [
                number
                for kind, _, _, start, end in edits
                if kind != "equal"
                for number in numbers[_span(code, start, end) if every else slice(start, start + 1)]
            ]
    return changed


def _span(code: list[str], start: int, end: int) -> slice:
    """Return the lines of an edit; for a deletion, a line beside it, in its block if possible."""
    if start < end:
        return slice(start, end)
    before, after = ["", *code, ""][start : start + 2]
    ends_block = after.startswith("}") and not before.endswith(("{", "}"))
    return slice(start - 1, start) if ends_block else slice(start, start + 1)


def unreached_changes(
    blocks: Iterable[tuple[SourceProbe, int]], sources: Mapping[str, str], base: Mapping[str, str]
) -> list[tuple[str, int]]:
    """Return the file and number of each new or changed line that is only in ``blocks`` that have
    not run. A condition that was evaluated counts as reached, even if its branch was not taken."""
    missed, reached = set[tuple[str, int]](), set[tuple[str, int]]()
    for probe, hit in blocks:
        span = range(probe.line, probe.last_line + 1)
        if hit:  # outside Go, the span includes the inner blocks
            reached.update((probe.file, line) for line in probe.lines or span)
        else:
            missed.update((probe.file, line) for line in span)
    changed = changed_lines(sources, base, every=True)
    lines = {(function.file, line) for function in changed for line in changed[function]}
    return sorted((lines & missed) - reached)


def _functions(
    sources: Mapping[str, str], others: Mapping[str, str]
) -> Iterator[tuple[SourceFunction, dict[int, str]]]:
    """Yield the functions in the files that differ from the ``others``, with their code by line."""
    for file, text in sources.items():
        if text != others.get(file):
            lines = ["", *code_lines(file, text)]
            for function in functions_in(file, text):
                numbers = range(function.line, function.last_line + 1)
                yield function, {number: lines[number] for number in numbers if lines[number]}
