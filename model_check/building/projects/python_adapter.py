"""Tells from a command and its file, without running them, whether an adapter is in Python.

The *adapter* is the program through which the checker drives a user's Raft. These guesses choose
only advice and defaults. ``raft-ref prove`` itself asks the running adapter.
"""

import re
import shlex
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from model_check.building.projects.file import Project
from model_check.building.projects.probed import TOOLS, python_program

_SERVER = re.compile(rb"\bAdapterServer\b")
_KIT_IMPORT = re.compile(rb"(?m)^(?:from|import) raft_ref(?:\.| import )aio\b")


def has_python_adapter(project: Project) -> bool:
    """Return whether the adapter of ``project`` steps a Raft in Python."""
    table = project.table
    if not table.adapter or table.runs_in_world:
        return False
    if table.language:
        return table.language == "python"
    return bool(re.search(TOOLS["python"], table.adapter))


def seems_provable(command: Sequence[str], directory: Path = Path()) -> bool:
    """Return whether ``command`` runs a file in ``directory`` that uses
    `raft_ref.adapter.AdapterServer` itself, and not through the kit for asyncio."""
    program = python_program(command, directory)
    with suppress(OSError):
        source = program.read_bytes() if program else b""
        return bool(_SERVER.search(source)) and not _KIT_IMPORT.search(source)
    return False


def project_seems_provable(project: Project) -> bool:
    """Return `seems_provable` for the adapter of ``project``."""
    command = shlex.split(project.table.adapter or "", comments=True)
    return has_python_adapter(project) and seems_provable(command, project.directory)
