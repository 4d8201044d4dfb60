"""Confirming a run: the servers of a new process must do together what was learnt of each alone."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing

from model_check.oracle.adapter.cluster import Adapter, Cluster, StepFailed
from model_check.oracle.adapter.observed import ForeignEvent, ForeignMoment, ForeignReplay
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.schedule import local_event
from model_check.oracle.describe import describe_event
from model_check.oracle.foreign.difference import difference
from model_check.oracle.foreign.step import ForeignStep, kind_of_failure, step_in_outcome
from model_check.oracle.learn.table import Table
from raft_ref import NodeId


def confirm(
    adapter: Adapter,
    table: Table,
    run: ForeignReplay,
    before_each: Callable[[], None] = lambda: None,
) -> None:
    """Repeat ``run`` on a new process. ``before_each`` is called before each action, and may raise.

    Raises:
        AdapterFailed: if a step has another outcome than the learnt one. Then the adapter hides
            state: two histories led to the same fingerprint, but not to the same behaviour.
    """
    done: dict[NodeId, list[ForeignEvent]] = {node: [] for node in range(1, adapter.servers + 1)}
    with closing(adapter.start()) as cluster:
        for moment in run.moments:
            before_each()
            happened = local_event(moment.action)
            if happened is None:
                continue
            node, event = happened
            learnt, again = _learnt(moment), _perform(cluster, table, node, event)
            if not _is_same(learnt, again):
                assert moment.before is not None
                past = [each for each, _ in table.history(node, moment.before)]
                raise AdapterFailed(_hidden_state(node, event, (past, done[node]), learnt, again))
            done[node].append(event)


def _perform(
    cluster: Cluster, table: Table, node: NodeId, event: ForeignEvent
) -> ForeignStep | str:
    """The step that ``event`` causes now, or how the server fails."""
    try:
        (reply,) = cluster.perform(node, [event], from_start=False)
    except StepFailed as failed:
        return failed.description
    return table.read_from(cluster, node, reply)


def _is_same(one: ForeignStep | str, other: ForeignStep | str) -> bool:
    """Whether two steps are equal, or two failures of the same kind."""
    if isinstance(one, str) and isinstance(other, str):
        return kind_of_failure(one) == kind_of_failure(other)
    return one == other


def _learnt(moment: ForeignMoment) -> ForeignStep | str:
    outcome = moment.outcome
    assert outcome is not None
    if outcome.failure is not None:
        return outcome.failure
    return step_in_outcome(outcome)


def _hidden_state(
    node: NodeId,
    event: ForeignEvent,
    histories: tuple[Sequence[ForeignEvent], Sequence[ForeignEvent]],
    learnt: ForeignStep | str,
    again: ForeignStep | str,
) -> str:
    """A complaint about two histories with the same fingerprint after which ``event`` differed."""
    first, second = ("; ".join(describe_event(node, each) for each in past) for past in histories)
    return (
        f"the adapter hides state: two histories of server {node} led to the same fingerprint, but "
        f"then '{describe_event(node, event)}' had different outcomes "
        f"({_difference(learnt, again)}). First history: {first or 'no events'}. "
        f"Second history: {second or 'no events'}."
    )


def _difference(learnt: ForeignStep | str, again: ForeignStep | str) -> str:
    if isinstance(again, str):
        return again
    if isinstance(learnt, str):
        return f"it failed after the first history: {learnt}"
    return difference(learnt, again)
