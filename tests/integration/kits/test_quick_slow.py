"""A correct Raft on each kit conforms at ``--depth quick``."""

import sys

import pytest

from tests.integration.packaging.projects import new_project
from tests.integration.packaging.shell import succeed
from tests.support.peers import PEERS
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("quick")


QUICK = [sys.executable, "-m", "model_check", "conform", "--depth=quick", "--workers=1"]


@pytest.mark.parametrize(
    "form", ["--lang go", "--lang go --threads", "--lang python", "--lang rust", "--program"]
)
def test_the_example_of_adapter_new_conforms(form, tmp_path):
    new_project(form, tmp_path)
    assert succeed(QUICK, tmp_path).startswith("passed")


@pytest.mark.parametrize("peer", ["asyncio_raft", "threaded_raft"])
def test_a_raft_on_the_python_kit_conforms(peer, tmp_path):
    adapter = sys.executable, PEERS / peer / "adapter.py", "Calls"
    command = [*QUICK, UNREPORTED, "--step-timeout=120", "--", *adapter]
    assert succeed(command, tmp_path).startswith("passed")
