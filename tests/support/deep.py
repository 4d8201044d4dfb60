"""``conform --depth deep`` on a library whose known bugs are fixed."""

from pathlib import Path
from unittest.mock import patch

from model_check.plan import plan
from model_check.plan.search import SimulatedRuns
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import run_on
from tests.support.sizes import sized

SEEDS = range(sized(1, full=3))
_LONG_SIMULATIONS = [
    search
    for search in plan.WITH_SIMULATIONS
    if search.depth == "deep" and isinstance(search, SimulatedRuns)
]
_LEFT_OUT = sized(_LONG_SIMULATIONS[1:], full=[])
"""These take over half of the time, and are larger samples of the simulations in ``standard``."""
SEARCHES = tuple(search for search in plan.WITH_SIMULATIONS if search not in _LEFT_OUT)


def assert_conforms_with_all_fixes(library: str, seed: int, directory: Path, *options: str) -> None:
    """Write the fixed library to ``directory``, and require that `SEARCHES` find nothing in it."""
    source = edited_release(library, directory, read_edits(library).values())
    with patch.object(plan, "WITH_SIMULATIONS", SEARCHES):
        done = run_on(
            library, "conform", "--source", source, "--depth=deep", f"--seed={seed}", *options
        )
    assert done.returncode == 0, done.stdout
