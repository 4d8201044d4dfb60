"""Finds how the steps of a run depend on each other, through messages, disk writes and crashes.

A run is a list of *actions*, numbered from 1: events, deliveries and losses. A *moment* is an
action with its server's state and reaction. A *breach* is a step that breaks one of Raft's rules.

The explanation of a counterexample uses this to pick the steps that matter, and to point out
delayed messages and entries that never reached the disk.

`deliveries_in` matches each delivery with the action that sent its message. With that, `path_from`
finds the steps that carry a breach to the final violation, and `is_delayed` the messages that are
out of date. `stays_in_memory` follows one server's later steps up to its crash.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from model_check.encoding.messages import AdapterMessage, understood
from model_check.findings.conditions import DUPLICATE
from model_check.kernel.actions import Deliver, Occur
from model_check.stepped.describe import AnyMessage, AnyMoment
from model_check.stepped.protocol.observed import AdapterSend, Arrival, Continued
from raft_ref import Leader, Log, ReadRequest, Restart, Send
from spec.monitor.run import RuleViolation
from spec.observation.extensions.disk import disk_of


class MessageOrigin(NamedTuple):
    """Where a delivered message came from."""

    made: int
    """The number of the action that produced the message, which may then wait for a disk write."""
    sent: int
    """The number of the action that put the message on the network."""
    is_repeat: bool
    """Whether this delivery is a duplicate: every copy that was sent has already arrived."""


def deliveries_in(moments: Sequence[AnyMoment]) -> dict[int, MessageOrigin]:
    """Return the origin of each delivered message, by the number of the action that delivers it."""
    origins: dict[AnyMessage, tuple[int, int]] = {}
    waiting: dict[AnyMessage, int] = {}
    in_flight = Counter[AnyMessage]()
    found = dict[int, MessageOrigin]()
    for number, moment in enumerate(moments, start=1):
        if isinstance(moment.action, Deliver) and (message := moment.action.message) in origins:
            found[number] = MessageOrigin(*origins[message], is_repeat=not in_flight[message])
            in_flight[message] = max(0, in_flight[message] - 1)
        if (outcome := moment.outcome) is not None:
            for output in outcome.outputs:
                if isinstance(output, Send | AdapterSend):
                    waiting.setdefault(output.message, number)
            for sent in outcome.messages:
                origins[sent] = waiting.pop(sent, number), number
                in_flight[sent] += 1
    return found


def resumed_message(moment: AnyMoment) -> AdapterMessage | None:
    """Return the request whose handler the step resumes, as after an ``await``; None if none."""
    first = moment.outcome.outputs[0] if moment.outcome and moment.outcome.outputs else None
    if isinstance(first, Continued) and isinstance(first.event, Arrival):
        return first.event.message
    return None


def arrival_of_resumed(moments: Sequence[AnyMoment], number: int) -> int | None:
    """Return the number of the action that delivered the request which action ``number``
    resumes."""
    if (message := resumed_message(moments[number - 1])) is None:
        return None
    arrivals = (
        earlier
        for earlier, moment in enumerate(moments[: number - 1], start=1)
        if isinstance(moment.action, Deliver)
        and isinstance(delivered := moment.action.message, AdapterMessage)
        and delivered.payload == message.payload
        and (delivered.source, moment.node) == (message.source, message.destination)
    )
    return max(arrivals, default=None)


def without_resumed(conditions: Iterable[str], moments: Sequence[AnyMoment]) -> frozenset[str]:
    """Return the ``conditions`` of a run, without a duplicate that is only a resumed handler. The
    rules take that for a second delivery, and baselines record it so."""

    def names(messages: Iterable[object]) -> set[str]:
        known = (understood(it) for it in messages if isinstance(it, AdapterMessage))
        return {DUPLICATE + type(message).__name__ for message in known}

    origins = deliveries_in(moments)
    repeats = (moments[number - 1].action for number in origins if origins[number].is_repeat)
    duplicates = names(action.message for action in repeats if isinstance(action, Deliver))
    return frozenset(conditions) - (names(map(resumed_message, moments)) - duplicates)


def is_delayed(moments: Sequence[AnyMoment], number: int, delivery: MessageOrigin) -> bool:
    """Return whether the message that action ``number`` delivers is out of date.

    It is if, while it was in flight, its sender or receiver entered a later term or restarted, or
    its receiver got a read. An example is a vote of term 1 that reaches a candidate of term 2.
    """
    sender = moments[delivery.sent - 1].node
    receiver = moments[number - 1].node
    origin = moments[delivery.made - 1].outcome
    term = origin.state.current_term if origin else 0
    for moment in moments[delivery.sent : number - 1]:
        if moment.node in (sender, receiver) and moment.before and moment.outcome:
            is_new_term = moment.outcome.state.current_term > max(term, moment.before.current_term)
            is_read = moment.node == receiver and _is_event(moment, ReadRequest)
            if is_new_term or is_read or _is_event(moment, Restart):
                return True
    return False


def next_restart(moments: Sequence[AnyMoment], number: int) -> int | None:
    """Return the number of the next restart of the server of action ``number``, if it restarts."""
    return next(
        (later for later, moment in _later_steps(moments, number) if _is_event(moment, Restart)),
        None,
    )


def stays_in_memory(moments: Sequence[AnyMoment], number: int) -> bool:
    """Return whether the entry that ends the server's log after action ``number`` fails to reach
    the disk before the server crashes or the run ends. Always false with a synchronous disk."""
    outcome = moments[number - 1].outcome
    if outcome is None or disk_of(outcome.state) is None:
        return False
    for _, moment in _later_steps(moments, number - 1, moments[number - 1].node):
        disk = disk_of(moment.outcome.state) if moment.outcome else None
        if disk is not None and _has_last_entry(disk.durable.log, outcome.state.log):
            return False
        if _is_event(moment, Restart):
            break
    return True


def path_from(
    breach: RuleViolation, moments: Sequence[AnyMoment], deliveries: dict[int, MessageOrigin]
) -> set[int]:
    """Return the numbers of the actions that link ``breach`` to the run's last action.

    Candidates are the arrivals of the breach's messages and of the replies to them, and the crash
    that loses what should have been durable. A candidate counts if it causally precedes the last
    action. For a wrongly granted vote, that is its arrival at the candidate that wins with it.
    """
    requests = {
        arrival
        for arrival, origin in deliveries.items()
        if breach.action in (origin.made, origin.sent)
    }
    path = requests | {arrival for arrival, origin in deliveries.items() if origin.made in requests}
    if needs_crash(breach) and (restart := next_restart(moments, breach.action)):
        path.add(restart)
    # Walk backwards. `latest` has each server's last action that happens before the run's last.
    latest = {moments[-1].node: len(moments)}
    causes = set[int]()
    for number in range(len(moments), breach.action, -1):
        if number <= latest.get(moments[number - 1].node, 0):
            causes.add(number)
            if delivery := deliveries.get(number):
                sender = moments[delivery.sent - 1].node
                latest[sender] = max(latest.get(sender, 0), delivery.sent)
    return path & causes


def earlier_votes(moments: Sequence[AnyMoment], deliveries: dict[int, MessageOrigin]) -> set[int]:
    """Return the actions that grant and deliver votes to a server that the last action elects,
    unless that action delivers a vote itself. A server may count only after its last reply."""
    last = moments[-1] if moments else None
    if not (last and last.before and last.outcome) or isinstance(last.before.role, Leader):
        return set()
    elected = last.outcome.state
    votes = set[int]()
    for arrival, origin in deliveries.items() if isinstance(elected.role, Leader) else ():
        voter = moments[origin.made - 1].outcome
        vote = voter and (voter.state.current_term, voter.state.voted_for)
        if moments[arrival - 1].node == last.node and vote == (elected.current_term, last.node):
            votes |= {origin.made, arrival}
    return set() if len(moments) in votes else votes


def needs_crash(breach: RuleViolation) -> bool:
    """Return whether ``breach`` is harmless without a crash: a message left before a disk write."""
    return breach.rule.id.endswith("-DURABLE")


def _later_steps(
    moments: Sequence[AnyMoment], number: int, node: int | None = None
) -> Iterator[tuple[int, AnyMoment]]:
    """Yield the numbered steps of ``node`` after action ``number``; by default, of its server."""
    node = node or moments[number - 1].node
    return (
        (index + 1, moments[index])
        for index in range(number, len(moments))
        if moments[index].node == node
    )


def _is_event(moment: AnyMoment, kind: type) -> bool:
    return isinstance(moment.action, Occur) and isinstance(moment.action.event, kind)


def _has_last_entry(durable: Log, log: Log) -> bool:
    """Return whether the log on disk has the last entry of ``log``, or a snapshot over it."""
    position = log.last_index - durable.snapshot_index
    return position <= 0 or durable.entries[position - 1 : position] == log.entries[-1:]
