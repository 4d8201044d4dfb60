"""Finds the functions in which a library's sources differ from those of a base.

The *base* is the library before the user's change, which ``--against`` names. Both are given as
texts by their file names. The report lists changed functions first among a bug's likely places.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from difflib import SequenceMatcher

from model_check.libraries.source_code import SourceFunction, code_lines, functions_in


def changed_lines(
    sources: Mapping[str, str], base: Mapping[str, str]
) -> dict[SourceFunction, list[int]]:
    """Return each new or changed function, with the first line of each change in it.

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
                numbers[start] for kind, _, _, start, _ in edits if kind != "equal"
            ]
    return changed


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
