"""Simulated sockets, blocking or not, for a user's Python Raft that runs on threads.

`raft_ref.aio.serving` calls `install` once, when the adapter starts. From then on, a server that
calls ``socket.socket()`` gets a `Socket`, whose bytes travel through the network in memory.

Unless the run has short reads, a read returns bytes of only one frame, as it does on a network that
is not congested. A write never blocks, but may be short; see `raft_ref.aio.choices`. The sockets of
one server reach each other directly.

A `Socket` keeps its state in an `End`, which buffers what arrives. Its ``transport`` is None until
it connects or listens, and a `Connection` if it leads to another server. A *frame* is the bytes of
one message.
"""

import errno
import os
import socket
import ssl
import struct
from typing import Any, NoReturn

from raft_ref.aio.choices import LARGEST_BUFFER
from raft_ref.aio.errors import CallFailed, calling_place, refuse_here
from raft_ref.aio.loop import SOCKET_ADVICE, current, running
from raft_ref.aio.network.streams import Connection
from raft_ref.aio.sandbox.patching import in_server, replace_in_servers, replace_methods
from raft_ref.aio.threads.scheduler import scheduler
from raft_ref.aio.threads.socket_ends import End, link

_subclasses: dict[type, type] = {}


def install() -> None:
    """Let servers make virtual sockets, and resolve each name to itself."""
    real = socket.socket.__new__

    def new(cls: Any, /, *args: Any, **kwargs: Any) -> Any:
        if in_server() and not issubclass(cls, Socket):
            if cls is not socket.socket and cls not in _subclasses:
                _subclasses[cls] = type(cls.__name__, (cls, Socket), {})
            cls = _subclasses.get(cls, Socket)
        return real(cls, *args, **kwargs)

    socket.socket.__new__ = new  # type: ignore[assignment]
    replace_in_servers(socket, "socketpair", lambda *_, **__: _pair())
    replace_in_servers(socket, "getaddrinfo", _getaddrinfo)
    replace_in_servers(socket, "gethostbyname", _address_of)
    for name in "gethostbyaddr", "gethostbyname_ex":
        replace_in_servers(socket, name, lambda host: (host, [], [_address_of(host)]))
    replace_methods(ssl.SSLContext, {"wrap_socket": _refuse_tls})


def _address_of(host: Any) -> Any:
    return "127.0.0.1" if host in ("localhost", None, socket.gethostname()) else host


def _getaddrinfo(host: Any, port: Any, family: int = 0, type: int = 0, *_: Any, **__: Any) -> Any:  # noqa: A002
    kind = socket.SocketKind(type or socket.SOCK_STREAM)
    return [(socket.AF_INET, kind, 0, "", (_address_of(host), int(port or 0)))]


def _refuse_tls(*_: object, **__: object) -> NoReturn:
    refuse_here("uses TLS on a blocking socket", "Nothing was sent. Turn TLS off in start()")


def _error(number: int) -> OSError:
    return OSError(number, os.strerror(number))


def _pair() -> tuple[Socket, Socket]:
    first, second = Socket(socket.AF_UNIX), Socket(socket.AF_UNIX)
    link(first._end, second._end)
    return first, second


class Socket(socket.socket):
    """A socket without a descriptor of the kernel. The methods are those of `socket.socket`."""

    family: Any = socket.AF_INET
    type: Any = socket.SOCK_STREAM
    proto: Any = 0
    timeout: Any = None
    _descriptor = -1
    _is_bound = False
    _closed: bool

    def __init__(self, family: int = -1, type: int = -1, proto: int = -1, fileno: Any = None):  # noqa: A002
        threads = scheduler()
        if fileno is not None and fileno not in threads.sockets:
            refuse_here("uses a real socket", SOCKET_ADVICE)
        self._io_refs = 0
        self._closed = False
        self._is_shut = False
        self.family = socket.AF_INET if family == -1 else socket.AddressFamily(family)
        # The higher bits of the type are flags, such as SOCK_CLOEXEC.
        self.type = socket.SOCK_STREAM if type == -1 else socket.SocketKind(type & 0xF)
        self.timeout = socket.getdefaulttimeout()
        self._descriptor = next(threads.descriptors) if fileno is None else fileno
        self._end: End = threads.sockets.get(fileno) or End()
        threads.sockets[self._descriptor] = self._end
        self._number = self._descriptor

    def __hash__(self) -> int:
        return int(self._number)

    def __del__(self) -> None:
        if self._descriptor >= 0 and self._end.threads.loop is current.loop:
            self._real_close()

    def _open_end(self) -> End:
        end = self._end
        if thread := running().thread:
            thread.check_alive()
        if self._descriptor < 0:
            raise _error(errno.EBADF)
        if end.threads.loop is not current.loop:  # a pool in an installed package has kept it
            raise _error(errno.ECONNRESET)
        return end

    # --- connecting ------------------------------------------------------------------------------

    def bind(self, address: Any) -> None:
        end = self._open_end()
        end.own = address
        self._is_bound = True
        if self.type == socket.SOCK_DGRAM and self.family != socket.AF_UNIX:
            running().network.open_endpoint(end, address, end.peer)

    def listen(self, backlog: int = 0) -> None:
        end = self._open_end()
        network = running().network
        if self.family != socket.AF_UNIX:
            port = end.own[1] or network.free_port()
            end.own = _address_of(end.own[0] or "0.0.0.0"), port  # noqa: S104 - no real socket
            end.transport = network.listen(end.incoming, end.own)

    def accept(self) -> tuple[Socket, Any]:
        end = self._readable(0)
        if not end.received:
            raise _error(errno.EINVAL)
        end.threads.sockets[descriptor := next(end.threads.descriptors)] = end.received.popleft()[0]
        end.threads.progress += 1  # tells the scheduler that a thread that polls is not idle
        accepted = Socket(self.family, self.type, fileno=descriptor)
        return accepted, accepted._end.peer

    def connect(self, address: Any) -> None:
        end = self._open_end()
        network = running().network
        if self.family == socket.AF_UNIX:
            refuse_here("connects to a Unix socket", "Nothing was sent. Use TCP, or self.call()")
        if self.type == socket.SOCK_DGRAM:
            end.peer = address
            end.own = end.own if end.transport else (network.host(), 0)
        elif end.transport:
            raise _error(errno.EISCONN)
        elif (own := network.own_listener(address)) and hasattr(own.factory, "__self__"):
            # A blocking socket of this same server listens there.
            end.own = network.host(), network.free_port()
            (other := own.factory()).own = address
            link(end, other)
        elif not own and network.is_client(address):
            # The Raft calls a client back. None exists, so the data goes nowhere.
            (client := End()).own = address
            link(end, client)
            end.eof_received()
        else:
            network.connect(end, address)

    def connect_ex(self, address: Any) -> int:
        try:
            self.connect(address)
        except OSError as error:
            return error.errno or errno.ECONNRESET
        return 0

    # --- reading and writing ---------------------------------------------------------------------

    def _readable(self, flags: int) -> End:
        end = self._open_end()
        timeout = 0 if flags & socket.MSG_DONTWAIT else self.timeout
        # The option is a ``struct timeval``, and all zeros mean no limit.
        limit = end.options.get((socket.SOL_SOCKET, socket.SO_RCVTIMEO), bytes(16))
        seconds, microseconds = struct.unpack_from("ll", limit)
        longest = (seconds + microseconds / 1e6 or None) if timeout is None else timeout
        transport = end.transport
        threads = end.threads
        if transport is None and self.type == socket.SOCK_STREAM and self.family != socket.AF_UNIX:
            raise _error(errno.ENOTCONN)
        # A thread that reads where it has written awaits a reply, which the checker may time out.
        is_call = isinstance(transport, Connection) and end.writer is threads.loop.thread
        if is_call and timeout != 0 and not end.is_readable():
            transport.is_awaited = True
        end.readers += 1
        is_readable = threads.wait_until(end.is_readable, threads.readers, longest)
        end.readers -= 1
        if is_call:
            transport.is_awaited = False
        if not is_readable:
            raise TimeoutError("timed out") if timeout else _error(errno.EAGAIN)
        if end.error and not end.received:
            end.error = None
            raise CallFailed("timed out") if timeout else _error(errno.ECONNRESET)
        # A blocking call outlasts a `close` by another thread, until the peer closes too.
        return end if timeout is None else self._open_end()

    def recvfrom(self, bufsize: int, flags: int = 0) -> tuple[bytes, Any]:
        end = self._readable(flags)
        if not end.received:
            if thread := running().thread:
                # If the thread raises before it next waits, the closed connection may excuse that.
                thread.last_end_of_stream = thread.slices
            return b"", None
        data, sender = end.received[0]
        if not flags & socket.MSG_PEEK:
            end.received.popleft()
            end.threads.progress += 1  # as in `accept`
            if len(data) > bufsize and self.type == socket.SOCK_STREAM:
                end.received.appendleft((data[bufsize:], sender))
            elif flags & socket.MSG_WAITALL and len(data) < bufsize:
                data += self.recv(bufsize - len(data), flags)
        return data[:bufsize], sender

    def recv(self, bufsize: int, flags: int = 0) -> bytes:
        return self.recvfrom(bufsize, flags)[0] if bufsize else b""

    def recvfrom_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> tuple[int, Any]:
        view = memoryview(buffer).cast("B")
        data, sender = self.recvfrom(nbytes or len(view), flags)
        view[: len(data)] = data
        return len(data), sender

    def recv_into(self, buffer: Any, nbytes: int = 0, flags: int = 0) -> int:
        return self.recvfrom_into(buffer, nbytes, flags)[0]

    def send(self, data: Any, flags: int = 0) -> int:
        return self._send(data, waits=self.timeout is None and not flags & socket.MSG_DONTWAIT)

    def _send(self, data: Any, *, waits: bool) -> int:
        end = self._open_end()
        data = bytes(memoryview(data))
        running().network.finish_connecting(self)
        if self.type == socket.SOCK_DGRAM and end.peer:
            return self.sendto(data, end.peer)
        if end.peer is None or self._is_shut or (end.has_ended and _is_broken(end)):
            raise _error(errno.EPIPE)
        end.writer = end.threads.loop.thread
        if not waits and isinstance(end.transport, Connection):
            # The trial before the check notes such a send. Only a Raft that makes one gets runs
            # with a small buffer, in which a send may be short.
            end.threads.traits.sends_without_waiting |= end.threads.traits.is_learning
        taken = data if waits else data[: end.send_buffer()]
        if len(taken) < len(data) and end.send_buffer() < LARGEST_BUFFER:
            end.transport.write_part(taken, data[len(taken) :])
            short = f"a send takes only {len(taken):,} bytes, as Linux allows"
            end.threads.loop.notes.append(f"{calling_place()}: {short}")
        elif taken:
            end.transport.write(taken)
        return len(taken)

    def sendall(self, data: Any, flags: int = 0) -> None:
        self._send(data, waits=True)

    def sendmsg(self, buffers: Any, ancdata: Any = (), flags: int = 0, *_: Any) -> int:
        return self.send(b"".join(buffers), flags)

    def sendto(self, data: Any, *flags_and_address: Any) -> int:
        if self.type == socket.SOCK_STREAM:
            return self.send(data)
        end = self._open_end()
        data = bytes(memoryview(data))
        if end.transport is None:
            running().network.open_endpoint(end, None, end.peer)
        address = flags_and_address[-1]
        # A datagram for an unknown client is dropped.
        if end.transport.has_heard_from(address) or not running().network.is_client(address):
            end.transport.sendto(data, address)
        return len(data)

    # --- closing ---------------------------------------------------------------------------------

    def shutdown(self, how: int) -> None:
        end = self._open_end()
        if end.transport is None:
            raise _error(errno.ENOTCONN)
        if how != socket.SHUT_RD and hasattr(end.transport, "write_eof"):
            self._is_shut = True
            end.transport.write_eof()
        if how != socket.SHUT_WR:
            end.eof_received()

    def _real_close(self) -> None:
        end = self._end
        was_open = end.threads.sockets.pop(self._descriptor, None)
        if was_open and end.transport:
            end.transport.close()
        self._descriptor = -1

    def detach(self) -> int:
        descriptor = self._descriptor
        self._closed = True
        self._descriptor = -1
        return descriptor

    def dup(self) -> NoReturn:
        refuse_here("duplicates a socket", "Use the socket itself, or self.call()")

    # --- options ---------------------------------------------------------------------------------

    def fileno(self) -> int:
        return self._descriptor

    def getsockname(self) -> Any:
        end = self._open_end()
        # Binding the port 0 asks for any free one.
        if self._is_bound and end.transport is None and end.own[1:2] == (0,):
            end.own = end.own[0], running().network.free_port()
        return end.own

    def getpeername(self) -> Any:
        if (peer := self._open_end().peer) is None:
            raise _error(errno.ENOTCONN)
        return peer

    def settimeout(self, value: float | None) -> None:
        if value is not None and value < 0:
            raise ValueError("Timeout value out of range")
        self.timeout = None if value is None else float(value)

    def gettimeout(self) -> Any:
        return self.timeout

    def setblocking(self, flag: bool) -> None:
        self.timeout = None if flag else 0.0

    def getblocking(self) -> bool:
        return bool(self.timeout != 0)

    def getsockopt(self, level: int, option: int, *_: Any) -> Any:
        usual = {socket.SO_TYPE: self.type, socket.SO_RCVBUF: LARGEST_BUFFER}
        usual[socket.SO_SNDBUF] = self._end.send_buffer()
        default = int(usual.get(option, 0)) if level == socket.SOL_SOCKET else 0
        return self._end.options.get((level, option), default)

    def setsockopt(self, level: int, option: int, value: Any, *_: Any) -> None:
        self._end.options[level, option] = value

    def get_inheritable(self) -> bool:
        return False

    def set_inheritable(self, inheritable: bool) -> None:
        pass


def _is_broken(end: End) -> bool:
    return isinstance(end.transport, Connection) and end.transport.is_closing()
