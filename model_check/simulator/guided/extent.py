"""Measures the largest logs, batches, terms and clusters that the random runs of a search reached.

Reports show these sizes as a limit of the check: a bug that needs larger sizes was not tested.
"""

from collections.abc import Iterable
from dataclasses import astuple, dataclass

from model_check.simulator.configurations import last_members
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from raft_ref import AppendEntries, Receive


@dataclass(frozen=True)
class RunExtent:
    """The greatest sizes in the guided runs. Logs and reads are measured where a run ends."""

    longest_log: int = 0
    """The most entries in one log, not counting the entries in a snapshot."""
    largest_batch: int = 0
    """The most entries in one AppendEntries that was delivered."""
    waiting_reads: int = 0
    """The most unanswered reads at one server."""
    voters: int = 0
    highest_term: int = 0
    highest_index: int = 0
    longest_lag: int = 0
    """The most committed entries that a server has lacked during a scene."""


def extent_of[MessageT: RoutedMessage](run: Run[MessageT], since: int) -> RunExtent:
    """Return the sizes at the end of ``run``. Batches count only if they were delivered at position
    ``since`` of the run or later."""
    arrivals = (
        move.sent_message.arrival
        for move in run.moves[since:]
        if move.sent_message and not move.is_loss
    )
    messages = (arrival.message for arrival in arrivals if isinstance(arrival, Receive))
    batches = (len(message.entries) for message in messages if isinstance(message, AppendEntries))
    logs = [state.log for state in run.states]
    return RunExtent(
        longest_log=max(len(log.entries) for log in logs),
        largest_batch=max(batches, default=0),
        waiting_reads=max(len(run.servers.reads(state).pending) for state in run.states),
        voters=max(len(last_members(log).voters) for log in logs) or len(logs),
        highest_term=max(state.current_term for state in run.states),
        highest_index=max(log.last_index for log in logs),
    )


def greatest(extents: Iterable[RunExtent]) -> RunExtent:
    """Return the maximum of each field over ``extents``; zeros if there are none."""
    return RunExtent(*map(max, zip(*map(astuple, (RunExtent(), *extents)), strict=True)))
