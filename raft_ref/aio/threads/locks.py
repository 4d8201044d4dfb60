"""Makes ``threading.Lock`` and ``RLock`` block a simulated thread, instead of the whole process.

The threads of a Raft run as greenlets (`scheduler`), so one that meets a taken lock must switch to
the others. The methods of Python's two lock types are replaced in place, which also covers the
locks that already exist. Conditions, events and queues are built on these, and need no change.

Who holds a lock is stored for each server, since a global lock is one object for all of them.
Waiting threads get a lock in the order of their arrival.
"""

import _thread
import dis
import gc
import sys
import threading
import traceback
from functools import cache
from itertools import pairwise
from types import CodeType, FrameType
from typing import Any

from raft_ref.aio.errors import is_ours
from raft_ref.aio.sandbox.patching import replace_methods
from raft_ref.aio.sleeps import Site
from raft_ref.aio.threads.scheduler import Thread, scheduler

_REENTRANT = _thread.RLock
_OF_CONDITION = "acquire", "release", "locked", "_release_save", "_acquire_restore", "_is_owned"
_ENTER_CONDITION = threading.Condition.__enter__.__code__
_WAIT_FOR_CONDITION = threading.Condition.wait.__code__


class _Held:
    """The state of a lock that is held. The ``owner`` is None for the event loop."""

    __slots__ = "count", "is_section", "lent", "owner", "site", "waiters"

    def __init__(self, owner: Thread | None, is_section: bool) -> None:
        self.owner = owner
        self.count = 1
        """How often its owner has taken it; 0 while it is being handed to a waiter."""
        self.lent = 0
        """How often ``state()`` or its like has taken it as well, which must never wait."""
        self.is_section = is_section
        """Whether the owner will release it. Otherwise it is a signal, as in a `Condition`."""
        self.site: Site | None = None
        """The call of ``acquire`` that has taken it."""
        self.waiters: list[Thread] = []


def install() -> None:
    """Replace the methods of the locks."""
    shared: dict[str, Any] = {"__enter__": _enter, "acquire": _acquire, "locked": _locked}
    shared |= {"__exit__": _release, "release": _release}
    replace_methods(_thread.LockType, shared)
    private: dict[str, Any] = {
        "_release_save": _release_all,
        "_acquire_restore": _restore,
        "_is_owned": _is_owned,
    }
    replace_methods(_REENTRANT, shared | private)
    for each in gc.get_objects():  # these hold bound methods of their locks
        if issubclass(type(each), threading.Condition):
            lock = each._lock
            names = vars(each)
            names.update({name: getattr(lock, name) for name in _OF_CONDITION if name in names})


def _enter(_: Any, lock: Any) -> bool:
    # Skip this frame and that of the wrapper from `replace_methods`.
    caller = sys._getframe(2)
    if caller.f_code is _ENTER_CONDITION:
        caller = caller.f_back or caller
    return _take(lock, None, caller, is_section=True)


def _acquire(_: Any, lock: Any, blocking: bool = True, timeout: float = -1) -> bool:
    if timeout != -1 and (timeout < 0 or not blocking):
        raise ValueError("a timeout must not be negative, and needs a blocking call")
    caller = sys._getframe(2)
    code = caller.f_code
    threads = scheduler()
    site = code.co_filename, caller.f_lineno
    # Guess whether this thread will release the lock itself. ``passes_locks`` has the lines for
    # which a run before the check has shown otherwise.
    is_section = (
        type(lock) is _REENTRANT
        or code.co_name in ("_acquire_restore", "__enter__")
        or (_releases(code, caller.f_lasti) and site not in threads.traits.passes_locks)
    )
    seconds = 0 if not blocking else None if timeout == -1 else timeout
    if is_taken := _take(lock, seconds, caller, is_section=is_section):
        threads.locks[lock].site = site
    return is_taken


@cache
def _releases(code: CodeType, offset: int) -> bool:
    """Whether a function also releases the lock that it acquires at ``offset``. If not, another
    thread may do so, as the last reader does in a readers-writer lock."""
    loads = (each for each in dis.get_instructions(code) if each.opname.startswith("LOAD"))
    calls = [
        (owner.argrepr.rpartition(", ")[2], each)
        for owner, each in pairwise(loads)
        if each.opname in ("LOAD_ATTR", "LOAD_METHOD")
    ]
    acquired = [name for name, it in calls if it.argval == "acquire" and it.offset < offset]
    return any(it.argval == "release" and [name] == acquired[-1:] for name, it in calls)


def _take(lock: Any, timeout: float | None, caller: FrameType, *, is_section: bool) -> bool:
    threads = scheduler()
    thread = threads.loop.thread
    is_users = not is_ours(caller.f_code.co_filename)
    if thread and is_users:
        thread.check_alive()  # no code runs after a real crash, and all servers may share the lock
        is_own = lock in threads.locks and threads.locks[lock].owner is thread
        # The checker may stop the thread here, so that others overtake it.
        if threads.preemption.is_armed and not is_own and not _is_observing():
            threads.preemption.before_lock(thread, caller)
        thread.last_section = thread.slices
    if (held := threads.locks.get(lock)) is None:
        held = threads.locks[lock] = _Held(thread, is_section)
    elif held.owner is thread and type(lock) is _REENTRANT:
        held.count += 1
        return True
    elif is_users and _is_observing():
        held.lent += 1
        return True
    elif _wait_for(held, thread, timeout):
        held.owner = thread
        held.count = 1
        held.is_section = is_section
        if thread and caller.f_code is _WAIT_FOR_CONDITION:
            threads.preemption.stops_applier(thread)
    else:
        return False
    if thread and is_section:
        thread.sections += 1
    return True


def _wait_for(held: _Held, thread: Thread | None, timeout: float | None) -> bool:
    """Wait until `_release` hands the lock over."""
    waiter: Any = thread or _LoopWaiter()

    def is_handed_over() -> bool:
        return held.owner is waiter and not held.count

    def owner() -> Thread | None:
        return held.owner if held.is_section else None

    if thread is None:
        held.waiters.insert(0, waiter)
    is_taken: bool = scheduler().wait_until(is_handed_over, held.waiters, timeout, owner)
    if waiter in held.waiters:
        held.waiters.remove(waiter)
    return is_taken


class _LoopWaiter:
    """Stands for the event loop among the threads that wait for a lock."""

    def wake(self) -> None:
        pass


def _release(real: Any, lock: Any, *exception: object) -> None:
    threads = scheduler()
    if (held := threads.locks.get(lock)) is None:
        real(lock, *exception)  # it raises, unless the lock was acquired before the server began
    elif held.lent:
        held.lent -= 1
    elif held.owner is not threads.loop.thread and type(lock) is _REENTRANT:
        raise RuntimeError("cannot release un-acquired lock")
    elif held.count > 1:
        held.count -= 1
    else:
        if held.owner and held.is_section:
            held.owner.sections -= 1
            if threads.traits.is_learning and held.site and held.owner is not threads.loop.thread:
                threads.traits.passes_locks.add(held.site)
        held.site = None
        if held.waiters:
            held.owner = held.waiters.pop(0)
            held.count = 0
            held.is_section = False
            held.owner.wake()
        else:
            del threads.locks[lock]


def _locked(_: Any, lock: Any) -> bool:
    return lock in scheduler().locks


def _is_owned(_: Any, lock: Any) -> bool:
    threads = scheduler()
    return lock in threads.locks and threads.locks[lock].owner is threads.loop.thread


def _release_all(real: Any, lock: Any) -> int:
    held = scheduler().locks[lock]
    count, held.count = held.count, 1
    _release(real, lock)
    return int(count)


def _restore(_: Any, lock: Any, count: int) -> None:
    _take(lock, None, sys._getframe(), is_section=True)
    scheduler().locks[lock].count = count


def _is_observing() -> bool:
    """Whether the caller is a method such as ``state()``, which the kit calls at any moment."""
    observers = scheduler().observers
    return any(frame.f_code in observers for frame, _ in traceback.walk_stack(sys._getframe()))
