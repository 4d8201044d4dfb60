"""The variations of a run that ``--against`` tries on the base."""

from dataclasses import replace

import pytest

from model_check.simulator.against.nearby import NearbySearch
from model_check.stepped.describe import describe_event
from tests.known_answers.answers import digest
from tests.support.changed_servers import build, commits, lazy, lying, occurrence_in
from tests.support.run_scripts import (
    S1,
    S1_IS_ELECTED,
    S2,
    S3,
    deliver,
    heartbeat,
    request,
    round_trip,
)

SCRIPT = [
    *S1_IS_ELECTED,
    request(S1),
    deliver(S1, S3),
    request(S1),
    *round_trip(S1, S2),
    heartbeat(S1),
    *round_trip(S1, S2),
]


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
