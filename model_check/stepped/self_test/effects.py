"""Finds the declared events and features without effect, which leave a whole check inconclusive.

An event may need a setting or a lost message to do anything. So it is reported only after further
runs under every value of every setting. These runs have fixed seeds, and are taken only while an
event is still without effect.

Only ``raft-ref adapter test`` does this. ``conform`` measures the effects in its own searches.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import replace
from functools import partial
from random import Random
from typing import cast

from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import monitored_step, outcome_of
from model_check.stepped.protocol.cluster import Adapter, Cluster, OptionsRefused
from model_check.stepped.protocol.declarations import EVENT_TYPES
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.settings import (
    BASE,
    DEFAULTS,
    ChosenSettings,
    free_settings,
    options_for,
    preset_names,
)
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.self_test.recording import (
    RecordedStep,
    RunPlan,
    RunRecorder,
    directed_plans,
)
from model_check.stepped.servers.settings import uniform_settings
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EVENT_KINDS
from raft_ref.features import FEATURES
from spec.milestones import FEATURE_MILESTONES
from spec.properties.figure_3 import RaftStep

RANDOM_SETTINGS = 8
"""The number of random combinations of settings, for an effect that needs several values."""
WALK_STEPS = 150
LEAST_VOTERS = 3

_EVENTS = {**EVENT_TYPES, "disk": WriteCompleted}
"""The events by the names that declare them."""
_MAY_DO_NOTHING = frozenset({"contact_lost", "compact"})
"""The protocol allows the first to do nothing, and a server may have compacted its log unasked."""
_MILESTONES = {
    name: milestone
    for name in ("noop", "follower_reads", "joint_consensus")
    for milestone in FEATURE_MILESTONES[name]
    if milestone.name == FEATURES[name].milestone
}
"""The features that can be declared in vain without breaking a rule or failing an earlier check,
each with the milestone that shows its effect."""
_REMEDIES = {
    "noop": "describe that entry without a command, or do not declare noop (in a kit, unset NoOp)",
    "follower_reads": "report the follower's answer, or do not declare follower_reads",
    "joint_consensus": "pass joint changes on and describe their outgoing voters, or do not "
    "declare joint_consensus",
    "apply_turn": "the backlog was always empty. If the library waits for its state machine, do "
    "not report apply_turn (in a kit, set AppliesAtOnce). If it has its own apply queue, report "
    "that queue (in a kit, give Backlog and ApplyNext)",
    "disk": "no write was ever outstanding. Report the library's writes (in a kit, pass them to "
    "the host), or do not report disk",
    "quorum_check": "let an election timeout pass at the leader, or do not declare check_quorum",
    "transfer_timeout": "fire the timer that ends a transfer (in a kit, on the leader's timer), or "
    "do not report transfer_timeout",
}


def with_effects(result: SelfTest) -> SelfTest:
    """Return ``result`` with a shortfall for each event or feature without effect, if it has passed
    so far. Fewer than three voters do not give every event its occasion."""
    adapter, init = result.adapter, result.init
    if result.verdict != "passed" or init is None or len(adapter.initial_voters) < LEAST_VOTERS:
        return result
    idle = (_EVENTS.keys() & init.provided) - _MAY_DO_NOTHING
    if {"applied", "commit_index", "log", "role"} <= init.provided:
        idle |= _MILESTONES.keys() & init.features
    try:
        if idle := _without_effect(idle, result.steps, adapter.servers):
            idle = _idle_in_further_runs(adapter, init, idle)
    except StepFailed:
        return result  # a whole check has this finding, whatever else its events do
    except AdapterFailed as failure:
        return replace(result, failure=failure)
    return replace(result, shortfalls=tuple(map(_describe, sorted(idle))))


def remedy_for(name: str) -> str | None:
    """Return what to do about the event or feature ``name`` if it has no effect; None for a feature
    without a known remedy."""
    if name in EVENT_KINDS and EVENT_KINDS[name].type is WriteCompleted:
        name = "disk"
    usual = "pass it on to the library, or do not provide it" if name in _EVENTS else None
    return _REMEDIES.get(name, usual)


def _describe(name: str) -> str:
    if name in _MILESTONES:
        lack = f"in no run {_MILESTONES[name].description}"
        return f"the adapter declares {name}, but {lack}: {remedy_for(name)}"
    return f"the adapter provides {name}, but that never had an effect: {remedy_for(name)}"


def _without_effect(names: set[str], steps: Sequence[RecordedStep], servers: int) -> set[str]:
    """Return the ``names`` of the events and features that have no effect in any of the ``steps``.
    An event must change a state or have an output; a refusal is no effect."""
    effective = {
        type(step.history[-1])
        for step in steps
        if (done := step.result).state != step.before
        or any((done.messages, done.applied, done.restored, done.answers))
    }

    def has_effect(name: str) -> bool:
        if name in _EVENTS:
            return _EVENTS[name] in effective
        return any(_MILESTONES[name].reached_by(_in_core_terms(step, servers)) for step in steps)

    return {name for name in names if not has_effect(name)}


def _in_core_terms(step: RecordedStep, servers: int) -> RaftStep:
    event, after = step.history[-1], step.result.state
    outputs = outcome_of(step.before, event, step.result, servers).outputs
    return cast("RaftStep", monitored_step(step.node, step.before, event, after, outputs))


def _idle_in_further_runs(adapter: Adapter, init: InitOk, idle: set[str]) -> set[str]:
    """Return the ``idle`` events that have no effect under any settings."""
    with closing(adapter.start()) as cluster:
        for seed, settings in enumerate(dict.fromkeys(_settings_to_try(adapter, init))):
            with suppress(OptionsRefused):  # not all values go together
                cluster.configure(settings)
                for steps in _runs(adapter, cluster, seed):
                    if not (idle := _without_effect(idle, steps, adapter.servers)):
                        return idle
    return idle


def _settings_to_try(adapter: Adapter, init: InitOk) -> Iterator[ChosenSettings]:
    """Yield the present settings, the presets, each value alone, and some random combinations."""
    yield adapter.settings
    free, chance = free_settings(init.settings, dict(adapter.options)), Random(1)  # noqa: S311
    if not free:
        return
    yield from (((BASE, name),) for name in (DEFAULTS, *preset_names(free)))
    for setting in free:
        others = (
            value for value in (setting.default, *setting.draw) if value not in setting.values
        )
        yield from (((setting.option, value),) for value in others)
    yield from (options_for(uniform_settings(free, chance)) for _ in range(RANDOM_SETTINGS))


def _runs(adapter: Adapter, cluster: Cluster, seed: int) -> Iterator[list[RecordedStep]]:
    """Yield the steps of each run under the present settings of ``cluster``."""
    initial = StepReader.of(adapter, cluster).initial
    walk = partial(RunRecorder.random, seed=seed, steps=WALK_STEPS)
    plans: list[RunPlan] = [RunRecorder.of_features, RunRecorder.lossy]
    plans += [*directed_plans(cluster.init), walk]
    for plan in plans:
        yield [*plan(RunRecorder(cluster, initial))]
        cluster.repeat(len(initial), [])
