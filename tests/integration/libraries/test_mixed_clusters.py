"""The behaviour that etcd raft and raft-rs share, and that the core lacks."""

from __future__ import annotations

import pytest

from tests.support.libraries import LIBRARIES, run_on


@pytest.mark.parametrize("library", ["etcd-raft", "raft-rs"])
@pytest.mark.parametrize("name", ["relayed-read", "mixed-pre-votes"])
def test_all_rules_hold_and_stay_in_force(library: str, name: str) -> None:
    options = ["--option=workarounds=true"] if library == "etcd-raft" else []
    done = run_on(library, "conform", "replay", LIBRARIES / f"{name}.txt", *options)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "may have allowed" not in " ".join(done.stdout.split())
