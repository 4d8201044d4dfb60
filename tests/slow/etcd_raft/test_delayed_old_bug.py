"""``--against`` on a change that only delays the second occurrence of an old bug in a run."""

from contextlib import closing
from pathlib import Path

from model_check.bench.real_bugs.corpus import files_with_bug, select_bugs
from model_check.cli.options.library import library_adapter
from model_check.cli.schedule import play_schedule, read_schedule, scheduled_setup
from model_check.drive.against.nearby import NearbySearch
from model_check.drive.against.replay import Occurrence, TolerantReplay
from model_check.drive.run import Run, RunMove
from model_check.libraries.build import built
from model_check.libraries.catalogue import choose
from model_check.libraries.checkout import mirror
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.guided.against import AdapterBuild
from model_check.oracle.setup import ForeignSetup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from raft_ref import ReadRequest
from raft_ref.disk import WriteCompleted

SCHEDULE = Path(__file__).parents[2] / "libraries/etcd_raft/two-unconfirmed-reads.txt"


def test_an_occurrence_that_the_base_has_one_step_earlier_is_old(tmp_path):
    ((library, bug),) = select_bugs(["0675f3d"])
    mirror(files_with_bug(library, bug), tmp_path)
    adapter = Adapter(command=(), servers=3, step_timeout=30)
    adapter, schedule = library_adapter(choose(library, tmp_path), adapter), read_schedule(SCHEDULE)
    space = Setup(bounds=Bounds(), rules=True)
    setup = scheduled_setup(schedule, ForeignSetup(adapter=adapter, space=space))
    first = play_schedule(setup, schedule=schedule).replay.findings[0]
    build = AdapterBuild(tuple(built(choose(f"{library}@{bug.release}"))))
    with closing(AdapterServers(setup)) as changed, closing(build):
        run = Run.of(changed, [moment.action for moment in first.run.moments[:26]])
        run.take(RunMove(1, ReadRequest(1)))
        run.take(RunMove(1, WriteCompleted()))
        signature = run.checker.known.of_last_step("READ-CONFIRMED", "read-round")
        second, base = Occurrence(changed, run.moves, signature), build.like(changed)
        assert TolerantReplay(second, changed, lambda: None).shows_violation()
        assert not TolerantReplay(second, base, lambda: None).shows_violation()
        assert NearbySearch(second, changed, lambda: None).finds(base, 600, is_literal=False)
