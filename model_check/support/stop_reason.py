"""The reason why a search stopped early: words for the user, and a limit for code to branch on."""

from typing import Literal, Self

type StopLimit = Literal["time", "states", "steps", "memory", "beam", "interrupt"]
"""The budget that ran out, the width of a beam search, or an interrupt such as Ctrl-C."""


class StopReason(str):
    """The words that complete "stopped by ...", with the limit that they describe.

    It is a `str` because the public attributes ``stopped_by`` are.
    """

    __slots__ = ("limit",)
    limit: StopLimit

    def __new__(cls, limit: StopLimit, words: str) -> Self:
        """Attach ``limit`` to ``words``."""
        reason = super().__new__(cls, words)
        reason.limit = limit
        return reason

    def __reduce__(self) -> tuple[type[Self], tuple[StopLimit, str]]:
        """Keep the limit in a pickle, so that worker processes can report it."""
        return type(self), (self.limit, str(self))


def limit_of(stopped_by: str | None) -> StopLimit | None:
    """Return the limit that stopped a search; None if it finished, or stopped for another reason.

    >>> limit_of(out_of_states(500)), limit_of("the loss of a worker")
    ('states', None)
    """
    return stopped_by.limit if isinstance(stopped_by, StopReason) else None


def out_of_states(budget: int) -> StopReason:
    """Return the reason for a search that has stored as many states as its ``budget`` allows."""
    return StopReason("states", f"the budget of {budget} states")
