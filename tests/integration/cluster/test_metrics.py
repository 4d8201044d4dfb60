"""The HTTP server for Prometheus, also with clients that misbehave."""

import asyncio
import socket
import time
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack
from threading import Thread
from unittest.mock import patch

import pytest
from prometheus_client import CollectorRegistry, Counter

from raft_ref.cluster.io import metrics_server
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.metrics_server import MAX_CONNECTIONS, serve_metrics
from raft_ref.cluster.io.settings import Address


@pytest.fixture
def address(monkeypatch: pytest.MonkeyPatch) -> Iterator[Address]:
    monkeypatch.setattr(metrics_server, "MAX_DURATION", 60)
    registry = CollectorRegistry()
    Counter("raft_things", "Things.", registry=registry).inc(3)
    found = Address(HOST, *free_ports(1))
    with asyncio.Runner() as runner:  # which ends the connections that are still being served
        loop, server = runner.get_loop(), runner.run(serve_metrics(found, registry))
        thread = Thread(target=loop.run_forever)
        thread.start()
        yield found
        loop.call_soon_threadsafe(server.close)
        loop.call_soon_threadsafe(loop.stop)
        thread.join()


def read(address: Address) -> str:
    with urllib.request.urlopen(f"http://{address}/metrics", timeout=60) as answer:
        return str(answer.read().decode())


def test_metrics_are_read(address: Address) -> None:
    assert "raft_things_total 3.0" in read(address)


def test_silent_connections_are_closed(address: Address) -> None:
    with patch.object(metrics_server, "MAX_DURATION", 0.2), ExitStack() as stack:
        connections = [
            stack.enter_context(socket.create_connection(address, 60))
            for _ in range(3 * MAX_CONNECTIONS)
        ]
        assert [each.recv(1) for each in connections] == [b""] * len(connections)
    assert "raft_things_total 3.0" in read(address)


def test_slow_connections_are_closed(address: Address) -> None:
    """They send a byte now and then, so they are never silent for long."""
    with patch.object(metrics_server, "MAX_DURATION", 0.2), ExitStack() as stack:
        open_ones = {
            stack.enter_context(socket.create_connection(address, 60))
            for _ in range(MAX_CONNECTIONS)
        }
        end = time.monotonic() + 60
        while open_ones and time.monotonic() < end:
            open_ones -= {each for each in open_ones if not accepts_a_byte(each)}
            time.sleep(0.05)
        assert not open_ones


def accepts_a_byte(connection: socket.socket) -> bool:
    try:
        connection.sendall(b"x")
    except OSError:
        return False
    return True


def test_an_address_in_use_is_an_error(address: Address) -> None:
    with pytest.raises(OSError, match="in use"):
        asyncio.run(serve_metrics(address, CollectorRegistry()))
