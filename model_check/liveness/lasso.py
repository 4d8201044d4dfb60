"""Builds the counterexample to liveness, a lasso: a run to a fair cycle, and that cycle.

A path in the `quotient` graph has renumbered terms. So it is replayed with true terms, `LAPS` times
around the cycle, and each step must end in a state that the path's next state stands for.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from model_check.kernel.actions import Deliver, Lose
from model_check.kernel.counterexample import Moment, Replay
from model_check.liveness.marks import state_marks, step_marks
from model_check.liveness.quotient import Quotient
from model_check.liveness.servers import TimedMoment, TimedReplay
from model_check.liveness.timing import QuietState, Stimulus, TimingNetwork, Trail
from raft_ref import NodeId, NodeState, Term

LAPS = 25


class PathEdge(NamedTuple):
    """An edge of a quotient."""

    marks: int
    """A bit for each fact about the edge that fairness and progress depend on; see `marks`."""
    target: QuietState


class _TrueStep(NamedTuple):
    stimulus: Stimulus
    trail: Trail
    after: QuietState


@dataclass(frozen=True, slots=True)
class LassoStep:
    """A step of the timing network, with true terms."""

    stimulus: Stimulus
    moments: tuple[TimedMoment, ...]
    states: tuple[NodeState, ...]
    """The state of each server afterwards."""
    committing: NodeId | None
    """The leader that would then commit a request; None also before the links have changed."""


@dataclass(frozen=True, slots=True)
class Lasso:
    """An infinite run: the stem once, then the cycle for ever."""

    stem: tuple[LassoStep, ...]
    cycle: tuple[LassoStep, ...]
    """The first lap."""
    terms: tuple[tuple[Term, ...], ...]
    """The terms of the servers after each lap."""
    run: TimedReplay
    """The actions of the stem and of all laps."""


def replayed_lasso(
    quotient: Quotient, stem: Sequence[PathEdge], cycle: Sequence[PathEdge]
) -> Lasso | None:
    """The true run along a path of ``quotient``; None if the servers leave the path."""
    network = quotient.network
    state = network.initial()
    initial = network.states(state.nodes)
    shown = len(stem) + len(cycle)
    path = [*stem, *(*cycle,) * LAPS]
    taken: list[_TrueStep] = []
    for number, edge in enumerate(path):
        # Trying a request is slow for an adapter, which must repeat the whole run to take it back.
        is_probed = number < shown or number >= len(path) - len(cycle)
        known = state_marks(network, state) if is_probed else edge.marks
        # Every further lap repeats the stimuli of the first.
        stimuli = network.stimuli(state) if number < shown else [taken[-len(cycle)].stimulus]
        matching = (
            _TrueStep(stimulus, trail, after)
            for stimulus in stimuli
            for after, trail in network.take(state, stimulus).items()
            if known | step_marks(network, state, stimulus, after) == edge.marks
            and quotient.representative(after) == edge.target
        )
        step = next(matching, None)
        if step is None or step.stimulus not in network.stimuli(state):
            return None
        taken.append(step)
        state = step.after
    moments = _retaken(network, taken)
    run = Replay(initial, tuple(each for of_step in moments for each in of_step), None, None)
    network.servers.confirm(run)
    steps = tuple(
        LassoStep(
            stimulus,
            actions,
            network.states(after.nodes),
            network.committing[after.nodes] if after.has_changed else None,
        )
        for (stimulus, _, after), actions in zip(taken[:shown], moments, strict=False)
    )
    terms = tuple(network.terms[each.after.nodes] for each in taken[shown - 1 :: len(cycle)])
    return Lasso(steps[: len(stem)], steps[len(stem) :], terms, run)


def _retaken(network: TimingNetwork, steps: Sequence[_TrueStep]) -> list[tuple[TimedMoment, ...]]:
    """The actions of each step, taken by the servers themselves and not from the table."""
    states = list(network.states(network.initial().nodes))
    moments = []
    for step in steps:
        moments.append(tuple(_moments(network, states, step.trail)))
        assert tuple(states) == network.states(step.after.nodes), "the table of steps is wrong"
    return moments


def _moments(
    network: TimingNetwork, states: list[NodeState], trail: Trail
) -> Iterator[TimedMoment]:
    """Take the actions of ``trail``, and update ``states``."""
    for (_, server, number), is_lost in trail:
        action = network.servers.actions[number]
        if is_lost:
            assert isinstance(action, Deliver)
            yield Moment(Lose(action.message), None, None, None)
            continue
        moment = network.servers.moment(states[server - 1], action)
        assert moment.outcome is not None
        states[server - 1] = moment.outcome.state
        yield moment
