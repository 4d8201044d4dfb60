"""Checks the outcome of ``raft-ref cluster torture``, which injects faults into a live cluster.

Besides the checks of the clients' history and the servers' traces (`checks`), it compares the logs
and snapshots that the servers have left on their disks.
"""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from model_check.cluster.checks import (
    MAX_SECONDS,
    ClusterJudgement,
    conforms,
    exactly_once,
    linearizable,
    no_errors,
)
from model_check.trace.files import read_trace
from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.commands import Words, as_commands
from raft_ref.cluster.server.replies import Count, Done
from raft_ref.cluster.server.roster import PROTOCOL_ENTRY, announced
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.torture.run import TortureOutcome
from raft_ref.types import Entry, Log


def judgements(outcome: TortureOutcome, traces: Sequence[Path]) -> Iterator[ClusterJudgement]:
    """Check a run. The traces come last, since they take longest."""
    yield no_errors(outcome.errors)
    yield _settled(outcome)
    yield _converged(outcome)
    if traces:
        yield _kept(outcome)
    yield exactly_once(outcome.operations)
    yield linearizable(outcome.operations)
    if traces:
        lasted = max((each.end for each in outcome.operations), default=0.0)
        yield conforms(lambda: read_trace(traces, "raft-ref"), max(MAX_SECONDS, lasted))


def _settled(outcome: TortureOutcome) -> ClusterJudgement:
    question = "after the last fault, the cluster replies and agrees"
    if outcome.unsettled is not None:
        return ClusterJudgement(question, "violated", outcome.unsettled)
    return ClusterJudgement(
        question, "holds", f"up to entry {outcome.committed:,}, with equal state machines"
    )


def _converged(outcome: TortureOutcome) -> ClusterJudgement:
    """Whether the logs and snapshots on the disks agree, too, and are what was applied."""
    question = "all committed entries are the same on disk"
    logs = [*outcome.logs.values(), *filter(None, [outcome.applied])]
    base = max((log.snapshot_index for log in logs), default=0)
    if len({log.between(base, outcome.committed) for log in logs}) > 1:
        return ClusterJudgement(question, "violated", "the committed entries differ")
    machines = list(outcome.machines.values())
    if outcome.applied is not None:
        machines.append(replayed := StateMachine())
        for entry in outcome.applied.between(0, outcome.committed):
            replayed.apply(entry.payload or "")
    states = [(each.store, each.digest) for each in machines]
    if outcome.unsettled is None and any(each != states[0] for each in states):
        return ClusterJudgement(question, "violated", "a snapshot is not the result of the log")
    return ClusterJudgement(
        question, "holds", f"{outcome.committed:,} entries on {len(outcome.logs)} disks"
    )


def _kept(outcome: TortureOutcome) -> ClusterJudgement:
    question = "no acknowledged write is lost"
    acknowledged = [each.words for each in outcome.operations if _is_acknowledged_write(each)]
    for number, log in outcome.logs.items():
        compacted = (outcome.applied or Log()).between(0, log.snapshot_index)
        stored = set(_commands((*compacted, *log.entries)))
        for words in acknowledged:
            if words not in stored:
                shown = b" ".join(words).decode()
                return ClusterJudgement(
                    question, "violated", f"{shown} is not in the log of S{number}"
                )
    reason = f"each of {len(acknowledged):,} is in all {len(outcome.logs)} logs or their snapshots"
    return ClusterJudgement(question, "holds", reason)


def _is_acknowledged_write(operation: RecordedOperation) -> bool:
    """Whether a write was acknowledged whose value is unique, so that it can be found in a log."""
    done = operation.reply in (Done(), Count(1))
    return operation.name in ("SET", "CAS") and done


def _commands(entries: Iterable[Entry]) -> Iterator[Words]:
    for entry in entries:
        if entry.payload and entry.payload != PROTOCOL_ENTRY and announced(entry.payload) is None:
            yield from as_commands(entry.payload)
