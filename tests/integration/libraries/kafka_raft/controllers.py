"""Unchanged Kafka controllers on loopback, behind relays that close connections on request."""

import re
import socket
import socketserver
import struct
import subprocess
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import NamedTuple

from model_check.building.maven import Maven
from tests.integration.libraries.kafka_raft import wire
from tests.support.java import output_of

NODES = 1, 2, 3
PATIENCE = 600
"""Seconds after which a condition counts as never met. It usually takes a few."""
_PAUSE = 0.3


class Links(NamedTuple):
    """The messages that pass the relays. No message is altered."""

    among: tuple[int, ...] = ()
    candidate: int = 0
    """The only server whose requests for votes arrive."""
    is_lost: Callable[[int, bytes], bool] = lambda follower, response: False
    """Chooses responses to Fetch."""

    def carry(self, client: int, server: int, api: int, response: bytes = b"") -> bool:
        if api == wire.API_VERSIONS or client == server:
            return True
        return (
            {client, server} <= {*self.among}
            and (api != wire.VOTE or client == self.candidate)
            and not (api == wire.FETCH and self.is_lost(client, response))
        )


class Controllers(ExitStack):
    """Three processes of ``kafka.Kafka`` with dynamic voters. They end with the ``with`` block."""

    def __init__(self, jars: Path, directory: Path) -> None:
        super().__init__()
        self.links = Links()
        self.clients: dict[int, wire.Client] = {}
        self._directory = directory
        self._java = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", f"{jars}/*"
        self._processes: dict[int, subprocess.Popen[bytes]] = {}

    def start(self) -> None:
        addresses = {node: self._start_relay(node) for node in NODES}
        for node in NODES:
            self._start_controller(node, addresses)

    def wait(self, condition):
        """Return the first true result of ``condition``. A call without an answer is repeated."""
        deadline = time.monotonic() + PATIENCE
        while time.monotonic() < deadline:
            for node, process in self._processes.items():
                assert process.poll() is None, self._output(node).read_text("utf-8")[-4000:]
            with suppress(OSError):
                if result := condition():
                    return result
            time.sleep(_PAUSE)
        raise AssertionError(f"the condition was never met; see the logs in {self._directory}")

    def batches(self, node: int) -> dict[int, bytes]:
        """Return the batches in a controller's log file, by their first offset."""
        (path,) = self._directory.glob(f"{node}/__cluster_metadata-0/*.log")
        rest, head, batches = path.read_bytes(), struct.Struct(">qi"), {}
        while len(rest) >= head.size:
            offset, length = head.unpack_from(rest)
            batches[offset], rest = rest[: head.size + length], rest[head.size + length :]
        return batches

    def offset_of(self, node: int, text: str) -> int | None:
        """Return the offset of the first batch with this text in a controller's log."""
        return next(
            (at for at, batch in self.batches(node).items() if text.encode() in batch), None
        )

    def _output(self, node: int) -> Path:
        return self._directory / f"{node}.out"

    def _start_controller(self, node: int, addresses: dict[int, str]) -> None:
        settings = {
            "process.roles": "controller",
            "node.id": node,
            "log.dirs": self._directory / str(node),
            "listeners": f"CONTROLLER://{wire.LOOPBACK}:0",
            "advertised.listeners": f"CONTROLLER://{addresses[node]}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": ",".join(addresses.values()),
            # Without idle records, the offsets do not depend on the speed of the machine.
            "metadata.max.idle.interval.ms": 0,
            "controller.quorum.election.timeout.ms": 3000,
            "controller.quorum.fetch.timeout.ms": 6000,
            "controller.quorum.request.timeout.ms": 6000,
        }
        config, output = self._directory / f"{node}.properties", self._output(node)
        config.write_text("".join(f"{key}={value}\n" for key, value in settings.items()), "utf-8")
        voters = (f"{n}@{at}:{wire.uuid_text(wire.directory_id(n))}" for n, at in addresses.items())
        options = "-t", wire.CLUSTER_ID, "-c", config, "--initial-controllers", ",".join(voters)
        output_of("java", *self._java, "kafka.tools.StorageTool", "format", *options)
        command = [Maven.find_tool("java"), *self._java, "kafka.Kafka", config]
        with output.open("wb") as file:
            process = subprocess.Popen(command, stdout=file, stderr=file)  # noqa: S603
        self._processes[node] = self.enter_context(process)
        self.callback(process.kill)
        listening = re.compile(r"Awaiting socket connections on \S+:(\d+)\.")
        found = self.wait(lambda: listening.search(output.read_text("utf-8")))
        self.clients[node] = wire.Client(int(found[1]))

    def _start_relay(self, node: int) -> str:
        def serve(connection: socket.socket, *_) -> None:
            if node in self.clients:
                with suppress(OSError):
                    self._relay(connection, node)
            time.sleep(_PAUSE)  # the client reconnects at once

        relay = self.enter_context(socketserver.ThreadingTCPServer((wire.LOOPBACK, 0), serve))
        relay.daemon_threads = True
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        self.callback(relay.shutdown)
        return f"{wire.LOOPBACK}:{relay.server_address[1]}"

    def _relay(self, client: socket.socket, node: int) -> None:
        with socket.create_connection((wire.LOOPBACK, self.clients[node].port)) as server:
            while True:
                api, sender = wire.api_and_sender(request := wire.read_frame(client))
                if not self.links.carry(sender, node, api):
                    return
                wire.send_frame(server, request)
                response = wire.read_frame(server)
                if not self.links.carry(sender, node, api, response):
                    return
                wire.send_frame(client, response)
