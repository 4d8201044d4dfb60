"""Random steps of the core, on which the prover's interpreter is compared with Python."""

from __future__ import annotations

import ast
import random
from collections import Counter
from collections.abc import Iterator
from dataclasses import fields, replace
from functools import cache
from pathlib import Path

import raft_ref
from model_check.proof.core.cases import case_of, interpreted
from model_check.proof.core.models import StepInputs
from model_check.proof.core.replay import traced_step
from model_check.proof.core.scope import PROVED_FEATURES
from model_check.proof.core.subject import ProofSubject
from model_check.symbolic.concrete import ConcreteValues
from raft_ref import Config, Leader, MalformedEvent, NodeState, Receive, Send, Window, events

ALL_FEATURES = frozenset(PROVED_FEATURES)
CORE = Path(raft_ref.__file__).parent
STEPS_OF_A_RUN = 400


def _config(chance: random.Random, server: int, servers: frozenset[int]) -> Config:
    switches = {name: chance.random() < 0.6 for name in PROVED_FEATURES}
    window = Window(chance.randint(1, 4), chance.choice([None, 1, 3, 6]))
    switches["pipelining"] = window if switches["pipelining"] else None
    switches["max_size_per_append"] = chance.choice([None, 1, 4])
    most = chance.choice([1, 2, 64])
    return Config(id=server, servers=servers, max_entries_per_append=most, **switches)


def _local_event(chance: random.Random, state: NodeState, servers: list[int]):
    if isinstance(state.role, Leader) and chance.random() < 0.8:
        command = events.ClientRequest(chance.choice(["", "a", "bc", "défg"]))
        read = events.ReadRequest(chance.randrange(10**9))
        return chance.choice([command, command, read, events.HeartbeatTimeout()])
    return chance.choice(
        [
            *[events.ElectionTimeout()] * 2,
            *[events.Compact(state.commit_index - chance.randint(-1, 1))] * 3,
            events.TransferRequest(chance.choice([*servers, 99])),
            events.ChangeRequest(raft_ref.Members(frozenset(servers))),
            events.ClientRequest("x"),
            events.ReadRequest(7),
            events.LeaseExpired(1),
            *(each() for each in (events.Restart, events.ContactLost, events.QuorumCheck)),
            *(
                each()
                for each in (events.TransferTimeout, events.HeartbeatTimeout, events.ApplyTurn)
            ),
        ]
    )


def _garbled(chance: random.Random, message):
    """A message that no server has sent, and that may be malformed."""
    name = chance.choice(
        [it.name for it in fields(message) if isinstance(getattr(message, it.name), int)]
    )
    old = getattr(message, name)
    new = (
        not old if isinstance(old, bool) else chance.choice([old - 1, old + 1, 0, -1, old + 2**40])
    )
    return replace(message, **{name: new})


def random_steps(seed: int) -> Iterator[StepInputs]:
    """The steps of endless runs of one to five servers, each with features of its own."""
    chance = random.Random(seed)  # noqa: S311
    while True:
        servers = sorted(chance.sample(range(12), chance.choice([1, 2, 3, 3, 3, 4, 5])))
        configs = {each: _config(chance, each, frozenset(servers)) for each in servers}
        first = raft_ref.PersistentState(chance.choice([0, 0, 65_535, 2**62]))
        states, network = dict.fromkeys(servers, NodeState(first)), []
        for _ in range(STEPS_OF_A_RUN if len(servers) > 1 else 20):
            server = chance.choice(servers)
            event = _local_event(chance, states[server], servers)
            if network and chance.random() < 0.8:
                place = chance.randrange(len(network))
                message = network[place] if chance.random() < 0.1 else network.pop(place)
                server, event = message.destination, Receive(message)
                if chance.random() < 0.15:
                    yield StepInputs(
                        configs[server], states[server], Receive(_garbled(chance, message))
                    )
            yield StepInputs(configs[server], states[server], event)
            try:
                taken = raft_ref.step(configs[server], states[server], event)
            except MalformedEvent:
                continue
            states[server] = taken.state
            sent = [each.message for each in taken.outputs if isinstance(each, Send)]
            network = [*network, *(each for each in sent if chance.random() < 0.9)][-25:]


@cache
def interpreted_case(case):
    return interpreted(case, ProofSubject(), traces=True)


@cache
def _statements(file: str) -> dict[int, int]:
    """By line: the first line of the innermost statement. Docstrings and declarations run no code,
    and the special methods of a mapping are called as often as Python likes."""
    path, starts = Path(file), {}
    if path.parent not in (CORE, CORE / "extensions") or path.stem == "basic_types":
        return {}
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.stmt):
            is_idle = isinstance(node, ast.FunctionDef | ast.ClassDef) or (
                isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
            )
            starts |= dict.fromkeys(
                range(node.lineno, node.end_lineno + 1), 0 if is_idle else node.lineno
            )
    return starts


def _path(lines) -> set[tuple[str, int]]:
    return {(it.file, start) for it in lines if (start := _statements(it.file).get(it.number))}


def compare(inputs: StepInputs) -> str:
    """Assert that the interpreter runs the statements that Python runs, and has its result.
    Returns the name of the case, or of the exception."""
    step = interpreted_case(case_of(ALL_FEATURES, inputs.state, inputs.event))
    valuation, lines = step.valuation(*inputs), {}
    try:
        expected = traced_step(ProofSubject(), *inputs, lines)
    except MalformedEvent:
        assert not valuation.value(step.returns), inputs
        return "MalformedEvent"
    assert valuation.value(step.returns), inputs
    assert ConcreteValues(valuation).of(step.result) == expected, inputs
    run = _path(line for when, line in step.machine.statements if valuation.value(when))
    assert run == _path(lines), inputs
    return step.case.name


def compared(seed: int, count: int) -> Counter[str]:
    steps = random_steps(seed)
    return Counter(compare(next(steps)) for _ in range(count))
