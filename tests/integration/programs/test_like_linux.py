"""The same calls have the same results under the supervisor as on Linux."""

import subprocess

import pytest

from tests.support.linux_programs import RANDOM_CALLS, python, random_results


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("kind", RANDOM_CALLS)
def test_random_calls_have_the_results_of_linux(harness, tmp_path, kind, seed):
    real, supervised = random_results(harness, tmp_path, kind, seed)
    assert supervised == real


PROGRAMS = {
    "a shell's pipes and children": [
        "sh",
        "-c",
        "echo a | tr a b; (exit 3); echo $?; sleep 1 & wait; echo $(echo c)",
    ],
    "directories that are renamed while in use, and the parent of a link": python("""
        import os, tempfile
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder)
            os.makedirs("old/inner")
            opened = os.open("old/inner", os.O_RDONLY)
            os.chdir("old")
            os.rename(f"{folder}/old", f"{folder}/new")
            os.mkdir("by-descriptor", dir_fd=opened)
            os.mkdir("by-name")
            os.symlink("new/inner", f"{folder}/link")
            print(os.listdir(f"{folder}/link"), sorted(os.listdir(f"{folder}/link/..")))
            os.chdir(f"{folder}/link/..")
            print(os.getcwd().removeprefix(folder))
        """),
    "threads, signals and a subprocess": python("""
        import os, signal, subprocess, threading, time
        signal.signal(signal.SIGUSR1, lambda *_: print("signal"))
        thread = threading.Timer(0.5, os.kill, (os.getpid(), signal.SIGUSR1))
        thread.start()
        signal.pause()
        thread.join()
        child = subprocess.Popen(["sleep", "100"])
        child.terminate()
        print(child.wait(), subprocess.run(["false"]).returncode)
        """),
    "a write that blocks until its reader reads": python("""
        import socket, threading
        listener = socket.create_server(("127.0.0.1", 0))
        sender = socket.create_connection(listener.getsockname())
        threading.Thread(target=lambda: (sender.sendall(bytes(9 << 20)), sender.close())).start()
        print(len(listener.accept()[0].makefile("rb").read()))
        """),
    "datagrams and a Unix socket": python("""
        import os, socket, tempfile
        first, second = (socket.socket(type=socket.SOCK_DGRAM) for _ in "12")
        first.bind(("127.0.0.1", 0))
        second.sendto(b"ping", first.getsockname())
        first.sendto(*first.recvfrom(9))
        with tempfile.TemporaryDirectory() as folder:
            listener, dialer = socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)
            listener.bind(f"{folder}/socket")
            listener.listen()
            dialer.connect(f"{folder}/socket")
            dialer.send(second.recv(9))
            print(listener.accept()[0].recv(9))
        """),
    "a signal that interrupts a call, or restarts it": python("""
        import ctypes, os, signal, threading, time
        def disturb(done, writes):
            while not done.wait(0.1):
                signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
                if writes:
                    time.sleep(0.1), os.write(sink, b"a")
        signal.signal(signal.SIGUSR1, lambda *_: None)
        for restarts in False, True:
            signal.siginterrupt(signal.SIGUSR1, not restarts)
            (source, sink), done = os.pipe(), threading.Event()
            (thread := threading.Thread(target=disturb, args=(done, restarts))).start()
            print(ctypes.CDLL(None).read(source, ctypes.create_string_buffer(1), 1))
            done.set(), thread.join()
        """),
    "a signal that only a wait unblocks": python("""
        import ctypes, os, select, signal, threading
        libc, empty, poller = ctypes.CDLL(None), bytes(128), select.epoll()
        signal.signal(signal.SIGUSR1, lambda *_: print("signal"))
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
        for delay in 0, 0.1:
            for wait, *arguments in (
                (libc.ppoll, None, 0, None),
                (libc.pselect, 0, None, None, None, None),
                (libc.epoll_pwait, poller.fileno(), ctypes.create_string_buffer(12), 1, -1),
                (libc.sigsuspend,),
            ):
                sender = threading.Timer(delay, os.kill, (os.getpid(), signal.SIGUSR1))
                sender.start(), delay or sender.join()
                print(wait(*arguments, empty), signal.pthread_sigmask(signal.SIG_BLOCK, []))
        """),
    "sockets that are all opened before they get their ports": python("""
        import socket
        first, second, *dialers = sockets = [socket.socket() for _ in range(4)]
        for listener in first, second:
            listener.bind(("127.0.0.1", 0))
            listener.listen()
        for dialer in dialers:
            dialer.connect(first.getsockname())
        print(len({it.getsockname() for it in sockets}))
        """),
    "descriptors that are passed to a child": python("""
        import os, socket
        parent, child = socket.socketpair()
        if os.fork() == 0:
            print(child.recv(2))
            text, (first, second), *_ = socket.recv_fds(child, 99, 2)
            os.write(first, text), os.write(second, child.recv(99))
            os._exit(0)
        (first, first_sink), (second, second_sink) = os.pipe(), os.pipe()
        parent.send(b"ab"), socket.send_fds(parent, [b"cd"], [first_sink, second_sink])
        os.close(first_sink), os.close(second_sink), parent.send(b"ef")
        print(open(first).read(), open(second).read())
        """),
    "passed descriptors that nobody takes": python("""
        import os, socket
        for lose in (lambda end: os.read(end.fileno(), 1), lambda end: end.close()):
            (sender, receiver), (source, sink) = socket.socketpair(), os.pipe()
            socket.send_fds(sender, [b"a"], [sink])
            os.close(sink), lose(receiver)
            print(os.read(source, 1))
        """),
    "a timer that is switched off, and one that interrupts a sleep": python("""
        import signal
        print(signal.setitimer(signal.ITIMER_REAL, 0))
        signal.signal(signal.SIGALRM, lambda *_: print("alarm"))
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
        signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
        print([signal.sigwait([signal.SIGALRM]) for _ in range(3)], signal.getitimer(0)[1])
        """),
    "asyncio with a child, a Unix server and sendfile": python("""
        import asyncio, os, signal, tempfile
        async def serve(reader, writer):
            await asyncio.get_running_loop().sendfile(writer.transport, open("file", "rb"))
            writer.close()
        async def main():
            child = await asyncio.create_subprocess_shell("seq 99999 > file; exit 3")
            print(await child.wait())
            await asyncio.start_unix_server(serve, "socket")
            reader, writer = await asyncio.open_unix_connection("socket")
            print(len(await reader.read()))
            event = asyncio.Event()
            asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, event.set)
            os.kill(os.getpid(), signal.SIGHUP)
            print(await event.wait())
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder), asyncio.run(main())
        """),
    "a pool of processes, with shared memory and a manager": python("""
        import multiprocessing
        from multiprocessing.shared_memory import SharedMemory
        context = multiprocessing.get_context("fork")
        memory, total = SharedMemory(create=True, size=8), context.Value("i")
        def add(number):
            with total.get_lock():
                total.value += number
            memory.buf[number] = number
        with context.Pool(2) as pool, context.Manager() as manager:
            pool.map(add, range(8))
            print(total.value, bytes(memory.buf), manager.list([1]))
        memory.close(), memory.unlink()
        """),
    "SQLite with a write-ahead log in two processes, and a copy of its files": python("""
        import os, shutil, sqlite3, tempfile
        with tempfile.TemporaryDirectory() as folder:
            os.chdir(folder), os.mkdir("a")
            (first := sqlite3.connect("a/db", isolation_level=None)).executescript(
                "pragma journal_mode=wal; create table t(x); begin; insert into t values(1)"
            )
            other = "import sqlite3; sqlite3.connect('a/db', 0).execute('insert into t values(2)')"
            print(os.system(f'{os.sys.executable} -Sc "{other}" 2>/dev/null'))
            first.execute("commit"), shutil.copytree("a", "b")
            print(sqlite3.connect("b/db").execute("select * from t").fetchall())
        """),
    "a death by SIGPIPE": ["sh", "-c", "exec 3>&1; (yes || echo $? >&3) | head -n 1 >/dev/null"],
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_prints_what_it_does_on_linux(supervised, name):
    real = subprocess.run(PROGRAMS[name], check=True, capture_output=True, text=True)  # noqa: S603
    lines, run = supervised(*PROGRAMS[name])
    assert lines == real.stdout.splitlines() != []
    assert run.inconclusive_reason == ""
