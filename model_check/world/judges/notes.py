"""The types of the notes that the world writes during a run, and their reader.

The *world* is the Go program that simulates the cluster of a user's Raft. It writes a line
``KIND<tab>JSON`` for each thing that it observes, in order, and the other modules of this package
judge the run by these notes. `_TYPES` maps each kind to its class.

An *item* is a fault or a client's command that the world injects. A *life* is a server's process
from a start to a crash. The *wire* is the recording of all messages. The *adapter* is the user's
glue code, which reports *samples* of a server's state. It is written with a *kit*, a library for Go
or for Linux programs. A *scene* is a scripted run. A *loose* item follows its aim, such as the
leader, and not a fixed server and time.
"""

from collections.abc import Iterable, Iterator
from typing import Annotated, Any, Literal, NamedTuple, cast

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.building.errors import TargetError
from model_check.support.advice import Advice
from model_check.world.kits import ALLOW_POWER_LOSSES, Kit

COMMANDS = frozenset({"write", "propose", "read", "delete", "cas", "load"})
"""The kinds of items by which a client uses the data. Any other item is an operator's call, a
fault, or one of the `CHOICES`."""
CHOICES = frozenset({"directory-order", "socket-buffers", "short-reads"})
"""The kinds of items that settle, for a whole run, what Linux leaves open. They are no faults."""
CHANGES = frozenset({"add", "remove"})
"""The kinds of items that change the members."""

type LifeId = tuple[int, int]
"""A server, and the number of one of its lives."""
type ReportedEntry = tuple[int, str | None]
"""The term of an entry, and the clients' values in it, joined by commas; None if it has none."""


class Note(Struct, kw_only=True, gc=False):
    """The time of a note, in milliseconds and as the number of lines that the wire had."""

    t: float = 0
    line: int = 0


class LeftOut(Struct, frozen=True, kw_only=True):
    """A kind of fault or check that the runs lack."""

    what: str
    why: str = ""
    how: str = ""
    """The change of the adapter that would add it."""


class Omission(Struct, frozen=True, kw_only=True):
    """A `LeftOut` as the world notes it, before a kit has worded its advice."""

    what: str
    why: str = ""
    advice: Advice | None = None

    def worded(self, kit: Kit) -> LeftOut:
        """Return it in the terms of ``kit``."""
        return LeftOut(what=self.what, why=self.why, how=kit.worded(self.advice))


class Refusal(Struct, frozen=True, kw_only=True):
    """The reason why a harness cannot make a run."""

    problem: str
    advice: Advice | None = None
    details: str = ""
    """Further lines, such as a stack. Each begins with a line break."""
    is_mistake: bool = False
    """Whether the kit itself has found a mistake in the adapter."""

    def worded(self, kit: Kit) -> str:
        """Return the whole message in the terms of ``kit``."""
        return kit.with_advice(self.problem, self.advice) + self.details


class RunSettings(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The settings that stay fixed during a run, such as the size of its cluster."""

    servers: Annotated[int, Meta(ge=1, le=15)]
    """The number of first members, unless the project or the adapter fixes that."""
    snapshot_threshold: Annotated[int, Meta(ge=1, le=1 << 30)]
    hard_disks: bool = False
    """Whether a sync outlasts a round trip, and a power loss takes all that is not synced."""
    seeks_leaks: bool = False
    """Whether the run goes on for minutes if a server has many sockets."""


class RunSizes(Struct, frozen=True):
    """The greatest sizes in one run, or in any of several."""

    writes: int = 0
    missed: int = 0
    """The number of writes in a row during which a member was down or cut off."""
    backlog: int = 0
    """The number of clients that have waited at one server at once."""
    command_bytes: int = 0


class WorldNote(Note, kw_only=True):
    """The cluster, and the functions that the adapter ``has``."""

    servers: list[int] = []
    election_timeout_ms: float = 0
    spares: list[int] | None = None
    has: list[str] | None = None
    left_out: list[Omission] | None = None
    """The faults, commands and situations of the kit's list that this run has not reached."""
    lacks: list[Omission] | None = None
    """The parts of the adapter without which there is no pass."""
    scenes: dict[str, list[int]] = {}
    """The ways that the Raft can play, by the name of their scene."""
    goals: list[str] = []
    """The names of the scenes whose goals this run shows."""
    missed: str = ""
    """Why the run has not shown the goal of the scene that it plays, if it has not."""
    settings: RunSettings | None = None
    sizes: RunSizes = RunSizes()
    ignores_messages: bool = False
    doubts_states: bool = False
    """Whether a sample may mix older and newer values, as the status page of a program may."""
    polls_states: bool = False
    """Whether a server's state may change many times between two samples, and stay unseen."""
    allows_snapshots: bool = True
    """False if the adapter declares that its Raft takes none."""
    at_least_once: bool = False
    """Whether the adapter allows a write to take effect several times."""
    undecoded: str = ""
    """The reason why some connections were not recorded."""
    undecoded_advice: Advice | None = None
    has_cut_value: bool = False
    """Whether a read has returned a value with only a part of its padding."""
    limits: dict[str, tuple[int, int]] = {}
    """By name, the least and the usual value of each limit that the adapter has asked for."""
    warnings: dict[str, str] = {}
    """By kind, an oddity that is no violation, such as a busy loop."""
    work: int = 0
    """The work of the recovery, and of faults that have reached their limit, in packets."""
    loaded: int = 0
    """The number of writes that items of the kind ``load`` have made."""
    disk_faults: list[str] | None = None
    """The names of the adapter's faults; see `model_check.raft.disk_faults`."""
    write_only: list[str] | None = None
    """The forms of the files that are written and never synced. In the control run ``read-back``,
    no server has read or moved them either."""

    @property
    def allows_power_losses(self) -> bool:
        """False if the adapter switches them off."""
        return all(it.advice != ALLOW_POWER_LOSSES for it in self.left_out or ())


class ItemNote(Note, kw_only=True):
    """A fault or a command is injected."""

    at: int
    kind: str
    text: str
    servers: list[int] = []
    member: int = 0
    """The server that a change of the members adds or removes."""
    key: str = ""
    value: str = ""
    skipped: bool = False


class AimNote(Note, kw_only=True):
    """The ``aim`` that makes the item before it loose, and the step that a crash interrupts."""

    aim: dict[str, Any]
    text: str = ""
    """That step in words, such as "had just created wal/7"."""
    file: str = ""


class EventMeaning(Struct, frozen=True, kw_only=True):
    """What the text of an `EventNote` says, as data."""

    kind: str = ""
    """For a call, the kind that its item would have. Otherwise one of these:

    - ``answer``: a server answers a client.
    - ``added``, ``removed``: a change of the members has taken effect.
    - ``restart``, ``exit``: a server starts again, or ends by itself.
    - ``stop``, ``operator``: a server stops after an error of its disk, or an operator stops it.
    - ``unsynced``, ``allocation``: a killed server had not synced some data, or only empty space.
    - ``loss``, ``disk-error``, ``damage``: a disk loses data, returns an error, or has bad bytes.
    - ``pause``, ``fault-ends``, ``setting``: a thread pauses, a fault ends, or something is set up.
    """
    member: int | None = None
    """The server that is added or removed."""
    error: str = ""
    """An error of a disk, such as "EIO from a sync of raft.log"."""


class EventNote(Note, kw_only=True):
    """The effect of an item, or a command of the fault-free phase."""

    text: str
    what: EventMeaning = EventMeaning()
    server: int | None = None
    value: str = ""


class SetUpNote(Note, kw_only=True):
    """The adapter has set up the cluster."""


class ServerNote(Note, kw_only=True):
    """A note on one life of a server."""

    server: int
    life: int = 0

    @property
    def life_id(self) -> LifeId:
        """The key of that life."""
        return self.server, self.life


class LifeNote(ServerNote, kw_only=True):
    """A life begins or ends."""

    event: str


class DiskErrorNote(ServerNote, kw_only=True):
    """The storage of a life returns its first error."""


class LossNote(ServerNote, kw_only=True):
    """The crash ``at`` a time in nanoseconds takes unsynced changes of a file. Files of one kind
    share a ``form``, such as ``snapshots/snap.#.tmp``."""

    at: int
    file: str
    form: str
    text: str = ""
    size: int = msgspec.field(name="bytes", default=0)
    """The number of unsynced bytes that are lost."""
    change: Literal["", "create", "rename", "remove"] = ""
    """The call on the file's name that is undone instead."""
    sqlite: bool = False
    """Whether the file is a database of SQLite, or its journal."""


class LogChange(Struct, gc=False):
    """The log loses its entries below ``first`` and from ``start`` on, and then gains ``add``."""

    first: int
    start: int = msgspec.field(name="from")
    add: list[ReportedEntry] | None = None


class StateNote(ServerNote, kw_only=True):
    """The parts of a server's state that have changed since its last sample."""

    term: int | UnsetType = UNSET
    vote: int | str | UnsetType | None = UNSET
    role: str | UnsetType = UNSET
    commit: int | UnsetType = UNSET
    applied: int | UnsetType = UNSET
    """The index of the last applied entry."""
    log: LogChange | UnsetType | None = UNSET
    """None if it is no longer known, as for an empty log whose entries would have the indexes."""


class AppliedNote(ServerNote, kw_only=True):
    """A state machine applies an entry, or is replaced by a snapshot that ends at ``index``. A
    durable one may also ``resume``, with the entries up to that index."""

    index: int | None = None
    value: str | None = None
    restore: bool = False
    resume: bool = False


class AcknowledgedNote(ServerNote, kw_only=True):
    """A server tells a client that its write is committed."""

    key: str
    value: str


class ReadNote(Note, kw_only=True):
    """A client asks for the value of a key, or compares it with an earlier value."""

    key: str


class HeldNote(ServerNote, kw_only=True):
    """All values of a state machine that keeps every write, at the end of the run. It must have
    the writes that were acknowledged ``until`` a time."""

    values: str
    until: float


class SettledNote(ServerNote, kw_only=True):
    """A life ends, and has had the time to store the state that it had ``until`` a time."""

    until: float


class FailureNote(ServerNote, kw_only=True):
    """A server fails, which ends the run."""

    kind: Literal[
        "panic",
        "exit",
        "spin",
        "memory",
        "start",
        "unsure",
        "unsupported",
        "recovered",
        "dead-thread",
    ]
    """``unsure`` is a loop that the kit can neither run nor tell from a wait. ``unsupported`` says
    that the supervisor cannot do what a program needs."""
    message: str = ""
    stack: str = ""


class DeclinedNote(ServerNote, kw_only=True):
    """A ``program`` makes a system call that is not modelled, such as ``fcntl(1024)``."""

    call: str
    program: str
    errno: int
    """The error with which it fails, or 0 if it succeeds."""
    is_optional: bool = False
    """Whether some kernels lack it too, so that runtimes try it and can do without."""
    is_harmless: bool = False
    """Whether the adapter declares it harmless."""


class FindingNote(Note, kw_only=True):
    """The world has seen a violation itself."""

    rule: str
    key: str
    summary: str
    subject: int | None = None
    """The server that the summary is about, if it is about one."""


class StallNote(Note, kw_only=True):
    """The cluster does not recover. ``stacks`` has the goroutines of each server."""

    key: str
    text: str
    advice: Advice | None = None
    servers: list[int] | None = None
    stacks: dict[str, str] | None = None


_TYPES: dict[str, type[Note]] = {
    "world": WorldNote,
    "item": ItemNote,
    "aim": AimNote,
    "event": EventNote,
    "set_up": SetUpNote,
    "loss": LossNote,
    "life": LifeNote,
    "disk_error": DiskErrorNote,
    "state": StateNote,
    "applied": AppliedNote,
    "acknowledged": AcknowledgedNote,
    "read": ReadNote,
    "held": HeldNote,
    "settled": SettledNote,
    "failure": FailureNote,
    "declined": DeclinedNote,
    "finding": FindingNote,
    "stall": StallNote,
}
_DECODERS = {kind: msgspec.json.Decoder(type_) for kind, type_ in _TYPES.items()}


class RunSchedule(NamedTuple):
    """The items of a run as the world has noted them, and the time at which its faults end. Times
    are in nanoseconds."""

    end: int
    items: tuple[dict[str, Any], ...]
    patience: int = 0
    """Unless 0, the election timeouts that each step of the recovery gets."""
    settings: RunSettings | None = None
    """None leaves them to the seed."""

    @property
    def faults(self) -> list[dict[str, Any]]:
        """The items that are no `COMMANDS` or `CHOICES`."""
        others = COMMANDS | CHOICES
        return [item for item in self.items if item["kind"] not in others]

    @property
    def commands(self) -> int:
        """The most commands that the other items make."""
        return sum(item.get("count", 1) for item in self.items if item["kind"] in COMMANDS)


def read_notes(lines: Iterable[tuple[str, str]]) -> list[Note]:
    """Return the notes that the judges read, given the kind and the text of each line.

    Raises:
        TargetError: if one is not valid.
    """
    try:
        return [_DECODERS[kind].decode(text) for kind, text in lines if kind in _DECODERS]
    except msgspec.DecodeError as error:
        raise TargetError(
            f"the kit has written a note that cannot be read ({error}): check the free disk "
            "space, and run the command again"
        ) from None


def read_refusal(text: str) -> Refusal:
    """Return the note ``refused`` of the world."""
    return msgspec.json.decode(text, type=Refusal)


def notes_of[NoteT: Note](type_: type[NoteT], notes: Iterable[Note]) -> Iterator[NoteT]:
    """Yield the notes of one type."""
    # The judges make many such passes, which this form leaves to C.
    return cast("Iterator[NoteT]", filter(type_.__instancecheck__, notes))


def values_in(joined: str | None) -> list[str]:
    """Return the clients' values in an entry.

    >>> values_in("v0001,v0002"), values_in(None)
    (['v0001', 'v0002'], [])
    """
    return joined.split(",") if joined else []
