"""The events that the environment causes at a server: one record for each.

The adapter protocol, traces, schedules and scripts derive their lines, types and lists of names
from `EVENT_KINDS`. `raft_ref.features` says with which features an event has an effect.

`Receive` has no record: the network causes it, and each format has its own way to write a message.

>>> kind = kind_of(TransferRequest(2))
>>> kind.name, kind.argument_name, kind.event_with(3)
('transfer', 'target', TransferRequest(target=3))

To add an event:

1. Add a frozen dataclass with at most one field to ``ExtensionEvent`` in `raft_ref.events`, and
   export it.
2. Name it here, and under its features in `raft_ref.features`. All file formats follow, if the
   field is a number, server or command (``tests/stepped/test_event_formats.py`` is an example).
3. Handle it wherever ``mypy`` and ``pytest tests/spec tests/explorer`` ask.
4. Say when it may happen. ``tests/simulator/test_searched_events.py`` names the searches that lack
   it. In ``model_check/``, see ``raft/system.py``, ``stateful/rules.py``,
   ``stepped/exploring/learnt_node.py``, ``runs/``, ``liveness/servers.py`` and
   ``liveness/timing.py``.
5. Add a method with ``@event`` to ``AdapterServer``. `raft_ref.adapter` must work as a single file,
   so it cannot derive the method.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any, Final

from raft_ref.disk import WriteCompleted
from raft_ref.events import (
    ApplyTurn,
    BasicEvent,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    ExtensionEvent,
    HeartbeatTimeout,
    LeaseExpired,
    QuorumCheck,
    ReadRequest,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.schema import Field, Kind, Scalar, fields_of

EnvironmentEvent = (
    ElectionTimeout | HeartbeatTimeout | ClientRequest | Restart | WriteCompleted | ExtensionEvent
)
"""Every event at a server but the arrival of a message."""


@dataclass(frozen=True)
class EventKind:
    """How the formats write the events of one class.

    Raises:
        TypeError: if the class has more than one field. A schedule has room for one.
    """

    type: type[EnvironmentEvent]
    name: str
    """Its name in JSON: in the adapter protocol, in traces and in schedules."""
    word: str
    """Its name in text: in schedules, scripts and addresses of the explorer."""
    summary: str
    """Its description in the JSON schemas."""
    renamed_argument: str = ""
    """The name of its field in JSON, if that differs from the name in the class."""

    def __post_init__(self) -> None:
        if len(fields_of(self.type)) > 1:
            raise TypeError(f"{self.type.__name__} has more than one field: make them a record")

    @cached_property
    def argument(self) -> Field | None:
        """The field of the class; None if it has none, like most timers."""
        return next(iter(fields_of(self.type)), None)

    @cached_property
    def argument_name(self) -> str:
        """The name of that field in JSON; empty if there is none."""
        return "" if self.argument is None else self.renamed_argument or self.argument.json_name

    @property
    def argument_kind(self) -> Kind | None:
        """The `Kind` of that field, if it has one."""
        shape = self.argument and self.argument.shape
        return shape.kind if isinstance(shape, Scalar) else None

    @property
    def has_number(self) -> bool:
        """Whether that field is a number."""
        shape = self.argument and self.argument.shape
        return isinstance(shape, Scalar) and shape.type is int

    @property
    def is_basic(self) -> bool:
        """Whether it is an event of Figure 2."""
        return issubclass(self.type, BasicEvent)

    def argument_of(self, event: EnvironmentEvent) -> Any:
        """The value of that field in ``event``; None if there is no field."""
        return None if self.argument is None else getattr(event, self.argument.name)

    def event_with(self, argument: object = None) -> EnvironmentEvent:
        """The event with this value of the field, if there is a field."""
        make: Callable[..., EnvironmentEvent] = self.type
        return make() if self.argument is None else make(argument)


_RECORDS = (
    EventKind(ElectionTimeout, "election_timeout", "timeout", "The election timer fires."),
    EventKind(HeartbeatTimeout, "heartbeat_timeout", "heartbeat", "The heartbeat timer fires."),
    EventKind(ClientRequest, "propose", "request", "A client sends the server a command."),
    EventKind(
        Restart, "restart", "restart", "The server restarts after a crash, with its durable state."
    ),
    EventKind(
        WriteCompleted, "persist", "write", "The disk completes its oldest outstanding write."
    ),
    EventKind(
        ContactLost,
        "contact_lost",
        "contact-lost",
        "The minimum election timeout passes at a follower, without an election.",
    ),
    EventKind(
        QuorumCheck,
        "quorum_check",
        "quorum-check",
        "A leader checks whether a quorum has answered it.",
    ),
    EventKind(
        TransferRequest, "transfer", "transfer", "A leader is asked to hand over to another server."
    ),
    EventKind(
        TransferTimeout,
        "transfer_timeout",
        "transfer-timeout",
        "The timer of a leader's transfer fires.",
    ),
    EventKind(
        Compact,
        "compact",
        "compact",
        "The server is asked to take a snapshot, and to discard its entries up to an index.",
    ),
    EventKind(
        ReadRequest,
        "read",
        "read",
        "A client asks for a linearizable read. No pending read of the server has its number.",
        renamed_argument="read",
    ),
    EventKind(
        LeaseExpired,
        "lease_expired",
        "lease-expired",
        "The leases of a leader's rounds up to this one expire.",
    ),
    EventKind(ChangeRequest, "change", "change", "A leader is asked to append a configuration."),
    EventKind(ApplyTurn, "apply_turn", "apply", "The thread that applies takes its next item."),
    EventKind(
        RequestTimeout,
        "request_timeout",
        "request-timeout",
        "The server's outstanding requests time out, and its backoffs end.",
    ),
)

EVENT_KINDS: Final[Mapping[str, EventKind]] = {each.name: each for each in _RECORDS}
"""By name."""
KINDS_BY_WORD: Final[Mapping[str, EventKind]] = {each.word: each for each in _RECORDS}
KINDS_BY_TYPE: Final[Mapping[type, EventKind]] = {each.type: each for each in _RECORDS}


def kind_of(event: EnvironmentEvent) -> EventKind:
    """The record of an event.

    Raises:
        TypeError: if it has none.
    """
    for each in type(event).__mro__:
        if each in KINDS_BY_TYPE:
            return KINDS_BY_TYPE[each]
    raise TypeError(f"{type(event).__name__} has no record in raft_ref/event_kinds.py")
