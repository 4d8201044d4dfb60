"""Support for tests that start the servers of a `LocalCluster`."""

import subprocess
import sys
from contextlib import ExitStack, contextmanager
from inspect import unwrap

import pytest

from raft_ref.cluster.io import admin, local_cluster
from raft_ref.cluster.io.local_cluster import LocalCluster, Member, wait_for
from raft_ref.cluster.io.session import SessionClient
from tests.support import lockstep_server

SERVER = sys.executable, "-P", lockstep_server.__file__
"""The command that takes the place of ``python -m raft_ref.cluster``."""
HANG_TIMEOUT = 120.0


def _launch(command, **options):
    return subprocess.Popen([*SERVER, *command[3:]], **options)  # noqa: S603


@contextmanager
def managed_servers():
    """Servers that are created in this context run in lockstep, and are killed at its end.

    The timeouts of their clients only guard against hangs. A process that a failing test left
    behind would fail a later test with a `ResourceWarning`.
    """
    create = Member.__init__

    def register(member, *arguments, **keywords):
        create(member, *arguments, **keywords)
        member.launch = _launch
        stack.callback(member.kill)

    with ExitStack() as stack, pytest.MonkeyPatch.context() as patch:
        patch.setattr(Member, "__init__", register)
        for waits in (Member.connect, LocalCluster.wait_for_leader, LocalCluster.admin, wait_for):
            patch.setattr(unwrap(waits), "__defaults__", (HANG_TIMEOUT,))
        patch.setitem(SessionClient.__init__.__kwdefaults__, "retry_for", HANG_TIMEOUT)
        patch.setattr(local_cluster, "FOLLOWERS_TIMEOUT", HANG_TIMEOUT)
        patch.setattr(local_cluster, "POLL_TIMEOUT", HANG_TIMEOUT)
        patch.setattr(admin, "CONNECT_TIMEOUT", HANG_TIMEOUT)
        yield
