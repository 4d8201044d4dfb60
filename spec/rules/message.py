"""The rule that a Raft server sends only well-formed messages (Figure 2, arguments and results).

For example, an AppendEntries of term 2 must not carry an entry of term 3. `message_well_formed`
gets one observed step of one server, and returns how its messages break the rule, or None.
`spec.rule_forms.Rule` explains the arguments of ``@rule``. The other functions allow for
implementations that use term 0 where the paper never does.
"""

from dataclasses import replace
from itertools import compress, count
from operator import not_

from raft_ref import wellformed
from raft_ref.events import Receive, Send
from raft_ref.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    Message,
    PreVote,
    PreVoteReply,
    ReadIndex,
    RequestVote,
    RequestVoteReply,
)
from raft_ref.types import Entry, Index, Log, Term
from raft_ref.wellformed import MalformedEvent, check_contents
from spec.observation.extensions.pulling import Fetch, FetchDiverged, FetchRefused
from spec.observation.long_log import LONG
from spec.observation.observed_step import ObservedStep
from spec.observation.sequences import term_of
from spec.rule_forms import Mismatch, rule


@rule(
    "message",
    cites="Fig. 2, arguments and results of both RPCs",
    observes="outputs",
    concerns="Send",
    implemented_by=wellformed.check_message,
)
def message_well_formed(step: ObservedStep) -> Mismatch | None:
    """A message names its sender as the source and another server as the destination, and does not
    contradict itself."""
    # The destination need not have a vote.
    own = step.after.id
    for output in step.outputs:
        if not isinstance(output, Send):
            continue
        message = output.message
        if message.source != own:
            return Mismatch(
                "the source of the message", f"S{own}", f"S{message.source}", key="source"
            )
        if message.destination == own:
            return Mismatch(
                "the destination of the message",
                "another server",
                f"S{own} itself",
                key="destination",
            )
        if isinstance(message, (Fetch, FetchRefused, FetchDiverged)):
            # A server may look for a leader in term 0. Other rules compare the entries named.
            continue
        is_refusal = (
            isinstance(message, (PreVoteReply, RequestVoteReply)) and not message.vote_granted
        )
        if is_refusal and message.term == 0:
            continue  # a server need not enter the term of a candidate that it refuses
        # A forwarded read is valid in any term, so it need not carry one.
        if message.term == 0 and (
            isinstance(message, ReadIndex) or _refuses_snapshot_in_term_0(step, message)
        ):
            message = replace(message, term=1)
        message = _without_term_0(message, step.after.state.log)
        if isinstance(message, AppendEntries) and _is_long_and_well_formed(message):
            continue
        try:
            check_contents(message)
        except MalformedEvent as error:
            kind = type(message).__name__
            return Mismatch(
                f"{error.field} in the {kind}",
                error.allowed,
                error.found,
                key=f"field/{kind}.{error.field}",
            )
    return None


def _refuses_snapshot_in_term_0(step: ObservedStep, message: Message) -> bool:
    """Whether ``message`` refuses a snapshot that has left its receiver in term 0. If a snapshot
    comes in chunks, a server need not enter its term before the last one."""
    return (
        isinstance(message, AppendEntriesReply)
        and not message.success
        and isinstance(step.event, Receive)
        and isinstance(step.event.message, InstallSnapshot)
        and step.after.state.current_term == 0
    )


def _is_long_and_well_formed(request: AppendEntries) -> bool:
    """If the terms of many entries are in order, the first and the last stand for all."""
    entries = request.entries
    if len(entries) <= LONG or (terms := [*map(term_of, entries)]) != sorted(terms):
        return False
    try:
        check_contents(replace(request, entries=(entries[0], entries[-1])))
    except MalformedEvent:
        return False
    return True


def with_unknown_log(step: ObservedStep) -> ObservedStep:
    """``step`` as `message_well_formed` must see it if the sender's log cannot be observed: that
    log may begin with an entry of term 0."""
    persistent = replace(step.after.state.persistent, log=Log((Entry(0, ""),)))
    state = replace(step.after.state, persistent=persistent)
    return replace(step, after=replace(step.after, state=state))


def _without_term_0(message: Message, log: Log) -> Message:
    """``message`` with term 1 where it names an entry of term 0 that the sender's ``log`` has.

    No leader appends such an entry, but some implementations begin every log with one.
    """
    if not isinstance(message, (AppendEntries, RequestVote, PreVote)) or log.term_at(1) != 0:
        return message

    def raised(index: Index, term: Term) -> Term:
        return 1 if index > 0 and term == log.term_at(index) == 0 else term

    if isinstance(message, RequestVote | PreVote):
        return replace(message, last_log_term=raised(message.last_log_index, message.last_log_term))
    if isinstance(message, AppendEntries):
        first = message.prev_log_index
        entries = [*message.entries]
        for place in compress(count(), map(not_, map(term_of, message.entries))):
            entries[place] = replace(entries[place], term=raised(first + 1 + place, 0))
        term = raised(first, message.prev_log_term)
        return replace(message, prev_log_term=term, entries=tuple(entries))
    return message
