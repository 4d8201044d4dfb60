"""Makes a Raft leader send fewer AppendEntries: merges consecutive ones, and delays small ones.

`server` passes the steps of each batch through a `Coalescer` before their messages leave. The
*core* is the pure Raft that has taken these steps, `raft_ref.step`.

The core sends entries as soon as a client requests them (see `raft_ref.extensions.pipelining`).
Each message costs the follower a write to its disk and a reply. So, like Nagle's algorithm for TCP:

- If an AppendEntries to a peer begins where the previous one ends, one message with the entries of
  both replaces them, if it stays within the limits for one message.
- New entries of clients wait while the peer has earlier ones to acknowledge. They leave in one
  message when it has done so, when the next heartbeat is due, or when anything else is sent to the
  peer.

The core could have sent the merged message itself: it contains entries of the leader's log, and the
later of the two commit indexes and rounds. While its sender leads, no message is dropped:
``nextIndex`` is already past its entries, so later messages do not repeat them, and the peer would
have to reject one first.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from raft_ref.config import Config
from raft_ref.events import ClientRequest, Event, Output, Send
from raft_ref.messages import AppendEntries
from raft_ref.types import Entry, Index, Leader, NodeId, NodeState, Role, Term


@dataclass(frozen=True, slots=True)
class ServerStep:
    """A step that a server took, and those of its outputs that leave the server with it."""

    event: Event
    before: NodeState
    after: NodeState
    outputs: tuple[Output, ...]


@dataclass(frozen=True, slots=True)
class _Pending:
    """The latest message to a peer: the next one may still be merged into it."""

    message: AppendEntries
    step: int | None
    """The step in the batch that sends it; None if it waits since an earlier batch."""
    may_wait: bool
    """Whether it contains only new entries of clients."""


@dataclass(slots=True)
class Coalescer:
    """Merges and delays the AppendEntries of one server."""

    config: Config
    _waiting: dict[NodeId, AppendEntries] = field(default_factory=dict)
    """By peer: the delayed message of `_term`."""
    _sent: dict[NodeId, Index] = field(default_factory=dict)
    """By peer: the last entry sent in `_term`."""
    _term: Term = 0

    def coalesce(self, steps: Sequence[ServerStep]) -> tuple[ServerStep, ...]:
        """The steps of a batch, each with the AppendEntries that now leave with it."""
        if not steps:
            return ()
        if not isinstance(steps[-1].after.role, Leader) and not any(map(_append_entries, steps)):
            self._waiting.clear()  # as below, but sooner: this is the case of every follower
            self._sent.clear()
            return tuple(steps)
        pending = {peer: _Pending(each, None, True) for peer, each in self._waiting.items()}
        leaving: list[list[AppendEntries]] = [[] for _ in steps]
        for number, step in enumerate(steps):
            for message in _append_entries(step):
                after = _Pending(message, number, isinstance(step.event, ClientRequest))
                if (before := pending.get(message.destination)) is not None:
                    if (both := _merged(self.config, before.message, message)) is not None:
                        after = _Pending(both, number, before.may_wait and after.may_wait)
                    # They cannot be merged, so the earlier one leaves: with its own step, or, if it
                    # has waited since an earlier batch of this term, with the present one.
                    elif before.step is not None:
                        leaving[before.step].append(before.message)
                    elif before.message.term == message.term:
                        leaving[number].append(before.message)
                pending[message.destination] = after
        self._finish(steps[-1].after, pending, leaving)
        return tuple(map(_with_append_entries, steps, leaving, strict=False))

    def _finish(
        self,
        state: NodeState,
        pending: Mapping[NodeId, _Pending],
        leaving: Sequence[list[AppendEntries]],
    ) -> None:
        """At the end of a batch, decide on the last message to each peer.

        It leaves or waits. One that has waited since a term that has ended is dropped.
        """
        leads = isinstance(state.role, Leader)
        if not leads or state.current_term != self._term:
            self._sent.clear()
        self._term = state.current_term
        for messages in leaving:
            for message in messages:
                self._record_sent(message)
        self._waiting.clear()
        for peer, last in pending.items():
            is_current = leads and last.message.term == self._term
            if is_current and last.may_wait and self._has_unacknowledged(state.role, peer):
                self._waiting[peer] = last.message
            elif is_current or last.step is not None:
                leaving[-1 if last.step is None else last.step].append(last.message)
                self._record_sent(last.message)

    def _record_sent(self, message: AppendEntries) -> None:
        if message.term == self._term and message.entries:
            peer = message.destination
            last = message.prev_log_index + len(message.entries)
            self._sent[peer] = max(self._sent.get(peer, 0), last)

    def _has_unacknowledged(self, role: Role, peer: NodeId) -> bool:
        """Whether the peer has entries of this leader to acknowledge."""
        return isinstance(role, Leader) and self._sent.get(peer, 0) > role.match_index[peer]


def _append_entries(step: ServerStep) -> list[AppendEntries]:
    return [message for output in step.outputs if (message := _replicating(output)) is not None]


def _replicating(output: Output) -> AppendEntries | None:
    """The AppendEntries of an output, unless it only carries a round for reads."""
    if not isinstance(output, Send) or not isinstance(message := output.message, AppendEntries):
        return None
    return None if is_only_round(message) else message


def is_only_round(message: AppendEntries) -> bool:
    """Whether a message is the heartbeat of a round for reads, which replicates nothing."""
    return message.round > 0 and not message.entries and not message.prev_log_index


def _merged(config: Config, first: AppendEntries, second: AppendEntries) -> AppendEntries | None:
    """One message that replaces both; None if they are not consecutive or too large together."""
    if (second.term, second.prev_log_index) != (
        first.term,
        first.prev_log_index + len(first.entries),
    ):
        return None
    number = max(first.round, second.round)
    if not first.entries:
        return second if number == second.round else replace(second, round=number)
    entries = first.entries + second.entries
    if second.entries and not _fits(config, entries):
        return None
    return replace(first, entries=entries, leader_commit=second.leader_commit, round=number)


def _fits(config: Config, entries: tuple[Entry, ...]) -> bool:
    if len(entries) > config.max_entries_per_append:
        return False
    size = config.max_size_per_append
    return size is None or sum(entry.size for entry in entries) <= size


def _with_append_entries(step: ServerStep, messages: Sequence[AppendEntries]) -> ServerStep:
    """The step with these AppendEntries instead of its own."""
    if _append_entries(step) == messages:
        return step
    others = [output for output in step.outputs if _replicating(output) is None]
    return ServerStep(step.event, step.before, step.after, (*others, *map(Send, messages)))
