"""A run for readers: a burst is one move, with the sum of its changes."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

from model_check.drive.bursts import Burst, bursts_in, units
from model_check.findings.stall import Stall
from model_check.kernel.actions import Occur
from model_check.kernel.counterexample import Moment
from model_check.oracle.describe import AnyMoment, AnyReplay, describe_action
from raft_ref import ClientRequest, ReadRequest
from raft_ref.files.text import abridged


class ShownMove(NamedTuple):
    """An action, or the part of one server in a burst."""

    numbers: range
    """Those of its actions, from 1."""
    moment: AnyMoment
    """For a burst: its last action, with the state before its first."""
    summary: str = ""
    """For a burst: what the server does, without the subject."""

    @property
    def place(self) -> str:
        """Its number, or its first and last."""
        return f"{self.numbers[0]}-{self.numbers[-1]}" if self.summary else str(self.numbers[0])


def shown_moves(run: AnyReplay, marked: Collection[int] = ()) -> Iterator[ShownMove]:
    """The moves of ``run``. The last action, the ``marked`` ones, and those that begin a healing
    phase or its cycle are never part of a burst."""
    moments: Sequence[AnyMoment] = run.moments
    apart = {len(moments), *marked}
    if isinstance(stall := run.violation, Stall):
        apart |= {stall.begins + 1, (stall.cycle or stall.begins) + 1}
    bursts = (
        each._replace(start=start + each.start)
        for start, end in pairwise(sorted({0, *apart}))
        for each in bursts_in(it.action for it in moments[start : end - 1])
    )
    for unit in units(len(moments), bursts):
        yield from _of_burst(unit, moments)


def _of_burst(burst: Burst, moments: Sequence[Moment[Any, Any, Any, Any]]) -> Iterator[ShownMove]:
    """A lap of several actions is shown once."""
    rest = burst.after(1) if burst.period > 1 or burst.laps == 1 else burst.places
    for place in range(burst.start, rest.start):
        yield ShownMove(range(place + 1, place + 2), moments[place])
    lap = f"actions {burst.start + 1} to {rest.start}"
    for node in dict.fromkeys(moments[at].node for at in rest):
        own = [moments[at] for at in rest if moments[at].node == node]
        repeats = f"repeats its part in {lap} another {burst.laps - 1:,} times"
        yield ShownMove(
            range(rest.start + 1, rest.stop + 1),
            replace(own[-1], before=own[0].before),
            repeats if burst.period > 1 else _summary(own),
        )


def _summary(moments: Sequence[AnyMoment]) -> str:
    count, last = f"{len(moments):,}", moments[-1]
    match moments[0].action, last.action:
        case Occur(event=ClientRequest(first)), Occur(event=ClientRequest(final)):
            return f"gets {count} commands ({abridged(f'{first} to {final}', 60)})"
        case _, Occur(event=ReadRequest()):
            return f"gets {count} reads"
        case _, Occur():
            text, subject = describe_action(last.action), f"S{last.node} "
            is_own = text.startswith(subject)
            return f"{text.removeprefix(subject) if is_own else f'sees that {text}'}, {count} times"
        case _, action:
            assert not isinstance(action, Occur)
            verb = "loses" if last.node is None else "gets"
            return f"{verb} {count} messages from S{action.message.source}"


def describe_move(move: ShownMove) -> str:
    """A move as a sentence."""
    if not move.summary:
        return describe_action(move.moment.action)
    return f"{f'S{move.moment.node}' if move.moment.node else 'the network'} {move.summary}"
