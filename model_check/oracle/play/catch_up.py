"""The actions on an implementation where the core delivers a snapshot.

Its leader may need more refusals before it sends one, send it in chunks, wait for an answer to
each, or use messages of unknown kinds. So the two servers exchange messages until the follower has
the snapshot. The last answer stays in flight: the run of the core decides whether it arrives.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from model_check.kernel.actions import Deliver, Occur
from model_check.oracle.adapter.schedule import ForeignAction
from model_check.oracle.play.live_run import LiveRun
from model_check.oracle.play.similarity import most_similar
from model_check.oracle.wire.messages import ForeignMessage, understood
from raft_ref import HeartbeatTimeout, InstallSnapshot, Leader, Log, Term
from spec.extensions.disk.evidence import holds_base

MOST_TURNS = 16
"""How often the leader's messages are delivered at most, since it may never send a snapshot."""


def catch_up(run: LiveRun, wanted: InstallSnapshot, first_term: Term) -> Iterator[ForeignAction]:
    """The actions for the delivery of ``wanted``. Take each before asking for the next."""
    leader, follower = wanted.source, wanted.destination
    found = most_similar(wanted, run.in_flight(leader), first_term)
    snapshot = understood(found[0]) if found else None
    # All chunks of that snapshot; if there is none, the messages that may be one.
    requests = [each for each in run.sent if understood(each) == snapshot]
    log = run.nodes[leader - 1].log
    if isinstance(snapshot, InstallSnapshot):
        log = Log((), snapshot.last_included_index, snapshot.last_included_term)
    for _ in range(MOST_TURNS):
        start = len(run.moments)
        yield from deliveries(run, requests, leader, follower)
        sender, receiver = run.nodes[leader - 1], run.nodes[follower - 1]
        leads = isinstance(sender.role, Leader) and sender.current_term == wanted.term + first_term
        if (
            not leads
            or receiver.current_term > sender.current_term
            or holds_base(receiver.log, log)
        ):
            return
        yield from run.writes(follower)
        yield from deliveries(run, [*run.sent_since(start)], follower, leader)
        if not any(each.destination == follower for each in run.sent_since(start)):
            yield Occur(leader, HeartbeatTimeout())
        yield from run.writes(leader)
        requests = [*run.sent_since(start)]


def deliveries(
    run: LiveRun, messages: Iterable[ForeignMessage], source: int, destination: int
) -> Iterator[ForeignAction]:
    """The delivery of those ``messages`` that are in flight on this link."""
    for message in messages:
        if message.destination == destination and message in run.in_flight(source):
            yield from run.before_delivery(message)
            yield Deliver(message)
