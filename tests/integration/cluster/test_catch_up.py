"""A server that was down catches up with few rejections and without an election."""

from pathlib import Path

from model_check.bench.catch_up import Backlog, catch_up


def test_a_lagging_server_catches_up_without_an_election(tmp_path: Path) -> None:
    """`catch_up` returns only when its state equals that of the others."""
    backlog = Backlog(tiny=10_000, large=500, conflicting=200)
    found = catch_up(tmp_path, backlog, election_timeout=1.0)
    assert found.entries > backlog.tiny + backlog.large
    assert found.elections == 0
    assert found.rejections < 10, "not one for each conflicting entry"
