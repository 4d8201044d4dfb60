"""Maps the terms in a run of raft-ref's own Raft (the *core*) to those of a Raft that skips terms.

`translation` plays the core's runs on another implementation, and finds its messages by their
terms. But where each term belongs to one server, as in openraft, a candidate moves on to its own
next term. So two candidates of one term of the core have different terms there.
"""

from collections import Counter
from dataclasses import replace

from raft_ref import AppendEntriesReply, Message, NodeId, RequestVoteReply, Term


class TermMap:
    """The implementation's term for each election of a run of the core without pre-votes."""

    def __init__(self) -> None:
        self._core_terms = Counter[NodeId]()
        self._elections: dict[Term, dict[NodeId, Term]] = {}
        self._skips = False

    def note_timeout(self, node: NodeId, before: Term, after: Term) -> None:
        """Record an election timeout, with the implementation's terms before and after it."""
        self._core_terms[node] += 1
        self._elections.setdefault(self._core_terms[node], {})[node] = after
        self._skips |= after > before + 1

    def note_delivery(self, message: Message) -> None:
        """Record the delivery of a message of the core."""
        node = message.destination
        self._core_terms[node] = max(self._core_terms[node], message.term)

    def translated(self, message: Message) -> Message:
        """A message of the core in the implementation's term; unchanged until a term is skipped."""
        elections = self._elections.get(message.term)
        if not self._skips or not elections:
            return message
        is_reply = isinstance(message, RequestVoteReply | AppendEntriesReply)
        caller = message.destination if is_reply else message.source
        return replace(message, term=elections.get(caller, max(elections.values())))
