"""Makes random calls on files or sockets, and prints each result: random_calls.py KIND SEED DIR.

The output must be the same on Linux and under the supervisor.
"""

import errno
import fcntl
import mmap
import os
import random
import select
import socket
import stat
import struct
import sys
import termios
import time

NAMES = ("a", "b", "c", "d", "d/a", "d/b", "e")
SHOWN_EVENTS = select.POLLIN | select.POLLOUT | select.POLLERR | select.POLLHUP | select.POLLRDHUP


def status(result):
    is_file = stat.S_ISREG(result.st_mode)
    return oct(result.st_mode), is_file and (result.st_size, result.st_nlink)


def file_calls(draw):
    """Return the calls on files and pipes, which share the open descriptors."""
    opened = [os.open("a", os.O_RDWR | os.O_CREAT, 0o600)]

    def keep(*descriptors):
        opened.extend(descriptors)
        return descriptors

    def name():
        return draw.choice(NAMES)

    def fd():
        return draw.choice(opened[-6:])

    def data():
        return draw.randbytes(draw.choice((1, 7, 40)))

    def flags():
        extras = os.O_CREAT, os.O_CREAT, os.O_TRUNC, os.O_APPEND, os.O_EXCL, os.O_DSYNC
        access = draw.choice((os.O_WRONLY, os.O_RDWR, os.O_RDWR))
        return draw.choice((os.O_RDONLY, *[access | draw.choice(extras) | draw.choice(extras)] * 4))

    def mapped():
        with mmap.mmap(fd(), 0) as memory:
            memory[:1] = b"m"
            memory.flush()
            return memory[:8]

    return {
        "open": lambda: keep(os.open(name(), flags(), 0o640)),
        "open again": lambda: keep(os.open(name(), os.O_RDWR | os.O_CREAT, 0o600)),
        "close": lambda: os.close(fd()),
        "dup": lambda: keep(os.dup(fd())),
        "dup2": lambda: os.dup2(fd(), fd()),
        "pipe": lambda: keep(*os.pipe2(os.O_NONBLOCK)),
        "read": lambda: os.read(fd(), draw.randrange(30)),
        "pread": lambda: os.pread(fd(), 9, draw.randrange(60)),
        "readv": lambda: (os.readv(fd(), parts := [bytearray(3), bytearray(5)]), parts),
        "write": lambda: os.write(fd(), data()),
        "pwrite": lambda: os.pwrite(fd(), data(), draw.randrange(60)),
        "writev": lambda: os.writev(fd(), [data(), b"", data()]),
        "lseek": lambda: os.lseek(seekable(fd()), draw.randrange(-5, 50), draw.randrange(3)),
        "ftruncate": lambda: os.ftruncate(fd(), draw.randrange(80)),
        "truncate": lambda: os.truncate(name(), draw.randrange(80)),
        "fallocate": lambda: os.posix_fallocate(fd(), 0, draw.randrange(1, 90)),
        "fsync": lambda: os.fsync(fd()),
        "fstat": lambda: status(os.fstat(fd())),
        "stat": lambda: status(os.stat(name())),
        "lstat": lambda: status(os.lstat(name())),
        "access": lambda: os.access(name(), os.R_OK),
        "flags": lambda: fcntl.fcntl(fd(), fcntl.F_GETFL) & (os.O_ACCMODE | os.O_APPEND),
        "flock": lambda: fcntl.flock(fd(), fcntl.LOCK_EX | fcntl.LOCK_NB),
        "mkdir": lambda: os.mkdir(draw.choice("de")),
        "rmdir": lambda: os.rmdir(name()),
        "unlink": lambda: os.unlink(name()),
        "rename": lambda: os.rename(name(), name()),
        "link": lambda: os.link(name(), name()),
        "symlink": lambda: os.symlink(draw.choice("abc"), name()),
        "readlink": lambda: os.readlink(name()),
        "listdir": lambda: sorted(os.listdir(draw.choice(".de"))),
        "mmap": mapped,
        "poll": lambda: events(fd()),
    }


def seekable(descriptor):
    """Return a descriptor, unless it is a directory's, whose positions vary."""
    return -1 if stat.S_ISDIR(os.fstat(descriptor).st_mode) else descriptor


def events(descriptor):
    poll = select.poll()
    poll.register(descriptor, SHOWN_EVENTS)
    return [happened for _, happened in poll.poll(0)]


def socket_calls(draw):
    """Return the calls on the TCP connections of one listener, which never block."""
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setblocking(False)
    sockets, epoll = [listener], select.epoll()

    def end():
        return draw.choice(sockets[1:][-6:] or sockets)

    def connect():
        sockets.append(dialer := socket.socket())
        dialer.setblocking(False)
        dialer.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return dialer.connect_ex(listener.getsockname())

    def accept():
        sockets.append(accepted := listener.accept()[0])
        accepted.setblocking(False)
        accepted.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return accepted.fileno()

    def close():
        if (chosen := end()) is not listener:
            if draw.random() < 0.3:
                chosen.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            sockets.remove(chosen)
            chosen.close()

    return {
        "connect": connect,
        "accept": accept,
        "accept again": accept,
        "close": close,
        "send": lambda: end().send(draw.randbytes(draw.randrange(1, 20))),
        "sendmsg": lambda: end().sendmsg([draw.randbytes(2), draw.randbytes(3)]),
        "recv": lambda: end().recv(draw.randrange(1, 30)),
        "recvmsg": lambda: end().recvmsg(4)[0],
        "peek": lambda: end().recv(5, socket.MSG_PEEK),
        "shutdown": lambda: draw.choice(sockets[1:] or [socket.socket()]).shutdown(socket.SHUT_WR),
        "available": lambda: len(sockets) > 1 and fcntl.ioctl(end(), termios.FIONREAD, bytes(4)),
        "error": lambda: end().getsockopt(socket.SOL_SOCKET, socket.SO_ERROR),
        "peer": lambda: end().getpeername()[0],
        "poll": lambda: events(draw.choice(sockets)),
        "select": lambda: [*map(len, select.select(sockets, sockets, [], 0))],
        "register": lambda: epoll.register(
            end(), select.EPOLLIN | draw.choice((0, select.EPOLLONESHOT))
        ),
        "unregister": lambda: epoll.unregister(end()),
        "epoll": lambda: sorted(epoll.poll(0)),
    }


def main(kind, seed, directory):
    os.chdir(directory)
    os.umask(0o022)
    draw = random.Random(seed)  # noqa: S311
    calls = {"files": file_calls, "sockets": socket_calls}[kind](draw)
    for step in range(300):
        name = draw.choice([*calls])
        try:
            result = calls[name]()
        except OSError as error:
            result = errno.errorcode[error.errno]
        except ValueError:  # mmap of an empty file
            result = "invalid"
        print(step, name, result, flush=True)
        if kind == "sockets":
            time.sleep(0.002)  # lets the packets arrive
    print("done", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
