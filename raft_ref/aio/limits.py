"""The limits that a user's class leaves to the checker by `Server.limit`, such as a batch's size.

Production's limits are so high that a short run crosses none. So each is a setting of the adapter,
and most runs draw a low value. The trial before the check has the usual values, and shows which
limits there are.
"""

import re
from collections.abc import Iterator, Mapping

from raft_ref.adapter import Json, Unsupported
from raft_ref.aio.errors import refuse
from raft_ref.aio.traits import Traits

PREFIX = "raft.limit."
"""The option of a limit is this and its name."""
_FACTORS = 1, 2, 3, 5, 16
"""The multiples of its least value from which a limit is drawn, besides the least and the usual."""


class Limits:
    """The limits at one server, given the ``chosen`` values of a run."""

    def __init__(self, traits: Traits, chosen: tuple[tuple[str, int], ...]) -> None:
        self._traits = traits
        self._chosen = dict(chosen)

    def value(self, name: str, least: int, usual: int) -> int:
        """Return the value of a limit in this run, and note the limit during the trial."""
        call = f"limit({name!r}, {least!r}, {usual!r})"
        if type(name) is not str or not name.strip():
            refuse(f"{call}: give a name such as 'batch entries'")
        name = re.sub(r"\W+", "_", name.strip())  # it is part of an option
        if not (type(least) is type(usual) is int and 0 <= least <= usual):
            refuse(f"{call}: give two whole numbers, with 0 <= least <= usual")
        known = self._traits.limits
        if self._traits.is_learning:
            known.setdefault(name, (least, usual))
        if known.get(name) != (least, usual):
            refuse(f"{call}: call it in start(), and always with the same numbers")
        return self._chosen.get(name, usual)


def chosen_limits(options: Mapping[str, str]) -> tuple[tuple[str, int], ...]:
    """Return the name and the value of each limit among a server's ``options``.

    Raises:
        Unsupported: if a value is no number.
    """
    given = {option: options[option] for option in options if option.startswith(PREFIX)}
    for option, value in given.items():
        if not value.isdecimal():
            raise Unsupported(f"{option} is {value!r}: give a whole number")
    return tuple((option.removeprefix(PREFIX), int(value)) for option, value in given.items())


def settings_for(traits: Traits) -> Iterator[Json]:
    """Yield a setting for each limit that the trial has met."""
    for name, (least, usual) in traits.limits.items():
        low = (min(usual, max(least, 1) * factor) for factor in _FACTORS)
        draw = [*map(str, (least, *low, usual))]
        yield {"option": PREFIX + name, "name": name, "default": str(usual), "draw": draw}
