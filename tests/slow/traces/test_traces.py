"""Traces in the format of raft-ref: verdicts on complete traces, and malformed traces."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from raft_ref import (
    Candidate,
    Entry,
    Event,
    Follower,
    IndexMap,
    Leader,
    NodeState,
    Output,
)
from spec.monitor.run import RunMonitor
from spec.property_forms import Step
from tests.support.recorded_runs import random_run
from tests.support.trace_lines import (
    verdict_on,
)
from tests.support.trace_writer import recorded

VARIATIONS: list[Callable[[NodeState], NodeState]] = [
    lambda state: _kept(state, current_term=state.current_term + 1),
    lambda state: _kept(state, current_term=max(state.current_term - 1, 0)),
    lambda state: _kept(state, voted_for=None),
    lambda state: _kept(state, voted_for=2),
    lambda state: _kept(state, log=state.log.append(Entry(state.current_term, "x"))),
    lambda state: _kept(state, log=state.log.truncate_from(state.log.last_index)),
    lambda state: replace(state, role=Leader(IndexMap(), IndexMap())),
    lambda state: replace(state, role=Candidate(frozenset())),
    lambda state: replace(state, role=Follower()),
    lambda state: replace(state, commit_index=state.log.last_index),
    lambda state: replace(state, commit_index=max(state.commit_index - 1, 0)),
]
"""Changes of the state that a trace shows."""


def _kept(state: NodeState, **fields: Any) -> NodeState:
    return replace(state, persistent=replace(state.persistent, **fields))


@given(st.integers(0, 999), st.lists(st.tuples(st.integers(0, 79), st.sampled_from(VARIATIONS))))
@settings(max_examples=200, deadline=None)
def test_the_first_step_that_breaks_a_rule_is_found(
    seed: int, changes: list[tuple[int, Callable[[NodeState], NodeState]]]
) -> None:
    """The checkers of traces and of runs agree, whatever state the servers show."""
    steps: list[Step[NodeState, Event, Output]] = list(random_run(3, 80, seed))
    shown = [NodeState()] * 3
    for number, step in enumerate(steps):
        after = step.after
        for place, change in changes:
            after = change(after) if place == number else after
        steps[number] = replace(step, before=shown[step.node - 1], after=after)
        shown[step.node - 1] = after
    monitor = RunMonitor((NodeState(),) * 3)
    expected = None
    for number, step in enumerate(steps):
        broken = next(iter(monitor.observe(step)), None)  # type: ignore[arg-type] # as above
        if broken is not None:
            expected = (number + 3, broken[0].id)
            break
    found = verdict_on(list(recorded((NodeState(),) * 3, steps)))
    assert (found.violation and (found.matched, found.violation.name)) == expected
