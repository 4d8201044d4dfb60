"""Tests that an adapter can start its servers from a snapshot with a given term and index.

Checks use that to begin just below an overflow (`model_check.simulator.ages`). This part of the
adapter's self-test tries it with harmless numbers, so that a mistake of the adapter is not later
reported as a bug of its Raft.
"""

from collections.abc import Iterator, Sequence

from model_check.raft.age import ClusterAge
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.reader import StepReader, step_in
from model_check.stepped.confirming.step import AdapterStep
from model_check.stepped.protocol.cluster import Adapter, Cluster
from model_check.stepped.protocol.declarations import INITIAL_SNAPSHOT
from model_check.stepped.protocol.observed import ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.self_test.recording import RecordedStep
from raft_ref import Restart

TERM = 85
INDEX = 70
"""Too low to overflow anything, so that such a bug of the Raft is not blamed on the adapter."""


def try_old_start(adapter: Adapter, cluster: Cluster, steps: Sequence[RecordedStep]) -> None:
    """Reset the servers to a snapshot, if the adapter can. ``steps`` come from a new cluster.

    Raises:
        AdapterFailed: if its states are wrong, differ between servers, or are not durable.
    """
    if INITIAL_SNAPSHOT not in cluster.init.provided:
        return
    usual = cluster.age
    age = ClusterAge(term=TERM, index=INDEX if "snapshots" in cluster.init.features else 0)
    cluster.begin_at(age)
    initial = StepReader.of(adapter, cluster).initial
    for fault in _faults(cluster, initial, steps):
        raise AdapterFailed(f"after a reset to {age}, {fault}")
    cluster.begin_at(usual)


def _faults(
    cluster: Cluster, initial: Sequence[ObservedState], steps: Sequence[RecordedStep]
) -> Iterator[str]:
    first = initial[0]
    if any(each.current_term != first.current_term for each in initial):
        yield "the servers have different terms"
    if any(each.before.fingerprint == first.fingerprint for each in steps if each.node == 1):
        yield "S1 has the fingerprint of a new server: add the term and the snapshot"
    restarts = [each for each in steps if isinstance(each.history[-1], Restart)]
    # If a restart loses something in a new cluster, too, the Raft is at fault.
    if restarts and not any(_loses(each.before, each.result.state) for each in restarts):
        try:
            (reply,) = cluster.perform(1, [Restart()], from_start=False)
        except StepFailed as failed:
            if not failed.is_alive:
                yield f"a restart fails: {failed.how}"
            return
        if _loses(first, after := step_in(reply, 1, cluster).state):
            changed = difference(AdapterStep(first), AdapterStep(after))
            yield f"a restart loses it: write the term and the snapshot to the disk; {changed}"


def _loses(before: ObservedState, after: ObservedState) -> bool:
    kept = before.persistent if before.disk is None else before.disk.durable
    return after.current_term < kept.current_term or after.log.last_index < kept.log.snapshot_index
