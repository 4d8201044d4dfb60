"""The Raft configuration of the cluster's servers: extensions, and limits on what is sent at once.

Two extensions bring a lagging server up to date as fast as it can save entries. A rejection says
where the logs conflict (see `raft_ref.extensions.conflict_hints`), and the leader sends further
entries before earlier ones are acknowledged (see `raft_ref.extensions.pipelining`). Frames are
small enough to be encoded and decoded quickly, since heartbeats wait behind them.
"""

from typing import Final

from raft_ref.config import Config, Window
from raft_ref.types import NodeId

MAX_ENTRIES: Final = 1024
"""The most entries in one AppendEntries. That many tiny ones are decoded in 0.6 ms, and are enough
to share the cost of a message and its reply."""

MAX_SIZE: Final = 2**20
"""The most characters of commands in one AppendEntries. A character takes at most 4 bytes in UTF-8.
So a message is at most 4 MiB, half of `wire.MAX_FRAME`, and decoded in 5 ms; usually it is at most
1 MiB, and decoded in 0.1 ms."""

WINDOW: Final = Window(max_entries=4 * MAX_ENTRIES, max_size=8 * MAX_SIZE)
"""The most that is sent to one peer and not acknowledged.

It is large enough that at any time one message is decoded, one saved and one acknowledged. It is
small enough that the queue for a peer that does not answer (`outbox.MAX_QUEUED`) holds several
windows: after a rejection, entries are sent again while earlier messages may still wait. It also
limits what a follower saves at once, which should take less than an election timeout.
"""


def server_config(server: NodeId, servers: frozenset[NodeId]) -> Config:
    """The configuration of one server. Raises `ValueError` as `Config` does."""
    return Config(
        id=server,
        servers=servers,
        max_entries_per_append=MAX_ENTRIES,
        max_size_per_append=MAX_SIZE,
        conflict_hints=True,
        pipelining=WINDOW,
        noop=True,
        pre_vote=True,
        sticky=True,
        check_quorum=True,
        transfer=True,
        snapshots=True,
        read_index=True,
        follower_reads=True,
        single_server_changes=True,
    )
