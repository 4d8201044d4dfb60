import sys
from importlib import import_module

import pytest

from model_check.stepped.protocol.reuse import end_idle_processes
from tests.support.small_checks import small_checks  # noqa: F401
from tests.support.tutorials import first_part, write


@pytest.fixture
def project(tmp_path, monkeypatch):
    """Writes the tutorial's files with some further code, and imports the test module."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / ".cache"))
    monkeypatch.delenv("RAFT_REF_VERBOSE")
    monkeypatch.delitem(sys.modules, "raft", raising=False)

    def imported(more="", *, is_broken=False):
        files = first_part(is_broken=is_broken)
        write(tmp_path, files | {"test_raft.py": files["test_raft.py"] + more})
        monkeypatch.syspath_prepend(tmp_path)
        return import_module("test_raft")

    yield imported
    end_idle_processes()
    for name in ("raft", "test_raft"):
        sys.modules.pop(name, None)
