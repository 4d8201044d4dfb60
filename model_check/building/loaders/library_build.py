"""Maps the coverage and the stacks of a shipped Raft library's build back to the library's source.

raft-ref has compiled that build itself, with *probes* that record which blocks of code run. The
library's manifest says which files are the Raft itself. `model_check.building.probed` has the
interface.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from model_check.building.build import TOOLCHAINS
from model_check.building.catalogue import Library, LibraryChoice
from model_check.building.git import repository_root
from model_check.building.probed import Blocks, CodeFilter, ProbedBuild
from model_check.building.probes.basic_blocks import with_block_probes
from model_check.building.probes.table import ProbeTable, SourceProbe, read_probe_table
from model_check.building.protocol_code import handwritten
from model_check.building.stacks import library_stack, stack_without_sources
from model_check.findings.location import CodePlace


def library_sources(command: Sequence[str], language: str) -> Mapping[str, str] | None:
    """Return the sources of the build that ``command`` starts; None if it has kept none."""
    table = read_probe_table(TOOLCHAINS[language].build_of(command))
    return None if table is None else table.sources


def library_build(choice: LibraryChoice, command: tuple[str, ...]) -> ProbedBuild:
    """Return the build of ``choice`` that ``command`` starts."""
    library = choice.library
    tools = TOOLCHAINS[library.language]
    table = read_probe_table(tools.build_of(command)) or ProbeTable({})
    root = Path(table.origin)
    folder = Path()
    if choice.source is not None:
        source = Path(choice.source).resolve()
        root = tools.find_package(library, source)
        # GitHub's annotations need paths from the root of the repository.
        folder = root.relative_to(repository_root(source) or source)
    return LibraryBuild(
        library=library,
        language=library.language,
        command=command,
        table=table,
        root=root,
        folder=folder,
    )


@dataclass(frozen=True, kw_only=True)
class LibraryBuild(ProbedBuild):
    """A build that raft-ref has compiled itself, so that it knows how paths are printed."""

    library: Library
    has_only_the_raft: bool = True

    def protocol_code(self, hit: Iterable[int]) -> CodeFilter:
        """Return the protocol code that the manifest declares."""
        return self.library.protocol_code.has

    def stack(self, printed: str, code: CodeFilter) -> list[CodePlace]:
        """Return the library's frames. Those of Java need no sources."""
        if self.language == "java" and not self.table.probes:
            return stack_without_sources(printed, self.library.package, code)
        return library_stack(printed, self.table, self.language, code)

    def import_path(self, file: str) -> str:
        """Return the path of ``file`` below that of its module."""
        return f"{self.table.origin}/{file}"

    def changed_blocks(self, old: Mapping[str, str], hits: bytes) -> Blocks:
        """Yield the basic blocks of the changed files. Only in Go does each have its own probe."""
        table = self.table
        changed = {file: text for file, text in table.sources.items() if text != old.get(file)}
        for file, text in handwritten(changed).items():
            own = [pair for pair in zip(table.probes, hits, strict=False) if pair[0].file == file]
            yield from own if file.endswith(".go") else _basic_blocks(table, file, text, own)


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
