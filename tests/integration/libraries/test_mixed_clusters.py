"""The behaviour that etcd raft and raft-rs share, and that the core lacks."""

import pytest

from tests.support.libraries import LIBRARIES, answers_of, run_on


@pytest.mark.parametrize("library", ["etcd-raft", "raft-rs"])
@pytest.mark.parametrize(
    "name", ["relayed-read", "mixed-pre-votes", "burst-in-an-old-cluster", "group-commit"]
)
def test_all_rules_hold_and_stay_in_force(library: str, name: str) -> None:
    options = ["--option=workarounds=true"] if library == "etcd-raft" else []
    done = run_on(library, "conform", "replay", LIBRARIES / f"{name}.txt", *options)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "may have allowed" not in " ".join(done.stdout.split())


def test_clients_get_the_answers_of_the_library() -> None:
    assert answers_of("etcd-raft") == [("v1", "refused", None)]
    assert answers_of("raft-rs") == [("v1", "refused", None), ("v2", "accepted", 2)]
