"""Tells a search which messages can no longer affect their receiver, so that it can drop them.

The search explores the *most general server*, which may do anything that Raft's rules allow
(`server`), to show that the rules suffice. Without dropping, say, the votes of an old term, it
would have far too many states. A message is dead only because of certain rules, so nothing is
dropped on their account if one of them is left out.
"""

from collections.abc import Callable
from typing import assert_never

from raft_ref.events import Output, Receive
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadMessage,
    RequestVote,
    RequestVoteReply,
    TimeoutNow,
    claim_in,
)
from raft_ref.types import NodeState
from spec.most_general.scope import Scope
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep

type Observer = Callable[[MonitorState, Receive, NodeState, tuple[Output, ...]], ObservedStep]
"""Makes a step, with only the evidence that the rules need."""

_RULES_ON_DEAD_MESSAGES = frozenset(
    {
        "TERM-MONOTONIC",
        "RESTART-TERM",
        "RESTART-VOTE",
        "VOTE-STORED-WITH-TERM",
        "LOG-SOURCE",
        "FOLLOWER-CURRENT-TERM",
        "SNAPSHOT-SOURCE",
        "SNAPSHOT-MEMBERS",
    }
)
"""`is_dead` relies on these."""


def is_dead(
    scope: Scope, rules: frozenset[str], observed: Observer, before: MonitorState, message: Message
) -> bool:
    """Whether ``message`` is of no more use to a server that obeys ``rules``, unless it crashes."""
    state = before.state
    if isinstance(message, ReadMessage):
        return False  # it counts in any term, and again after a restart
    if not rules >= _RULES_ON_DEAD_MESSAGES or message.term > state.current_term:
        return False
    # Even a message of an old term may still end a lease, report a higher commit index, or confirm
    # a read that began in that term. The evidence is the monitor's record of such things.
    if before.evidence.lease and before.evidence.lease.is_released_by(message):
        return False
    begun = before.evidence.begun_reads or ()
    if before.evidence.is_raised_by(message) or any(each.counts(message) for each in begun):
        return False
    # A vote message of this term that claims a committed entry may still allow a commit.
    if message.term < state.current_term or claim_in(message):
        return message.term < state.current_term
    match message:
        case RequestVote():
            is_final = "VOTE-ONCE" in rules and not scope.direct_replies
            return is_final and state.voted_for is not None
        case RequestVoteReply() | AppendEntriesReply():
            if scope.asynchronous_disks:
                return False  # a crash may return the server to this term, without evidence
            noted = observed(before, Receive(message), state, ())
            return noted.after.evidence == before.evidence
        case AppendEntries() | PreVote() | PreVoteReply() | TimeoutNow() | InstallSnapshot():
            return False
        case _:
            assert_never(message)
