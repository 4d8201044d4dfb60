"""The stages before a proof, on Rafts that take longer to get through them."""

import sys
from shutil import copy

import pytest

from tests.conform.test_proving_controls import controls_for
from tests.proof.test_adapter_survey import BATCH, SERVE, TIMEOUT, early_result
from tests.support.failed_proofs import finder_for
from tests.support.paths import PEERS
from tests.support.tinyraft import changed_tinyraft

pytestmark = pytest.mark.slow("prover")


def test_an_adapter_that_drops_snapshots_has_a_shortfall(tmp_path):
    source = (PEERS / "styles/snapshots/adapter.py").read_text("utf-8")
    copy(PEERS / "styles/snapshots/raft.py", tmp_path)
    (path := tmp_path / "adapter.py").write_text(source, "utf-8")
    assert controls_for((sys.executable, str(path))).shortfalls == ()
    kept = "return [each for each in pending if 'Snapshot' not in each['kind']]"
    path.write_text(source.replace("return pending", kept), "utf-8")
    assert "also its snapshots" in controls_for((sys.executable, str(path))).shortfalls[0]


def test_a_raft_whose_steps_depend_on_chance_is_searched(tmp_path):
    changes = {
        "BATCH = 16\n": "import random\n",
        "after + BATCH]": "after + random.randint(1, 2)]",
        "replace(n, term=n.term + 1,": "replace(n, term=n.term + random.randint(1, 2),",
    }
    with finder_for(changed_tinyraft(tmp_path, changes)) as finder:
        assert finder.before_proof(3) is None


def test_ordinary_reads_at_import_and_a_stored_commit_index_are_no_obstacle(tmp_path):
    reads = (
        "import logging, os, random, sys, time\nSTART = time.monotonic()\n"
        "DEBUG = os.environ.get('RAFT_DEBUG')\nKINDS = {'a', 'b', 'c'}\nLOG = logging.getLogger()\n"
        "random.seed(time.time())\nprint(os.getpid(), file=sys.stderr)\n"
    )
    uses = "    if DEBUG and 'a' in KINDS:\n        LOG.debug('%s', time.monotonic() - START)\n"
    changes = {
        BATCH: reads + BATCH,
        "R.reboot(self.n)": "R.replace(R.reboot(self.n), commit=self.n.commit)",
        TIMEOUT: TIMEOUT + uses,
        SERVE: f"    try:\n    {SERVE}\n    finally:\n        is_done = True",
    }
    assert early_result(changed_tinyraft(tmp_path, changes), tmp_path) is None
