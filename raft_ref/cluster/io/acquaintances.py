"""Decides from handshakes whether a peer has lost data, and when the cluster is upgraded.

**Lost data.** Raft is safe only if a server never forgets a vote or an entry. A server that starts
with an empty directory, or with an older copy of its own, cannot know that it has. But the others
can: each stores the last run of every member that has connected to it (`rows.ServerRun`). A
server stores all its own runs, each with a random token. If it lacks the run that another knows,
it is refused, and stops. No number of starts gives an older copy that token.

**The upgrade** (see `replication`). A server is at one of three stages:

==============  ===================================================================================
``basic``       a member may still have an earlier release. It is ``upgraded`` once every other
                member has connected with this release, or one is ``upgraded``
``new``         it has never left term 0, and expects a new cluster, so it uses all features. It
                falls back to ``basic`` if it meets a server that is
``upgraded``    for ever; a server of an earlier release is refused
==============  ===================================================================================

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

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from raft_ref.cluster.io.handshake import Introduction, Refused, UpgradeStage
from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.io.settings import Address, parse_address
from raft_ref.cluster.io.storage_errors import REPLACE
from raft_ref.cluster.server.frames import VERSION
from raft_ref.cluster.server.storage import Identity
from raft_ref.types import NodeId


@dataclass(slots=True)
class Acquaintances:
    """The knowledge of one server. Its connections add to it, and its node acts on it."""

    identity: Identity
    configured: Mapping[NodeId, Address]
    """The addresses in its settings."""
    run: ServerRun = field(default_factory=lambda: ServerRun(0, 0, 0))
    stage: UpgradeStage = "basic"
    recorded: Mapping[NodeId, ServerRun] = field(default_factory=dict)
    """The runs of members that are stored."""
    on_news: Callable[[], None] = lambda: None
    announced: Mapping[NodeId, str | None] = field(default_factory=dict)
    """The members, with the addresses in the log."""
    removed: Collection[NodeId] = ()
    stages: dict[NodeId, UpgradeStage | None] = field(default_factory=dict)
    """By peer: its stage in the last handshake; None for an earlier release."""
    verdict: Refused | None = None
    """A refusal after which this server must stop."""
    own_runs: Mapping[int, int] = field(default_factory=dict)
    """By epoch: the token of each run of this server."""
    protocols: dict[NodeId, int] = field(default_factory=dict)
    """By server: the version of its last handshake."""
    refuses_earlier: bool = False
    """Whether the cluster needs this protocol; see `roster.PROTOCOL_ENTRY`."""
    _runs: dict[NodeId, ServerRun] = field(default_factory=dict)
    _introduced: dict[NodeId, Address] = field(default_factory=dict)

    def __post_init__(self) -> None:
        self.protocols[self.identity.server] = VERSION

    @property
    def introduction(self) -> Introduction:
        """This server's description of itself."""
        return Introduction(self.run, self.stage, str(self.configured[self.identity.server]))

    @property
    def outdated(self) -> list[NodeId]:
        """The other members that are not known to have this release."""
        others = (each for each in self.identity.members if each != self.identity.server)
        return [each for each in others if self.stages.get(each) is None]

    @property
    def may_upgrade(self) -> bool:
        """Whether a ``basic`` server now turns on all features."""
        return not self.outdated or "upgraded" in self.stages.values()

    @property
    def must_fall_back(self) -> bool:
        """Whether this server is ``new``, and has met one that does not use all features."""
        return self.stage == "new" and not {None, "basic"}.isdisjoint(self.stages.values())

    @property
    def left_behind(self) -> list[NodeId]:
        """The servers that must get no more entries, since they would apply them differently."""
        earlier = [peer for peer, version in self.protocols.items() if version < VERSION]
        return earlier if self.refuses_earlier else []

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

    def meet(self, peer: NodeId, version: int, stage: UpgradeStage | None) -> None:
        """Note the version and the stage of an authenticated peer.

        Raises:
            Refused: if the two cannot work together at their stages.
        """
        own = self.identity.server
        if (stage is None and self.stage == "upgraded") or (
            version < VERSION and self.refuses_earlier
        ):
            raise Refused(
                f"server {peer} runs an earlier release, and server {own} already uses the "
                f"features of this one: upgrade server {peer}"
            )
        self.stages[peer], self.protocols[peer] = stage, version
        self.on_news()
        if self.must_fall_back:
            raise Refused(f"server {own} is adapting to a cluster that is not upgraded: try again")

    def admit(
        self, peer: NodeId, version: int, said: Introduction | None, host: str, is_connected: bool
    ) -> None:
        """Decide on a peer that connects from ``host``; one of an earlier release says nothing.

        Raises:
            Refused: if it must not take part.
        """
        if peer in self.removed:
            raise removal(peer)
        if said is not None:
            self._require_later_run(peer, version, said, is_connected)
            with suppress(ValueError):
                address = parse_address(said.address)
                self._introduced[peer] = Address(host, address.port) if address.is_any else address
        self.meet(peer, version, said.stage if said else None)
        if said is not None:
            self._runs[peer] = said.run

    def refused(self, refusal: Refused) -> None:
        """Take the refusal of an authenticated peer."""
        # A server that has taken part in its cluster was rather sent to the address of another.
        is_doubtful = refusal.verdict == "unjoined" and self.stage != "new"
        if refusal.verdict is not None and not is_doubtful:
            self.verdict = self.verdict or refusal
            self.on_news()

    def _require_later_run(
        self, peer: NodeId, version: int, said: Introduction, is_connected: bool
    ) -> None:
        run, last = said.run, self.last_run(peer)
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
        if run.epoch <= last.epoch or (version == VERSION and said.follows is None):
            raise Refused(outdated_copy(peer), "lost")
        if version == VERSION and said.follows != last:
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
