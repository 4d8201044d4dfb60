"""Makes `time` and `datetime` read the virtual clock of the simulated server whose code is running.

So a Raft that computes its timeouts from ``time.time()`` runs unchanged, and `time.sleep` takes no
real time. Outside a server, the functions act as usual.
"""

import os
import time
from datetime import UTC, date, datetime, tzinfo

from raft_ref.aio.errors import refuse_here
from raft_ref.aio.loop import running
from raft_ref.aio.sandbox.patching import replace_in_servers, set_attributes, wrap

_EPOCH = 1_700_000_000
_MOST_SLEEPS = 1000
_MOST_SLEEPS_OF_JOB = 20


def install() -> None:
    """Replace the clocks."""
    for name in "time", "monotonic", "perf_counter", "process_time", "thread_time":
        clock = time.CLOCK_REALTIME if name == "time" else time.CLOCK_MONOTONIC
        replace_in_servers(time, name, lambda clock=clock: _read_clock(clock))
        replace_in_servers(time, f"{name}_ns", lambda clock=clock: int(_read_clock(clock) * 1e9))
    replace_in_servers(time, "clock_gettime", _read_clock)
    replace_in_servers(time, "clock_gettime_ns", lambda clock: int(_read_clock(clock) * 1e9))
    replace_in_servers(
        os, "times", lambda: os.times_result((running().now, 0, 0, 0, running().now))
    )
    for name in "gmtime", "localtime", "ctime":
        wrap(
            time, name, lambda real, seconds=None: real(time.time() if seconds is None else seconds)
        )
    wrap(time, "asctime", lambda real, *given: real(*given or [time.localtime()]))
    wrap(time, "strftime", lambda real, form, *given: real(form, *given or [time.localtime()]))
    replace_in_servers(time, "sleep", _sleep)
    set_attributes(date, {"today": classmethod(lambda cls: cls.fromtimestamp(time.time()))})
    set_attributes(datetime, {"now": classmethod(_now), "utcnow": classmethod(_utcnow)})


def _read_clock(clock: int) -> float:
    loop = running()
    if clock != time.CLOCK_REALTIME:
        return loop.now
    loop.wall_clock.is_read = True
    return _EPOCH + loop.wall_clock.offset + loop.now


def _now(cls: type[datetime], /, tz: tzinfo | None = None) -> datetime:
    return cls.fromtimestamp(time.time(), tz)


def _utcnow(cls: type[datetime], /) -> datetime:
    return _now(cls, UTC).replace(tzinfo=None)


def _sleep(seconds: float) -> None:
    loop = running()
    # A job of the executor is one step, unless it polls.
    if (thread := loop.thread) and (
        not thread.is_job or thread.slices > 1 or loop.sleeps > _MOST_SLEEPS_OF_JOB
    ):
        thread.sleep(seconds)
        return
    loop.now = loop.now + seconds
    loop.sleeps = loop.sleeps + 1
    if loop.sleeps > _MOST_SLEEPS:
        refuse_here("blocks the event loop", "Use `await asyncio.sleep()` in a loop")
