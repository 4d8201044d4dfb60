"""Three servers of etcd on loopback, and a client for them that is as cheap as ours.

etcd runs with its defaults: like ours, a write is synced on a majority before it is acknowledged,
and a read is linearizable, by index. A gRPC library would take more time for a request than etcd
itself. So `EtcdLoadClient` speaks just enough HTTP/2 (RFC 9113) to repeat one call.
"""

import json
import shutil
import struct
import subprocess
import urllib.request
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from model_check.bench.installations import THIS
from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.local_cluster import wait_for
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.server_process import ServiceError
from raft_ref.cluster.io.settings import Address

# The types of HTTP/2 frames.
_DATA = 0
_HEADERS = 1
_RESET = 3
_SETTINGS = 4
_PING = 6
_GOAWAY = 7
_WINDOW_UPDATE = 8
# Their flags.
_END_STREAM = _ACK = 1
_END_HEADERS = 4
_HEAD = struct.Struct(">BHBBI")
"""A frame begins with its length in three bytes, its type, its flags and its stream."""

_WINDOW = 2**30
"""The number of bytes that each update of the flow-control window lets the server send."""


def _frame(kind: int, flags: int, stream: int, content: bytes = b"") -> bytes:
    return _HEAD.pack(0, len(content), kind, flags, stream) + content


def _field(number: int, content: bytes) -> bytes:
    """A field of a protocol buffer, with fewer than 128 bytes."""
    return bytes([number << 3 | 2, len(content)]) + content


class EtcdLoadClient:
    """A `load.LoadClient` that repeats ``Put`` of a value, or without one ``Range`` of a key."""

    def __init__(self, key: str, value: str | None = None) -> None:
        # Field 1 is the key, and field 2 the value. gRPC prefixes a flag (not compressed) and the
        # length.
        message = _field(1, key.encode()) + (b"" if value is None else _field(2, value.encode()))
        self._body = struct.pack(">BI", 0, len(message)) + message
        headers = {
            b":path": b"/etcdserverpb.KV/" + (b"Range" if value is None else b"Put"),
            b":authority": HOST.encode(),
            b"content-type": b"application/grpc",
            b"te": b"trailers",
        }
        # HPACK (RFC 7541): POST and http are predefined, and the first call indexes the rest.
        literals = (b"\x40%c%s%c%s" % (len(n), n, len(v), v) for n, v in headers.items())
        self._headers = b"\x83\x86" + b"".join(literals)
        self._stream = -1
        self._unsent = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + _frame(_SETTINGS, 0, 0)
        self._unread = b""
        self._credit = 0
        self._expected = key.encode() if value is None else b""
        self._has_result = False

    def request(self) -> bytes:
        """The next call, after the frames that the server is owed."""
        # A client's streams have odd numbers.
        self._stream += 2
        if self._credit < _WINDOW // 2:
            self._credit += _WINDOW
            self._unsent += _frame(_WINDOW_UPDATE, 0, 0, struct.pack(">I", _WINDOW))
        call = _frame(_HEADERS, _END_HEADERS, self._stream, self._headers)
        content = self._unsent + call + _frame(_DATA, _END_STREAM, self._stream, self._body)
        # Later calls name all six headers by their indexes in HPACK's tables.
        self._headers = b"\x83\x86\xc1\xc0\xbf\xbe"
        self._unsent = b""
        self._has_result = False
        return content

    def receive(self, content: bytes) -> bool:
        """Whether the call has ended. One that fails has no message."""
        content = self._unread + content
        at = 0
        has_ended = False
        while len(content) - at >= _HEAD.size:
            high, low, kind, flags, _ = _HEAD.unpack_from(content, at)
            end = at + _HEAD.size + (high << 16 | low)
            if end > len(content):
                break
            body = content[at + _HEAD.size : end]
            at = end
            if kind == _DATA:
                self._credit -= len(body)
                self._has_result |= self._expected in body
            elif kind == _HEADERS and flags & _END_STREAM:
                has_ended = True
            elif kind in (_SETTINGS, _PING) and not flags & _ACK:
                self._unsent += _frame(kind, _ACK, 0, body if kind == _PING else b"")
            # A reset counts as a failure unless its error code is 0.
            elif kind == _GOAWAY or (kind == _RESET and any(body)):
                raise ClientError("ERR etcd has ended the connection or the call")
        self._unread = content[at:]
        if has_ended and not self._has_result:
            raise ClientError("ERR etcd has answered with an error, or without the key")
        return has_ended


def etcd_version() -> str:
    """The version of the ``etcd`` on the path. Raises `ServiceError` if there is none."""
    program = shutil.which("etcd")
    if program is None:
        raise ServiceError("etcd is missing: install Debian's etcd-server, or conda-forge's etcd")
    done = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)  # noqa: S603
    return done.stdout.partition("\n")[0].rpartition(" ")[2]


@contextmanager
def etcd_cluster(
    directory: Path, servers: int, *, is_recorded: bool = False
) -> Iterator[list[Address]]:
    """Run etcd in an empty directory; gives the addresses for clients."""
    ports = free_ports(3 * servers)
    clients, peers, proxies = ([f"http://{HOST}:{port}" for port in ports[n::3]] for n in range(3))
    names = [f"s{n}" for n in range(servers)]
    advertised = proxies if is_recorded else peers
    members = ",".join(map("{}={}".format, names, advertised, strict=True))
    with ExitStack() as stack:
        if is_recorded:
            stack.enter_context(_recorder(directory, zip(names, proxies, peers, strict=True)))
        for name, client, peer, url in zip(names, clients, peers, advertised, strict=True):
            options = {
                "name": name,
                "data-dir": directory / name,
                "listen-client-urls": client,
                "advertise-client-urls": client,
                "listen-peer-urls": peer,
                "initial-advertise-peer-urls": url,
                "initial-cluster": members,
            }
            command = ["etcd", *(f"--{name}={value}" for name, value in options.items())]
            quiet = subprocess.DEVNULL
            process = stack.enter_context(subprocess.Popen(command, stdout=quiet, stderr=quiet))  # noqa: S603
            stack.callback(process.kill)
        yield [Address(HOST, port) for port in ports[::3]]


@contextmanager
def _recorder(directory: Path, members: Iterable[tuple[str, str, str]]) -> Iterator[None]:
    """Run ``raft-ref record etcd``. Raises `ServiceError` unless it records everything."""
    command = [*THIS, "record", "etcd", str(directory / "wire.ndjson")]
    command += [word for each in members for word in ("--member", *each)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:  # noqa: S603
        try:
            if process.stdout is None or not process.stdout.readline():
                raise ServiceError("raft-ref record etcd does not start")
            yield
        finally:
            process.terminate()
            process.communicate()
    if process.returncode != 0:
        raise ServiceError(f"raft-ref record etcd has exit code {process.returncode}")


def etcd_leader(addresses: list[Address]) -> Address:
    """The address of the leader, as soon as there is one. Raises `TimeoutError`."""
    return wait_for(lambda: next(filter(_leads, addresses), None), "a leader of etcd")


def _leads(address: Address) -> bool:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        # An empty request, with a timeout of 2 seconds.
        with opener.open(f"http://{address}/v3/maintenance/status", b"{}", 2) as answer:
            status = json.load(answer)
    except OSError, ValueError:
        return False
    return bool(status.get("leader") == status["header"]["member_id"])
