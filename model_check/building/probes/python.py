"""Sets up the tracing of a Python Raft, to measure coverage and to locate bugs in its source.

Compiled languages get *probes*, inserted calls that each set a byte in a file when their block
runs. In Python, the `tracer` sets these bytes. This module numbers the basic blocks for it, and
starts the *adapter*, the program through which the checker drives the Raft, with it.

The sources are not copied. So it does not matter how the adapter finds them: beside its script, on
``PYTHONPATH``, or by an editable install.
"""

import ast
import json
import os
import re
import shlex
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

from model_check.building.probes.table import ProbeTable, SourceProbe
from model_check.building.source_code import python_functions

_STRAIGHT = ast.Assign, ast.AugAssign, ast.AnnAssign, ast.Expr, ast.Delete, ast.Pass


class PythonTracer:
    """The files of the `tracer` in an empty ``folder``."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        shutil.copyfile(Path(__file__).with_name("tracer.py"), folder / "sitecustomize.py")
        (folder / "loaded").touch()

    def command(self, adapter: Sequence[str]) -> tuple[str, ...]:
        """Return the command ``adapter`` with the tracer, also if it sets ``PYTHONPATH`` itself."""
        path = os.pathsep.join(filter(None, [str(self._folder), os.environ.get("PYTHONPATH")]))
        first = f"PYTHONPATH={shlex.quote(str(self._folder))}{os.pathsep}"
        words = (re.sub(r"\bPYTHONPATH=", lambda _: first, word) for word in adapter)
        return "env", f"PYTHONPATH={path}", "PYTHONDONTWRITEBYTECODE=1", *words

    def loaded_files(self) -> set[Path]:
        """Return the source files that the `command` has loaded before `watch` was called."""
        paths = map(Path, os.fsdecode((self._folder / "loaded").read_bytes()).splitlines())
        return {path for path in paths if path.suffix == ".py" and path.is_file()}

    def watch(self, names: Mapping[Path, str]) -> ProbeTable:
        """Make the `command` record these files, and return their table under these names."""
        sources = {name: path.read_text("utf-8", "replace") for path, name in sorted(names.items())}
        table, by_line = numbered_probes(sources)
        by_path = {str(path): by_line[name] for path, name in names.items()}
        (self._folder / "lines.json").write_text(json.dumps(by_path), "utf-8")
        return table


def numbered_probes(sources: Mapping[str, str]) -> tuple[ProbeTable, dict[str, list[int]]]:
    """Return the table of these files, and for each the number of the probe at each line."""
    probes = list[SourceProbe]()
    by_line = dict[str, list[int]]()
    for name, text in sources.items():
        by_line[name] = numbers = [len(probes)] * (text.count("\n") + 2)
        probes.append(SourceProbe(name, 0, 0))  # tells that the file is loaded
        for probe in python_probes(name, text):
            for line in range(probe.line, probe.last_line + 1):
                numbers[line] = len(probes)
            probes.append(probe)
    return ProbeTable(sources, probes), by_line


def python_probes(file: str, text: str) -> Iterator[SourceProbe]:
    """Yield the basic blocks in the functions of a file, each before those inside it."""
    taken = set[int]()
    for _, function in python_functions(file, text):
        for node in ast.walk(function):
            for field in ("body", "orelse", "finalbody"):
                body = getattr(node, field, None)
                for block in _basic_blocks(body) if isinstance(body, list) else ():
                    # A trace function cannot tell the two statements of "if done: return" apart.
                    if lines := tuple(each.lineno for each in block if each.lineno not in taken):
                        taken.update(lines)
                        yield SourceProbe(file, lines[0], block[-1].end_lineno or 0, lines=lines)


def _basic_blocks(body: Sequence[ast.stmt]) -> Iterator[list[ast.stmt]]:
    block = []
    for statement in body:
        is_docstring = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
        if is_docstring or isinstance(statement, ast.Global | ast.Nonlocal):
            continue
        block.append(statement)
        if not isinstance(statement, _STRAIGHT) or any(
            isinstance(node, ast.Await | ast.Yield | ast.YieldFrom) for node in ast.walk(statement)
        ):
            yield block
            block = []
    yield block
