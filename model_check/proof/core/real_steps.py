"""Cuts real steps into the cases of the proof, and selects random steps as examples.

`cross_check` needs an example for every branch, and most are found sooner by chance than by a
solver. `covering_steps` traces the code under proof on seeded `random_steps`, and keeps a
step if it takes an *arc*, a move from one line to the next, that too few others have taken. The
result is grouped by *case*: a role and a kind of event. `stages` explains a step's head and stages.
"""

import sys
import sysconfig
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cache
from itertools import product
from pathlib import Path
from types import CodeType, FrameType
from typing import Any

import raft_ref
from model_check.proof.core.models import StepInputs
from model_check.proof.core.random_steps import RandomSteps, random_steps
from model_check.proof.core.scope import ProofCase, has_changes, without_changes
from model_check.proof.core.stages import HEAD, STAGES
from model_check.proof.core.subject import ProofSubject
from model_check.raft.system import StepFunction
from raft_ref import ApplyTurn, Config, Event, NodeState, Receive, Restart, Transition
from spec.monitor.profiles import ON_APPLY

STEPS = 800
STEPS_WITH_FEATURES = 2_000
LEAST_KEPT = 6
"""Arcs do not show the branches within a line, so a case has these steps anyway."""
KEPT_FOR_OWN_ARC = 24
"""A misread line changes the result of only some steps that run it. Our own core is compared on
many more steps by the tests, so one step for each of its arcs is enough here."""
MOST_LINES = 3_000_000
_CORE = Path(raft_ref.__file__).parent

type Arguments = tuple[Any, ...]
type _Arc = tuple[CodeType, int, int]
"""A function, a line of it, and the next line that runs."""


class _Endless(BaseException):
    """A call runs more than `MOST_LINES`."""


@dataclass
class _StageCall:
    name: str
    given: dict[str, Any]
    result: Any = None
    arcs: set[_Arc] = field(default_factory=set)

    @property
    def state(self) -> NodeState:
        state: NodeState = self.given.get("state") or self.given["transition"].state
        return state

    @property
    def added(self) -> int:
        """The number of its own outputs."""
        earlier = self.given["transition"].outputs if "transition" in self.given else ()
        return len(self.result.outputs) - len(earlier)


class _TracedStep:
    """One real step: its calls of stages, and the arcs that it takes outside them."""

    def __init__(self, features: frozenset[str], config: Config, event: Event) -> None:
        self.stages: list[_StageCall] = []
        self.arcs: set[_Arc] = set()
        self._current = self.arcs
        self._left = MOST_LINES
        # By code object: the name of each stage that the proof cuts off in this step.
        self._names = {
            getattr(getattr(stage.module, name, None), "__code__", None): name
            for name, stage in (STAGES if config.changes_members else {}).items()
            if not stage.feature or (stage.feature in features and not isinstance(event, Restart))
        }

    def run(self, step: StepFunction, *inputs: Any) -> Transition:
        earlier = sys.gettrace()
        sys.settrace(self._called)
        try:
            return step(*inputs)
        finally:
            sys.settrace(earlier)

    def _called(self, frame: FrameType, kind: str, _: object) -> Callable[..., Any]:
        code = frame.f_code
        last = 0
        stage = None
        if self._current is self.arcs and (name := self._names.get(code)):
            given = [frame.f_locals[each] for each in code.co_varnames[: code.co_argcount]]
            if len(given) == len(STAGES[name].parameters):
                stage = _StageCall(name, dict(zip(STAGES[name].parameters, given, strict=True)))
                self.stages.append(stage)
                self._current = stage.arcs

        def trace(frame: FrameType, kind: str, result: object) -> Callable[..., Any]:
            nonlocal last
            # Line 0 stands for entering or leaving the function.
            self._current.add((code, last, last := frame.f_lineno if kind == "line" else 0))
            self._left -= 1
            if self._left < 0:
                raise _Endless
            if stage and kind == "return":
                stage.result = result
                self._current = self.arcs
            return trace

        return trace


def head_of(
    step: StepFunction, features: frozenset[str], config: Config, state: NodeState, event: Event
) -> Transition:
    """The result of the real step up to its first stage."""
    traced = _TracedStep(features, config, event)
    try:
        whole = traced.run(step, config, state, event)
    except _Endless:
        raise TimeoutError(f"the step runs more than {MOST_LINES:,} lines") from None
    if not traced.stages:
        return whole
    own = len(whole.outputs) - sum(each.added for each in traced.stages)
    return Transition(traced.stages[0].state, whole.outputs[:own])


def cases_in(
    step: StepFunction, features: frozenset[str], inputs: StepInputs
) -> list[tuple[ProofCase, Arguments]]:
    """The case and the inputs of a real step, or of its head and each of its stages."""
    traced = _TracedStep(features, inputs.config, inputs.event)
    if inputs.config.changes_members:
        traced.run(step, *inputs)
    return [(case, own) for case, own, _ in _parts(features, traced, *inputs)]


@cache
def covering_steps(
    subject: ProofSubject, features: frozenset[str], seed: int
) -> Mapping[ProofCase, Sequence[Arguments]]:
    """By case: the arguments of those random steps that take an arc which too few earlier ones
    of the case have taken. If the features allow changes of members, all servers have them."""
    count = STEPS_WITH_FEATURES if features else STEPS
    found: dict[ProofCase, list[Arguments]] = defaultdict(list)
    covered: dict[ProofCase, Counter[_Arc]] = defaultdict(Counter)
    steps = _with_each_case(random_steps(seed, has_changes(features), features, large=300), count)
    result = None
    # Code that raises, or gives other types, is reported by the goals. It only gives fewer steps.
    with subject.in_force() as step, suppress(Exception, _Endless):
        while True:  # until the steps raise StopIteration
            config, state, event = steps.send(result)
            traced = _TracedStep(features, config, event)
            result = None
            with suppress(Exception):
                result = traced.run(step, config, state, event)
            for case, inputs, arcs in _parts(features, traced, config, state, event):
                is_rare = any(covered[case][each] < _wanted(each[0]) for each in arcs)
                if is_rare or len(found[case]) < LEAST_KEPT:
                    covered[case].update(arcs)
                    found[case].append(inputs)
    return dict(found)


def _with_each_case(steps: RandomSteps, count: int) -> RandomSteps:
    """The first ``count`` steps, and then each kind of their events at each of their roles."""
    servers: dict[tuple[type, bool], tuple[Config, NodeState]] = {}
    events: dict[type, Event] = {}
    result = None
    for _ in range(count):
        config, state, event = inputs = steps.send(result)
        servers[type(state.role), config.members_on_apply] = config, state
        events[_kind_of(event)] = event
        result = yield inputs
    for (config, state), event in product(servers.values(), events.values()):
        if isinstance(event, Receive):
            source = min(config.servers - {config.id}, default=config.id)
            message = replace(event.message, source=source, destination=config.id)
            yield StepInputs(config, state, Receive(message))
        else:
            yield StepInputs(config, state, event)


def _kind_of(event: Event) -> type:
    return type(event.message if isinstance(event, Receive) else event)


def _wanted(code: CodeType) -> int:
    """The number of steps to keep for each arc of a function."""
    return KEPT_FOR_OWN_ARC if is_users(code.co_filename) else 1


@cache
def is_users(file: str) -> bool:
    """Whether a file is neither the core's nor Python's, which include generated code."""
    path = Path(file)
    is_of_python = file.startswith("<") or path.parent == Path(sysconfig.get_path("stdlib"))
    return not (is_of_python or path.is_relative_to(_CORE))


def _parts(
    features: frozenset[str], traced: _TracedStep, config: Config, state: NodeState, event: Event
) -> Iterator[tuple[ProofCase, Arguments, set[_Arc]]]:
    """Yield the case, the inputs and the arcs of a whole step, or of its head and each stage."""
    kind = _kind_of(event)
    if not config.changes_members:
        case = ProofCase(kind, type(state.role), without_changes(features))
        yield case, (config, state, event), traced.arcs
        return
    if any(each.result is None for each in traced.stages):  # on a forged message, one may raise
        return
    own = features if config.members_on_apply else features - {ON_APPLY}
    yield ProofCase(kind, type(state.role), own, HEAD), (config, state, event), traced.arcs
    for each in traced.stages:
        further = (each.given[name] for name in ("earlier", "event") if name in each.given)
        case = ProofCase(ApplyTurn, type(each.state.role), own, each.name)
        yield case, (config, each.state, ApplyTurn(), *further), each.arcs
