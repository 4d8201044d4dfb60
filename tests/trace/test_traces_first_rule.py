"""The checkers of traces and of runs find the same first broken rule, whatever a server shows."""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

import pytest

from raft_ref import Candidate, Entry, Follower, IndexMap, Leader, NodeState
from spec.monitor.run import RunMonitor
from tests.support.recorded_runs import random_run
from tests.support.trace_lines import verdict_on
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


def first_broken_rule(length, seed, changes):
    """The first broken rule of a random run, in which each change is made to the step at its place.

    Both checkers must find it, at the same step.
    """
    steps = list(random_run(3, length, seed))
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
        broken = next(iter(monitor.observe(step)), None)
        if broken is not None:
            expected = (number + 3, broken[0].id)
            break
    found = verdict_on(list(recorded((NodeState(),) * 3, steps)))
    assert (found.violation and (found.matched, found.violation.name)) == expected
    return expected and expected[1]


@pytest.mark.expensive
def test_the_first_step_that_breaks_a_rule_is_found():
    """Each variation is made early and late; a second one follows, which must not be reported."""
    found = [
        {first_broken_rule(30, 1, [(place, change), (28, VARIATIONS[0])]) for place in (4, 24)}
        for change in VARIATIONS
    ]
    assert len(set().union(*found) - {None}) >= 6
    assert first_broken_rule(30, 1, []) is None
