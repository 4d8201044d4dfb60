"""The variations of a run that ``--against`` tries on the base."""

from dataclasses import replace

import pytest

from model_check.runs.against.nearby import NearbySearch
from model_check.stepped.describe import describe_event
from tests.known_answers.answers import digest
from tests.runs.test_against_runs import ELECTED, build, commits, lazy, lying, occurrence_in

SCRIPT = f"{ELECTED} 1c 13 1c 12 21 1h 12 21"


@pytest.mark.expensive
@pytest.mark.parametrize("base", ["same", "slower", "faster", "writing"])
def test_the_variations_of_a_run(base, known):
    def note(_, step):
        steps.append(describe_event(step.node, step.event))

    steps, changed = [], build(lying(commits, to=3), *[lazy] * (base == "faster"))
    occurrence = occurrence_in(changed, SCRIPT)
    occurrence = replace(occurrence, signature=replace(occurrence.signature, violates="Totality"))
    features = ["async_disk"] * (base == "writing")
    servers = build(note, *[lazy] * (base == "slower"), features=features)
    search = NearbySearch(occurrence, changed, lambda: steps.append("deadline"))
    assert not search.finds(servers, 400, is_literal=base == "same")
    known(digest(steps), f"overtaking: {sorted(search.overtaking)}")
