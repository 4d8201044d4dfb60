"""Warns of the changed lines of a Raft that a check has never run, and so has not tested.

``--against`` compares a change with the version before it, whose sources are ``old``. The build has
*probes*, which record in ``hits`` the blocks of code that have run. Only *protocol code* counts:
the Raft itself, without generated code, test helpers and transports.
"""

import json
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path

from model_check.building.changes import changed_lines, unreached_changes
from model_check.building.coverage import import_hook
from model_check.building.probed import ProbedBuild, hit_probes
from model_check.building.probes.python import PythonTracer
from model_check.building.probes.table import ProbeTable

SourceLines = list[tuple[str, int]]


def unreached_lines(build: ProbedBuild, old: Mapping[str, str], hits: bytes) -> SourceLines:
    """Return the lines that differ from the sources ``old``, and that ``hits`` shows as not run.

    Raises:
        TargetError: if a changed file has run without its probes.
    """
    table = build.table
    blocks = build.changed_blocks(old, hits)
    code = build.protocol_code(hit_probes(hits))
    return [
        (file, line)
        for file, line in unreached_changes(blocks, table.sources, old)
        if (function := table.function_at(file, line)) and code(file, function.name)
    ]


def with_import_hook(
    command: Sequence[str],
    table: ProbeTable,
    files: Mapping[Path, str],
    old: Mapping[str, str],
    folder: Path,
) -> tuple[str, ...]:
    """Return the ``command`` of a Python adapter with probes only in the functions that differ from
    ``old``. ``files`` has the name in ``table`` of each file that Python may load. The files of the
    `import_hook` are written into the empty ``folder``."""
    hooked = PythonTracer(folder).command(command)
    changed = changed_lines(table.sources, old)
    by_line: dict[str, dict[int, int]] = {file: {} for file in table.sources}
    for number, probe in enumerate(table.probes):
        if not probe.line or table.function_at(probe.file, probe.line) in changed:
            by_line[probe.file][probe.line] = number
    by_path = {str(path): by_line[file] for path, file in files.items()}
    (folder / "lines.json").write_text(json.dumps(by_path), "utf-8")
    shutil.copyfile(import_hook.__file__, folder / "sitecustomize.py")
    return hooked
