"""Infers from the events that etcd's Raft logs when a server applies a membership change.

In etcd, a configuration takes effect when its entry is applied. The trace checker must know that
moment to count quorums, so the reader of etcd's traces adds it to each step here.

A line shows the server's voters, but not the index of their entry.
`AppliedConfigurations.completed` looks for the last committed configuration entry with those
voters. If it is beyond the one applied so far, the step is taken to apply it.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from model_check.trace.etcd.configurations import COUNTING_ROLES, NO_MEMBERS, Configurations
from model_check.trace.etcd.lines import PlacedEvent, members_in
from model_check.trace.steps import EntryApplied, TraceStep, UnmodelledEvent
from raft_ref import Index
from raft_ref.types import Members

_HIDDEN = UnmodelledEvent("a membership change that was proposed before the trace began")
"""The cause of a step that applies a configuration whose entry the trace does not show."""


@dataclass(slots=True)
class AppliedConfigurations:
    """How far one server has applied the configuration entries."""

    configurations: Configurations
    first: Members = NO_MEMBERS
    """The server's configuration before all entries that the trace shows."""
    index: Index = 0
    """The configuration entries up to this index have been applied, or came in a snapshot."""

    def completed(self, step: TraceStep, lines: Sequence[PlacedEvent]) -> TraceStep:
        """``step``, with the configuration that its ``lines`` apply or report. Call this for the
        server's steps in order."""
        place, event = lines[-1]
        members = members_in(place, event)
        committed = self.configurations.committed(event)
        if members is None or event.name == "InitState":
            return step
        self.index = min(self.index, event.state.commit)
        if step.snapshot and any(each.name == "ApplyConfChange" for _, each in lines):
            self.index = step.snapshot.last_included_index
            self.first = self.first if committed else members
            return _reporting(step, members)
        index = max((each.index for each in committed if each.members == members), default=0)
        if index > self.index:
            self.index = index
            return _reporting(replace(step, applied=(EntryApplied(place, index),)), members)
        # No committed entry has these voters. Unless the trace hides one, the rules report that.
        if not index and members not in (self.first, NO_MEMBERS):
            is_hidden = self.configurations.has_past
            return replace(step, cause=_HIDDEN) if is_hidden else _reporting(step, members)
        # After a restart, a follower goes through the earlier configurations again.
        return _reporting(step, members) if event.role in COUNTING_ROLES else step


def _reporting(step: TraceStep, members: Members) -> TraceStep:
    return replace(step, observed=replace(step.observed, members=members))
