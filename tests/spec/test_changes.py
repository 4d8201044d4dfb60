"""A monitor skips the properties that a step does not affect. No such step may matter to them."""

from dataclasses import replace

import pytest

from raft_ref import Apply, Entry, HeartbeatTimeout, NotLeader, ReadLost, ReadReady, Restore
from spec.properties import ALL_PROPERTIES, LogTermOrder
from spec.properties.changes import changes_in, is_affected
from spec.property_forms import HistoryProperty, PairProperty, Step
from tests.support.observed_steps import server
from tests.support.random_steps import random_steps
from tests.support.sizes import sized


def matters(item, step):
    if isinstance(item, HistoryProperty):
        return item.fact(step) is not None
    if isinstance(item, PairProperty):
        return item.view(step.before) != item.view(step.after)
    if isinstance(item, LogTermOrder):  # the step that made the disorder has violated it
        return item.violation(step) and not item.violation(replace(step, after=step.before))
    return item.violation(step) is not None


def with_each_change_alone(seen):
    before, after = seen.before.state, seen.after.state
    yield Step(1, before, seen.event, after, seen.outputs)
    yield Step(1, before, seen.event, before, ())
    yield from (Step(1, before, HeartbeatTimeout(), before, (each,)) for each in seen.outputs)
    states = [replace(before, last_applied=before.last_applied + 1)]
    states += [replace(before, **{name: getattr(after, name)}) for name in ("role", "commit_index")]
    for name in ("current_term", "voted_for", "log"):
        persistent = replace(before.persistent, **{name: getattr(after.persistent, name)})
        states.append(replace(before, persistent=persistent))
    yield from (Step(1, before, HeartbeatTimeout(), each, ()) for each in states)


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=3)))
def test_a_step_that_matters_to_a_property_affects_it(seed):
    steps = [each for seen in random_steps(seed, 250) for each in with_each_change_alone(seen)]
    pairs = [(item, step) for step in steps for item in ALL_PROPERTIES if matters(item, step)]
    assert {item for item, _ in pairs} == {*ALL_PROPERTIES}
    assert [pair for pair in pairs if not is_affected(pair[0], changes_in(pair[1]))] == []


@pytest.mark.parametrize(
    "output", [Apply(2, Entry(1, "a")), Restore(2, 1), NotLeader(2), ReadReady(1, 0), ReadLost(1)]
)
def test_an_output_alone_affects_the_properties_that_it_matters_to(output):
    step = Step(1, server(), HeartbeatTimeout(), server(), (output,))
    concerned = [item for item in ALL_PROPERTIES if matters(item, step)]
    assert concerned
    assert [item for item in concerned if not is_affected(item, changes_in(step))] == []


def test_a_step_without_an_effect_affects_no_property():
    changes = changes_in(Step(1, server(), HeartbeatTimeout(), server(), ()))
    assert not any(is_affected(item, changes) for item in ALL_PROPERTIES)
