"""How the steps of a run depend on each other: by messages, disks and crashes.

Actions are numbered from 1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from model_check.kernel.actions import Deliver, Occur
from model_check.oracle.adapter.observed import ForeignSend
from model_check.oracle.describe import AnyMessage, AnyMoment
from raft_ref import Log, ReadRequest, Restart, Send
from spec.extensions.disk.evidence import disk_of
from spec.monitor.run import RuleViolation


class MessageOrigin(NamedTuple):
    """The origin of a message that arrives."""

    made: int
    """The action that made it. It may then have waited for the disk."""
    sent: int
    is_repeat: bool


def deliveries_in(moments: Sequence[AnyMoment]) -> dict[int, MessageOrigin]:
    """By the action that delivers the message."""
    origins: dict[AnyMessage, tuple[int, int]] = {}
    waiting: dict[AnyMessage, int] = {}
    in_flight, found = Counter[AnyMessage](), dict[int, MessageOrigin]()
    for number, moment in enumerate(moments, start=1):
        if isinstance(moment.action, Deliver) and (message := moment.action.message) in origins:
            found[number] = MessageOrigin(*origins[message], is_repeat=not in_flight[message])
            in_flight[message] -= bool(in_flight[message])
        if (outcome := moment.outcome) is not None:
            for output in outcome.outputs:
                if isinstance(output, Send | ForeignSend):
                    waiting.setdefault(output.message, number)
            for each in outcome.messages:
                origins[each] = waiting.pop(each, number), number
                in_flight[each] += 1
    return found


def is_delayed(moments: Sequence[AnyMoment], number: int, delivery: MessageOrigin) -> bool:
    """Whether a message is out of date: on its way, one of its two servers has entered a later
    term or has restarted, or its receiver has got a read."""
    sender, receiver = moments[delivery.sent - 1].node, moments[number - 1].node
    origin = moments[delivery.made - 1].outcome
    term = origin.state.current_term if origin else 0
    for each in moments[delivery.sent : number - 1]:
        if each.node in (sender, receiver) and each.before and each.outcome:
            is_new_term = each.outcome.state.current_term > max(term, each.before.current_term)
            is_read = each.node == receiver and _is_event(each, ReadRequest)
            if is_new_term or is_read or _is_event(each, Restart):
                return True
    return False


def next_restart(moments: Sequence[AnyMoment], number: int) -> int | None:
    """The next restart of the server that takes this action."""
    return next((at for at, it in _later(moments, number) if _is_event(it, Restart)), None)


def stays_in_memory(moments: Sequence[AnyMoment], number: int) -> bool:
    """Whether the last entry after this action is not durable before a crash or the run's end."""
    outcome = moments[number - 1].outcome
    if outcome is None or disk_of(outcome.state) is None:
        return False
    for _, each in _later(moments, number - 1, moments[number - 1].node):
        disk = disk_of(each.outcome.state) if each.outcome else None
        if disk is not None and _has_last_entry(disk.durable.log, outcome.state.log):
            return False
        if _is_event(each, Restart):
            break
    return True


def path_from(
    breach: RuleViolation, moments: Sequence[AnyMoment], deliveries: dict[int, MessageOrigin]
) -> set[int]:
    """The actions that carry ``breach`` to the last one: the arrival of its messages and of the
    replies to them, and the crash that loses what should have been durable."""
    requests = {at for at, it in deliveries.items() if breach.action in (it.made, it.sent)}
    path = requests | {at for at, it in deliveries.items() if it.made in requests}
    if needs_crash(breach) and (restart := next_restart(moments, breach.action)):
        path.add(restart)
    latest, causes = {moments[-1].node: len(moments)}, set[int]()
    for number in range(len(moments), breach.action, -1):
        if number <= latest.get(moments[number - 1].node, 0):
            causes.add(number)
            if delivery := deliveries.get(number):
                sender = moments[delivery.sent - 1].node
                latest[sender] = max(latest.get(sender, 0), delivery.sent)
    return path & causes


def needs_crash(breach: RuleViolation) -> bool:
    """Whether it only lets a message leave before a write, which is harmless without a crash."""
    return breach.rule.id.endswith("-DURABLE")


def _later(
    moments: Sequence[AnyMoment], number: int, node: int | None = None
) -> Iterator[tuple[int, AnyMoment]]:
    """The actions of one server after ``number``; by default, of the one that takes it."""
    node = node or moments[number - 1].node
    return ((at + 1, moments[at]) for at in range(number, len(moments)) if moments[at].node == node)


def _is_event(moment: AnyMoment, kind: type) -> bool:
    return isinstance(moment.action, Occur) and isinstance(moment.action.event, kind)


def _has_last_entry(durable: Log, log: Log) -> bool:
    place = log.last_index - durable.snapshot_index
    return place <= 0 or durable.entries[place - 1 : place] == log.entries[-1:]
