"""Programs with threads, whose results must be the same in the kit and on real threads."""

import asyncio
import errno
import fcntl
import os
import queue
import sched
import select
import selectors
import socket
import sqlite3
import struct
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from threading import Thread, local
from time import sleep

LOCK, CONDITION, EVENT, QUEUE = (
    threading.Lock(),
    threading.Condition(),
    threading.Event(),
    queue.Queue(),
)
LOCAL, SCHEDULER, SIMPLE = local(), sched.scheduler(), queue.SimpleQueue()


class Counter(local):
    def __init__(self, first):
        self.value = first


def run(*functions):
    threads = [Thread(target=each) for each in functions]
    for each in threads:
        each.start()
    for each in threads:
        each.join()


def outcome(function, *args):
    try:
        return function(*args)
    except Exception as error:
        return [type(error).__name__, errno.errorcode.get(getattr(error, "errno", 0))]


def locks():
    seen, reentrant = [], threading.RLock()
    with LOCK, reentrant, reentrant:
        run(lambda: seen.extend([LOCK.acquire(False), LOCK.acquire(timeout=0.01), LOCK.locked()]))
        run(lambda: seen.extend([reentrant.acquire(False), outcome(reentrant.release)]))
    return seen, LOCK.locked(), outcome(LOCK.release), outcome(LOCK.acquire, False, 1)


def tools_of_an_import():
    seen = [EVENT.is_set(), QUEUE.qsize()]

    def consume():
        with CONDITION, CONDITION:
            seen.append(CONDITION.wait_for(EVENT.is_set))
        seen.extend([QUEUE.get(), SIMPLE.get(), outcome(SIMPLE.get, True, 0.01)])

    def produce():
        with CONDITION:
            EVENT.set()
            CONDITION.notify_all()
        for each in QUEUE, SIMPLE, QUEUE:
            each.put(1)

    run(consume, produce)
    SCHEDULER.enter(0.02, 1, seen.append, ["late"])
    SCHEDULER.enter(0.01, 1, seen.append, ["early"])
    SCHEDULER.run()
    return seen


def barriers_and_semaphores():
    barrier, semaphore, places = threading.Barrier(3), threading.BoundedSemaphore(1), []
    run(*[lambda: places.append(barrier.wait())] * 3)
    taken = semaphore.acquire(), semaphore.acquire(timeout=0.01)
    return sorted(places), taken, outcome(barrier.wait, 0.01)


def lives_of_threads():
    seen, go_on = [], threading.Event()

    class Mine(Thread):
        def run(self):
            seen.extend([threading.current_thread() is self, threading.get_ident() == self.ident])
            seen.extend([threading.main_thread().is_alive(), outcome(self.join)])
            go_on.wait()
            raise SystemExit

    thread, timer = Mine(daemon=True), threading.Timer(60, seen.append, ["cancelled"])
    before = thread.is_alive(), outcome(thread.join)
    thread.start(), timer.start(), timer.cancel(), timer.join(), thread.join(0.01)
    during = thread.is_alive(), thread in threading.enumerate(), outcome(thread.start)
    go_on.set(), thread.join()
    return before, during, thread.is_alive(), seen


def trace_functions():
    def trace(*_):
        pass

    def work():
        sys.settrace(trace)
        sleep(0.01)
        seen.append(sys.gettrace() is trace)

    seen = []
    run(work, lambda: seen.append(sys.gettrace() is trace))
    return sorted(seen)


def local_data():
    seen, counter = [], Counter(5)
    LOCAL.name = "main"

    def work():
        LOCAL.other = counter.value = counter.value + 1
        sleep(0.01)
        seen.append([hasattr(LOCAL, "name"), LOCAL.other, counter.value])

    run(work, work)
    return seen, LOCAL.name, counter.value


def pools():
    with ThreadPoolExecutor(2) as pool:
        slow, failing = pool.submit(EVENT.wait, 0.01), pool.submit(lambda: {}[0])
        squares = [*pool.map(lambda each: each**2, range(4))]
        return squares, len([*as_completed([slow, failing])]), outcome(failing.result)


def busy_loops():
    flags, end = [], time.monotonic() + 0.05

    def spin():
        while not flags:
            pass

    def wait():
        while time.monotonic() < end:
            continue
        flags.append(True)

    run(spin, wait)
    return flags


def sockets():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client = socket.create_connection(listener.getsockname(), timeout=0.01)
        accepted, address = listener.accept()
    with client, accepted:
        seen = [address == client.getsockname(), outcome(client.recv, 1)]
        accepted.setblocking(False)
        seen += [outcome(accepted.recv, 1), client.send(b"ab\ncd"), accepted.setblocking(True)]
        client.shutdown(socket.SHUT_WR)
        seen += [accepted.recv(1, socket.MSG_PEEK), outcome(client.send, b"x")]
        with accepted.makefile() as lines:
            seen += [*lines, accepted.recv(1)]
    with socket.socket() as new:
        return seen, outcome(client.recv, 1), outcome(new.recv, 1), client.fileno()


def streams():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        address = listener.getsockname()
        listener.listen()
        client, (accepted, _) = socket.create_connection(address), listener.accept()
    with client, accepted:
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client.sendall(b"1"), client.sendall(b"2")
        while len(accepted.recv(9, socket.MSG_PEEK)) < 2:
            sleep(0.01)
        seen = [accepted.recv(9), client.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)]
        client.settimeout(60)
        run(
            lambda: client.sendall(bytes(9 << 20)),
            lambda: seen.append(len(accepted.recv(9 << 20, socket.MSG_WAITALL))),
        )
        accepted.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 10_000))
        seen.append(outcome(accepted.recv, 1))
        return seen, client.send(bytes(64 << 20)) < 64 << 20


def while_held(hold, *waiters):
    """Return the outcomes of ``waiters``, which begin while the generator ``hold`` has a lock."""
    next(held := hold())
    with ThreadPoolExecutor(len(waiters)) as pool:
        futures = [pool.submit(outcome, each) for each in waiters]
        sleep(0.02)
        next(held, None)
        return [each.result() for each in futures]


def database_locks():
    def holding(statement):
        connection = sqlite3.connect(path, isolation_level=None)
        connection.execute("begin"), connection.execute(statement).fetchall()
        yield
        connection.execute("commit")

    def insert(timeout=60):
        with sqlite3.connect(path, timeout) as connection:
            connection.cursor().executemany("insert into t values(?)", iter([[1], [2]]))

    def script():
        (connection := sqlite3.connect(path, 0)).execute("PRAGMA busy_timeout = 60000")
        connection.executescript("begin immediate; insert into t values(3); commit")

    with tempfile.TemporaryDirectory() as folder:
        (own := sqlite3.connect(path := f"{folder}/db")).execute("create table t(x)")
        seen = while_held(lambda: holding("insert into t values(0)"), insert, script)
        seen += while_held(lambda: holding("select * from t"), insert)
        own.execute("insert into t values(4)")
        run(lambda: seen.append(outcome(insert, 0.01)))
        return seen, sorted(own.execute("select * from t"))


def file_locks():
    def holding():
        with open(path, "w") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield
            seen.append("released")

    def wait():
        with open(path) as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            seen.append("taken")

    with tempfile.TemporaryDirectory() as folder:
        path, seen = f"{folder}/lock", []
        return while_held(holding, wait), seen


def wake_ups():
    (first, second), (reading, writing), seen = socket.socketpair(), os.pipe(), []
    for kind in selectors.DefaultSelector, selectors.PollSelector, selectors.SelectSelector:
        with kind() as selector:
            selector.register(first, selectors.EVENT_READ, "socket")
            selector.register(reading, selectors.EVENT_READ, "pipe")
            seen.append(selector.select(0.01))
            for wake in lambda: second.send(b"s"), lambda: os.write(writing, b"p"):
                threading.Timer(0.01, wake).start()
                ((key, _),) = selector.select()
                seen += [key.data, first.recv(9) if key.data == "socket" else os.read(reading, 9)]
    with first, second:
        return seen, [*map(len, select.select([first], [second], [], 0))]


def loop_in_a_thread():
    loop = asyncio.new_event_loop()
    (thread := Thread(target=loop.run_forever)).start()

    async def work():
        await asyncio.sleep(0.01)
        sleep(0.01)
        return await asyncio.to_thread(lambda: threading.current_thread() is thread)

    result = asyncio.run_coroutine_threadsafe(work(), loop).result()
    loop.call_soon_threadsafe(loop.stop), thread.join(), loop.close()
    return result, asyncio.run(work())


PROGRAMS = [
    *(locks, tools_of_an_import, barriers_and_semaphores, lives_of_threads, local_data, pools),
    *(busy_loops, sockets, wake_ups, loop_in_a_thread, trace_functions),
    *(streams, database_locks, file_locks),
]


def results():
    return "\n".join(f"{each.__name__}: {each()!r}" for each in PROGRAMS)


if __name__ == "__main__":
    print(results())
