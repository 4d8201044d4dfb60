"""The functions and classes of the core are those that its source defines."""

import json
import subprocess
import sys

from model_check.proof.core import fresh_import
from tests.support.paths import ROOT

WITHOUT_HOOK = """
import sys, types
compat = sys.modules["raft_ref.compat"] = types.ModuleType("raft_ref.compat")
compat.__path__ = ["raft_ref/compat"]
"""
"""Keeps ``raft_ref/compat/__init__.py``, which installs the import hook, from being run."""

WITH_HOOKS_AND_AN_OLD_FORM = """
import model_check, raft_ref, spec
class Alone(raft_ref.Config):
    def is_majority(self, servers):
        return True
"""


def core_after(program):
    """By full name, a description of each global of the core in a new process after ``program``."""
    describe = f"import runpy; runpy.run_path({fresh_import.__file__!r}, run_name='__main__')"
    command = [sys.executable, "-c", program + describe, str(ROOT)]
    return json.loads(subprocess.check_output(command, cwd=ROOT))  # noqa: S603 - ours


def test_the_core_is_the_same_with_and_without_the_import_hook():
    plain, hooked = core_after(WITHOUT_HOOK), core_after(WITH_HOOKS_AND_AN_OLD_FORM)
    assert {"raft_ref.commit.has_majority", "raft_ref.types.Entry"} <= plain.keys()
    assert [name for name in plain | hooked if plain.get(name) != hooked.get(name)] == []
