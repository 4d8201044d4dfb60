"""Checks a torture run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path

from model_check.cluster.checks import (
    ClusterJudgement,
    conforms,
    exactly_once,
    linearizable,
    no_errors,
)
from model_check.oracle.traces.files import read_trace
from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.commands import Words, as_commands
from raft_ref.cluster.server.replies import Count, Done
from raft_ref.cluster.torture.run import TortureOutcome
from raft_ref.types import Log


def judgements(outcome: TortureOutcome, traces: Sequence[Path]) -> Iterator[ClusterJudgement]:
    """Check a run. The traces come last, since they take longest."""
    yield no_errors(outcome.errors)
    yield _settled(outcome)
    yield _converged(outcome)
    yield _kept(outcome)
    yield exactly_once(outcome.operations)
    yield linearizable(outcome.operations)
    yield conforms(lambda: read_trace(traces, "raft-ref"))


def _settled(outcome: TortureOutcome) -> ClusterJudgement:
    question = "after the last fault, the cluster replies and agrees"
    if outcome.unsettled is not None:
        return ClusterJudgement(question, "violated", outcome.unsettled)
    return ClusterJudgement(
        question, "holds", f"up to entry {outcome.committed:,}, with equal state machines"
    )


def _converged(outcome: TortureOutcome) -> ClusterJudgement:
    """Whether the logs in the databases agree, too."""
    question = "all committed entries are the same on disk"
    logs = {log.between(0, outcome.committed) for log in outcome.logs.values()}
    if len(logs) > 1:
        return ClusterJudgement(question, "violated", "the committed entries differ")
    return ClusterJudgement(
        question, "holds", f"{outcome.committed:,} entries on {len(outcome.logs)} disks"
    )


def _kept(outcome: TortureOutcome) -> ClusterJudgement:
    question = "no acknowledged write is lost"
    acknowledged = [each.words for each in outcome.operations if _is_acknowledged_write(each)]
    for number, log in outcome.logs.items():
        stored = set(_commands(log))
        for words in acknowledged:
            if words not in stored:
                shown = b" ".join(words).decode()
                return ClusterJudgement(
                    question, "violated", f"{shown} is not in the log of S{number}"
                )
    reason = f"each of {len(acknowledged):,} is in all {len(outcome.logs)} logs"
    return ClusterJudgement(question, "holds", reason)


def _is_acknowledged_write(operation: RecordedOperation) -> bool:
    """Whether a write was acknowledged whose value is unique, so that it can be found in a log."""
    done = operation.reply in (Done(), Count(1))
    return operation.name in ("SET", "CAS") and done


def _commands(log: Log) -> Iterator[Words]:
    for entry in log.between(0, log.last_index):
        if entry.payload is not None:
            yield from as_commands(entry.payload)
