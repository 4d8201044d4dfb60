"""Measures which changed lines of the protocol code a check with ``--against`` reaches."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from model_check.targets.catalogue import ProtocolCode
from model_check.targets.coverage import import_hook
from model_check.targets.errors import TargetError
from model_check.targets.locating.changes import changed_lines, unreached_changes
from model_check.targets.probes.basic_blocks import with_block_probes
from model_check.targets.probes.python import PythonTracer
from model_check.targets.probes.table import ProbeTable, SourceProbe
from model_check.targets.projects.probed import ProbedProject
from model_check.targets.projects.protocol_code import ProjectCode, handwritten

SourceLines = list[tuple[str, int]]


def unreached_in_library(
    table: ProbeTable, code: ProtocolCode, base: Mapping[str, str], hits: bytes
) -> SourceLines:
    """Return the unreached lines in which a shipped library differs from the sources ``base``."""
    changed = {file: text for file, text in table.sources.items() if text != base.get(file)}
    blocks = list[tuple[SourceProbe, int]]()
    for file, text in handwritten(changed).items():
        own = [pair for pair in zip(table.probes, hits, strict=False) if pair[0].file == file]
        blocks += own if file.endswith(".go") else _basic_blocks(table, file, text, own)
    return _within(code, table, unreached_changes(blocks, table.sources, base))


def _basic_blocks(
    table: ProbeTable, file: str, text: str, bodies: Sequence[tuple[SourceProbe, int]]
) -> Iterator[tuple[SourceProbe, int]]:
    """Yield the basic blocks of a Rust or Java file whose probes only follow opening braces. A
    block counts as reached if all ``bodies`` around it were entered."""
    missed = {
        line for body, hit in bodies if not hit for line in range(body.line + 1, body.last_line + 1)
    }
    entered = {body.line for body, hit in bodies if hit}
    for line in {body.line for body, _ in bodies} - entered:
        if (function := table.function_at(file, line)) and function.last_line == line:
            missed.add(line)  # a function of one line
    for block in with_block_probes(file, text, 0)[1]:
        yield block, block.line not in missed


def unreached_in_project(
    project: ProbedProject, base: Mapping[str, str], hits: bytes
) -> SourceLines:
    """Return the unreached lines in which a user's project differs from the sources ``base``.

    Raises:
        TargetError: if a changed file has run without its probes.
    """
    table = project.table
    if import_hook.WITHOUT_PROBES in hits:
        file = table.probes[hits.index(import_hook.WITHOUT_PROBES)].file
        raise TargetError(f"{file} is not loaded by a plain import; add --coverage FILE")
    code = project.protocol_code(number for number, hit in enumerate(hits) if hit)
    blocks = zip(table.probes, hits, strict=False)
    return _within(code, table, unreached_changes(blocks, table.sources, base))


def _within(code: ProtocolCode | ProjectCode, table: ProbeTable, lines: SourceLines) -> SourceLines:
    return [
        (file, line)
        for file, line in lines
        if (function := table.function_at(file, line)) and code.has(file, function.name)
    ]


def with_import_hook(
    command: Sequence[str], project: ProbedProject, base: Mapping[str, str], folder: Path
) -> tuple[str, ...]:
    """Return the ``command`` of a Python adapter with probes in its changed functions only. The
    files of the `import_hook` are written into the empty ``folder``."""
    table, hooked = project.table, PythonTracer(folder).command(command)
    changed = changed_lines(table.sources, base)
    by_line: dict[str, dict[int, int]] = {file: {} for file in table.sources}
    for number, probe in enumerate(table.probes):
        if not probe.line or table.function_at(probe.file, probe.line) in changed:
            by_line[probe.file][probe.line] = number
    by_path = {str(path): by_line[file] for path, file in project.python_files.items()}
    (folder / "lines.json").write_text(json.dumps(by_path), "utf-8")
    shutil.copyfile(import_hook.__file__, folder / "sitecustomize.py")
    return hooked
