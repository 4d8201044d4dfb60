"""Presents Python code that runs in the checker's own process as a build with probes.

A *probe* has a number, and stands for a block of code. `model_check.locating` reads only such
numbers. For a step function there is nothing to build: `TracedCode.blocks` turns the lines that a
trace function has noted into probes.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from model_check.building.git import repository_root
from model_check.building.probed import Blocks, CodeFilter, ProbedBuild
from model_check.building.probes.python import numbered_probes
from model_check.building.stacks import project_stack
from model_check.findings.location import CodePlace


@dataclass(frozen=True, kw_only=True)
class TracedCode(ProbedBuild):
    """Some source files, all of which are the Raft's."""

    probes_by_line: Mapping[str, Sequence[int]]
    """By the name that Python gives a file: the number of the probe at each line."""

    @classmethod
    def of(cls, files: Iterable[str]) -> TracedCode:
        """Return those ``files`` that can be read. They are named from the repository's root."""
        root = repository_root(Path.cwd()) or Path.cwd()
        names = dict[str, str]()
        sources = dict[str, str]()
        for file in sorted({*files}):
            path = Path(file).resolve()
            name = (path.relative_to(root) if path.is_relative_to(root) else path).as_posix()
            with suppress(OSError):  # such as code that was typed at a prompt
                sources[name] = path.read_text("utf-8", "replace")
                names[file] = name
        table, by_name = numbered_probes(sources)
        by_file = {file: by_name[name] for file, name in names.items()}
        return cls(language="python", command=(), table=table, root=root, probes_by_line=by_file)

    def blocks(self, lines: Iterable[tuple[str, int]]) -> frozenset[int]:
        """Return the probes at these lines, each a file and a number."""
        known = self.probes_by_line
        return frozenset(known[file][at] for file, at in lines if at < len(known.get(file, ())))

    def protocol_code(self, hit: Iterable[int]) -> CodeFilter:
        """Return a filter that admits every function."""
        return lambda _file, _function: True

    def stack(self, printed: str, code: CodeFilter) -> list[CodePlace]:
        """Return the frames in ``code`` of a ``printed`` traceback."""
        return project_stack(printed, self.table, self.language, code)

    def import_path(self, file: str) -> str:
        """Return the path of ``file`` on the disk."""
        return str(self.root / file)

    def changed_blocks(self, old: Mapping[str, str], hits: bytes) -> Blocks:
        """Return all basic blocks, each of which has its own probe."""
        return zip(self.table.probes, hits, strict=False)
