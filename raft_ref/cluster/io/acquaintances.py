"""Keeps a Raft server that has lost its data, or was restored from an old copy, out of its cluster.

Each connection between two live servers begins with a `handshake`, which asks `Acquaintances`
whether to admit the peer. A *run* is the life of a server's process from one start to its end.

**Lost data.** Raft is safe only if a server never forgets a vote or an entry. A server that starts
with an empty directory, or with an older copy of its own, cannot know that it has. But the others
can: each stores the last run of every member that has connected to it (`rows.ServerRun`). A
server stores all its own runs, each with a random token. If it lacks the run that another knows,
it is refused, and stops. No number of starts gives an older copy that token.

**Old copies.** Besides the check above, a leader notices a copy that lacks
entries acknowledged in the current term. A refused copy never starts again. In these cases, an old
copy goes unnoticed, and can lose acknowledged writes:

- All servers, or the only server, are old copies.
- No peer that the copy reaches has heard from the server since a later restart. Until one does,
  the copy may vote.
- The copy was taken from a running server, which has not restarted since, and the leader has
  changed.
- ``raft.db-wal`` is cut or removed after a power cut, or rolled back together with its watermark.
"""

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from raft_ref.cluster.io.handshake import Introduction, Refused, Stage
from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.io.settings import Address, parse_address
from raft_ref.cluster.io.storage_errors import REPLACE
from raft_ref.cluster.server.storage import Identity
from raft_ref.types import NodeId


@dataclass(slots=True)
class Acquaintances:
    """The knowledge of one server. Its connections add to it, and its node acts on it."""

    identity: Identity
    configured: Mapping[NodeId, Address]
    """The addresses in its settings."""
    run: ServerRun = field(default_factory=lambda: ServerRun(0, 0, 0))
    stage: Stage = Stage.NEW
    recorded: Mapping[NodeId, ServerRun] = field(default_factory=dict)
    """The runs of members that are stored."""
    on_news: Callable[[], None] = lambda: None
    announced: Mapping[NodeId, str | None] = field(default_factory=dict)
    """The members, with the addresses in the log."""
    removed: Collection[NodeId] = ()
    verdict: Refused | None = None
    """A refusal after which this server must stop."""
    own_runs: Mapping[int, int] = field(default_factory=dict)
    """By epoch: the token of each run of this server."""
    _runs: dict[NodeId, ServerRun] = field(default_factory=dict)
    _introduced: dict[NodeId, Address] = field(default_factory=dict)

    @property
    def introduction(self) -> Introduction:
        """This server's description of itself."""
        return Introduction(self.run, self.stage, str(self.configured[self.identity.server]))

    def has_had(self, run: ServerRun) -> bool:
        """Whether a run is in this directory's past. Earlier releases have stored no tokens."""
        is_before_tokens = run.epoch < min(self.own_runs, default=0)
        return is_before_tokens or self.own_runs.get(run.epoch) == run.token

    def last_run(self, peer: NodeId) -> ServerRun | None:
        """The last run of a peer that was admitted."""
        return self._runs.get(peer) or self.recorded.get(peer)

    def address_of(self, peer: NodeId) -> Address | None:
        """The address of a peer: that in the settings, in the log, or in its introduction."""
        if peer in self.configured:
            return self.configured[peer]
        with suppress(ValueError):
            return parse_address(self.announced.get(peer) or "")
        return self._introduced.get(peer)

    def to_record(self) -> dict[NodeId, ServerRun]:
        """The runs to store. One of a server that is no member yet may be forgotten."""
        runs = {**self.recorded, **self._runs}
        return {peer: runs[peer] for peer in runs if peer in self.announced}

    def admit(self, peer: NodeId, said: Introduction, host: str, is_connected: bool) -> None:
        """Decide on a peer that connects from ``host``, and note its run.

        Raises:
            Refused: if it must not take part.
        """
        if peer in self.removed:
            raise removal(peer)
        self._require_later_run(peer, said, is_connected)
        with suppress(ValueError):
            address = parse_address(said.address)
            self._introduced[peer] = Address(host, address.port) if address.is_any else address
        self._runs[peer] = said.run
        self.on_news()

    def refused(self, refusal: Refused) -> None:
        """Take the refusal of an authenticated peer."""
        # A server that has taken part in its cluster was rather sent to the address of another.
        is_doubtful = refusal.verdict == "unjoined" and self.stage is Stage.ESTABLISHED
        if refusal.verdict is not None and not is_doubtful:
            self.verdict = self.verdict or refusal
            self.on_news()

    def _require_later_run(self, peer: NodeId, said: Introduction, is_connected: bool) -> None:
        run = said.run
        last = self.last_run(peer)
        if last is None or run == last:
            return
        if is_connected:
            raise Refused(
                f"server {peer} is still connected from another process: if this one runs from a "
                "copy of its directory, stop it"
            )
        if peer not in self.announced:
            return
        if run.directory != last.directory:
            raise Refused(
                f"server {peer} has run with another data directory, so it has lost its votes and "
                f"its log: restore that directory, or {REPLACE}",
                "lost",
            )
        # The epoch counts a server's starts. ``follows`` is None if the peer's directory does not
        # have the run that this server has named in the handshake.
        if run.epoch <= last.epoch or said.follows is None:
            raise Refused(outdated_copy(peer), "lost")
        if said.follows != last:
            raise Refused(f"another process has just connected as server {peer}: try again")


def removal(server: NodeId) -> Refused:
    """The refusal of a server that was removed."""
    return Refused(f"server {server} was removed from the cluster", "removed")


def outdated_copy(server: NodeId) -> str:
    """The problem of a server whose directory is an older copy."""
    return (
        f"server {server} runs from an older copy of its data directory, so it has lost votes or "
        f"entries: use the latest directory, or {REPLACE}"
    )
