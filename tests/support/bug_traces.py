"""The traces of the known bugs: of the shortest run of each that violates a property."""

from functools import cache

from model_check.kernel.counterexample import replay
from model_check.raft.check import Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.stored import recorded_runs
from raft_ref import NodeState
from raft_ref.features import MEMBERSHIP
from spec.monitor.run import MonitoredStep
from tests.support.trace_writer import recorded


@cache
def lines_of(name: str) -> tuple[bytes, ...]:
    """The trace of the recorded run of a mutant."""
    initial, steps = run_of(name)
    features = sorted(
        MUTANTS[name].bounds.features
        & {"read_index", "lease_reads", "members_on_apply", *MEMBERSHIP}
    )
    return tuple(recorded(initial, steps, features=features))  # type: ignore[arg-type] # no message is unknown here


def run_of(name: str) -> tuple[tuple[NodeState, ...], list[MonitoredStep]]:
    """The recorded run of a mutant: its initial states, and its steps."""
    mutant = MUTANTS[name]
    system = Setup(bounds=mutant.bounds, properties=mutant.violable, mutant=name).system()
    run = replay(system, recorded_runs()[name])
    return run.initial, [step for step in core_steps(run.moments) if step is not None]
