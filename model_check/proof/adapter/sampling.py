"""Random runs of a small cluster, which show the structure of its states and messages.

They run the rewritten code on known values. Nothing is proved by them: they give `layout` its first
guess, spare the solver the candidates for invariants that are plainly false, and show code that the
proof must refuse.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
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
from model_check.proof.symbolic.paths import Place, Refused

RUNS = 4
STEPS_OF_A_SERVER = 90


class Sample(NamedTuple):
    """A step of a random run."""

    node: int
    role: str
    result: StepResult
    commit: int | None
    """The commit index after it; None if that is not known."""
    received: str | None
    """The kind of the message that was delivered."""


@dataclass(slots=True)
class SampledRuns:
    """The steps of some runs. A run ends at an exception, and omits a step that is refused."""

    samples: list[Sample] = field(default_factory=list)
    places: set[Place] = field(default_factory=set)
    """The statements that they have run."""
    refused: list[Refused] = field(default_factory=list)
    """The refusals of code that is refused whatever its values."""
    perhaps_refused: list[Refused] = field(default_factory=list)
    """The others. Some do not arise for unknown values, such as those of a state machine."""


def sampled_runs(subject: Subject) -> SampledRuns:
    """Take the runs."""
    runs = SampledRuns()
    for seed in range(RUNS):
        RUN.chance, RUN.noted = Random(seed), runs.refused  # noqa: S311 - no secret
        try:
            starts = {it: RUN.paths(TRUE, partial(started, subject, it))[0] for it in subject.nodes}
            errors = [each.error for each in starts.values() if each.error]
            runs.perhaps_refused += (each for each in errors if isinstance(each, Refused))
            if not errors:
                initial = {node: path.value for node, path in starts.items()}
                _take_run(subject, initial, RUN.chance, runs)
        finally:
            RUN.chance = RUN.noted = None
            RUN.sampled_texts.clear()
    return runs


def _take_run(
    subject: Subject, initial: Mapping[int, Description], chance: Random, runs: SampledRuns
) -> None:
    latest = {**initial}
    servers = {node: built(state) for node, state in initial.items()}
    events = RandomEvents[SentMessage](subject, chance)
    for _ in range(STEPS_OF_A_SERVER * len(servers)):
        call = events.next_event()
        if call.event == "propose":
            RUN.sampled_texts.update(call.arguments)
        paths = RUN.paths(TRUE, partial(_step, subject, servers[call.node], call))
        if len(paths) != 1:
            return
        (path,) = paths
        runs.places.update(path.places)
        if isinstance(path.error, Refused) and not path.error.address:
            runs.perhaps_refused.append(path.error)
            servers[call.node] = built(latest[call.node])
            continue
        if path.error:
            return
        result, state = path.value
        latest[call.node] = result.server
        events.note(call.node, state, [(each.destination, each) for each in result.sent])
        runs.samples.append(_sample(call, result, state))


def restarted(subject: Subject, sample: Sample) -> Sample | None:
    """A restart after a step, always with the same random numbers; None if it has an error."""
    call = Call[SentMessage](sample.node, "restart")
    RUN.chance = Random(0)  # noqa: S311 - no secret
    try:
        paths = RUN.paths(TRUE, partial(_step, subject, built(sample.result.server), call))
    finally:
        RUN.chance = None
    return _sample(call, *paths[0].value) if len(paths) == 1 and not paths[0].error else None


def _sample(call: Call[SentMessage], result: StepResult, state: Any) -> Sample:
    commit = state.get("commit_index")
    received = call.message.kind if call.message else None
    known = commit if type(commit) is int else None
    return Sample(call.node, str(state.get("role")), result, known, received)


def _step(subject: Subject, server: Any, call: Call[SentMessage]) -> tuple[StepResult, Any]:
    payloads = [built(call.message.description.parts[0])] if call.message else []
    result = take_step(subject, server, call.event, *call.arguments, *payloads)
    return result, RUN.models.called(server.state)
