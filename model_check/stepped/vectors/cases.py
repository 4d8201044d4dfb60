"""Turns runs of raft-ref's own Raft, the *core*, into test cases for other implementations.

A *step case* has one server's state, an event, and the expected new state and outputs. A *trace
case* has a whole run of a cluster. Each step also names the rules that it exercises, and the wrong
answers that known bugs give to it. `suite` chooses the runs; ``spec/formats/vectors.md`` has the
format.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from inspect import unwrap
from types import CodeType, FrameType

import msgspec

from model_check.kernel.interning import Memo
from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.cover import CoreStep, step_names
from model_check.raft.system import RaftAction, RaftNode
from model_check.stepped.vectors.bugs import BUGS, BugAnswers, WrongAnswer
from model_check.stepped.vectors.format import (
    ForbiddenPart,
    PlacePart,
    SentPart,
    StepCase,
    TraceActionPart,
    TraceCase,
    part_of,
    step_id,
    trace_id,
)
from model_check.stepped.vectors.taken_steps import TakenStep, steps_taken
from model_check.stepped.vectors.values import ConfigPart, EventPart, NodeStatePart, OutputPart
from raft_ref import Config, NodeId, Output
from raft_ref.codec import encode
from spec.rule_forms import CoreFunction, Rule


def cluster_of(bounds: Bounds) -> Bounds:
    """Return the part of ``bounds`` that describes the cluster itself, not what happens to it."""
    kept = {"servers", "values", "voters", *OF_THE_CORE} - {"disk"}
    return Bounds(**{name: getattr(bounds, name) for name in kept})


def rules_within(bounds: Bounds) -> tuple[Rule, ...]:
    """The rules that cases of such a cluster can exercise: vectors have no disks."""
    absent = {"disk"} if bounds.snapshots else {"disk", "snapshot"}
    return tuple(rule for rule in bounds.checker.rules if rule.group not in absent)


class CaseMaker:
    """Makes cases of the runs of clusters of one kind."""

    def __init__(self, cluster: Bounds) -> None:
        self._node = RaftNode(cluster)
        self._configs = _configs(cluster)
        self._names = step_names(self._node)
        self._rules = rules_within(cluster)
        self._bugs = BugAnswers(cluster)
        self._exercised: Memo[CoreStep, tuple[Rule, ...]] = Memo(self._find_exercised)

    def _find_exercised(self, step: CoreStep) -> tuple[Rule, ...]:
        return _exercised(self._rules, lambda: self._node.step(*step))

    def taken(self, run: Iterable[RaftAction]) -> tuple[TakenStep, ...]:
        """The steps of ``run`` that the core takes."""
        return tuple(steps_taken(self._node, run))

    def name(self, taken: TakenStep) -> tuple[Config, str]:
        """A name for a step. Steps that differ only by renaming have the same name."""
        return self._configs[1], self._names[taken.local]

    def step(self, taken: TakenStep, place: PlacePart) -> StepCase:
        """The case of a step that a trace takes in ``place``."""
        config = part_of(encode(self._configs[taken.before.id]), ConfigPart)
        pre = part_of(encode(taken.before.state), NodeStatePart)
        event = _event(taken)
        wrong = self._bugs.wrong_answers(taken)
        return StepCase(
            id=step_id(config, pre, event),
            config=config,
            pre=pre,
            event=event,
            post=part_of(encode(taken.answer.state), NodeStatePart),
            outputs=_outputs(taken.answer.outputs),
            rules=[rule.id for rule in self._exercised[taken.local]],
            flags=list(self._bugs.answers(taken.local)),
            forbidden=list(map(_forbidden, wrong)),
            taken_in=place,
        )

    def trace(self, taken: Sequence[TakenStep]) -> TraceCase:
        """The case of a run."""
        configs = [part_of(encode(config), ConfigPart) for config in self._configs.values()]
        initial = [
            part_of(encode(self._node.initial(node)), NodeStatePart) for node in self._configs
        ]
        actions = list(map(_action, taken))
        rules = {rule for each in taken for rule in self._exercised[each.local]}
        flags = self._bugs.showing_in(taken)
        return TraceCase(
            id=trace_id(configs, initial, [(each.node, each.event) for each in actions]),
            configs=configs,
            initial=initial,
            actions=actions,
            rules=[rule.id for rule in self._rules if rule in rules],
            flags=[name for name in BUGS if name in flags],
        )


def _configs(bounds: Bounds) -> dict[NodeId, Config]:
    """The configurations by server."""
    return {server: bounds.config(server) for server in range(1, bounds.servers + 1)}


# --- parts of cases --------------------------------------------------------------------------


def _event(taken: TakenStep) -> EventPart:
    event: EventPart = msgspec.convert(encode(taken.event), EventPart)
    return event


def _outputs(outputs: Iterable[Output]) -> list[OutputPart]:
    return part_of([encode(output) for output in outputs], list[OutputPart])


def _forbidden(wrong: WrongAnswer) -> ForbiddenPart:
    return ForbiddenPart(
        post=part_of(encode(wrong.answer.state), NodeStatePart),
        outputs=_outputs(wrong.answer.outputs),
        flags=list(wrong.bugs),
        breaks=[rule.id for rule in wrong.breaks],
    )


def _action(taken: TakenStep) -> TraceActionPart:
    sent = taken.sent_in
    return TraceActionPart(
        node=taken.before.id,
        event=_event(taken),
        sent_in=None if sent is None else SentPart(action=sent[0], output=sent[1]),
        post=part_of(encode(taken.answer.state), NodeStatePart),
        outputs=_outputs(taken.answer.outputs),
    )


# --- the rules that a step exercises -------------------------------------------------------------


def _exercised(rules: Iterable[Rule], step: Callable[[], object]) -> tuple[Rule, ...]:
    """Return the ``rules`` whose function of the core runs in ``step``.

    A rule names the function that obeys it (`Rule.implemented_by`). A profiling hook records which
    functions run, so the core needs no change for it.
    """
    with _called() as codes:
        step()
    return tuple(rule for rule in rules if _code_of(rule.implemented_by) in codes)


@contextmanager
def _called() -> Iterator[set[CodeType]]:
    """The functions that this thread calls within the context."""
    codes: set[CodeType] = set()

    def record(frame: FrameType, event: str, _argument: object) -> None:
        if event == "call":
            codes.add(frame.f_code)

    before = sys.getprofile()
    sys.setprofile(record)
    try:
        yield codes
    finally:
        # The profile function of cProfile cannot be restored: Python does not accept it.
        sys.setprofile(before if callable(before) else None)


def _code_of(function: CoreFunction) -> CodeType:
    """The function's own code. The code of a decorator's wrapper may serve other functions, too."""
    code: CodeType = unwrap(function).__code__
    return code
