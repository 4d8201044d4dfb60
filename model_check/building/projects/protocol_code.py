"""Tells a user's Raft, the *protocol code*, from the other handwritten code of the project.

Only that code counts for coverage, and is suspected of a bug. *Probes* are inserted calls that
record which blocks have run. The *adapter* is the program through which the checker drives the
Raft, and the *skeletons* are raft-ref's starting points for one.

Packages of which nothing runs, such as a server around the Raft, are known only after some runs.
The adapter is left out too, unless the Raft is in it, as in the skeletons.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from pathlib import PurePosixPath

from model_check.building.probes.table import ProbeTable
from model_check.building.protocol_code import ProtocolCode, is_adapter
from model_check.building.source_code import code_lines, functions_in

SUFFIXES = {"python": ".py", "go": ".go", "rust": ".rs", "java": ".java"}
"""The languages whose projects get probes, with the endings of their source files."""

_HOOKS = re.compile(r"(?i)raft[-_]?ref[^/]*$")
_BUILT_APART = re.compile(r"(?m)^//(?:go:| \+)build |^fn main\(|\bstatic void main\(")
_WORDS_OF_RAFT = "vote", "commit", "leader", r"quorum|majority|/2\b|\*2\b|2\*|>>1\b"
_PRINTING = {"String", "GoString", "fmt", "toString", "__repr__", "__str__"}
_ONLY_FOR_THE_CHECKER = {"main", "configure", "state", "fingerprint"}


@dataclass(frozen=True)
class ProjectCode:
    """The protocol code of a project."""

    files: Collection[str]
    adapter: Collection[str]
    """The files that are declared as the adapter's, or else speak its protocol."""
    declared: ProtocolCode

    @property
    def counted_adapter(self) -> list[str]:
        """The adapter's files that count, because no Raft was found outside them."""
        return sorted({*self.files} & {*self.adapter})

    def has(self, file: str, function: str) -> bool:
        """Return whether the function of this name in this file is protocol code."""
        name = re.split(r"\W", function)[-1]
        is_adapters = file in self.adapter and name.lower() in _ONLY_FOR_THE_CHECKER
        is_left_out = is_adapters or name in _PRINTING or not self.declared.has(file, function)
        return file in self.files and not is_left_out


def project_code(
    table: ProbeTable, hit: Iterable[int], adapter_files: Collection[str], declared: ProtocolCode
) -> ProjectCode:
    """Return the protocol code, given the probes that some runs have ``hit``, and the
    ``adapter_files`` that the user has named, if any."""
    used = _used_files(table.sources, {table.probes[number].file for number in hit})
    adapter = {file for file in used if is_adapter(table.sources[file])}
    outside = {file for file in used - adapter if not _HOOKS.search(file)}
    folders = {PurePosixPath(file).parent for file in adapter}
    in_other_folders = {file for file in outside if folders.isdisjoint(PurePosixPath(file).parents)}
    choices = [used - {*adapter_files}] if adapter_files else []
    # Take the first set of files that has a Raft, and not just a store or a codec.
    files = next(
        (each for each in (*choices, in_other_folders, outside) if _has_raft(table, each)), used
    )
    return ProjectCode(files, adapter_files or adapter, declared)


def _used_files(sources: Mapping[str, str], run: set[str]) -> set[str]:
    """Return the files that have ``run``, and the others of their packages or crates, unless these
    may not be in the build. In Python, a file has run if it is loaded."""
    packages = {*map(_package_of, run)}
    return run | {
        file
        for file, text in sources.items()
        if _package_of(file) in packages and not file.endswith(".py")
        if not _BUILT_APART.search(text)
    }


def _package_of(file: str) -> str:
    crate = re.fullmatch(r"((?:.*/)?src)/(?!bin/).*\.rs", file)
    return crate[1] if crate else file.rpartition("/")[0]


def _has_raft(table: ProbeTable, files: Iterable[str]) -> bool:
    """Return whether the functions in ``files`` deal with votes, commits, leaders and quorums."""
    code = list[str]()
    for file in files:
        lines = code_lines(file, table.sources[file])
        for function in functions_in(file, table.sources[file]):
            code += lines[function.line - 1 : function.last_line]
    return all(re.search(word, "\n".join(code), re.IGNORECASE) for word in _WORDS_OF_RAFT)
