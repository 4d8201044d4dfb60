"""The evidence that a proof with a feature is not empty: a step in which the feature has an effect.

All goals would hold of a feature that cannot be turned on, or that acts only together with one that
is not proved. So the real step is run with each feature, until a result differs from that without.
If none does in 5,000 random steps, the verdict is ``unknown``.
"""

import random
from collections.abc import Iterator
from dataclasses import MISSING, replace
from functools import partial
from typing import Any

from model_check.proof.core.calls import valuation_of
from model_check.proof.core.cases import any_config
from model_check.proof.core.scope import default_of
from model_check.proof.core.shapes import ArbitraryValues
from model_check.proof.core.subject import ProofSubject
from model_check.raft.system import StepFunction
from raft_ref import Config, Event, Leader, MalformedEvent, Members, NodeState, events, schema
from raft_ref.features import FEATURES, features_of
from raft_ref.schema import Shape, fields_of, members_of

MOST_STEPS = 5_000
_SERVERS = frozenset({1, 2, 3})


def configs_with(features: frozenset[str], servers: frozenset[int]) -> list[Config]:
    """For each server, a configuration with these features on. Their limits are low.

    Raises:
        ValueError: if `Config` refuses it.
    """
    own = {it.name: _switched_on(it.shape) for it in fields_of(Config) if it.name in features}
    try:
        return [Config(id=each, servers=servers, **own) for each in sorted(servers)]
    except TypeError as error:
        raise ValueError(error) from None


def _switched_on(shape: Shape) -> Any:
    match shape:
        case schema.Nullable(item):
            return _switched_on(item)
        case schema.Record(kind):
            needed = (each for each in fields_of(kind) if each.default is MISSING)
            return kind(**{each.name: _switched_on(each.shape) for each in needed})
        case schema.Scalar(least=least) if shape.type is int:
            return max(least, 2)
        case _:
            return True


def without_effect(subject: ProofSubject, features: frozenset[str]) -> str | None:
    """Why one of these features cannot be listed as proved; None if each has an effect."""
    view, is_accepted, _ = any_config(ArbitraryValues(features))
    # The empty name stands for Figure 2, without any feature.
    for name in ("", *(each for each in FEATURES if each in features)):
        needed = [each for each in FEATURES[name].needs if each in features] if name else []
        try:
            configs = configs_with(frozenset({name, *needed[:1]}), _SERVERS)
        except ValueError as error:
            return f"{name or 'Figure 2'} cannot be turned on within the proof: {error}"
        if not valuation_of([view.value], configs[:1]).value(is_accepted):
            return f"the proof has no configuration with {name or 'Figure 2'}"
        with subject.in_force() as step:
            own = partial(_result, subject, step)
            if name and not any(_differs(own, name, *it) for it in _steps(own, configs)):
                return (
                    f"{name} had no effect in {MOST_STEPS:,} random steps: --feature names others"
                )
    return None


def _differs(step: StepFunction, name: str, config: Config, state: NodeState, event: Event) -> bool:
    without = replace(config, **{name: default_of(Config, name)})
    return step(config, state, event) != step(without, state, event)


def _result(
    subject: ProofSubject, step: StepFunction, config: Config, state: NodeState, event: Event
) -> events.Transition:
    """The result of ``step``. An event that it refuses, or does not get, changes nothing."""
    if not subject.gets(type(event), features_of(config)):
        return events.Transition(state)
    try:
        return step(config, state, event)
    except MalformedEvent:
        return events.Transition(state)


def _steps(step: StepFunction, configs: list[Config]) -> Iterator[tuple[Config, NodeState, Event]]:
    """The steps of a cluster that loses some messages. Most other events happen at a leader."""
    chance = random.Random(0)  # noqa: S311
    states = dict.fromkeys(_SERVERS, NodeState())
    local = [each for each in members_of(Event) if each is not events.Receive]
    network: list[events.Receive] = []
    for _ in range(MOST_STEPS):
        event: Event
        if network and chance.random() < 0.8:
            event = network.pop(0)
            server = event.message.destination
        else:
            leaders = [it for it in states if isinstance(states[it].role, Leader)]
            server = chance.choice([*states, *leaders * 4])
            event = _some(schema.Record(chance.choice(local)), chance)
        yield (inputs := (configs[server - 1], states[server], event))
        taken = step(*inputs)
        states[server] = taken.state
        sent = (each.message for each in taken.outputs if isinstance(each, events.Send))
        network += [events.Receive(each) for each in sent if chance.random() < 0.8]


def _some(shape: Shape, chance: random.Random) -> Any:
    """A small value for an event."""
    match shape:
        case schema.Record(kind) if kind is Members:
            return Members(
                _SERVERS - {chance.randint(1, 3)}, chance.choice([_SERVERS, frozenset()])
            )
        case schema.Record(kind):
            needed = (each for each in fields_of(kind) if default_of(kind, each.name) is MISSING)
            return kind(**{each.name: _some(each.shape, chance) for each in needed})
        case schema.Scalar():
            return "abc" if shape.type is str else shape.type(chance.randint(1, 3))
        case schema.Sum(kinds):
            return _some(schema.Record(kinds[0]), chance)
        case schema.MapOf(kind):
            return kind()
        case _:
            return {schema.Array: (), schema.SetOf: _SERVERS}.get(type(shape))
