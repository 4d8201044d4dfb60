"""``conform --library --against`` on actors that have another cache of builds than the driver."""

import os
from dataclasses import replace

import psutil
import pytest

from model_check.kernel.distributed.connection import connected
from model_check.plan import checking
from model_check.plan.runs import simulations
from tests.support.libraries import report_on

pytestmark = pytest.mark.slow("ray")


@pytest.mark.filterwarnings("ignore::ResourceWarning")  # Ray leaves its log files open
def test_simulations_have_the_same_results_on_a_restarted_actor(tmp_path, monkeypatch):
    search = replace([*simulations()][-1], simulation_seconds=0.5, steps=1000)
    monkeypatch.setattr("model_check.plan.subject.plan_of", lambda *_, **__: (search,))
    run_plan = checking.run_plan

    def after_a_loss(*arguments, workers, **options):
        psutil.Process(workers.pool.submit(os.getpid).result()).kill()
        return run_plan(*arguments, workers=workers, **options)

    def results(*engine):
        words = "conform", "--depth=deep", "--against=3.6.0", "--workers=1", *engine
        report = report_on("etcd-raft", *words)
        assert report["rungs"][0]["size"]
        return report["verdict"], report["against"], report["rungs"][0] | {"seconds": 0}

    expected = results()
    monkeypatch.setattr(checking, "run_plan", after_a_loss)
    with monkeypatch.context() as of_nodes:
        of_nodes.setenv("XDG_CACHE_HOME", str(tmp_path))
        with connected(None):
            of_nodes.undo()
            assert results("--engine=ray") == expected
    assert len([*tmp_path.glob("raft-ref/libraries/etcd-raft/builds/*-copy")]) == 2
