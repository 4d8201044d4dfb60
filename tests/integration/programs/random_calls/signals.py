"""The calls on signals, timers and counters. A timer either fires at once, or never in a run."""

import ctypes
import os
import signal
import struct
import threading
import time

from common import epoll_calls, events, libc, some_of

PAUSE = 0
SIGNALS = signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGRTMIN + 1
MONOTONIC, HOUR = time.CLOCK_MONOTONIC, 3600
TIMER_CREATE, TIMER_SETTIME, TIMER_GETTIME = 222, 223, 224


def calls(draw):  # noqa: C901 - a table of closures
    handled, first = [], os.getpid()
    for each in SIGNALS:
        signal.signal(each, lambda number, _: handled.append(number))
    signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
    counters, readers, timers = [os.eventfd(0, os.EFD_NONBLOCK)], [], [0]

    def some():
        return [it for it in SIGNALS if draw.random() < 0.4]

    def keep(descriptor):
        counters.append(descriptor)
        return descriptor

    def fd():
        return draw.choice(counters[-5:])

    def watchable():
        """An epoll instance tells only the process that has added a signalfd of its signals."""
        return draw.choice([it for it in counters if it not in readers][-5:])

    def settled(result):
        time.sleep(0.02)
        return result

    def setting():
        seconds, nanoseconds = draw.choice(((0, 0), (0, 1), (0, 1), (HOUR, 0), (0, 10**9)))
        return struct.pack("4q", draw.choice((0, HOUR)), 0, seconds, nanoseconds)

    def in_hours(*call):
        libc(*call, old := ctypes.create_string_buffer(32))
        return [round(it / HOUR) for it in struct.unpack("q8xq8x", old)]

    def signal_reader():
        mask = struct.pack("Q120x", sum(1 << it - 1 for it in some()))
        readers.append(keep(libc("signalfd", -1, mask, os.O_NONBLOCK)))

    def new_timer():
        event = struct.pack("qii48x", 7, draw.choice(SIGNALS), draw.choice((0, 0, 1)))
        libc("syscall", TIMER_CREATE, MONOTONIC, event, ctypes.byref(made := ctypes.c_int()))
        timers.append(made.value)

    def fire_timer():
        """Kernels differ in what becomes of a signal whose timer is set again, so each is new."""
        new_timer()
        return settled(in_hours("syscall", TIMER_SETTIME, timers[-1], 0, setting()))

    def wait():
        info = signal.sigtimedwait(some(), 0)
        return info and (info.si_signo, info.si_code, info.si_pid == first)

    def unblock():
        signal.pthread_sigmask(signal.SIG_UNBLOCK, some())
        signal.pthread_sigmask(signal.SIG_BLOCK, SIGNALS)
        return sorted(handled.pop() for _ in handled[:])

    def set_alarm():
        old = signal.setitimer(signal.ITIMER_REAL, draw.choice((0, 1e-6, HOUR)))
        return settled(round(old[0] / HOUR))

    return {
        "kill": lambda: os.kill(draw.choice((first, os.getpid())), draw.choice(SIGNALS)),
        "tgkill": lambda: signal.pthread_kill(threading.get_ident(), draw.choice(SIGNALS)),
        "sigqueue": lambda: libc("sigqueue", first, draw.choice(SIGNALS), 5),
        "pending": lambda: sorted(map(int, signal.sigpending())),
        "wait": wait,
        "unblock": unblock,
        "alarm": lambda: round(signal.alarm(draw.choice((0, HOUR))) / HOUR),
        "setitimer": set_alarm,
        "timer": fire_timer,
        "get a timer": lambda: in_hours("syscall", TIMER_GETTIME, draw.choice(timers))[0],
        "signalfd": signal_reader,
        "eventfd": lambda: keep(os.eventfd(2, os.EFD_NONBLOCK | some_of(draw, os.EFD_SEMAPHORE))),
        "timerfd": lambda: keep(libc("timerfd_create", MONOTONIC, os.O_NONBLOCK)),
        "set a timerfd": lambda: settled(in_hours("timerfd_settime", fd(), 0, setting())),
        "read": lambda: os.read(fd(), draw.choice((4, 8, 128, 128)))[:12],
        "write": lambda: os.write(fd(), struct.pack("q", draw.randrange(-1, 3))),
        **epoll_calls(draw, watchable),
        "poll any": lambda: events(fd()),
    }
