"""A Raft with goroutines that relies on what Linux leaves open is reported, with that choice."""

import pytest

from model_check.support.deadline import Deadline
from model_check.world.judges.story import story_of
from model_check.world.scenes import scene_seed
from model_check.world.search import ThreadedSearch, search_runs
from tests.integration.goroutines.test_linux_choices import harness

pytestmark = pytest.mark.slow("goroutines")


__all__ = ["harness"]

SEED = scene_seed("many-lives", 0, 2)
"""A run with all choices. Half of such runs split a header."""
BUGS = {
    "trusts-the-order": "directories are listed",
    "ignores-the-count": "a send may be short",
    "expects-a-whole-header": "a read of a socket may return only a part",
}


@pytest.mark.parametrize("bug", BUGS)
def test_a_story_names_only_the_choice_that_its_bug_needs(harness, tmp_path, monkeypatch, bug):
    monkeypatch.setenv("CASE", bug)
    given = {"harness": harness, "unusual": frozenset(), "keep": tmp_path}
    result = search_runs(ThreadedSearch(runs=1, seed=SEED, **given), Deadline(None))
    group = result.causes[0].worst
    story = story_of(group.finding, group.run.world.events)
    (told,) = (it.text for it in story if it.text.endswith("as Linux allows"))
    assert told.startswith(BUGS[bug])
