"""Support for tests that start the servers of a `LocalCluster`."""

from contextlib import ExitStack, contextmanager
from unittest import mock

from raft_ref.cluster.io.local_cluster import Member


@contextmanager
def servers_killed_afterwards():
    """Kill the servers that were created in this context and still run at its end.

    A process that a failing test leaves behind would fail a later test with a `ResourceWarning`.
    """
    create = Member.__init__

    def register(member, *arguments, **keywords):
        create(member, *arguments, **keywords)
        stack.callback(member.kill)

    with ExitStack() as stack, mock.patch.object(Member, "__init__", register):
        yield
