"""Works out from recorded replies to InstallSnapshot which snapshots a server must hold (§7).

The reply of Figure 13 has only a term. Some servers send it once the snapshot is stored. Others
send it first, and install the snapshot later or never, which is safe: its entries are committed. So
a reply *proves* the installation only if it has a success flag or a match index, or if the server's
start has ``"async_snapshots": false``. `losses` compares the snapshots with the server's later
votes. If a snapshot is missing, but its installation was not proved, the verdict is inconclusive.
"""

from collections import defaultdict
from typing import NamedTuple

from model_check.wire.calls import EntryIndexTerm, TappedReply, TappedRequest, TappedStart
from model_check.wire.checks import Citation
from model_check.wire.format import ServerLabel
from model_check.wire.logs import EntryTree
from model_check.wire.recording import WireRecording


class AnsweredSnapshot(NamedTuple):
    """A snapshot that a server has answered without refusing it."""

    position: EntryIndexTerm
    """The index and the term of its last entry."""
    term: int
    """The server's term in the last of the citations."""
    citations: tuple[Citation, ...]
    """The lines of the recording that show this, each with a remark."""
    is_proved: bool
    start: TappedStart
    """The server's last start before the citations."""


class SnapshotReplies:
    """Keeps two snapshots for each server: the highest whose installation is proved, and the
    highest without such proof. No later leader may replace their entries."""

    def __init__(self, wire: WireRecording, tree: EntryTree) -> None:
        self._origins = wire.origins
        self._messages = wire.messages
        self._tree = tree
        self._starts: dict[ServerLabel, TappedStart] = {}
        self._highest: dict[ServerLabel, dict[bool, AnsweredSnapshot]] = defaultdict(dict)
        """The highest snapshots by server, and then by whether their installation is proved."""
        # `reading` has the recognised fields of each method and kind of message.
        self._methods_with_success = {
            method
            for (method, kind), roles in wire.shapes.reading.items()
            if kind == "snapshot reply" and "success" in roles
        }

    def started(self, start: TappedStart) -> None:
        """Record the start of a server."""
        self._starts[start.server] = start

    def handled(self, reply: TappedReply, shown_term: int) -> None:
        """Record the reply of a running server, whose highest term so far is ``shown_term``."""
        request = reply.call.request
        # Adding `least` gives the lowest log index that this implementation's number can mean.
        index = request.index + self._origins.snapshot.least
        if index <= self._origins.empty or not self._may_acknowledge(reply, shown_term):
            return
        start = self._starts[request.receiver]
        says_so = reply.has_success_flag or reply.match_index is not None
        # A reply that leaves its term unset may be the refusal of a past term.
        is_stored = says_so or (start.has_async_snapshots is False and reply.term > 0)
        # A reply is plain if no further flag may restrict its success.
        is_whole = reply.is_plain and (request.is_last_chunk or not self._messages.may_have_chunks)
        is_proved = is_stored and is_whole and not start.has_async_snapshots
        cited = (request.line, f"a snapshot up to entry {index}"), (reply.line, "it accepts it")
        position = index, request.index_term
        self._keep(AnsweredSnapshot(position, request.term, cited, is_proved, start))

    def campaign(self, request: TappedRequest) -> None:
        """Take a RequestVote whose log ends with an answered snapshot as proof of its
        installation."""
        snapshot = self._highest[request.sender].get(False)  # the one that is not yet proved
        end = request.index + self._origins.last.least, request.index_term
        if snapshot and snapshot.position == end and snapshot.term < request.term:
            cited = *snapshot.citations, (request.line, "its log ends with the snapshot")
            start = self._starts[request.sender]
            self._keep(AnsweredSnapshot(end, request.term, cited, True, start))

    def expected(self, server: ServerLabel, term: int) -> tuple[AnsweredSnapshot, ...]:
        """Return the snapshots that the server had answered before it built a message of ``term``
        or later that it sends now. Snapshots that an asynchronous disk may have lost are left
        out."""
        return tuple(
            snapshot
            for snapshot in self._highest[server].values()
            if (
                snapshot.term < term
                if snapshot.start is self._starts[server]
                else not snapshot.start.has_async_disk
            )
        )

    def _may_acknowledge(self, reply: TappedReply, shown_term: int) -> bool:
        """Return whether a reply is neither a refusal nor the answer to an earlier chunk."""
        request = reply.call.request
        term = reply.term if reply.term > 0 else shown_term
        # Encoders may omit a flag that is false.
        lacks_flag = (self._messages.marks_last_chunk and not request.is_last_chunk) or (
            request.method in self._methods_with_success and not reply.has_success_flag
        )
        is_short = (reply.match_index is not None and reply.match_index < request.index) or (
            reply.next_index is not None and reply.next_index <= request.index
        )
        is_accepted = reply.success and term <= request.term and not (lacks_flag or is_short)
        return is_accepted and self._tree.is_of_leader(request)

    def _keep(self, new: AnsweredSnapshot) -> None:
        """Keep a snapshot if it is the highest, or if a crash may have lost the highest."""
        highest = self._highest[new.start.server]
        old = highest.get(new.is_proved)
        may_be_lost = old and old.start.has_async_disk and old.start is not new.start
        if old is None or may_be_lost or new.position > old.position:
            highest[new.is_proved] = new
