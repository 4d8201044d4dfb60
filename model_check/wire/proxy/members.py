"""The addresses of the etcd members behind the recording proxy, and the detection of their crashes.

A proxy cannot see a crash. It takes a process for dead only on hard evidence: its port, which had
accepted connections, refuses them, and all its connections have ended. A quicker restart goes
unnoticed. That can hide a violation from the later check, but causes no false positive.
"""

import asyncio
import socket
import struct
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from ipaddress import ip_address
from urllib.parse import urlsplit

from raft_ref.cluster.io.settings import Address

CONNECT_SECONDS = 5.0
_HOLD_SECONDS = 1.0
"""How long a connection that watches a member stays open. etcd may wait for it when it stops."""
_RETRY_SECONDS = 0.005
"""The pause between two connections to a member that was running."""
_ABSENT_SECONDS = 0.05
"""The pause between two attempts to reach a member that is known to be down."""


@dataclass(eq=False, slots=True)
class MemberProcess:
    """One run of a member's process, from its start to its exit."""

    name: str
    was_running: bool = False
    """Whether the process may have run before the recording began."""
    connections: int = 0
    """The number of its connections through the proxy that it has not closed."""
    has_ended: bool = False


@dataclass(eq=False, slots=True)
class ProxiedMember:
    """A member of the cluster, or one that may be added."""

    name: str
    proxy: Address
    """The address on which the proxy listens for this member."""
    peer: Address
    """The address on which the member itself listens."""
    is_spare: bool = False
    """Whether the member is outside the initial cluster, and may join later."""
    process: MemberProcess = field(init=False)
    """The running process, or the next process if the member is down."""

    def __post_init__(self) -> None:
        self.process = MemberProcess(self.name, was_running=True)

    @property
    def advertised_url(self) -> str:
        """The URL under which other members reach it."""
        host = socket.gethostname() if self.proxy.is_any else self.proxy.host
        return f"http://{Address(host, self.proxy.port)}"

    def listens_on(self, address: Address) -> bool:
        """Whether a connection to ``address`` would loop back to this member's proxy port."""
        is_local = address.is_loopback or address.is_any
        is_wide = self.proxy.is_any or (address.is_any and self.proxy.is_loopback)
        return address == self.proxy or (address.port == self.proxy.port and is_local and is_wide)

    def is_at(self, url: str) -> bool:
        """Whether a URL leads to this member's proxy port. For a host name, the port decides."""
        try:
            parts = urlsplit(url)
            is_port = parts.port == self.proxy.port
        except ValueError:
            return False
        try:
            host = ip_address(parts.hostname or "")
        except ValueError:
            return is_port
        return is_port and (self.proxy.is_any or host == ip_address(self.proxy.host))


def member_at(members: Iterable[ProxiedMember], urls: Sequence[str]) -> ProxiedMember | None:
    """Return the member that has these peer URLs; None if any of the URLs bypasses the proxy."""
    return next((member for member in members if urls and all(map(member.is_at, urls))), None)


async def watch(member: ProxiedMember, on_death: Callable[[MemberProcess], None]) -> None:
    """Keep an idle connection to a member, until cancelled. Whenever its process has died, mark
    that process as ended, and call ``on_death``."""
    was_reached = False
    refusals = 0
    while True:
        try:
            await _stay_connected(member.peer)
            was_reached = True
            refusals = 0
        except ConnectionRefusedError:
            refusals += 1
        except OSError:
            # Other errors, such as a timeout, may come from a partition, and prove no crash.
            refusals = 0
        process = member.process
        if refusals and not was_reached:
            process.was_running = False
        # Wait for a second refusal: by then, the proxy has accepted the last connections that the
        # process opened.
        elif refusals > 1 and not process.connections:
            process.has_ended = True
            was_reached = False
            member.process = MemberProcess(member.name)
            on_death(process)
        await asyncio.sleep(_RETRY_SECONDS if was_reached else _ABSENT_SECONDS)


async def _stay_connected(address: Address) -> None:
    """Connect, and return as soon as the other side closes. Raises `OSError` if it cannot."""
    reader, writer = await connect(address)
    try:
        with suppress(OSError):
            async with asyncio.timeout(_HOLD_SECONDS):
                await reader.read(1)
    finally:
        writer.close()


async def connect(address: Address) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Open a connection to the member. Raises `OSError`, which includes `TimeoutError`."""
    async with asyncio.timeout(CONNECT_SECONDS):
        reader, writer = await asyncio.open_connection(*address)
    if writer.get_extra_info("sockname") == writer.get_extra_info("peername"):
        # Nothing listens, and the system has chosen that very port as the source. A reset frees it.
        reset = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, reset)
        writer.close()
        raise ConnectionRefusedError
    return reader, writer
