"""Tracks the servers in a recording of Raft messages: their starts, ids and declared membership.

An ``up`` record begins a *life*, one run of a server up to its crash. Other records name their
sender by the number of its life. The optional ``cluster`` record declares the first voters.
"""

from model_check.wire.format import ClusterRecord, MalformedWire, ServerLabel, UpRecord
from raft_ref.support.limits import MAX_SERVERS


class WireRoster:
    """The servers that the records have named so far."""

    def __init__(self) -> None:
        self.lives: dict[ServerLabel, int | None] = {}
        """The present life of each server; None while it is down."""
        self.owners: dict[int, ServerLabel] = {}
        """The server of each life."""
        self.named: dict[ServerLabel, int] = {}
        """By server, the first line that names it."""
        self.first_starts: dict[ServerLabel, UpRecord] = {}
        self.voter_changed_at: int | None = None
        """The first line in which a server restarts with another value of ``voter`` than at
        first."""
        self.ids: dict[str, ServerLabel] = {}
        """The server for each member id in etcd's messages. Membership changes use these ids."""
        self.new_members: set[int] = set()
        """The lives that send under another id than the earlier lives of their server."""
        self._last_ids: dict[ServerLabel, tuple[int, str]] = {}
        self.cluster: ClusterRecord | None = None

    @property
    def has_non_voters(self) -> bool:
        """Whether the recorder says that some server has no vote."""
        voters = self.cluster and self.cluster.voters
        is_marked = any(start.voter is False for start in self.first_starts.values())
        return is_marked or bool(voters and self.lives.keys() - voters)

    def name(self, line: int, server: ServerLabel) -> None:
        """Note a server that a line names.

        Raises:
            MalformedWire: if it is one too many.
        """
        self.lives.setdefault(server, None)
        self.named.setdefault(server, line)
        if len(self.lives) > MAX_SERVERS:
            cause = f"more than {MAX_SERVERS:,} servers, which is the limit"
            raise MalformedWire(line, cause, "name each server in one way")

    def start(self, line: int, record: UpRecord) -> bool:
        """Note a start, and return whether it is a restart.

        Raises:
            MalformedWire: if its life is not new.
        """
        if record.life in self.owners:
            raise MalformedWire(line, f"life {record.life} begins twice", "give each run a file")
        self.name(line, record.server)
        self.owners[record.life] = record.server
        self.lives[record.server] = record.life
        first = self.first_starts.setdefault(record.server, record)
        if record.voter is not None and record.voter != (first.voter is not False):
            self.voter_changed_at = self.voter_changed_at or line
        return first is not record

    def sends_as(self, life: int, name: str) -> None:
        """Record the member id under which a life sends. If server a sent as 1, and after a restart
        sends as 4, it is a new member, which need not have the old member's log or votes."""
        server = self.owners[life]
        last, known = self._last_ids.setdefault(server, (life, name))
        if last != life and self.lives[server] == life:
            self._last_ids[server] = life, name
            if known != name:
                self.new_members.add(life)
        self.ids[name] = server

    def declare(self, line: int, record: ClusterRecord, *, is_late: bool) -> None:
        """Store the ``cluster`` record, and register its voters.

        Raises:
            MalformedWire: if it is the second such record, or ``is_late``: after a request.
        """
        if self.cluster or is_late:
            cause = 'a line "cluster" follows a request, or another such line'
            raise MalformedWire(line, cause, "write it once, at the start; give each run a file")
        self.cluster = record
        for server in record.voters or ():
            self.name(line, server)
