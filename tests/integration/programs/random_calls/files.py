"""The calls on files, directories and pipes, which share the open descriptors."""

import ctypes
import fcntl
import mmap
import os
import stat
import struct
import termios

from common import events, libc, some_of

PAUSE = 0
NAMES = ("a", "a", "b", "c", "d", "d/a", "d/b", "e")
HERE, NO_REPLACE, EXCHANGE, KEEP_SIZE, PUNCH_HOLE = -100, 1, 2, 1, 2
RWF_HIPRI, RWF_DSYNC, RWF_APPEND = 1, 2, 16  # not every Python has these, or their calls
CLOSED = 499
LOCK = struct.Struct("hhqqi4x")


def status(result):
    is_file = stat.S_ISREG(result.st_mode)
    return oct(result.st_mode), is_file and (result.st_size, result.st_nlink)


def seekable(descriptor):
    """Return a descriptor, unless it is a directory's, whose positions and size vary."""
    return CLOSED if stat.S_ISDIR(os.fstat(descriptor).st_mode) else descriptor


def vectored(name, descriptor, parts, offset, flags):
    """Return the result of preadv2 or pwritev2, and the parts after it."""
    buffers = [ctypes.create_string_buffer(part, len(part)) for part in parts]
    vector = b"".join(struct.pack("QQ", ctypes.addressof(it), len(it)) for it in buffers)
    return libc(name, descriptor, vector, len(parts), offset, flags), [it.raw for it in buffers]


def calls(draw):  # noqa: C901 - a table of closures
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

    def offset():
        return draw.choice((None, draw.randrange(60)))

    def flags():
        extras = os.O_CREAT, os.O_TRUNC, os.O_APPEND, os.O_EXCL, os.O_DSYNC, os.O_NOFOLLOW
        written = draw.choice((os.O_WRONLY, os.O_RDWR)) | some_of(draw, *extras, os.O_NONBLOCK)
        return draw.choice((some_of(draw, os.O_DIRECTORY, os.O_NOFOLLOW, os.O_PATH), written))

    def mapped():
        if os.fstat(descriptor := seekable(fd())).st_size == 0:
            return "empty"
        with mmap.mmap(descriptor, 0, draw.choice((mmap.MAP_SHARED, mmap.MAP_PRIVATE))) as memory:
            memory[:1] = b"m"
            memory.flush()
            return memory[:8]

    def lock(*commands):
        kind = draw.choice((fcntl.F_RDLCK, fcntl.F_WRLCK, fcntl.F_WRLCK, fcntl.F_UNLCK))
        given = LOCK.pack(kind, draw.randrange(3), draw.randrange(20), draw.randrange(-3, 9), 0)
        return LOCK.unpack(fcntl.fcntl(seekable(fd()), draw.choice(commands), given))[0]

    def read_with_flags():
        parts = [bytes(3), bytes(5)]
        return vectored("preadv2", fd(), parts, draw.randrange(-1, 9), some_of(draw, RWF_HIPRI))

    def write_with(flag, descriptor):
        return vectored("pwritev2", descriptor, [data()], draw.randrange(-1, 9), flag)[0]

    def copy_range():
        def position():
            return None if (at := offset()) is None else ctypes.byref(ctypes.c_long(at))

        source, target = fd(), fd()
        return libc("copy_file_range", source, position(), target, position(), 9, 0)

    def append():
        (made,) = keep(os.open(name(), os.O_RDWR))
        return write_with(RWF_APPEND, made)

    def moving(move):
        """A pipe would show later writes to the file that has filled it, so it is read at once."""
        source, target = fd(), fd()
        kinds = [stat.S_IFMT(os.fstat(it).st_mode) for it in (source, target)]
        if kinds != [stat.S_IFREG, stat.S_IFIFO]:
            return os.path.sameopenfile(source, target) or move(source, target)
        reader, writer = keep(*os.pipe2(os.O_NONBLOCK))
        return move(source, writer), os.read(reader, 99)

    def splice(source, target):
        return os.splice(source, target, 9, offset(), offset(), os.SPLICE_F_NONBLOCK)

    def flock():
        operation = draw.choice((fcntl.LOCK_EX, fcntl.LOCK_SH, fcntl.LOCK_UN))
        return fcntl.flock(fd(), operation | fcntl.LOCK_NB)

    def rename():
        mode = draw.choice((0, NO_REPLACE, EXCHANGE))
        return libc("renameat2", HERE, name().encode(), HERE, name().encode(), mode)

    def fallocate():
        mode = draw.choice((0, KEEP_SIZE, PUNCH_HOLE, KEEP_SIZE | PUNCH_HOLE))
        return libc("fallocate", fd(), mode, draw.randrange(20), draw.randrange(90))

    def link_unnamed():
        (made,) = keep(os.open(".", os.O_RDWR | os.O_TMPFILE, 0o600))
        return os.link(f"/proc/self/fd/{made}", name(), src_dir_fd=0, follow_symlinks=True)

    shown_flags = os.O_ACCMODE | os.O_APPEND | os.O_NONBLOCK | os.O_DSYNC | os.O_PATH
    return {
        "open": lambda: keep(os.open(name(), flags(), 0o666)),
        "open again": lambda: keep(os.open(name(), os.O_RDWR | os.O_CREAT, 0o600)),
        "open the same": lambda: keep(os.open("a", os.O_RDWR | os.O_CREAT, 0o600)),
        "close": lambda: os.close(fd()),
        "dup": lambda: keep(fcntl.fcntl(fd(), fcntl.F_DUPFD, draw.randrange(12))),
        "dup2": lambda: os.dup2(fd(), fd(), draw.random() < 0.5),
        "pipe": lambda: keep(*os.pipe2(os.O_NONBLOCK | some_of(draw, os.O_CLOEXEC))),
        "read": lambda: os.read(fd(), draw.randrange(30)),
        "pread": lambda: os.pread(fd(), 9, draw.randrange(60)),
        "preadv2": read_with_flags,
        "write": lambda: os.write(fd(), data()),
        "pwrite": lambda: os.pwrite(fd(), data(), draw.randrange(60)),
        "writev": lambda: os.writev(fd(), [data(), b"", data()]),
        "pwritev2": lambda: write_with(RWF_DSYNC, fd()),
        "append": append,
        "splice": lambda: moving(splice),
        "sendfile": lambda: moving(lambda source, target: os.sendfile(target, source, offset(), 9)),
        "copy_file_range": copy_range,
        "lseek": lambda: os.lseek(seekable(fd()), draw.randrange(-5, 50), draw.randrange(3)),
        "ftruncate": lambda: os.ftruncate(fd(), draw.randrange(80)),
        "truncate": lambda: os.truncate(name(), draw.randrange(80)),
        "fallocate": fallocate,
        "fsync": lambda: draw.choice((os.fsync, os.fdatasync))(fd()),
        "fstat": lambda: status(os.fstat(fd())),
        "stat": lambda: status(os.stat(name(), follow_symlinks=draw.random() < 0.5)),
        "access": lambda: os.access(name(), os.R_OK, follow_symlinks=draw.random() < 0.5),
        "chmod": lambda: os.chmod(name(), draw.choice((0o700, 0o755))),
        "umask": lambda: os.umask(draw.choice((0, 0o022, 0o077))),
        "get flags": lambda: fcntl.fcntl(fd(), fcntl.F_GETFL) & shown_flags,
        "set flags": lambda: fcntl.fcntl(
            fd(), fcntl.F_SETFL, os.O_NONBLOCK | some_of(draw, os.O_APPEND, os.O_DSYNC)
        ),
        "inheritable": lambda: os.get_inheritable(fd()),
        "available": lambda: fcntl.ioctl(seekable(fd()), termios.FIONREAD, bytes(4)),
        "flock": flock,
        "lock": lambda: lock(fcntl.F_SETLK),
        "lock the description": lambda: lock(fcntl.F_OFD_SETLK),
        "test a lock": lambda: lock(fcntl.F_GETLK) == fcntl.F_UNLCK,
        "mkdir": lambda: os.mkdir(draw.choice("de")),
        "rmdir": lambda: os.rmdir(name()),
        "unlink": lambda: os.unlink(name()),
        "rename": rename,
        "link": lambda: os.link(name(), name()),
        "link an unnamed file": link_unnamed,
        "symlink": lambda: os.symlink(draw.choice("abc"), name()),
        "readlink": lambda: os.readlink(name()),
        "listdir": lambda: sorted(os.listdir(draw.choice(".de"))),
        "mmap": mapped,
        "poll": lambda: events(fd()),
    }
