"""Chooses the parts of the Raft core for which ``raft-ref prove paths`` lists every execution path.

That command finds a concrete input for each path through the step function (`paths`). With all
features on, there would be too many. So a `PathQuestion` names one *case* (a role and a kind of
event) with some features, and asks either for all its paths, or only for each outcome of each
branch. `call_of` pairs a symbolic case with the real code, on which the inputs are then run.
"""

from collections.abc import Iterator
from functools import partial
from typing import Literal, NamedTuple

import raft_ref
from model_check.proof.core.calls import InterpretedCall
from model_check.proof.core.cases import InterpretedCase
from model_check.proof.core.contracts import CONTRACTS
from model_check.proof.core.real_steps import head_of
from model_check.proof.core.scope import (
    CHANGE_FEATURES,
    PATH_FEATURES,
    ProofCase,
    cases_of,
    cases_with_changes,
    has_changes,
    without_changes,
)
from model_check.proof.core.side_cases import SideCase, contract_case, disk_cases
from model_check.proof.core.stages import HEAD, STAGES
from model_check.raft.system import StepFunction
from raft_ref import (
    Candidate,
    Config,
    Event,
    Follower,
    Leader,
    NodeState,
    Transition,
    events,
    messages,
)
from raft_ref.features import FEATURES

type PathCover = Literal["paths", "outcomes"]
type PathPart = Literal["step", "head", "stage", "staged step", "other"]

_WITH_STAGES = frozenset({*CHANGE_FEATURES, "noop", "transfer", "snapshots", "read_index"})
"""The features that decide which stages of a step have an effect, and what they send."""
_STAGED = (
    (messages.AppendEntriesReply, Leader),
    (events.ChangeRequest, Leader),
    (events.ClientRequest, Leader),
    (events.TransferTimeout, Leader),
    (messages.RequestVoteReply, Candidate),
    (events.ElectionTimeout, Follower),
)
"""The events and roles that give a stage something to do: a leader is elected, appends, commits, or
ends a transfer."""


class PathQuestion(NamedTuple):
    """A case, and what is listed of it."""

    case: ProofCase | SideCase
    cover: PathCover = "paths"
    feature: str | None = None
    """A feature that must be on. The case's other features may be on or off."""

    @property
    def part(self) -> PathPart:
        """The code of the case. A ``staged step`` is a head with its stages. The proof has no such
        case, but a test vector is a whole step."""
        if isinstance(self.case, SideCase):
            return "other"
        if self.case.stage:
            return "head" if self.case.stage == HEAD else "stage"
        return "staged step" if has_changes(self.case.features) else "step"


def _cases(features: frozenset[str]) -> Iterator[ProofCase]:
    yield from cases_of(without_changes(features))
    yield from cases_with_changes(features)


def all_paths(features: frozenset[str]) -> Iterator[PathQuestion]:
    """All paths with these features."""
    return map(PathQuestion, _cases(features))


def questions_for(features: frozenset[str]) -> Iterator[PathQuestion]:
    """All paths of Figure 2; those with each feature and one that it needs; and the outcomes with
    all features."""
    features = features.intersection(PATH_FEATURES)
    yield from all_paths(frozenset())
    for name in (each for each in FEATURES if each in features):
        for needed in [it for it in FEATURES[name].needs if it in features] or [name]:
            own = frozenset({name, needed})
            cases = cases_with_changes(own) if has_changes(own) else cases_of(own)
            yield from (PathQuestion(each, "paths", name) for each in cases)
    yield from (PathQuestion(each, "outcomes") for each in _cases(features))


def side_questions(features: frozenset[str], *, is_asynchronous: bool) -> Iterator[PathQuestion]:
    """All paths of the contracts, and of the cases of the disk."""
    names = CONTRACTS if has_changes(features) else ()
    yield from (PathQuestion(contract_case(name, features)) for name in names)
    yield from map(PathQuestion, disk_cases(features) if is_asynchronous else ())


def staged_questions(features: frozenset[str]) -> Iterator[PathQuestion]:
    """The outcomes of whole steps with changes, which give the vectors for their stages."""
    for event, role in _STAGED if has_changes(features) else ():
        yield PathQuestion(ProofCase(event, role, features & _WITH_STAGES), "outcomes")


def call_of(step: InterpretedCase, function: StepFunction | None = None) -> InterpretedCall:
    """A case beside the real step ``function``, by default the core's."""
    name = step.case.stage
    whole = function or raft_ref.step
    head = partial(head_of, whole, step.case.features)
    real = partial(_stage, name) if name in STAGES else head if name else whole
    return InterpretedCall(
        step.all_inputs, step.lengths, step.ids, step.machine, step.result, real, step.returns
    )


def _stage(name: str, config: Config, state: NodeState, _: Event, *further: object) -> object:
    given: dict[str, object] = {"config": config, "state": state, "transition": Transition(state)}
    given.update(zip(("earlier", "event"), further, strict=False))
    return getattr(STAGES[name].module, name)(*(given[each] for each in STAGES[name].parameters))
