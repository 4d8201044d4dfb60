"""Merges the logged steps of a Raft cluster's servers into one causal order, for the trace checker.

Threads and separate log files may record a message's arrival before its sending. In the order of
the lines, the checker would take that message for a forgery. So `in_order` keeps each server's own
order, and holds back an arrival until the step that sends it has been yielded.
"""

from collections.abc import Hashable, Iterator
from functools import cache
from heapq import heapify, heappop, heappush
from itertools import chain

from model_check.trace.delivery import Delivery, MessageKey, key_of
from model_check.trace.routine.steps import (
    MessageId,
    PlainMessage,
    PlainStep,
    PlainSteps,
    plain_message,
)
from model_check.trace.spilling import Blocks, SpillingDict
from model_check.trace.steps import MessageArrival, ObservedMessage, TraceStep, source_of
from model_check.trace.whole import Trace, unpacked
from raft_ref import NodeId

type NextStep = tuple[int, int, str, NodeId, TraceStep, PlainStep | None]
"""A heap item: (rank, line number, file, server, step, plain step). If the plain step is not None,
it is the one to check, and the step is its ``previous`` (`PlainStep.after`). A tuple is used
because millions are made and compared."""

_Message = PlainMessage | MessageKey
"""A message in the compact form of the fast path, or any other by its key, which is a tuple."""


def in_order(trace: Trace) -> Iterator[TraceStep]:
    """The steps of a trace: each server's steps in order, and each message sent before it arrives.

    Otherwise the steps keep the order of their lines, which threads or several files may have
    mixed. A message that was never sent is not waited for.
    """
    return (step for *_, step, _ in _StepMerger(trace, has_plain=False))


def in_order_with_plain(trace: Trace) -> Iterator[NextStep]:
    """Like `in_order`, but steps for the fast path stay compact if the trace allows it."""
    return iter(_StepMerger(trace, has_plain=trace.steps.stay_packed))


class _SentMessages:
    """A set of messages."""

    def __init__(self) -> None:
        self._plain: Blocks[bytes, bool] = Blocks()
        self._others: SpillingDict[MessageKey, bool] = SpillingDict()

    def add(self, message: MessageId | MessageKey) -> None:
        if isinstance(message, tuple):
            self._others[message] = True
        else:
            self._plain[message.block][message.key] = True

    def __contains__(self, message: _Message) -> bool:
        if isinstance(message, tuple):
            return bool(self._others.get(message))
        return message.key in self._plain[message.block]


class _StepMerger:
    """Merges the servers' steps by line number, and delays each arrival until its message is sent.

    For example, if S2 logs an arrival in line 5 and S1 logs the sending in line 8, the steps of S2
    from line 5 on wait for line 8. If all servers are waiting, the earliest step goes first.
    """

    def __init__(self, trace: Trace, *, has_plain: bool) -> None:
        self._trace = trace
        self._has_plain = has_plain
        self._delivery = Delivery.of(trace)
        # This reads the whole trace, which is not needed as long as its lines are in order.
        self._ever_sent = cache(self._all_sent)

    def __iter__(self) -> Iterator[NextStep]:
        rest = {server: self._steps_of(server) for server in self._trace.steps.by_server}
        ready = [next(steps) for steps in rest.values()]
        heapify(ready)
        sent = _SentMessages()
        # For each server that is held back: its next step, and the message that it awaits.
        waiting: dict[NodeId, tuple[NextStep, Hashable]] = {}
        while ready or waiting:
            if ready:
                head = heappop(ready)
                _, _, _, server, step, plain = head
                message = plain.received if plain else self._received(step)
                if message and message not in sent and self._is_awaited(server, message):
                    waiting[server] = head, _identity(message)
                    continue
            else:  # all servers wait for each other
                head, _ = waiting.pop(min(waiting, key=waiting.__getitem__))
                *_, server, step, plain = head
            yield head
            for each in plain.sent if plain else self._sent_in(step):
                sent.add(each)
                if waiting:
                    key = _identity(each)
                    for other in [other for other, (_, its) in waiting.items() if its == key]:
                        heappush(ready, waiting.pop(other)[0])
            if following := next(rest[server], None):
                heappush(ready, following)

    def _steps_of(self, server: NodeId) -> Iterator[NextStep]:
        for item in self._trace.steps.by_server[server]:
            if self._has_plain and isinstance(item, PlainSteps):
                previous = item.previous
                rank = previous.place.rank
                file = previous.place.file
                for plain in item.plain():
                    yield rank, plain.line, file, server, previous, plain
                continue
            for step in unpacked([item]):
                yield step.place.rank, step.place.number, step.place.file, server, step, None

    def _is_awaited(self, server: NodeId, message: _Message) -> bool:
        """Whether another server must have a line for sending ``message``, and has one."""
        if isinstance(message, tuple):
            observed, _digest = message
            source = source_of(observed)
            is_unlogged = self._delivery.may_be_unlogged(observed)
        else:
            source = message.source
            (term, _, _) = message.block
            is_unlogged = self._delivery.may_lack_lines(source, term)
        return source != server and not is_unlogged and message in self._ever_sent()

    def _all_sent(self) -> _SentMessages:
        sent = _SentMessages()
        for item in chain.from_iterable(self._trace.steps.by_server.values()):
            if self._has_plain and isinstance(item, PlainSteps):
                for plain in item.sent():
                    sent.add(plain)
            else:
                for each in chain.from_iterable(map(self._sent_in, unpacked([item]))):
                    sent.add(each)
        return sent

    def _received(self, step: TraceStep) -> _Message | None:
        cause = step.cause
        return self._key(cause.message, cause.digest) if isinstance(cause, MessageArrival) else None

    def _sent_in(self, step: TraceStep) -> list[_Message]:
        return [self._key(each.message, each.digest) for each in step.sent]

    def _key(self, message: ObservedMessage, digest: str) -> _Message:
        return (self._has_plain and plain_message(message)) or key_of(message, digest)


def _identity(message: _Message) -> Hashable:
    return message if isinstance(message, tuple) else message.key
