"""The checks and the options of the harness for hashicorp/raft."""

import os
import subprocess
from pathlib import Path

import pytest

from model_check.building.build import adapter_variants, built
from model_check.building.catalogue import choose
from model_check.building.checkout import mirror, read_files
from model_check.building.known_bugs import known_bugs_of
from model_check.findings.settings import changed_settings
from model_check.world.harness import Harness
from model_check.world.planning import DIRECTED, DISK_FAULTS
from model_check.world.runs import RefusedSettings, run_and_check, varied
from tests.support.hashicorp import BROKEN_PARTS, BROKEN_PROMISES, NAME, RELEASE, edited_copy
from tests.support.libraries import LIBRARIES, require_tools

pytestmark = pytest.mark.slow("hashicorp")


@pytest.fixture
def run_with(tmp_path):
    require_tools(NAME)
    harness = Path(built(choose(RELEASE))[0])
    return lambda seed=0, **options: run_and_check(
        Harness((str(harness),)), seed, tmp_path, frozenset(), options
    )


def test_each_clause_that_it_checks_itself(tmp_path):
    require_tools(NAME)
    (files,) = adapter_variants(choose(NAME).library)
    mirror({**files, **read_files(LIBRARIES / "hashicorp_raft" / "harness")}, tmp_path)
    records = dict.fromkeys(["RAFT_REF_LAB_WIRE", "RAFT_REF_LAB_NOTES"], os.devnull)
    command = ["go", "test", "-mod=mod", "-trimpath", "-vet=all", "."]
    subprocess.run(command, cwd=tmp_path, env=os.environ | records, check=True)  # noqa: S603


@pytest.mark.parametrize("version", choose(NAME).library.versions)
def test_findings_are_confirmed_without_the_harness(version, tmp_path):
    require_tools(NAME)
    library = choose(NAME).library
    module = {name: (library.directory / name).read_bytes() for name in ("go.mod", "go.sum")}
    mirror({**module, **read_files(LIBRARIES / "hashicorp_raft" / "native")}, tmp_path)
    absent = (bug.name for bug in known_bugs_of(library) if version not in bug.versions)
    skipped = "|".join(name.title().replace("-", "") for name in absent)
    for command in (
        ["go", "mod", "edit", f"-require={library.package}@v{version}"],
        ["go", "test", "-mod=mod", "-trimpath", "-vet=off", f"-skip={skipped}", "."],
    ):
        subprocess.run(command, cwd=tmp_path, check=True)  # noqa: S603


def test_each_broken_promise_is_reported_under_its_key(tmp_path):
    harness = Path(built(choose(NAME, edited_copy(tmp_path / "broken", BROKEN_PROMISES)))[0])
    missing = {*BROKEN_PROMISES}
    for seed in range(500):
        run = run_and_check(Harness((str(harness),)), seed, tmp_path, frozenset())
        run.discard()
        if not (missing := missing - {finding.signature.key for finding in run.findings}):
            break
    assert missing == set()


def test_each_broken_part_is_reported_under_its_key(tmp_path):
    harness = Path(built(choose(NAME, edited_copy(tmp_path / "broken", BROKEN_PARTS)))[0])
    run = run_and_check(
        Harness((str(harness),)), DIRECTED + 15, tmp_path, frozenset()
    )  # see scenarios.go
    assert {*BROKEN_PARTS} - {finding.signature.key for finding in run.findings} == set()


def test_a_panic_at_an_error_is_a_stop_from_which_the_cluster_recovers(run_with):
    runs = [run_with(DISK_FAULTS + seed) for seed in range(20)]
    stopped = [run for run in runs if "runs with stop" in run.reached]
    assert any(run.reached["recoveries"] for run in stopped)
    assert not [it for run in runs for it in run.findings if "input/output" in it.signature.key]


def test_options_pin_settings_and_leave_the_others(run_with):
    assert not run_with(settings="default").changed_options
    assert "HeartbeatTimeout=5s" in map(str, changed_settings(run_with(settings="vault").settings))
    pinned = {*run_with(max_append_entries="7").settings} - {*run_with().settings}
    assert [*map(str, pinned)] == ["MaxAppendEntries=7"]


def test_a_variation_has_the_same_settings_and_another_schedule(run_with):
    first, second = run_with(3), run_with(varied(3, 1))
    assert first.settings == second.settings
    assert first.files["wire"].read_bytes() != second.files["wire"].read_bytes()


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ({"TrailingLogs": "1"}, "choose one of .*trailing_logs"),
        ({"settings": "consul"}, "choose default or vault"),
        ({"trailing_logs": "-1"}, "whole number"),
        ({"batch_apply_ch": ""}, "true or false"),
        ({"commit_timeout": "50"}, "duration"),
        ({"fsm": "batching"}, "BatchingFSM"),
        ({"leader_lease_timeout": "2s"}, "from 500ms to 1s"),
        ({"max_append_entries": "0"}, "the library refuses"),
        ({"restore_committed_logs": "true"}, "this version has no"),
    ],
)
def test_a_wrong_option_is_refused(options, error, run_with):
    with pytest.raises(RefusedSettings, match=error):
        run_with(**options)
