"""Detects *bursts*: the parts of a run in which a few actions repeat many times.

For example, a leader gets 1,000 commands in a row. Each action is checked like any other, but the
shortening of a counterexample treats the burst as a unit, and output folds it into a few lines.
`bursts_in` finds bursts among actions, and `counted_texts` among lines of text.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from model_check.kernel.actions import Action, Occur
from model_check.raft.custom_events import as_custom

MIN_REPETITIONS = 8
"""The least number of repetitions that counts as a burst."""
MAX_PERIOD = 100
"""The most actions in one repetition: enough for two elections with asynchronous disks."""


class Burst(NamedTuple):
    """A block of ``period`` actions that begins at position ``start``, and is repeated."""

    start: int
    period: int
    repetitions: int
    """The number of times that the block occurs."""

    @property
    def positions(self) -> range:
        """The positions in the run of all actions of the burst."""
        return self.after(0)

    def after(self, count: int) -> range:
        """The positions of the burst's actions after the first ``count`` repetitions."""
        return range(self.start + count * self.period, self.start + self.repetitions * self.period)


def bursts_in(actions: Iterable[Action[Any, Any]]) -> list[Burst]:
    """The bursts of a run. Actions are alike if they have the same kind and the same servers."""
    return [*repetitions([*map(_kind, actions)])]


def _kind(action: Action[Any, Any]) -> object:
    """The type and the servers of an action, without its terms, indexes and commands."""
    if isinstance(action, Occur):
        custom = as_custom(action.event)
        return action.node, custom.name if custom else type(action.event)
    message = action.message
    kind = getattr(message, "kind", type(message))
    return type(action), kind, message.source, message.destination


def repetitions(items: Sequence[object]) -> Iterator[Burst]:
    """The repetitions in ``items``, from left to right, each with its least period.

    >>> [*repetitions("x" + "ab" * 9 + "a" * 8)]
    [Burst(start=1, period=2, repetitions=9), Burst(start=19, period=1, repetitions=8)]
    """
    start = 0
    while periods := range(1, min(MAX_PERIOD, (len(items) - start) // MIN_REPETITIONS) + 1):
        tried = (
            _burst_at(start, period, items)
            for period in periods
            if items[start + period] == items[start]
        )
        burst = next((found for found in tried if found.repetitions >= MIN_REPETITIONS), None)
        if burst:
            yield burst
        start = burst.positions.stop if burst else start + 1


def _burst_at(start: int, period: int, items: Sequence[object]) -> Burst:
    """The whole repetitions of the block of ``period`` items that begins at ``start``."""
    end = start + period
    while end < len(items) and items[end] == items[end - period]:
        end += 1
    return Burst(start, period, (end - start) // period)


def units(length: int, bursts: Iterable[Burst]) -> list[Burst]:
    """Divide a run of ``length`` actions into its bursts; each other action is a burst of one."""
    by_start = {burst.start: burst for burst in bursts}
    found = []
    position = 0
    while position < length:
        found.append(by_start.get(position) or Burst(position, 1, 1))
        position = found[-1].positions.stop
    return found


def counter_in(first: str, last: str) -> tuple[str, int, str] | None:
    """The only number in which two texts differ, as (prefix, number in ``first``, suffix).

    None if the texts are equal, or differ in anything else.

    >>> counter_in("S1 gets v3.", "S1 gets v12.")
    ('S1 gets v', 3, '.')
    """
    parts, last_parts = (re.split(r"([1-9][0-9]{0,17})", text) for text in (first, last))
    pairs = enumerate(zip(parts, last_parts, strict=False))
    differing = [position for position, (old, new) in pairs if old != new]
    # Splitting puts the numbers at the odd positions.
    if len(parts) != len(last_parts) or len(differing) != 1 or not (position := differing[0]) % 2:
        return None
    return "".join(parts[:position]), int(parts[position]), "".join(parts[position + 1 :])


def counted_texts(texts: Sequence[str]) -> Iterator[tuple[str, str, int]]:
    """Yield (first, last, count) for each long series of texts that are equal, or in which one
    number counts up. Any other text is a series of one.

    >>> [*counted_texts(["a", *(f"v{number}" for number in range(3, 12))])]
    [('a', 'a', 1), ('v3', 'v11', 9)]
    """
    start = 0
    while start < len(texts):
        first = texts[start]
        times = 1
        counter = counter_in(first, texts[min(start + 1, len(texts) - 1)])
        while start + times < len(texts) and texts[start + times] == (
            f"{counter[0]}{counter[1] + times}{counter[2]}" if counter else first
        ):
            times += 1
        times = times if times >= MIN_REPETITIONS else 1
        yield first, texts[start + times - 1], times
        start += times
