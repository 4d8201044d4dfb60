"""Instruments a copy of a Go Raft, to measure coverage and to locate bugs in its source.

It inserts *probes*: calls that each set one byte in a file, by which the checker sees which blocks
of code a step of a server has run.

``go tool cover`` chooses the blocks, so they are those of ``go test -cover``. Only its counters are
replaced: Go writes them only when a process exits, and not after each step or at a crash.
"""

import re
from collections.abc import Sequence
from pathlib import Path

from model_check.building.checkout import mirror, read_files
from model_check.building.probes.table import RUNTIMES, ProbeTable, SourceProbe
from model_check.building.source_code import function_at
from model_check.building.toolchain import CompileError, Toolchain

_PACKAGE = "raftrefprobes"
_COUNTERS = "raftRefCounters"
COVER_OPTIONS = "-mode=atomic", f"-var={_COUNTERS}"
_LINKED_FILES = (
    "{{if .Module}}{{range .GoFiles}}{{$.Module.Path}}\t{{$.Module.Dir}}\t{{$.Dir}}/{{.}}\n"
    "{{end}}{{end}}"
)
_GENERATED = re.compile(r"^// Code generated .* DO NOT EDIT\.", re.MULTILINE)
_MAKES_MAP = re.compile(r"make\(map\[|[=:] map\[|return map\[")
_INLINED_LINES = 25
"""The length up to which the compiler may inline a function."""


def add_go_probes(go: Toolchain, module: str) -> ProbeTable:
    """Make the adapter's project use a copy of ``module`` with probes in the files that it links.

    Raises:
        CompileError: if the sources are not valid Go.
    """
    listed = go.run("go", "list", "-deps", "-f", _LINKED_FILES, ".")
    linked = re.findall(rf"(?m)^{re.escape(module)}\t(.*)\t(.*)", listed)
    if not linked:
        raise CompileError(f"the adapter links no file of {module}")
    root = Path(linked[0][0])
    files = read_files(root)
    sources = {}
    probes = list[SourceProbe]()
    for _, path in linked:
        name = Path(path).relative_to(root).as_posix()
        text = Path(path).read_text("utf-8", "replace")
        if not _GENERATED.search(text):
            sources[name], output = text, go.work / "covered.go"
            go.run("go", "tool", "cover", *COVER_OPTIONS, "-o", output, path)
            code, found = with_go_probes(output.read_text("utf-8"), name, len(probes), module)
            if found:
                files[name] = code.encode()
                probes += found
    files[f"{_PACKAGE}/probes.go"] = (RUNTIMES / "probes.go").read_bytes()
    mirror(files, go.work / "probed")
    go.run("go", "mod", "edit", f"-replace={module}=../probed")
    return ProbeTable(sources, probes, module)


def with_go_probes(
    covered: str, file: str, first: int, module: str | None = None
) -> tuple[str, list[SourceProbe]]:
    """Return the output of ``go tool cover`` with probes for its counters, and those probes.

    They call a package in ``module``. Without one, the file gets its own copy of that package's
    code, since a user's build may list its files, or have no module.
    """
    code, _, tables = covered.partition("\n")[2].rpartition(f"\nvar {_COUNTERS} = ")
    call = "_cover_atomic_.Hit"
    imported = f'_cover_atomic_ "{module}/{_PACKAGE}"'
    if module is None:
        prefix = f"raftRef{first}"
        imports = "; ".join(f'{prefix}{it} "{it}"' for it in ("os", "syscall", "unsafe"))
        call = f"{prefix}Hit"
        imported = f"({imports})"
        runtime = (RUNTIMES / "probes.go").read_text("utf-8").partition("\n)")[2]
        code += re.sub(r"\b(?=(?:Hit|hits|mapFile|check|os|syscall|unsafe)\b)", prefix, runtime)
    code = re.sub(
        rf"_cover_atomic_\.AddUint32\(&{_COUNTERS}\.Count\[(\d+)\], 1\)",
        lambda counter: f"{call}({first + int(counter[1])})",
        code.replace('_cover_atomic_ "sync/atomic"', imported),
    )
    # Go's table has per block its first line, its last line, and both columns in one number.
    positions = re.findall(r"\t(\d+), (\d+), (0x\w+),", tables)
    sizes = re.findall(r"\t(\d+), //", tables)
    probes = []
    for (line, last_line, columns), size in zip(positions, sizes, strict=True):
        last_column, column = divmod(int(columns, 16), 1 << 16)
        probes.append(SourceProbe(file, int(line), int(last_line), column, last_column, int(size)))
    return code, probes


def sparing_maps(code: str, text: str, probes: Sequence[SourceProbe], first: int) -> str:
    """Return the ``code`` of a file without the probes in short functions that make a map.

    A probe may keep such a function from being inlined. Its map then moves from the stack to the
    heap, where it draws other random numbers, so that a seed gives another run.
    """
    lines = text.split("\n")
    for number, probe in enumerate(probes, first):
        function = function_at(probe.file, text, probe.line)
        body = lines[function.line : function.last_line] if function else []
        if len(body) <= _INLINED_LINES and any(map(_MAKES_MAP.search, body)):
            code = code.replace(f"raftRef{first}Hit({number})", "")
    return code
