"""Two sequential specifications that `model_check.linearizability.models` had in d06e224."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TypeAlias

# --- a register ----------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Read:
    """Asks for the value."""

    def __str__(self) -> str:
        return "read"


@dataclass(frozen=True, slots=True)
class Write:
    """Replaces the value."""

    value: int

    def __str__(self) -> str:
        return f"write {self.value}"


RegisterAction: TypeAlias = Read | Write


class Register:
    """One number, initially 0. A write has no result."""

    def key(self, action: RegisterAction) -> None:
        """None: a register has no keys."""

    def initial(self) -> int:
        """Zero."""
        return 0

    def apply(self, state: int, action: RegisterAction) -> tuple[int, int | None]:
        """Execute ``action`` on a register that holds ``state``."""
        match action:
            case Read():
                return state, state
            case Write(value):
                return value, None


# --- lists ---------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Append:
    """Puts an item to the end of a list."""

    key: str
    item: str

    def __str__(self) -> str:
        return f"append {self.item} to {self.key}"


@dataclass(frozen=True, slots=True)
class ReadAll:
    """Asks for all of a list."""

    key: str

    def __str__(self) -> str:
        return f"read all of {self.key}"


ListAction: TypeAlias = Append | ReadAll
Items: TypeAlias = tuple[str, ...]


class AppendOnlyLists:
    """Lists, initially empty. The result of an append is the new length."""

    def key(self, action: ListAction) -> str:
        """The list that it names."""
        return action.key

    def initial(self) -> Items:
        """No items."""
        return ()

    def apply(self, state: Items, action: ListAction) -> tuple[Items, int | Items]:
        """Execute ``action`` on a list with the items ``state``."""
        match action:
            case Append(item=item):
                return (*state, item), len(state) + 1
            case ReadAll():
                return state, state
