"""The elements of the lists of unknown length."""

from dataclasses import dataclass
from enum import Enum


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
