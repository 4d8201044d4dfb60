"""The page of ``raft-ref conform --html``: its contents, and that it needs no other files."""

from pathlib import Path

from tests.stepped.test_conform_page import Judgement, explored
from tests.support.browser import drawn_in

__all__ = ["explored"]  # fixtures


def test_a_browser_without_network_draws_the_run_and_the_violation(
    explored: Judgement, tmp_path: Path
) -> None:
    colours = ("t1", "t2", "alarm")  # the run has two terms
    for name, pixels in drawn_in(explored.path, colours, tmp_path):
        assert pixels > 300, f"the browser drew {pixels} pixels in the colour {name}"
