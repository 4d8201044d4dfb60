"""How far a compiled breadth-first search has come: its level, its counters and any violation.

With the stored states and the tables, this is all that a checkpoint needs (`resuming`). Each worker
stores its own *partition* of the states, in the order in which they were found. A state's *place*
is its index there, so a level of the search is one range of places in each partition.
"""

from collections.abc import Iterable
from copy import copy
from dataclasses import dataclass, field, fields

from model_check.kernel.engine.layout import NO_PARENT, NO_VIOLATION


@dataclass(slots=True, kw_only=True)
class SearchPosition:
    """The counters of a search. Lists of numbers are by partition."""

    first: list[int] = field(default_factory=list)
    end: list[int] = field(default_factory=list)
    """The current level is the places from `first` up to here."""
    levels: list[int] = field(default_factory=list)
    """The `first` of all earlier levels, one after the other."""
    done: int = 0
    """The number of batches of the current level that are complete."""
    expanded: int = 0
    transitions: int = 0
    skipped: int = 0
    """The number of states that the beam search did not expand."""
    violation: tuple[int, int] = (int(NO_VIOLATION), NO_PARENT)
    """The lowest rank of a violation, and the number of the state where the violating step
    starts."""
    violators: list[int] = field(default_factory=list)
    """The numbers of all states from which a step violates the property of that rank."""
    checked: list[int] = field(default_factory=list)
    """The number of states on which the global properties were checked."""
    global_violations: int = 0
    """The stored states that violate a global property, which the figures leave out."""

    @property
    def is_violated(self) -> bool:
        """Whether a violating step was found."""
        return self.violation[0] < NO_VIOLATION

    def record_violation(self, rank: int, number: int, others: Iterable[int] = ()) -> None:
        """Record steps of this rank from the state with this number, and from ``others``."""
        if rank < self.violation[0]:
            self.violators = []
        self.violation = min(self.violation, (rank, number))
        if rank == self.violation[0] < NO_VIOLATION:
            self.violators += (number, *others)

    def copy(self) -> SearchPosition:
        """A copy that shares no list. Faster than ``deepcopy``, which visits each number."""
        return SearchPosition(
            **{each.name: copy(getattr(self, each.name)) for each in fields(self)}
        )
