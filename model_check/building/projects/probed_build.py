"""Maps the coverage and the stacks of a user's own Raft back to the project's source.

The project was built by the user's commands, from a copy with *probes* that record which blocks of
code run. Unless the project file says which code is the Raft, that is inferred from the packages
that have run. `model_check.building.probed` has the interface.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from model_check.building.coverage.changes import with_import_hook
from model_check.building.coverage.import_hook import WITHOUT_PROBES
from model_check.building.errors import TargetError
from model_check.building.go import Go
from model_check.building.probed import Blocks, CodeFilter, ProbedBuild
from model_check.building.projects.protocol_code import ProjectCode, project_code
from model_check.building.protocol_code import ProtocolCode, is_adapter
from model_check.building.stacks import project_stack
from model_check.findings.location import CodePlace


@dataclass(frozen=True, kw_only=True)
class ProbedProject(ProbedBuild):
    """A build by the user's own commands, in which the Raft is told from the rest by what runs."""

    adapter_files: Collection[str] = ()
    """The files that the project file calls the adapter's."""
    declared: ProtocolCode | None = None
    dependency_files: Collection[str] = ()
    """The files of a Raft on which the project only depends."""
    python_command: tuple[str, ...] = ()
    """For a Python adapter, its command without the tracer."""
    python_files: Mapping[Path, str] = field(default_factory=dict)
    """The name in the table of each file that Python may load."""

    def _code(self, hit: Iterable[int]) -> ProjectCode:
        own = (it for it in hit if self.table.probes[it].file not in self.dependency_files)
        code = project_code(self.table, own, self.adapter_files, self.declared or ProtocolCode())
        return replace(code, files={*code.files, *self.dependency_files})

    def protocol_code(self, hit: Iterable[int]) -> CodeFilter:
        """Return the Raft's code in the packages of which some probes were ``hit``."""
        return self._code(hit).has

    def counted_adapter(self, hit: Iterable[int]) -> Sequence[str]:
        """Return the adapter's files that are protocol code."""
        return self._code(hit).counted_adapter

    def only_drives_the_raft(self, file: str) -> bool:
        """Return whether ``file`` is the adapter of a Python Raft that is an installed package."""
        is_installed = bool(self.python_command and self.dependency_files)
        return is_installed and is_adapter(self.table.sources.get(file, ""))

    def stack(self, printed: str, code: CodeFilter) -> list[CodePlace]:
        """Return the frames in ``code``, however the user's build prints their paths."""
        return project_stack(printed, self.table, self.language, code)

    def import_path(self, file: str) -> str:
        """Return the path of ``file`` below that of its module; outside modules, on the disk."""
        path = self.root / file
        for folder in path.parents:
            if module := Go.package_in(folder):
                return f"{module}/{path.relative_to(folder)}"
        return str(path)

    def changed_blocks(self, old: Mapping[str, str], hits: bytes) -> Blocks:
        """Return all basic blocks, each of which has its own probe."""
        if WITHOUT_PROBES in hits:
            file = self.table.probes[hits.index(WITHOUT_PROBES)].file
            raise TargetError(f"{file} is not loaded by a plain import; add --coverage FILE")
        return zip(self.table.probes, hits, strict=False)

    def watching_changes(self, old: Mapping[str, str], scratch: Path) -> tuple[str, ...]:
        """Return the command, in Python with an import hook in place of the slow tracer."""
        if not self.python_command:
            return self.command
        return with_import_hook(self.python_command, self.table, self.python_files, old, scratch)
