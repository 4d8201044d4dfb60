"""The same calls have the same results under the supervisor as on Linux."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.linux_programs import python

CALLS = Path(__file__).with_name("random_calls.py")


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("kind", ["files", "sockets"])
def test_random_calls_have_the_results_of_linux(supervised, tmp_path, kind, seed):
    (directory := tmp_path / "real").mkdir()
    command = [sys.executable, "-S", CALLS, kind, str(seed)]
    real = subprocess.run([*command, directory], check=True, capture_output=True, text=True)  # noqa: S603
    assert real.stdout.endswith("done\n")
    assert supervised(*command, "DIR").lines == real.stdout.splitlines()


PROGRAMS = {
    "a shell's pipes and children": [
        "sh",
        "-c",
        "echo a | tr a b; (exit 3); echo $?; sleep 1 & wait; echo $(echo c)",
    ],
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
    "a death by SIGPIPE": ["sh", "-c", "exec 3>&1; (yes || echo $? >&3) | head -n 1 >/dev/null"],
}


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_prints_what_it_does_on_linux(supervised, name):
    real = subprocess.run(PROGRAMS[name], check=True, capture_output=True, text=True)  # noqa: S603
    assert supervised(*PROGRAMS[name]).lines == real.stdout.splitlines() != []
