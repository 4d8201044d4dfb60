"""The *orders* that an operator can give a Raft cluster, such as to add a server, with answers.

`io.admin` sends them as JSON, and `administration` carries them out at the leader.

An order names a goal, so it may be repeated: one whose goal is reached is answered ``done``.
"""

from typing import Annotated, Literal

from msgspec import Meta, Struct

ServerNumber = Annotated[int, Meta(ge=0, le=2**63 - 1)]
"""The number of a server: any that its database can store."""

AddressText = Annotated[str, Meta(max_length=100)]


class AddServer(Struct, frozen=True, tag="add", forbid_unknown_fields=True):
    """Add a server as a learner."""

    server: ServerNumber
    address: AddressText
    """The address at which the other servers reach it."""
    promote: bool = True
    """Whether it is promoted once it has caught up."""


class PromoteServer(Struct, frozen=True, tag="promote", forbid_unknown_fields=True):
    """Give a learner a vote."""

    server: ServerNumber


class RemoveServer(Struct, frozen=True, tag="remove", forbid_unknown_fields=True):
    """Remove a server for ever."""

    server: ServerNumber


class TransferLeadership(Struct, frozen=True, tag="transfer", forbid_unknown_fields=True):
    """Make a voter the leader; without one, the follower whose log is longest."""

    server: ServerNumber | None = None


AdminOrder = AddServer | PromoteServer | RemoveServer | TransferLeadership


class AdminAnswer(Struct, frozen=True, tag="answer"):
    """The outcome of an order."""

    outcome: Literal["done", "refused", "unknown", "elsewhere"]
    """``refused``: nothing was changed. ``unknown``: the change was appended, and may yet be
    committed. ``elsewhere``: this server does not lead."""
    text: str
