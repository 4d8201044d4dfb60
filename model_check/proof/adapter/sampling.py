"""Random runs of a small cluster, which show the structure of its states and messages.

They run the rewritten code on known values. Nothing is proved or reported by them: they only give
`layout` its first guess, and spare the solver the candidates for invariants that are plainly false.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from random import Random
from typing import Any, NamedTuple

from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.random_events import Call, RandomEvents
from model_check.proof.adapter.steps import SentMessage, StepResult, started, take_step
from model_check.proof.interpreter.terms import TRUE
from model_check.proof.symbolic.descriptions import Description
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import built

RUNS = 4
STEPS_OF_A_SERVER = 90


class Sample(NamedTuple):
    """A step of a random run."""

    node: int
    role: str
    result: StepResult


def samples(subject: Subject) -> Iterator[Sample]:
    """The steps of some runs. A run ends early at an exception or a refusal."""
    for seed in range(RUNS):
        RUN.chance = Random(seed)  # noqa: S311 - no secret
        try:
            starts = {it: RUN.paths(TRUE, partial(started, subject, it))[0] for it in subject.nodes}
            if not any(each.error for each in starts.values()):
                initial = {node: path.value for node, path in starts.items()}
                yield from _random_run(subject, initial, RUN.chance)
        finally:
            RUN.chance = None
            RUN.sampled_texts.clear()


def _random_run(
    subject: Subject, initial: Mapping[int, Description], chance: Random
) -> Iterator[Sample]:
    servers = {node: built(state) for node, state in initial.items()}
    events = RandomEvents[SentMessage](subject, chance)
    for _ in range(STEPS_OF_A_SERVER * len(servers)):
        call = events.next_event()
        if call.event == "propose":
            RUN.sampled_texts.update(call.arguments)
        paths = RUN.paths(TRUE, partial(_step, subject, servers[call.node], call))
        if len(paths) != 1 or paths[0].error:
            return
        result, state = paths[0].value
        events.note(call.node, state, [(each.destination, each) for each in result.sent])
        yield Sample(call.node, str(state.get("role")), result)


def _step(subject: Subject, server: Any, call: Call[SentMessage]) -> tuple[StepResult, Any]:
    payloads = [built(call.message.description.parts[0])] if call.message else []
    result = take_step(subject, server, call.event, *call.arguments, *payloads)
    return result, RUN.models.called(server.state)
