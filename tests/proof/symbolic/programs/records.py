"""The elements of the lists of unknown length, and a helper for all cases."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from typing import Any


@dataclass(frozen=True)
class Record:
    term: int
    command: str


class Draft:
    """A mutable record, which equals only itself."""

    def __init__(self, term: int, command: str) -> None:
        self.term = term
        self.command = command

    def __repr__(self) -> str:
        return f"Draft({self.term}, {self.command!r})"


class Role(Enum):
    FOLLOWER = "follower"
    LEADER = "leader"

    @property
    def description(self) -> str:
        return f"a {self.value}"


Log = list[Record]


def last_of_merged(a: int, function: Callable[[bool], Any]) -> Any:
    """The last result of a function in a loop whose iterations fork, and so are merged."""
    result = None
    for limit in (0, 1, 2):
        result = function(True) if a > limit else function(False)
    return result


def attempt(function: Callable[..., object], *arguments: object) -> object:
    """The result of a call, or the class of its exception."""
    try:
        return function(*arguments)
    except Exception as error:
        return type(error)
