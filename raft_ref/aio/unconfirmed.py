"""Keeps a check of a Python Raft from passing if a guess of the kit may have turned a part of it
off.

The kit guesses a Raft's `Traits` from a short trial run. If a guess would remove a check, and the
trial could not confirm it, a run without findings is inconclusive. `declarations` sends the checker
a sentence for each such guess, which says what the user can do to settle it.
"""

from collections.abc import Iterator

from raft_ref.aio.clients import shows_clients
from raft_ref.aio.server import Server, defines
from raft_ref.aio.traits import Traits


def unconfirmed(server: type[Server], traits: Traits) -> Iterator[str]:
    """Yield a sentence with a remedy for each such guess."""
    if traits.why_idle:
        yield traits.why_idle
        return
    if server.restarts is None and not traits.stores:
        yield (
            "the Raft stored nothing, so no server was restarted: set restarts = True to see what "
            "a crash does, or restarts = False if it is meant to live in memory"
        )
    if traits.storage.unseen and server.power_loss and server.restarts is not False:
        yield (
            f"{traits.storage.unseen}, so the kit cannot tell what a power loss takes: store with "
            "open() and os.fsync(), or set power_loss = False to check without power losses"
        )
    if traits.means_to_recover:
        yield (
            "the Raft stores its state, but restarts = False hides what a crash loses: "
            "remove that line"
        )
    if defines(server, "client_write") and not traits.clients.acknowledges:
        yield (
            "client_write() never returned True, so no acknowledgement was judged: return True "
            "when the Raft reports success, or define propose instead if it reports none"
        )
    is_on_request = defines(server, "take_snapshot") and not traits.compacts_unasked
    if defines(server, "last_included") and not (traits.reads_threshold or is_on_request):
        yield (
            "the kit cannot vary when the Raft compacts, which hides the bugs of late snapshots: "
            "compact after self.snapshot_threshold entries, or only in take_snapshot"
        )
    if defines(server, "last_included") and not shows_clients(server, traits.clients):
        yield "nothing could have shown a snapshot's contents: add applied_state"
    if follower := traits.clients.idle_follower:
        yield (
            f"S{follower} did not apply what it had committed as a follower: let followers apply; "
            "if they put that off on purpose, return from applied_state what they would then hold"
        )
    if voter := traits.clients.disloyal_voter:
        yield (
            f"the leader reads as by a lease, but S{voter} elects another just after answering it, "
            "and the new leader commits at once: let a server refuse votes while it hears from a "
            "leader (dissertation §4.2.3), or confirm each read with a majority"
        )
