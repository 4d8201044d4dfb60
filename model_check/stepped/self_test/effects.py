"""Finds the events and features that an adapter declares, but that never have an effect.

They would make ``conform`` inconclusive, so ``raft-ref adapter test`` reports them early.

An event may do nothing until a setting is changed or a message is lost. So before an event is
reported, further runs try every value of every setting. These runs have fixed seeds, and stop once
every event has had an effect.
"""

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
"""In a smaller cluster, some events have no effect even in a correct Raft."""

_EVENTS = {**EVENT_TYPES, "disk": WriteCompleted}
"""The events by the names that declare them."""
_MAY_DO_NOTHING = frozenset({"contact_lost", "compact"})
"""Never reported: ``contact_lost`` may do nothing, and a log may be compacted already."""
_MILESTONES = {
    name: milestone
    for name in ("noop", "follower_reads", "joint_consensus")
    for milestone in FEATURE_MILESTONES[name]
    if milestone.name == FEATURES[name].milestone
}
"""The milestone that shows the effect of each feature. Only these features are listed, since a rule
or an earlier check notices if any other feature is declared but missing."""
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
    """Return ``result``, made inconclusive if a declared event or feature has no effect. A result
    that has not passed is returned unchanged."""
    adapter = result.adapter
    init = result.init
    if result.verdict != "passed" or init is None or len(adapter.initial_voters) < LEAST_VOTERS:
        return result
    idle = (_EVENTS.keys() & init.provided) - _MAY_DO_NOTHING
    if {"applied", "commit_index", "log", "role"} <= init.provided:
        idle |= _MILESTONES.keys() & init.features
    try:
        idle = _without_effect(idle, result.steps, adapter.servers)
        if idle:
            idle = _idle_in_further_runs(adapter, init, idle)
    except StepFailed:
        return result  # a crash is a bug of the Raft, which conform reports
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
        if step.result.state != step.before
        or any((step.result.messages, step.result.applied, step.result.restored))
        or any((step.result.answers, step.result.store))
    }

    def has_effect(name: str) -> bool:
        if name in _EVENTS:
            return _EVENTS[name] in effective
        return any(_MILESTONES[name].reached_by(_in_core_terms(step, servers)) for step in steps)

    return {name for name in names if not has_effect(name)}


def _in_core_terms(step: RecordedStep, servers: int) -> RaftStep:
    event = step.history[-1]
    after = step.result.state
    outputs = outcome_of(step.before, event, step.result, servers).outputs
    return cast("RaftStep", monitored_step(step.node, step.before, event, after, outputs))


def _idle_in_further_runs(adapter: Adapter, init: InitOk, idle: set[str]) -> set[str]:
    """Return the ``idle`` events that have no effect under any settings."""
    with closing(adapter.start()) as cluster:
        for seed, settings in enumerate(dict.fromkeys(_settings_to_try(adapter, init))):
            with suppress(OptionsRefused):  # not all values go together
                cluster.configure(settings)
                for steps in _runs(adapter, cluster, seed):
                    idle = _without_effect(idle, steps, adapter.servers)
                    if not idle:
                        return idle
    return idle


def _settings_to_try(adapter: Adapter, init: InitOk) -> Iterator[ChosenSettings]:
    """Yield the present settings, the presets, each value alone, and some random combinations."""
    yield adapter.settings
    free = free_settings(init.settings, dict(adapter.options))
    chance = Random(1)  # noqa: S311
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
        cluster.repeat(len(initial), [])  # resets all servers
