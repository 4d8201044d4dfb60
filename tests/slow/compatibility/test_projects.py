"""The projects that users wrote with 0.6.0 work unchanged. All their Rafts are correct.

``go``, ``rust`` and ``python`` are from its ``adapter new``; ``asyncio`` has a class on its kit.
"""

import shlex
import sys

import pytest

from tests.compatibility.surface import RELEASES
from tests.integration.packaging.shell import succeed

ADAPTERS = {
    "asyncio": f"-- {shlex.quote(sys.executable)} check.py",
    **dict.fromkeys(["go", "python", "rust"], ""),  # their project files name them
}


@pytest.mark.parametrize("name", ADAPTERS)
def test_a_project_passes_unchanged(name, tmp_path):
    succeed(["tar", "-xf", RELEASES / "babb078/stored/projects.tar.xz", name], tmp_path)
    project, adapter = tmp_path / name, ADAPTERS[name]
    written = {path: path.read_bytes() for path in project.rglob("*") if path.is_file()}
    assert succeed(f"raft-ref adapter test {adapter}", project).startswith("passed")
    play = f"raft-ref conform play --schedules mutants --workers 1 {adapter}"
    assert succeed(play, project).startswith("conforms")
    assert [path for path, content in written.items() if path.read_bytes() != content] == []
