"""The ports of a local cluster stay free until its servers have started."""

import socket
import sys

import pytest

from raft_ref.cluster.io.loopback import HOST, free_ports


def bound(port):
    with socket.create_server((HOST, port)) as server:
        return server.getsockname()[1]


@pytest.mark.skipif(sys.platform != "linux", reason="other systems choose ports otherwise")
def test_a_free_port_can_be_bound_only_by_its_number():
    ports = free_ports(100)
    assert {bound(0) for _ in range(1000)}.isdisjoint(ports)
    assert [*map(bound, ports)] == ports
