"""Replicates what Raft's configurations lack: the servers' addresses, and which were removed.

A configuration entry names servers only by number. So the leader appends an `Announcement` directly
before the entry that adds a server. Whoever has that entry has the address, too, even before either
is committed.

A number that was removed is never used again: Raft assumes that a server which has lost its state
does not return under its old name (see `raft_ref.extensions.membership`).
"""

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from raft_ref.cluster.server.indexed_log import IndexedLog
from raft_ref.types import Command, Index, Members, NodeId

PROTOCOL_ENTRY: Command = '{"protocol":10}'
"""The payload with which a leader makes the rules for `numbers` strict. Stored logs have entries
that were applied by the lenient rules, so all servers must change them at the same index."""


class Announcement(Struct, frozen=True, forbid_unknown_fields=True):
    """The payload of the entry before the one that adds ``server`` as a learner.

    Its text is a JSON object, so no client can send it: commands are arrays.
    """

    server: NodeId
    promote: bool
    """Whether the leader promotes it once it has caught up."""
    addresses: dict[NodeId, str]
    """Those of the new server and of the others, which it may not know."""

    @property
    def text(self) -> Command:
        """The payload."""
        return msgspec.json.encode(self).decode()


def announced(payload: Command | None) -> Announcement | None:
    """The announcement in a payload; None if it is something else."""
    if payload is None or not payload.startswith("{"):
        return None
    try:
        return msgspec.json.decode(payload, type=Announcement)
    except msgspec.DecodeError:
        return None


class Roster(Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """A part of the state machine, and so of each snapshot."""

    addresses: dict[NodeId, str] = {}
    to_promote: tuple[NodeId, ...] = ()
    removed: tuple[NodeId, ...] = ()
    protocol: int = 9
    """Raised to 10 by `PROTOCOL_ENTRY`. A snapshot from before that entry omits it."""

    def with_announcement(self, new: Announcement) -> Roster:
        """The roster once an announcement is applied."""
        others = tuple(each for each in self.to_promote if each != new.server)
        to_promote = (*others, new.server) if new.promote else others
        return replace(self, addresses=self.addresses | new.addresses, to_promote=to_promote)

    def with_members(self, old: Members, new: Members) -> Roster:
        """The roster once the configuration ``new`` is applied after ``old``."""
        gone = old.servers - new.servers
        return Roster(
            {server: each for server, each in self.addresses.items() if server not in gone},
            tuple(each for each in self.to_promote if each in new.learners),
            (*self.removed, *sorted(gone)),
            self.protocol,
        )

    def contacts(self, log: IndexedLog, applied: Index) -> dict[NodeId, str | None]:
        """The members as of the last applied entry or a later one, each with its address if that
        was announced."""
        later = [index for index in log.configurations if index > applied]
        addresses = dict(self.addresses)
        servers = set[NodeId]()
        for index in (applied, *later):
            members = log.members_at(index)
            before = log.entry_at(index - 1)
            servers |= members.servers if members else set()
            if index > applied and before and (new := announced(before.payload)):
                addresses |= new.addresses
        return {server: addresses.get(server) for server in sorted(servers)}
