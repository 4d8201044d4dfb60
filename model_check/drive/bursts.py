"""Bursts: the parts of a run in which a few actions repeat many times.

Each action of a burst is checked like any other. Shortening and output take the burst as one move.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from model_check.kernel.actions import Action, Occur

FEWEST_LAPS = 8
LONGEST_LAP = 100
"""In actions: enough for two elections with asynchronous disks."""


class Burst(NamedTuple):
    """From the place ``start`` on, ``period`` actions occur ``laps`` times."""

    start: int
    period: int
    laps: int

    @property
    def places(self) -> range:
        """Those of all its actions."""
        return self.after(0)

    def after(self, laps: int) -> range:
        """The places after so many laps."""
        return range(self.start + laps * self.period, self.start + self.laps * self.period)


def bursts_in(actions: Iterable[Action[Any, Any]]) -> list[Burst]:
    """The bursts of a run. Actions are alike if they have the same kind and the same servers."""
    return [*repetitions([*map(_kind, actions)])]


def _kind(action: Action[Any, Any]) -> object:
    if isinstance(action, Occur):
        return action.node, type(action.event)
    message = action.message
    kind = getattr(message, "kind", type(message))
    return type(action), kind, message.source, message.destination


def repetitions(items: Sequence[object]) -> Iterator[Burst]:
    """The repetitions in ``items``, from left to right, each with its least period.

    >>> [*repetitions("x" + "ab" * 9 + "a" * 8)]
    [Burst(start=1, period=2, laps=9), Burst(start=19, period=1, laps=8)]
    """
    start = 0
    while periods := range(1, min(LONGEST_LAP, (len(items) - start) // FEWEST_LAPS) + 1):
        tried = (_from(start, it, items) for it in periods if items[start + it] == items[start])
        if burst := next((each for each in tried if each.laps >= FEWEST_LAPS), None):
            yield burst
        start = burst.places.stop if burst else start + 1


def _from(start: int, period: int, items: Sequence[object]) -> Burst:
    end = start + period
    while end < len(items) and items[end] == items[end - period]:
        end += 1
    return Burst(start, period, (end - start) // period)


def units(length: int, bursts: Iterable[Burst]) -> list[Burst]:
    """All of a run of this length: its bursts, and each other action as a burst of one."""
    by_start, found, place = {each.start: each for each in bursts}, [], 0
    while place < length:
        found.append(by_start.get(place) or Burst(place, 1, 1))
        place = found[-1].places.stop
    return found


def counter_in(first: str, last: str) -> tuple[str, int, str] | None:
    """If two texts differ in just one number: that of the first, and the text on either side."""
    one, other = (re.split(r"([1-9][0-9]{0,17})", each) for each in (first, last))
    places = [at for at, (a, b) in enumerate(zip(one, other, strict=False)) if a != b]
    if len(one) != len(other) or len(places) != 1 or not (at := places[0]) % 2:
        return None
    return "".join(one[:at]), int(one[at]), "".join(one[at + 1 :])


def counted_texts(texts: Sequence[str]) -> Iterator[tuple[str, str, int]]:
    """The first, the last and the count of each long series of texts that are equal, or in which
    one number counts up. Any other text is a series of one.

    >>> [*counted_texts(["a", *(f"v{each}" for each in range(3, 12))])]
    [('a', 'a', 1), ('v3', 'v11', 9)]
    """
    start = 0
    while start < len(texts):
        first, times = texts[start], 1
        counter = counter_in(first, texts[min(start + 1, len(texts) - 1)])
        while start + times < len(texts) and texts[start + times] == (
            f"{counter[0]}{counter[1] + times}{counter[2]}" if counter else first
        ):
            times += 1
        times = times if times >= FEWEST_LAPS else 1
        yield first, texts[start + times - 1], times
        start += times
