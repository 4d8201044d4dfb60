"""An entry of 0.4.0 for a known crash loses the conditions that its run had by chance."""

import pytest

from model_check.cli.baseline import BaselineOptions
from tests.support.targets import library_target

PANIC = "panic at raft rs unexpected error getting unapplied entries Store Compacted raft_id"
BOTH = ["membership change", "snapshot"]


@pytest.mark.parametrize(
    ("version", "library", "detail", "needs"),
    [
        (1, "raft-rs", PANIC, ["snapshot"]),
        (2, "raft-rs", PANIC, BOTH),
        (1, "etcd-raft", PANIC, BOTH),
        (1, "raft-rs", "another panic", BOTH),
    ],
)
def test_only_a_known_crash_in_an_old_file_is_widened(version, library, detail, needs, tmp_path):
    entry = f"violates = 'Totality', detail = {detail!r}, step = {{}}, needs = {BOTH}"
    (path := tmp_path / "baseline.toml").write_text(f"version = {version}\nfinding = [{{{entry}}}]")
    (read,) = BaselineOptions(baseline_path=path, update_baseline=False).read(
        library_target(library)
    )
    assert sorted(read.needs) == needs
