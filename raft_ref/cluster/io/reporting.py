"""Turns what a live server does into log lines and metrics.

The server's logic (`raft_ref.cluster.server`) has no effects, so it logs nothing. `node` passes its
results here instead: each *batch*, the steps and effects of some inputs, and each finished *job*, a
piece of work on snapshot files.
"""

from raft_ref import role_name
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.server.batch import Batch
from raft_ref.cluster.server.jobs import (
    JobDone,
    JobFailure,
    LoadDownload,
    OpenDownload,
    ReadChunk,
    RemoveOlder,
    WriteSnapshot,
)
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.events import Receive
from raft_ref.messages import AppendEntriesReply

_FAILED = {
    WriteSnapshot: "snapshot not written",
    ReadChunk: "snapshot not read",
    RemoveOlder: "snapshot not deleted",
}

_log = EventLog("node")


def report_batch(batch: Batch, server: Server, metrics: ServerMetrics) -> None:
    """Count the steps of a batch, and log changes of role and of members."""
    metrics.steps.inc(len(batch.steps))
    for step in batch.steps:
        event = step.event
        after = step.after
        reply = event.message if isinstance(event, Receive) else None
        if isinstance(reply, AppendEntriesReply) and not reply.success and server.is_leader:
            metrics.rejections.inc()
        if type(step.before.role) is not type(after.role):
            role = role_name(after.role)
            _log.info(f"became {role}", term=after.current_term, commit_index=after.commit_index)
    for entry in batch.change.entries if batch.change else ():
        if (members := entry.members) is not None:
            voters = sorted(members.voters)
            learners = sorted(members.learners)
            _log.info("members changed", voters=voters, learners=learners)


def report_job(done: JobDone, metrics: ServerMetrics) -> None:
    """Count and log the snapshots that are written and received, and the jobs that fail."""
    match done.job, done.result:
        case job, JobFailure(problem):
            metrics.snapshot_failures.inc()
            _log.warning(_FAILED.get(type(job), "snapshot not received"), problem=problem)
        case WriteSnapshot(), SnapshotFile(_, index, size):
            metrics.snapshots_written.inc()
            _log.info("snapshot written", index=index, size=size)
        case OpenDownload(file), present:
            _log.info("receiving a snapshot", index=file.index, size=file.size, present=present)
        case LoadDownload(file), _:
            metrics.snapshots_received.inc()
            _log.info("snapshot received", index=file.index, size=file.size)
        case _:
            pass
