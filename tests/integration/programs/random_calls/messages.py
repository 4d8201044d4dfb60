"""The calls on Unix sockets of each kind, which may pass descriptors, and on UDP sockets."""

import fcntl
import os
import socket
import termios

from common import epoll_calls, some_of

PAUSE = 0.002
"""Lets the datagrams arrive."""
KINDS = socket.SOCK_STREAM, socket.SOCK_DGRAM, socket.SOCK_SEQPACKET


def calls(draw):  # noqa: C901 - a table of closures
    sockets, listeners = [], {}
    for kind in socket.SOCK_STREAM, socket.SOCK_SEQPACKET:
        listeners[kind] = socket.socket(socket.AF_UNIX, kind | socket.SOCK_NONBLOCK)
        listeners[kind].bind(kind.name)
        listeners[kind].listen()

    def keep(*added):
        for each in added:
            each.setblocking(False)
        sockets.extend(added)
        return [it.fileno() for it in added]

    def end():
        return draw.choice(sockets[-6:])

    def connect():
        keep(dialer := socket.socket(socket.AF_UNIX, draw.choice([*listeners])))
        return dialer.connect(draw.choice([*listeners]).name)

    def udp_pair():
        first, second = (socket.socket(type=socket.SOCK_DGRAM) for _ in "12")
        for each in first, second:
            each.bind(("127.0.0.1", 0))
        first.connect(second.getsockname())
        second.connect(first.getsockname())
        return keep(first, second)

    def close():
        if len(sockets) > 1:
            sockets.remove(chosen := end())
            chosen.close()

    def pass_a_pipe():
        source, sink = os.pipe()
        os.write(sink, draw.randbytes(2))
        try:
            return socket.send_fds(end(), [draw.randbytes(3)], [source] * draw.randrange(1, 3))
        finally:
            os.close(source)
            os.close(sink)

    def send():
        """Kernels differ in whether an unread empty packet resets a connection at its close."""
        chosen, data = end(), draw.randbytes(draw.randrange(9))
        return chosen.send(data or b"a" * (chosen.type == socket.SOCK_SEQPACKET))

    def recvmsg():
        flags = some_of(draw, socket.MSG_PEEK, socket.MSG_WAITALL, socket.MSG_CMSG_CLOEXEC)
        return end().recvmsg(draw.randrange(1, 12), draw.choice((0, 20, 99)), flags)[:3]

    def receive():
        flags = some_of(draw, socket.MSG_PEEK, socket.MSG_WAITALL, socket.MSG_TRUNC)
        return end().recv_into(data := bytearray(draw.randrange(1, 12)), 0, flags), data

    keep(*socket.socketpair())
    return {
        "pair": lambda: keep(*socket.socketpair(type=draw.choice(KINDS))),
        "udp pair": udp_pair,
        "connect": connect,
        "accept": lambda: keep(draw.choice([*listeners.values()]).accept()[0]),
        "close": close,
        "send": send,
        "writev": lambda: os.writev(end().fileno(), [draw.randbytes(2), draw.randbytes(3)]),
        "pass a pipe": pass_a_pipe,
        "recv": receive,
        "recvmsg": recvmsg,
        "read": lambda: os.read(end().fileno(), draw.randrange(9)),
        "shutdown": lambda: draw.random() < 0.3 and end().shutdown(draw.randrange(3)),
        "available": lambda: fcntl.ioctl(end(), termios.FIONREAD, bytes(4)),
        "error": lambda: end().getsockopt(socket.SOL_SOCKET, socket.SO_ERROR),
        "peer": lambda: bool(end().getpeername()),
        **epoll_calls(draw, end),
    }
