"""Any adapter has more time to start than to take a step."""

import sys
from contextlib import closing

import pytest

from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.process import Unanswered
from raft_ref.examples import toy
from tests.stepped.test_adapter_parts import CRASH


def test_only_init_may_exceed_the_step_timeout(tmp_path):
    script = tmp_path / "adapter"
    script.write_text(f'sleep 0.1; head -n 1 | "{sys.executable}" "{toy.__file__}"; sleep 600')
    adapter = Adapter(command=("sh", str(script)), servers=3, step_timeout=0.01)
    with closing(Cluster(adapter)) as cluster, pytest.raises(Unanswered, match=r"in 0\.01 s"):
        cluster.exchange([CRASH])
