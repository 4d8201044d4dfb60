"""How large the runs of a search have become."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import astuple, dataclass

from model_check.drive.configurations import last_members
from model_check.drive.run import Run
from model_check.drive.servers import M
from raft_ref import AppendEntries, Receive


@dataclass(frozen=True)
class RunExtent:
    """The greatest sizes in the guided runs. All but the batch are measured where a run ends."""

    longest_log: int = 0
    """In entries, without those of a snapshot."""
    largest_batch: int = 0
    """The entries of one AppendEntries that was delivered."""
    waiting_reads: int = 0
    """At one server."""
    voters: int = 0
    highest_term: int = 0
    highest_index: int = 0


def extent_of(run: Run[M], since: int) -> RunExtent:
    """The sizes at the end of ``run``, and the batches ``since`` that move."""
    arrivals = (it.sending.arrival for it in run.moves[since:] if it.sending and not it.is_loss)
    messages = (each.message for each in arrivals if isinstance(each, Receive))
    batches = (len(each.entries) for each in messages if isinstance(each, AppendEntries))
    logs = [each.log for each in run.states]
    return RunExtent(
        longest_log=max(len(each.entries) for each in logs),
        largest_batch=max(batches, default=0),
        waiting_reads=max(len(run.servers.reads(each).pending) for each in run.states),
        voters=max(len(last_members(each).voters) for each in logs) or len(logs),
        highest_term=max(each.current_term for each in run.states),
        highest_index=max(each.last_index for each in logs),
    )


def greatest(extents: Iterable[RunExtent]) -> RunExtent:
    """The greatest value of each size."""
    return RunExtent(*map(max, zip(*map(astuple, (RunExtent(), *extents)), strict=True)))
