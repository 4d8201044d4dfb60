"""Whether another server or a client can see a violation of a property about one server's state.

Such a property is violated before it has a consequence: a server forgets a vote long before it
votes again. Each function of `UNSEEN_REASONS` takes the steps of a run whose last step violates the
property. It returns why the run shows no consequence, or None if the server has contradicted itself
in its messages.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Message,
    PreVote,
    PreVoteReply,
    Restart,
    Send,
)
from spec.extensions.disk.losable import has_unreported_disk, shown_vote
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import Released, disk_at_crash, disk_of
from spec.observation.shared_log import differences
from spec.observation.writes import is_waiting

_UNREPORTED_DISK = (
    "no message of a known kind depended on what the crash has changed. If the server's own kinds "
    "need no write, its adapter must list them in `harmless_kinds`, or report a `disk`"
)


def _leaving(step: MonitoredStep) -> list[Message]:
    """Return the messages that leave the server in ``step``."""
    for output in step.outputs:
        if isinstance(output, Released):
            return [*output.messages]
    made = [output.message for output in step.outputs if isinstance(output, Send)]
    before, after = disk_of(step.before), disk_of(step.after)
    if before is None or after is None or isinstance(step.event, Restart):
        return made
    # With an asynchronous disk, a message leaves once it no longer waits for a write.
    waited = [message for write in before.writes for message in write.messages]
    return [message for message in waited + made if not is_waiting(message, after)]


def _sent_by_last_server(steps: Sequence[MonitoredStep]) -> Iterator[Message]:
    """Yield all messages that have left the server of the last step, except for pre-votes, whose
    terms are only proposed."""
    for step in steps:
        if step.node == steps[-1].node:
            yield from (it for it in _leaving(step) if not isinstance(it, PreVote | PreVoteReply))


def _is_crash_without_disk(step: MonitoredStep) -> bool:
    """Return whether a server behind an adapter restarts, and may lose nothing."""
    is_restart = isinstance(step.event, Restart)
    return is_restart and has_unreported_disk(step.after) and disk_at_crash(step) is None


def _of_vote(steps: Sequence[MonitoredStep]) -> str | None:
    """A forgotten vote is seen once the server's messages name two candidates in one term."""
    last = steps[-1]
    in_term = (it for it in _sent_by_last_server(steps) if it.term == last.after.current_term)
    candidates = {*map(shown_vote, in_term)} - {None}
    if len(candidates) > 1:
        return None
    if not candidates and _is_crash_without_disk(last):
        return _UNREPORTED_DISK
    return "no message shows a second vote in that term"


def _of_term(steps: Sequence[MonitoredStep]) -> str | None:
    """A fallen term is seen if the server votes or acknowledges below a term that it has sent."""
    last = steps[-1]
    highest = max((message.term for message in _sent_by_last_server(steps)), default=0)
    if highest <= last.after.current_term and _is_crash_without_disk(last):
        return _UNREPORTED_DISK
    for message in _leaving(last):
        agrees = shown_vote(message) or (
            isinstance(message, AppendEntriesReply) and message.success
        )
        if agrees and message.term < highest:
            return None
    return "no vote or acknowledgement in the earlier term follows a message of the later term"


def _of_commit(steps: Sequence[MonitoredStep]) -> str | None:
    """A changed committed entry is seen if the server acknowledges its replacement."""
    last = steps[-1]
    before = last.before
    index = next(differences(before.log, last.after.log, until=before.commit_index), None)
    if index is None:
        return "only the commit index falls; no committed entry changes"
    replies = (it for it in _leaving(last) if isinstance(it, AppendEntriesReply))
    if any(reply.success and reply.match_index >= index for reply in replies):
        return None
    return "only this server's log changes, and it acknowledges no other entry at that index"


def _of_overwritten_entry(steps: Sequence[MonitoredStep]) -> str | None:
    """An entry that a leader overwrites is seen if another server may have it."""
    before = steps[-1].before
    after = steps[-1].after
    index = next(differences(before.log, after.log, until=before.log.last_index), 0)
    requests = (it for it in _sent_by_last_server(steps) if isinstance(it, AppendEntries))
    # An entry of an earlier term has come from another server.
    if before.log.term_at(index) != before.current_term or any(
        request.term == before.current_term
        and request.prev_log_index + len(request.entries) >= index
        for request in requests
    ):
        return None
    return "the leader has sent that entry to no server"


UNSEEN_REASONS: Mapping[str, Callable[[Sequence[MonitoredStep]], str | None]] = {
    "LeaderAppendOnly": _of_overwritten_entry,
    "CommitStability": _of_commit,
    "LogTermOrder": lambda _: "no server has committed or applied a wrong entry",
    "VoteOncePerTerm": _of_vote,
    "MonotonicTerm": _of_term,
    "ClientRedirection": lambda _: "the client gets no wrong result, and must only try again",
}
"""The function for each such property, by its name."""
