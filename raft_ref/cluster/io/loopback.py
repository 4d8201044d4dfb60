"""Finds unused TCP ports on 127.0.0.1, for clusters whose servers all run on this machine.

Each server's settings must name the ports of all others before any of them starts. So a server
cannot just bind port 0, and its ports must stay free until it binds them.
"""

import socket

from raft_ref.cluster.io.settings import Address

HOST = "127.0.0.1"


def free_address() -> Address:
    """An unused address on loopback."""
    return Address(HOST, *free_ports(1))


def free_ports(count: int) -> list[int]:
    """Unused ports. All are bound at the same time, so that they differ.

    Each is left in TIME_WAIT. For a minute, Linux then gives it to no other program that asks for
    any port, but a server can still bind it by its number.
    """
    sockets = [socket.create_server((HOST, 0)) for _ in range(count)]
    ports = [each.getsockname()[1] for each in sockets]
    for each in sockets:
        with each, socket.create_connection(each.getsockname()):
            each.accept()[0].close()
    return ports
