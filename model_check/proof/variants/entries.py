"""The condition under which servers agree on the fields that a variant adds to its entries.

The rules see only an entry's term and command. They imply that an entry of an index and a term is
made once, by the leader of that term. If every step copies entries whole, then all entries of that
index and term are equal to that one. A step that does not raises an exception, and the prover must
show that no step raises.
"""

from raft_ref import AppendEntries, Apply, Leader, NodeState, Receive, Send, Transition


class ChangedEntry(Exception):
    """A step has stored, sent or applied an entry that is no copy of its source."""


def require_copies(before: NodeState, event: object, transition: Transition) -> None:
    """Check a step from the state ``before``.

    Raises:
        ChangedEntry: if it does not copy entries whole.
    """
    log = transition.state.persistent.log
    if log.snapshot_index or not _stores_copies(before, event, transition.state):
        raise ChangedEntry("an entry of the log is neither the old one, nor the received one")
    entries = log.entries
    if not all(
        it.entry == entries[it.index - 1] for it in transition.outputs if isinstance(it, Apply)
    ):
        raise ChangedEntry("an applied entry is not that of the log")
    for each in [it.message for it in transition.outputs if isinstance(it, Send)]:
        if isinstance(each, AppendEntries):
            start = each.prev_log_index
            if not all(it == entries[start + n] for n, it in enumerate(each.entries)):
                raise ChangedEntry("an entry that is sent is not that of the log")


def _stores_copies(before: NodeState, event: object, after: NodeState) -> bool:
    old, new = before.persistent.log.entries, after.persistent.log.entries
    request = event.message if isinstance(event, Receive) else None
    if isinstance(request, AppendEntries):
        start, sent = request.prev_log_index, request.entries
        return all(
            (n < len(old) and each == old[n])
            or (0 <= n - start < len(sent) and each == sent[n - start])
            for n, each in enumerate(new)
        )
    may_append = isinstance(after.role, Leader)
    return all(each == old[n] if n < len(old) else may_append for n, each in enumerate(new))
