"""An asynchronous disk below the core: how a driver keeps the persistence contract without waiting.

The contract of `raft_ref.events.Transition` says that a step's changes of the persistent state are
durable before its outputs are carried out. The simplest driver waits for its disk after each step.
A production server keeps working meanwhile. Its persistent state is then in one of three stages:

- *volatile*: in memory. The core acts on this state.
- *submitted*: the disk was asked to store it, and the write is outstanding.
- *durable*: the disk has completed the write. A crash keeps this state, and nothing else.

Only the outputs wait. The driver calls `submit` after each step, and `complete` when the disk
reports that a write is done. Here the outputs are messages. Other outputs must wait as long:
a sole voter commits an entry in the step that appends it, and a crash may still undo that step.

No output of an undone step has then left the server. So a run without these steps is a run with a
synchronous disk, which is how ``raft-ref prove`` covers this module.
"""

from dataclasses import dataclass, field, replace

from raft_ref.events import Event
from raft_ref.messages import Message
from raft_ref.types import PersistentState


@dataclass(frozen=True, slots=True)
class WriteCompleted:
    """The disk has completed the oldest outstanding write."""


ServerEvent = Event | WriteCompleted
"""An event at a server with an asynchronous disk. The core never sees a `WriteCompleted`."""


@dataclass(frozen=True, slots=True)
class Write:
    """An outstanding write."""

    persistent: PersistentState
    """The state that it makes durable."""
    messages: tuple[Message, ...] = ()
    """The messages that wait for it, each once. A crash before it is completed loses them."""

    def __hash__(self) -> int:
        """As for `Log`, in constant time."""
        return hash((self.persistent, len(self.messages), self.messages[-8:]))


@dataclass(frozen=True, slots=True)
class AsyncDisk:
    """The disk of one server."""

    durable: PersistentState = field(default_factory=PersistentState)
    """The state that a crash keeps."""
    writes: tuple[Write, ...] = ()
    """The outstanding writes, the oldest first. They are completed in this order."""

    def __hash__(self) -> int:
        """As for `Log`, in constant time."""
        return hash((self.durable, len(self.writes), self.writes[-4:]))


def submit(
    disk: AsyncDisk, persistent: PersistentState, messages: tuple[Message, ...]
) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """The disk after a step that led to the state ``persistent`` and sends ``messages``; and those
    messages that leave at once.

    A step that changes the state submits a write, for which its messages wait. A step that does not
    change it waits only for the writes before it, since its messages may promise what these store.
    """
    if persistent != (disk.writes[-1].persistent if disk.writes else disk.durable):
        return replace(disk, writes=(*disk.writes, Write(persistent, messages))), ()
    if not disk.writes or not messages:
        return disk, messages
    *earlier, newest = disk.writes
    waiting = tuple(dict.fromkeys(newest.messages + messages))
    return replace(disk, writes=(*earlier, replace(newest, messages=waiting))), ()


def complete(disk: AsyncDisk) -> tuple[AsyncDisk, tuple[Message, ...]]:
    """The disk when its oldest outstanding write is completed, and the messages that then leave."""
    oldest, *others = disk.writes
    return AsyncDisk(oldest.persistent, tuple(others)), oldest.messages
