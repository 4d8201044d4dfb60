"""The steps by which the *most general server* (`server`) serves reads and holds leases.

That server does anything that Raft's rules allow, so that a search of it shows whether they
suffice. This module proposes its events and outputs for reads, and the rules then filter them. A
*round* is a numbered heartbeat, whose answers confirm a read (dissertation §6.4).

Other messages are sent as early as possible, since that only allows more. A round is different: it
confirms only reads that began before it. And TimeoutNow ends a lease. So each of these, and each
answer to a read, is a step of its own, which leaves the state as it is. So is each request for a
read index, and each reply to one.

Four simplifications lose nothing:

- *Rounds travel alone*, in an empty AppendEntries and in a rejection. A message that also carries
  entries, or an acknowledgement, allows no more than the two that it combines.
- *Every round is answered.* A server that leaves one unanswered might as well not have received it.
- *One read.* No rule allows anything because of another read. So a run that violates
  LinearizableReads does so without all reads but one.
- *Requests and replies are of term 1.* No rule reads their terms, and a server may enter a later
  term without them. (With `Scope.read_commits`, replies are of any term.)
"""

from collections.abc import Iterator
from itertools import product

from raft_ref.events import (
    ContactLost,
    Event,
    HeartbeatTimeout,
    LeaseExpired,
    Output,
    ReadReady,
    ReadRequest,
    Send,
    TransferRequest,
)
from raft_ref.messages import AppendEntries, ReadIndex, ReadIndexReply, TimeoutNow
from raft_ref.types import ReadRequestId
from spec.most_general.scope import Scope
from spec.observation.monitor_state import MonitorState
from spec.property_forms import AtMost


def _is_read(event: object) -> bool:
    return isinstance(event, ReadRequest)


ONE_READ = AtMost("max_reads", 1, _is_read)


def read_events(scope: Scope, server: MonitorState) -> Iterator[Event]:
    """The events that can change the evidence about reads."""
    reads = server.evidence.reads
    lease = server.evidence.lease
    if reads is None:
        return
    yield ReadRequest(1)
    if lease is not None and lease.expired < reads.sent:
        yield LeaseExpired(lease.expired + 1)
    if lease is not None and lease.promised_term is not None:
        yield ContactLost()
    if scope.transfers:
        yield from map(TransferRequest, server.default_members.peers(server.id))


def read_outputs(scope: Scope, server: MonitorState, event: Event) -> Iterator[tuple[Output, ...]]:
    """The outputs to try on ``event``; the rules decide which are allowed."""
    reads = server.evidence.reads
    match event:
        case ReadRequest() | LeaseExpired() | ContactLost():
            yield ()
        case TransferRequest(target):
            for term in scope.terms[1:-1]:  # no election follows the last one
                if scope.may_enter(server.id, term) and scope.may_enter(target, term + 1):
                    yield (Send(TimeoutNow(source=server.id, destination=target, term=term)),)
        case HeartbeatTimeout() if reads is not None:
            if reads.sent < (scope.rounds or 0):
                yield tuple(_round(server, reads.sent + 1))
            for read, index in product(reads.pending, range(scope.max_log + 1)):
                yield (ReadReady(read.id, index),)
            if scope.requests:
                yield from _of_follower_reads(scope, server, reads.last_request)
        case _:
            pass


def is_chosen(output: Output) -> bool:
    """Whether an output is of a kind that `read_outputs` yields."""
    match output:
        case Send(AppendEntries(round=number)):
            return number > 0
        case Send(TimeoutNow() | ReadIndex() | ReadIndexReply()) | ReadReady():
            return True
        case _:
            return False


def _of_follower_reads(
    scope: Scope, server: MonitorState, last: ReadRequestId
) -> Iterator[tuple[Send, ...]]:
    """The next request, to all peers; and each reply."""
    own = server.id
    peers = server.default_members.peers(server.id)
    numbers = range(1, (scope.requests or 0) + 1)
    asked = [each for each in peers if each == own - 1 or not scope.relayed]
    if asked and last + 1 in numbers:
        yield tuple(
            Send(ReadIndex(source=own, destination=to, term=1, id=last + 1)) for to in asked
        )
    terms = scope.terms[1:] if scope.read_commits else (1,)
    for to, term, number, index in product(peers, terms, numbers, range(scope.max_log + 1)):
        yield (Send(ReadIndexReply(source=own, destination=to, term=term, id=number, index=index)),)


def _round(server: MonitorState, number: int) -> Iterator[Send]:
    for peer in server.default_members.peers(server.id):
        yield Send(
            AppendEntries(
                source=server.id,
                destination=peer,
                term=server.state.current_term,
                prev_log_index=0,
                prev_log_term=0,
                entries=(),
                leader_commit=0,
                round=number,
            )
        )
