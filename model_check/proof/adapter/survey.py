"""Looks for code that the proof must refuse, before the proof and before any search.

The induction ends at its first refusal. The *survey* is quicker, and lists all that it finds:

- in the random runs of `sampling`, which go on after a refusal;
- if those have any, in plain runs, which get past every obstacle and show the calls behind it;
- otherwise, in one symbolic step for each role and each event, since some code is refused only
  for unknown values.
"""

import sys
from collections.abc import Iterator, Mapping, Sequence, Set
from contextlib import suppress
from itertools import islice
from random import Random
from types import CodeType
from typing import Any

from model_check.proof.adapter import cases
from model_check.proof.adapter.abstraction import LayoutChanged
from model_check.proof.adapter.cases import Arrival, Case
from model_check.proof.adapter.induction import Induction
from model_check.proof.adapter.loading import Subject
from model_check.proof.adapter.random_events import RandomEvents
from model_check.proof.adapter.sampling import (
    RUNS,
    STEPS_OF_A_SERVER,
    Sample,
    SampledRuns,
    restarted,
    sampled_runs,
)
from model_check.proof.adapter.steps import outputs_of
from model_check.proof.symbolic.calls import callee
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.paths import Interruption, Path, Place, Refused
from model_check.proof.symbolic.refused_calls import RefusedCall

MOST_RESTARTS = 5
"""The pairs of states from which a restart is compared."""


class Obstructed(Exception):
    """The survey has found code that the proof must refuse."""

    def __init__(self, *refusals: Refused) -> None:
        super().__init__(*refusals)
        self.refusals = refusals


def surveyed(subject: Subject, starts: Mapping[int, list[Path]]) -> Induction:
    """The induction from these paths of making each server, which has yet to be run.

    Raises:
        Obstructed: with all refusals that were found.
        Refused: if the states of the random runs have no layout.
    """
    errors = (path.error for paths in starts.values() for path in paths)
    refused = [*subject.refusals, *(each for each in errors if isinstance(each, Refused))]
    runs = sampled_runs(subject)
    refused += runs.refused
    if not refused:
        induction = Induction(subject, starts, runs.samples)
        refused = _refused_steps(induction, starts, runs) or _refusals_of_runs(subject, runs)
        refused = refused or _refusals_of_restart(subject, runs)
        if not refused:
            return induction
    raise Obstructed(*refused, *_refused_calls(subject), *runs.perhaps_refused)


def _refusals_of_runs(subject: Subject, runs: SampledRuns) -> list[Refused]:
    """The refusal of a Raft that does nothing without the features that the proof leaves out. The
    controls do not show that, since their runs have those features."""
    is_whole = len(runs.samples) == RUNS * STEPS_OF_A_SERVER * len(subject.nodes)
    if any(each.commit != 0 for each in runs.samples) or not (subject.uncovered and is_whole):
        return []
    what = f"a Raft that commits nothing in runs without {' and '.join(subject.uncovered)}"
    return [Refused(what, "Let the adapter finish each event's work within that event.", None)]


def _refusals_of_restart(subject: Subject, runs: SampledRuns) -> list[Refused]:
    """The refusal of a restart that only ends a leadership, and so never reads what was stored.

    A Raft may store its commit index, or leave stale fields in place. But if both that index and
    the leader's record of acknowledgements survive, then all of its memory has."""
    pairs = [*islice(_acknowledgements(runs.samples), MOST_RESTARTS)]
    if not (pairs and "restart" in subject.events):
        return []
    for pair in pairs:
        one, other = (restarted(subject, each) for each in pair)
        if not (one and other) or one.commit != pair[0].commit or one.role == "leader":
            return []  # the controls say more about a leader that stays one
        if one.result.server == other.result.server:
            return []
    what = "a `restart` that keeps a leader's commit index and its record of acknowledgements"
    return [Refused(what, "Make the server anew from what it has stored.", None)]


def _acknowledgements(samples: Sequence[Sample]) -> Iterator[tuple[Sample, Sample]]:
    """A leader with commits, before and after a reply that changes it, but commits nothing."""
    latest: dict[int, Sample] = {}
    for after in samples:
        before, latest[after.node] = latest.get(after.node), after
        if (
            before
            and after.received == "AppendEntriesReply"
            and before.role == after.role == "leader"
        ):
            is_changed = before.result.server != after.result.server
            if is_changed and before.commit and before.commit == after.commit:
                yield before, after


def _refused_calls(subject: Subject) -> list[Refused]:
    """The calls in some plain runs that the symbolic run would refuse."""
    found: list[Refused] = []
    monitoring = sys.monitoring

    def on_call(code: CodeType, _: int, function: Any, first: object) -> object:
        if code.co_filename in RUN.files - RUN.own_files and code.co_name != "<module>":
            name = getattr(function, "__name__", "")
            is_method = getattr(type(first), name, None) is function
            with suppress(Interruption):
                target = callee(getattr(first, name) if is_method else function)
                if type(target) is RefusedCall and not name.startswith("__"):
                    place = code.co_filename, sys._getframe(1).f_lineno
                    found.append(Refused(target.what, target.remedy, place))
        return monitoring.DISABLE  # a line seldom calls another function the next time

    tool = max(each for each in range(5) if monitoring.get_tool(each) is None)
    monitoring.use_tool_id(tool, __name__)
    monitoring.register_callback(tool, monitoring.events.CALL, on_call)
    monitoring.set_events(tool, monitoring.events.CALL)
    try:
        for seed in range(RUNS):
            with suppress(Exception):  # a bug of the Raft is for `conform` to report
                _take_plain_run(subject, Random(seed))  # noqa: S311 - no secret
    finally:
        monitoring.free_tool_id(tool)
    return found


def _take_plain_run(subject: Subject, chance: Random) -> None:
    nodes, start = subject.nodes, subject.adapter.start
    servers = {node: start(node, [*nodes], dict(subject.options[node])) for node in nodes}
    events = RandomEvents[str](subject, chance)
    for _ in range(STEPS_OF_A_SERVER * len(nodes)):
        node, event, arguments, payload = events.next_event()
        payloads = [] if payload is None else [payload]
        messages, _ = outputs_of(subject, servers[node], event, *arguments, *payloads)
        events.note(node, servers[node].state(), [(it["to"], it["payload"]) for it in messages])


def _refused_steps(
    induction: Induction, starts: Mapping[int, list[Path]], runs: SampledRuns
) -> list[Refused]:
    """The refusals in the steps from some states of the ``runs``, with unknown values. The
    induction does not explore these steps again."""
    abstraction = induction.abstraction
    while True:
        with suppress(LayoutChanged):
            abstraction.begin()
            found = []
            for case in dict.fromkeys(_cases(induction, starts, runs.samples)):
                for refused in _certain_refusals(induction.paths_of(case), runs.places):
                    if refused.address:
                        abstraction.stop_following(case.node, case.shape, refused.address)
                    found.append(refused)
            return found


def _certain_refusals(paths: Sequence[Path], reached: Set[Place]) -> Iterator[Refused]:
    """The refusals that no invariant can exclude: a run has ``reached`` the statement, and none of
    these paths gets past it."""
    passed = {place for path in paths if not path.error for place in path.places}
    for path in paths:
        if isinstance(error := path.error, Refused) and (line := error.place):
            before = (each for each in path.places if each[0] == line[0] and each <= line)
            if (statement := max(before, default=None)) in reached and statement not in passed:
                yield error


def _cases(
    induction: Induction, starts: Mapping[int, list[Path]], samples: Sequence[Sample]
) -> Iterator[Case]:
    """All events at the first state in each role, with one message of each shape."""
    abstraction = induction.abstraction
    first = {each.role: (each.node, each.result.server) for each in reversed(samples)}
    for node, state in first.values() or [(1, starts[1][0].value)]:
        arrivals = {
            each.shape.signature: Arrival(source, sent.kind, each.shape)
            for source, _, result, *_ in samples
            for sent in result.sent
            if sent.destination == node
            for each in abstraction.of_message(source, sent)
        }
        for each in abstraction.of_state(node, state):
            yield from cases.local_cases(induction.subject, node, each.shape)
            yield from (cases.delivery(node, each.shape, it) for it in arrivals.values())
