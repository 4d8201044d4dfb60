"""Changes that only slow a library down, also on its way to an old bug, add no finding."""

from contextlib import closing, contextmanager

import pytest

from model_check.bench.real_bugs.corpus import files_with_bug, select_bugs
from model_check.building.build import built
from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.loaders.library import load_library
from model_check.building.release import release_files
from model_check.building.session import BuildSession
from model_check.cli.schedule import read_schedule
from model_check.conform.replay import scheduled_setup
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.against.nearby import NearbySearch
from model_check.simulator.against.replay import (
    Occurrence,
    TolerantReplay,
    listing_run,
    violations_by,
)
from model_check.simulator.run import Run, RunMove
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.schedules.interpreter import play_schedule
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import AdapterBuild
from model_check.stepped.setup import AdapterSetup
from raft_ref import ReadRequest
from raft_ref.disk import WriteCompleted
from tests.support.edits import TextEdit, edited_release
from tests.support.libraries import LIBRARIES, played_on

pytestmark = pytest.mark.slow("libraries")


@contextmanager
def played(choice, release, path, ignored=frozenset()):
    """Gives the run of a schedule up to its first finding, and the servers of the release."""
    target = load_library(choice)
    adapter = target.adapter(Adapter(command=(), servers=3, step_timeout=30), BuildSession())
    space, schedule = (
        Setup(bounds=Bounds(), rules=True, ignored=ignored),
        read_schedule(LIBRARIES / path),
    )
    setup = scheduled_setup(
        schedule, AdapterSetup(adapter=adapter, space=space, profile=target.first_profile())
    )
    first = play_schedule(setup, schedule=schedule).replay.findings[0]
    build = AdapterBuild(tuple(built(choose(f"{choice.library.name}@{release}"))))
    with closing(AdapterServers(setup)) as changed, closing(build):
        yield Run.of(changed, [moment.action for moment in first.run.moments]), build.like(changed)


def assert_only_a_similar_run_shows(rule, run, base):
    *_, signature = (
        found
        for found in violations_by(listing_run(run.servers), run.moves)
        if found.violates == rule
    )
    occurrence = Occurrence(run.servers, run.moves, signature)
    assert TolerantReplay(occurrence, run.servers, lambda: None).shows_violation()
    assert not TolerantReplay(occurrence, base, lambda: None).shows_violation()
    assert NearbySearch(occurrence, run.servers, lambda: None).finds(base, 600, is_literal=False)


def test_a_second_occurrence_that_the_base_has_one_step_earlier_is_old(tmp_path):
    ((library, bug),) = select_bugs(["0675f3d"])
    mirror(files_with_bug(library, bug), tmp_path)
    schedule = "etcd_raft/two-unconfirmed-reads.txt"
    with played(choose(library, tmp_path), bug.release, schedule) as (run, base):
        run.take(RunMove(1, ReadRequest(1)))
        run.take(RunMove(1, WriteCompleted()))
        assert_only_a_similar_run_shows("READ-CONFIRMED", run, base)


def test_a_bug_that_the_base_avoids_only_by_being_faster_is_old(tmp_path):
    files, name = release_files("openraft", "0.9.26"), "src/progress/entry/mod.rs"
    short = b"let max_entries = if matching_next < self.searching_end { 1 } else { max_entries };"
    mirror(
        {**files, name: files[name].replace(b"let end = ", short + b"\n        let end = ", 1)},
        tmp_path,
    )
    schedule, earlier = "openraft/change-after-a-short-probe.txt", frozenset({"APPEND-LEADER"})
    with played(choose("openraft", tmp_path), "0.9.26", schedule, earlier) as (run, base):
        assert_only_a_similar_run_shows("MEMBERS-ADJACENT", run, base)


def test_metrics_may_lag_until_the_last_call_of_a_batch(tmp_path):
    singly = TextEdit(
        "src/core/sm/worker.rs",
        "let apply_results = self.state_machine.apply(entries).await?;",
        "let mut apply_results = vec![];"
        "for entry in entries { "
        "apply_results.extend(self.state_machine.apply([entry]).await?); }",
    )
    source = edited_release("openraft@0.9.26", tmp_path, [[singly]])
    replay = played_on("openraft", LIBRARIES / "openraft/batch-in-parts.txt", source).replay
    assert not replay.findings
    turns = replay.run.moments[-3:]
    assert len({moment.outcome.state.fingerprint for moment in turns}) == 3
