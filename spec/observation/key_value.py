"""What the clients of a key-value store on Raft see: writes, values read, and the store's contents.

An adapter reports these among the outputs of a step. None names a log index, so they fit a Raft
that hides how it serves reads. `spec.properties.key_value` checks them against the committed
commands.
"""

from dataclasses import dataclass

from raft_ref.events import ReadLost
from raft_ref.types import Command, NodeState, Term
from spec.observation.extensions.disk import storage_of

KEY_VALUE = "key_value"
"""The name by which an adapter declares these observations."""


@dataclass(frozen=True, slots=True)
class KeyWrite:
    """The command of this step's request sets ``key`` to the command itself, or deletes it."""

    key: str
    deletes: bool = False
    expected: Command | None = None
    """For a compare-and-set: the value that the key must have."""

    def __str__(self) -> str:
        condition = f" if it is {self.expected}" if self.expected else ""
        return f"its client {'deletes' if self.deletes else 'writes'} {self.key}{condition}"


@dataclass(frozen=True, slots=True)
class FailedComparison:
    """The client of a compare-and-set is told that the key had another value."""

    command: Command
    lease: Term | None = None
    exactly_once: bool = False
    """These two are as in `ReadValue`."""

    def __str__(self) -> str:
        return f"answers that {self.command} has not set its key"


@dataclass(frozen=True, slots=True)
class ReadValue(ReadLost):
    """A read returns ``value``. For the rules, which judge read indexes, the read merely ends."""

    key: str
    value: Command | None
    lease: Term | None = None
    """The term of a leader whose lease, by its own clock, may have justified the answer."""
    exactly_once: bool = False
    """Whether it must show no effect of a command's second entry."""

    def __str__(self) -> str:
        return f"answers read {self.id} with {self.key} = {self.value}"


@dataclass(frozen=True, slots=True)
class AppliedCommands:
    """The server has passed these commands to its state machine."""

    commands: tuple[Command, ...]
    exactly_once: bool = False

    def __str__(self) -> str:
        return f"applies {', '.join(self.commands)}"


@dataclass(frozen=True, slots=True)
class Contents:
    """The whole state machine: the value of each key, or else a list of all its commands."""

    values: tuple[tuple[str, Command], ...] | None
    commands: tuple[Command, ...] = ()
    covers_snapshot: bool = False
    """Whether it is known to have loaded the server's snapshot."""
    exactly_once: bool = False

    @property
    def text(self) -> str:
        """The contents as Python would show them, without quotes."""
        if self.values is None:
            return f"[{', '.join(self.commands)}]"
        return "{" + ", ".join(f"{key}: {value}" for key, value in self.values) + "}"

    def __str__(self) -> str:
        return f"has the state {self.text}"


StoreOutput = KeyWrite | FailedComparison | ReadValue | AppliedCommands | Contents


def may_hide_applied(state: NodeState) -> bool:
    """Whether a durable state machine may hold commands that were never reported as applied, since
    an error of the disk may have come between their write and their report."""
    return storage_of(state).has_error
