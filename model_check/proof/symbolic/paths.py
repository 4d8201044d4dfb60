"""A `Path` of the symbolic run, and the exceptions that end one."""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from model_check.proof.interpreter.terms import Sym, conjunction

type Place = tuple[str, int]
"""A file, and the number of a line in it."""
type Intermediate = tuple[int, type | None, Any]
"""The number of an expression, and the class and the outline of a value; see `intermediates`."""


class Interruption(BaseException):
    """Ends a path. It is no `Exception`, and rewritten code never catches it."""


class Refused(Interruption):
    """The code does something that the symbolic run cannot follow."""

    def __init__(self, what: str, remedy: str, place: Place | None) -> None:
        super().__init__(what)
        self.what = what
        self.remedy = remedy
        self.place = place
        self.address: tuple[int, ...] | None = None
        """That of a container among the `inputs` which has got a key of unknown content."""


class Abandoned(Interruption):
    """The path is impossible, or of no interest."""


class StartOver(Interruption):
    """Something was learnt about the code, with which all paths must be explored again."""


class Branch(NamedTuple):
    """One of the ways through a part of a path, which were merged."""

    condition: Sym
    places: tuple[Place, ...]
    """The statements that it runs."""


@dataclass(slots=True)
class Path:
    """One way through a function."""

    decisions: list[Sym] = field(default_factory=list)
    """The answers that tell it from the other paths. No two paths' decisions hold together."""
    facts: list[Sym] = field(default_factory=list)
    """The formulas that hold of the unknowns which it has made."""
    places: dict[Place, None] = field(default_factory=dict)
    """The statements that it has run, in order."""
    branches: list[Branch] = field(default_factory=list)
    """Each needs an example of its own, if all that the path stands for is to be replayed."""
    intermediates: frozenset[Intermediate] = frozenset()
    """The values that it has computed, also in its branches and loops."""
    is_exact: bool = True
    """Whether its inputs determine it. A path that has asked a clock is not exact."""
    value: Any = None
    error: BaseException | None = None
    """The exception, or the `Refused`, with which it has ended."""

    @property
    def conditions(self) -> list[Sym]:
        """All that holds on it."""
        return [*self.decisions, *self.facts]

    def as_branches(self) -> tuple[Branch, ...]:
        """Itself and its branches, as branches of a path into which it is merged."""
        selector = conjunction(self.decisions)
        inner = (Branch(selector & each.condition, each.places) for each in self.branches)
        return *inner, *[Branch(selector, (*self.places,))] * bool(self.decisions)
