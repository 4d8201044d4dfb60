"""Stages the control runs of `model_check.findings.controls` on stepped servers.

A reset erases a server's disk. So two runs from the initial state, one after the other, are one run
in which all servers forget their votes and entries. The checker of the properties sees that as a
restart, and must notice a second leader of the term and another entry at a committed index. For the
stale read, it is shown a real read with the answer from before the first write.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, cast

from model_check.findings.controls import Control, ControlResult, results_of
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run, RunMove
from model_check.simulator.run_checker import PropertyChecker
from model_check.simulator.servers import Servers
from model_check.simulator.stabilize import retrying, take_moves
from raft_ref import (
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Leader,
    NodeId,
    ReadReady,
    ReadRequest,
    Restart,
)
from spec.monitor.run import MonitoredStep
from spec.observation.key_value import ReadValue
from spec.properties import RaftStep
from spec.property_forms import Step

# A control, a run with staged damage, is noticed if it violates any of these properties.
_NOTICED_BY: Mapping[Control, frozenset[str]] = {
    Control.FORGOTTEN_VOTE: frozenset({"ElectionSafety"}),
    Control.LOST_ENTRY: frozenset({"StateMachineSafety", "LogMatching"}),
    Control.STALE_READ: frozenset({"LinearizableReads"}),
}
_REMEDIES = {
    Control.FORGOTTEN_VOTE: "no two servers were seen to lead in one term, although all disks were "
    "erased in between; report the present term and role in each server's state",
    Control.LOST_ENTRY: "two commands at one committed index looked alike; report the commit "
    "index, and each entry with its command (in the Python kit, return (term, command) from entry)",
    Control.STALE_READ: "no read followed a write that was known to be complete; report the "
    "answers to both (in the Python kit, let client_write return True once the write is committed)",
}
_MOVES_PER_SERVER = 100


def control_results(
    servers: Servers[Any], chosen: Iterable[str], before_each: Callable[[], None]
) -> tuple[ControlResult, ...]:
    """Return the result of each control that applies to ``servers`` and the ``chosen`` properties.

    The servers must ignore no property, and accept no finding.
    """
    applies = {
        Control.FORGOTTEN_VOTE: len(servers.initial) > 1,
        Control.LOST_ENTRY: True,
        Control.STALE_READ: ReadRequest in servers.events,
    }
    names = frozenset(chosen)
    controls = [each for each in Control if applies[each] and names & _NOTICED_BY[each]]
    violated = set[str]()
    for steps in _damaged_runs(servers, before_each):
        violated.update(_violations(servers, steps))
        if all(violated & _NOTICED_BY[each] for each in controls):
            break
    noticed = [each for each in controls if violated & _NOTICED_BY[each]]
    return tuple(results_of({each: _REMEDIES[each] for each in controls}, noticed))


def _damaged_runs(
    servers: Servers[Any], before_each: Callable[[], None]
) -> Iterator[Sequence[MonitoredStep]]:
    """Yield the steps of runs with damage. Each further run has another leader after the erasure,
    since a server may never lead, or only in a later term."""
    nodes = range(1, len(servers.initial) + 1)
    earlier = list[Run[Any]]()
    # Further commands of a run are numbered on from its first, so each run has its own.
    for number, leader in enumerate((*nodes, 1)):
        run = _led_by(servers, leader, f"v{31 + 30 * number}", before_each)
        if ReadRequest in servers.events and not run.violated:
            yield [
                *map(_stale, heal(run, workload="wait", before_each=before_each).run.steps or ())
            ]
        for before in earlier:
            yield [*_erased(before), *(run.steps or ())]
        earlier.append(run)
    # Some Rafts resist, as when each server has its own terms. Then the record is altered.
    last = earlier[-1]
    renamed = (replace(step, node=step.node % len(nodes) + 1) for step in last.steps or ())
    yield [*_erased(last), *renamed]


def _erased(run: Run[Any]) -> Sequence[MonitoredStep]:
    """Return the steps of ``run``, and a restart of each server with an empty disk."""
    states = zip(run.nodes, run.states, run.servers.initial, strict=True)
    erasures: Iterator[RaftStep] = (Step(at, old, Restart(), new, ()) for at, old, new in states)
    return cast("Sequence[MonitoredStep]", [*(run.steps or ()), *erasures])


def _led_by(
    servers: Servers[Any], leader: NodeId, command: str, before_each: Callable[[], None]
) -> Run[Any]:
    """Return an unchecked run from empty disks in which ``leader`` commits ``command``. If it does
    not win at once, as when new voters are loyal, a healing phase elects any server."""
    run = Run(servers).resume().unchecked()
    run.steps = []
    limit = _MOVES_PER_SERVER * len(run.nodes)

    def take(move: RunMove[Any]) -> None:
        before_each()
        run.take(move)

    def cause(first: ElectionTimeout | ClientRequest) -> None:
        for event in first, HeartbeatTimeout():
            for moves in run.moves_for(leader, event), retrying(run, run.nodes):
                take_moves(run, moves, limit=limit, take=take)

    cause(ElectionTimeout())
    if not (run.violated or isinstance(run.states[leader - 1].role, Leader)):
        run = heal(run, workload="command", before_each=before_each).run.resume()
        leaders = (node for node in run.nodes if isinstance(run.states[node - 1].role, Leader))
        leader = next(leaders, leader)
    cause(ClientRequest(command))
    state = run.states[leader - 1]
    committed = state.log.between(state.log.snapshot_index, state.commit_index)
    if run.violated or any(entry.payload == command for entry in committed):
        return run
    return heal(run, workload="command", before_each=before_each).run


def _stale(step: MonitoredStep) -> MonitoredStep:
    """Return ``step`` with each read answered from the initial state."""

    def old(output: Any) -> Any:
        if isinstance(output, ReadValue):
            return replace(output, value=None)
        return replace(output, index=0) if isinstance(output, ReadReady) else output

    return replace(step, outputs=tuple(map(old, step.outputs)))


def _violations(servers: Servers[Any], steps: Iterable[MonitoredStep]) -> Iterator[str]:
    """Yield the name of each property that ``steps`` violate."""
    checker = PropertyChecker(servers.checks, servers.initial)
    states = [*servers.initial]
    for step in steps:
        states[step.node - 1] = step.after
        yield from checker.violated_properties(step, states)
