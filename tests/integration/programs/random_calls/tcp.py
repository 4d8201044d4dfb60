"""The calls on the TCP connections of one listener, with their options."""

import fcntl
import os
import select
import socket
import struct
import termios

from common import epoll_calls, some_of

PAUSE = 0.002
"""Lets the packets arrive."""
OPTIONS = [
    *((socket.SOL_SOCKET, it) for it in (socket.SO_KEEPALIVE, socket.SO_REUSEADDR)),
    *((socket.SOL_SOCKET, it) for it in (socket.SO_RCVLOWAT, socket.SO_OOBINLINE)),
    *((socket.IPPROTO_TCP, it) for it in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL)),
    (socket.IPPROTO_TCP, socket.TCP_KEEPCNT),
    (socket.IPPROTO_IP, socket.IP_TTL),
]
FACTS = socket.SO_ERROR, socket.SO_ERROR, socket.SO_TYPE, socket.SO_ACCEPTCONN, socket.SO_PROTOCOL


def calls(draw):  # noqa: C901 - a table of closures
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setblocking(False)
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for number, option in enumerate(OPTIONS[4:], 60):  # the usual values are the machine's
        listener.setsockopt(*option, number)
    sockets, (source, sink) = [listener], os.pipe2(os.O_NONBLOCK)

    def end():
        return draw.choice(sockets[1:][-6:] or sockets)

    def connect():
        sockets.append(dialer := socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK))
        for option in (*OPTIONS[4:], (socket.IPPROTO_TCP, socket.TCP_NODELAY)):
            dialer.setsockopt(*option, 50)
        return dialer.connect_ex(listener.getsockname())

    def accept():
        sockets.append(accepted := listener.accept()[0])
        accepted.setblocking(False)
        return accepted.fileno()

    def close():
        if (chosen := end()) is not listener:
            if draw.random() < 0.3:
                chosen.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            sockets.remove(chosen)
            chosen.close()

    def shutdown():
        how = draw.choice((socket.SHUT_WR, socket.SHUT_WR, socket.SHUT_RD, socket.SHUT_RDWR))
        return (chosen := end()) is listener or chosen.shutdown(how)

    def read_flags():
        return some_of(draw, socket.MSG_PEEK, socket.MSG_WAITALL, socket.MSG_DONTWAIT)

    def send_flags():
        return some_of(draw, socket.MSG_NOSIGNAL, socket.MSG_DONTWAIT, socket.MSG_EOR)

    return {
        "connect": connect,
        "accept": accept,
        "accept again": accept,
        "close": close,
        "send": lambda: end().send(draw.randbytes(draw.randrange(1, 20)), send_flags()),
        "sendmsg": lambda: end().sendmsg([draw.randbytes(2), draw.randbytes(3)], [], send_flags()),
        "recv": lambda: end().recv(draw.randrange(1, 30), read_flags()),
        "recvmsg": lambda: end().recvmsg(4, 0, read_flags())[:3],
        "discard": lambda: end().recv_into(bytearray(3), 3, socket.MSG_TRUNC),
        "splice in": lambda: os.splice(end().fileno(), sink, 4),
        "read the pipe": lambda: os.read(source, 9),
        "shutdown": shutdown,
        "available": lambda: fcntl.ioctl(end(), termios.FIONREAD, bytes(4)),
        "set": lambda: draw.choice(sockets).setsockopt(
            *draw.choice(OPTIONS), draw.choice((0, 5, 100))
        ),
        "get": lambda: end().getsockopt(*draw.choice(OPTIONS)),
        "fact": lambda: end().getsockopt(socket.SOL_SOCKET, draw.choice(FACTS)),
        "peer": lambda: end().getpeername()[0],
        "select": lambda: [*map(len, select.select(sockets, sockets, [], 0))],
        **epoll_calls(draw, end),
    }
