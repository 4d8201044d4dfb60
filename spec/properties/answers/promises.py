"""An answer to a client that names a log index, and the test whether a committed entry contradicts
it.

For example, "your command is entry 5 of term 2" is broken if another command is committed as entry
5 of term 2. `history` keeps these answers, and compares each commit with them.
"""

from typing import NamedTuple

from raft_ref.types import Entry, Members, NodeId
from spec.observation.answers import ClientAnswer, ClientWrite, write_text


class IndexPromise(NamedTuple):
    """An answer with an index. That of a refusal is the index that the write got all the same."""

    server: NodeId
    answer: ClientAnswer
    crashes: int
    """How often the server had crashed with an asynchronous disk."""
    is_new: bool = False
    """Whether it is known to be the first answer to its request."""

    def is_broken_by(self, entry: Entry) -> bool:
        """Whether ``entry`` must not be committed at that index."""
        answer = self.answer
        is_of_term = answer.term in (None, entry.term)
        has_write = carries(entry, answer.write)
        if answer.outcome == "committed":
            return not (is_of_term and has_write)
        return is_of_term and has_write == (answer.outcome == "refused")

    def shares_entry_with(self, earlier: IndexPromise) -> bool:
        """Whether two commands were given one entry. Two equal changes have the effect of one."""
        one, other = self.answer, earlier.answer
        if "refused" in (one.outcome, other.outcome) or one.members or other.members:
            return False
        is_other = self.is_new or (
            None not in (one.write, other.write) and one.write != other.write
        )
        return is_other and one.term == other.term

    def __str__(self) -> str:
        if self.answer.outcome == "refused":
            return f"S{self.server} refused {write_text(self.answer.write)}"
        return f"S{self.server} answered that {self.answer}"


def carries(entry: Entry | None, write: ClientWrite | None) -> bool:
    """Whether ``entry`` is one for ``write``; without that, for any write."""
    if entry is None:
        return False
    if write is None:
        return entry.payload is not None or entry.members is not None
    if not isinstance(write, Members):
        return entry.payload == write
    if entry.members is None or entry.members.voters != write.voters:
        return False
    # Libraries go through a joint configuration by themselves, and differ in its learners.
    return bool(entry.members.outgoing or write.outgoing) or entry.members == write
