"""Gives up the right to change files, by Linux's Landlock; see landlock(7).

A restriction needs no privileges and cannot be undone. It binds the calling thread, and the threads
and processes that it starts later, in any language. It leaves reading alone. It does not cover
descriptors that are already open, nor a file's mode, owner, times and extended attributes.

As a script, ``landlock.py PATH... -- COMMAND...`` runs a command that can write only these paths.
So this file imports nothing but the standard library.
"""

import ctypes
import errno
import os
import stat
import struct
import sys
from collections.abc import Iterable

DEVICES = "/dev/null", "/dev/zero", "/dev/full", "/dev/tty", "/dev/stdout", "/dev/stderr"
"""The devices that stay writable."""
SHARED_MEMORY = "/dev/shm"  # noqa: S108 - where the C library keeps semaphores

_CREATE_RULESET, _ADD_RULE, _RESTRICT_SELF = 444, 445, 446  # the numbers of the system calls
_GET_VERSION = 1
_PATH_RULE = 1
_PORT_RULE = 2
_SET_NO_NEW_PRIVS = 38

_WRITE = 1 << 1
_REFER = 1 << 13
_TRUNCATE = 1 << 14
_CONNECT_UNIX = 1 << 16
_REMOVE_AND_MAKE = 0b1_1111_1111 << 4  # two rights to remove, and seven to make each kind of file
_BIND_TCP = 1
_CONNECT_TCP = 2
_BIND_UDP = 4
_SEND_UDP = 8
_ABSTRACT_SOCKETS = 1
_SIGNALS = 2

# The rights that each version of the ABI adds. A kernel rejects those of later versions. Version 1
# forbids every move between directories, and version 2 lets a rule allow it.
_CHANGES = {1: _WRITE | _REMOVE_AND_MAKE, 2: _REFER, 3: _TRUNCATE}
_NAMED_SOCKETS = {9: _CONNECT_UNIX}
_NETWORK = {4: _BIND_TCP | _CONNECT_TCP, 10: _BIND_UDP | _SEND_UDP}
_SCOPES = {6: _ABSTRACT_SOCKETS | _SIGNALS}
_OPEN_PORTS = {0: _BIND_TCP | _BIND_UDP, 53: _SEND_UDP}
"""Imports look for a free port, and resolve names."""


def version() -> int:
    """Return the version of the kernel's Landlock ABI; 0 if there is none, or it is turned off."""
    try:
        return _call(_CREATE_RULESET, None, 0, _GET_VERSION) if sys.platform == "linux" else 0
    except OSError:
        return 0


def restrict(writable: Iterable[str | os.PathLike[str]], *, isolates: bool = False) -> None:
    """Let this thread change only the `DEVICES`, and what is in or below the ``writable`` paths
    that exist. If it ``isolates``, also forbid connections and signals to other processes. The
    kernel enforces what its `version` knows, and denies an attempt with ``EACCES``.

    Raises:
        OSError: if the kernel has Landlock, but refuses.
    """
    if not (abi := version()):
        return

    def known(rights: dict[int, int]) -> int:
        return sum(bits for since, bits in rights.items() if since <= abi)

    sockets, network, scopes = (known(it) * isolates for it in (_NAMED_SOCKETS, _NETWORK, _SCOPES))
    handled = struct.pack("=QQQ", known(_CHANGES) | sockets, network, scopes)
    ruleset = _call(_CREATE_RULESET, handled, len(handled), 0)
    try:
        for path in (*DEVICES, *writable):
            _allow(ruleset, path, known(_CHANGES))
        for port, rights in _OPEN_PORTS.items():
            if allowed := rights & network:
                _call(_ADD_RULE, ruleset, _PORT_RULE, struct.pack("=QQ", allowed, port), 0)
        # Landlock demands this, since a set-user-ID program could be misled by the restriction.
        ctypes.CDLL(None).prctl(_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
        _call(_RESTRICT_SELF, ruleset, 0)
    finally:
        os.close(ruleset)


def _allow(ruleset: int, path: str | os.PathLike[str], rights: int) -> None:
    if not os.path.exists(path):
        return
    descriptor = os.open(path, os.O_PATH)
    try:
        if not stat.S_ISDIR(os.fstat(descriptor).st_mode):
            rights &= _WRITE | _TRUNCATE
        _call(_ADD_RULE, ruleset, _PATH_RULE, struct.pack("=Qi", rights, descriptor), 0)
    except OSError as error:
        if error.errno != errno.EBADFD:  # a pipe needs no rule, and can have none
            raise
    finally:
        os.close(descriptor)


def _call(number: int, *arguments: int | bytes | None) -> int:
    words = (ctypes.c_long(it) if isinstance(it, int) else it for it in (number, *arguments))
    result: int = ctypes.CDLL(None, use_errno=True).syscall(*words)
    if result < 0:
        raise OSError(ctypes.get_errno(), f"Landlock: {os.strerror(ctypes.get_errno())}")
    return result


if __name__ == "__main__":
    import signal

    end = sys.argv.index("--")
    restrict(sys.argv[1:end])
    for ignored in signal.SIGPIPE, signal.SIGXFSZ:  # by Python, and so by the programs that it runs
        signal.signal(ignored, signal.SIG_DFL)
    os.execvp(sys.argv[end + 1], sys.argv[end + 1 :])  # noqa: S606 - the caller's command
