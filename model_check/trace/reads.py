"""Detects stale reads in a *trace*, a real Raft cluster's log of its steps.

A linearizable read must reflect every commit that happened before it began. The servers share no
clock, so that order is inferred from their messages.

`TracedReads` works like a Lamport clock whose value is the highest known commit. Each server has
one, each message carries its sender's, and an arrival raises the receiver's. A read remembers the
value at its beginning, and must not be answered at a lower index. For example, S1 commits entry 5
and then sends any message to S2. A read that begins at S2 after the arrival must reflect entry 5.

The order of the lines of different servers counts only if the trace claims to be chronological.
Only what lines say is used, never an estimated state. So no missing line can cause a false
positive.

A *routine* step is an ordinary one that the checker's fast path has accepted in its compact form.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from operator import itemgetter

from msgspec import UnsetType

from model_check.trace.delivery import Delivery, MessageKey, key_of
from model_check.trace.lookahead import committed_in
from model_check.trace.routine.steps import PlainStep, plain_message
from model_check.trace.spilling import Blocks, SpillingDict
from model_check.trace.steps import MessageArrival, ObservedMessage, Place, TraceStep
from model_check.trace.verdict import InconclusiveStep, TraceViolation
from model_check.trace.whole import Trace
from raft_ref import Compact, Index, NodeId, ReadReady, ReadRequest, Restart
from raft_ref.types import ReadId
from spec.properties import LinearizableReads

type ShownCommit = tuple[Index, int, int, str]
"""(commit index, rank, line number, file): a commit, and the `Place` of a line that shows it. So
``commit[1:]`` sorts by place. A plain tuple is used because one is stored with each message."""
_NO_COMMIT: ShownCommit = 0, 0, 0, ""
_index = itemgetter(0)


class TracedReads:
    """The reads that have begun, each with the highest commit that precedes it."""

    def __init__(self, trace: Trace, delivery: Delivery, *, counts_commits: bool = True) -> None:
        """Without ``counts_commits``, a read need only reflect earlier reads, and the entries that
        a leader has applied. Profiles that ask for this never use the fast path."""
        self._shown_in = _shown_commits if counts_commits else _shown_to_clients
        self._delivery = delivery
        self._is_chronological = trace.is_chronological
        self._logs = trace.reading.logs
        self._has_plain = trace.steps.stay_packed
        self._commits: dict[NodeId, list[ShownCommit]] = {}
        """Each server's highest commit in its earlier lines, and all commits in its last step."""
        self._heard: dict[NodeId, ShownCommit] = defaultdict(lambda: _NO_COMMIT)
        """For each server, the highest commit that precedes its next step."""
        self._sent: SpillingDict[MessageKey, ShownCommit] = SpillingDict()
        """For each message, the highest commit that precedes its first copy."""
        self._sent_plain: Blocks[bytes, ShownCommit] = Blocks()
        """Like `_sent`, for the messages of routine steps, by their block and key."""
        self._pending: dict[NodeId, dict[ReadId, ShownCommit]] = defaultdict(dict)
        """Each server's unanswered reads, with the commit that each must reflect."""

    def check(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        """Add the next step, and check the reads that it answers."""
        heard = self._heard[step.server]
        match step.cause:
            case Restart():
                self._pending[step.server].clear()
            case ReadRequest(read):
                self._begin(step.server, read, _shown(0, step.place))  # only the place counts
            case MessageArrival(message, digest) if not self._delivery.may_be_unlogged(message):
                heard = max(heard, self._commit_before(message, digest) or heard, key=_index)
            case _:
                pass
        # Go through the step's lines in order: a message carries only the commits shown up to it.
        shown = sorted(self._shown_in(step), key=itemgetter(1, 2, 3))
        sends = {_shown(0, sent.place)[1:]: sent for sent in step.sent}
        for each in shown:
            heard = max(heard, each, key=_index)
            if sent := sends.get(each[1:]):
                self._note_sent(sent.message, sent.digest, heard)
        self._heard[step.server] = heard
        self._note_shown(step.server, shown)
        return self._check_answers(step)

    def check_routine(
        self, step: PlainStep, previous: TraceStep
    ) -> TraceViolation | InconclusiveStep | None:
        """Like `check`, for a routine step, whose first line shows its highest commit."""
        server = previous.server
        place = previous.place
        received = step.received
        heard = self._heard[server]
        index = step.commit_index
        if received is not None:
            # `block[0]` is the message's term, and `heard[0]` the index of a commit.
            if not self._delivery.may_lack_lines(received.source, received.block[0]):
                before = self._sent_plain[received.block].get(received.key, heard)
                heard = before if before[0] > heard[0] else heard
            if received.request is not None and received.request.leader_commit > index:
                index = received.request.leader_commit
        shown = index, place.rank, step.line, place.file
        if step.read is not None:
            self._begin(server, step.read, shown)
        heard = self._heard[server] = shown if index > heard[0] else heard
        for each in step.sent:
            self._sent_plain[each.block].setdefault(each.key, heard)
        if self._is_chronological:
            self._note_shown(server, [shown])
        pending = self._pending[server]
        for answer in step.answered:
            if answer.read not in pending or answer.index < pending[answer.read][0]:
                return self._check_answers(step.after(previous))
        for answer in step.answered:
            pending.pop(answer.read, None)
        return None

    def _begin(self, server: NodeId, read: ReadId, line: ShownCommit) -> None:
        least = self._heard[server]
        if self._is_chronological:
            least = max((least, *self._commits_above(line)), key=_index)
        self._pending[server].setdefault(read, least)

    def _check_answers(self, step: TraceStep) -> TraceViolation | InconclusiveStep | None:
        unclear = None
        for answer in (each.answer for each in step.answered):
            least = self._pending[step.server].pop(answer.id, None)
            if not isinstance(answer, ReadReady):
                continue
            if least is None:
                reason = f"no line shows when read {answer.id} began"
                unclear = InconclusiveStep(step, reason, is_final=False)
            elif answer.index < least[0]:
                return TraceViolation(
                    step,
                    LinearizableReads().name,
                    f"read {answer.id} is answered with the entries up to index {answer.index}, "
                    f"but entry {least[0]} was committed before it began ({Place(*least[2:])})",
                )
        return unclear

    def _commit_before(self, message: ObservedMessage, digest: str) -> ShownCommit | None:
        if self._has_plain and (plain := plain_message(message)):
            return self._sent_plain[plain.block].get(plain.key)
        return self._sent.get(key_of(message, digest))

    def _note_sent(self, message: ObservedMessage, digest: str, heard: ShownCommit) -> None:
        if self._has_plain and (plain := plain_message(message)):
            self._sent_plain[plain.block].setdefault(plain.key, heard)
        else:
            self._sent.setdefault(key_of(message, digest), heard)

    def _note_shown(self, server: NodeId, shown: Iterable[ShownCommit]) -> None:
        self._commits[server] = [max(self._commits.get(server, [_NO_COMMIT]), key=_index), *shown]

    def _commits_above(self, read: ShownCommit) -> Iterator[ShownCommit]:
        """Yield the commits in the lines that precede ``read`` in the same log file."""
        *_, file = read
        log = self._logs.get(file, file)
        for shown in self._commits.values():
            for commit in shown:
                *_, file = commit
                if commit[1:] < read[1:] and self._logs.get(file, file) == log:
                    yield commit


def _shown(index: Index, place: Place) -> ShownCommit:
    return index, place.rank, place.number, place.file


def _shown_commits(step: TraceStep) -> Iterator[ShownCommit]:
    """Yield the commits that the lines of ``step`` show. Every sent message yields an item, with
    index 0 if it names no commit, so that `TracedReads.check` visits its line."""
    seen = step.observed
    if not isinstance(seen.commit_index, UnsetType):
        yield _shown(seen.commit_index, step.place)
    if isinstance(step.cause, Compact):
        yield _shown(step.cause.index, step.place)
    if isinstance(step.cause, MessageArrival):
        yield _shown(committed_in(step.cause.message) or 0, step.place)
    yield from (_shown(committed_in(each.message) or 0, each.place) for each in step.sent)
    yield from (_shown(each.index, each.place) for each in step.to_state_machine)
    yield from _answered(step)


def _shown_to_clients(step: TraceStep) -> Iterator[ShownCommit]:
    """Like `_shown_commits`, for the commits that an answer to a client may have revealed."""
    yield from (_shown(0, each.place) for each in step.sent)
    if step.observed.role == "leader":
        yield from (_shown(each.index, each.place) for each in step.to_state_machine)
    yield from _answered(step)


def _answered(step: TraceStep) -> Iterator[ShownCommit]:
    for ended in step.answered:
        if isinstance(ended.answer, ReadReady):
            yield _shown(ended.answer.index, ended.place)
