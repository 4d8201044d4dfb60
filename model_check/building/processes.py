"""Runs a tool that builds a Raft under test, such as go or cargo, and collects its output.

A build starts processes of its own, which must not outlive an interrupted check. So `run_tool`
gives the tool its own process group, and kills that group. It can also limit the paths to which the
tool may write.
"""

import os
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Thread, current_thread, main_thread

from raft_ref.support import landlock
from raft_ref.support.text import without_credentials


def run_tool(
    command: Sequence[str | Path],
    directory: Path,
    environment: Mapping[str, str],
    pass_fds: Sequence[int] = (),
    writable: Sequence[Path] | None = None,
) -> tuple[int, str]:
    """Run ``command`` in ``directory``, and return its exit code and all that it has printed.

    The output lacks the credentials in URLs, since it may be shown or saved.
    Where there is Landlock, it can change only the ``writable`` paths, if any are given. An
    interrupt or a hangup kills the tool together with the compilers that it has started.
    """

    def start() -> subprocess.Popen[bytes]:
        if writable is not None:
            landlock.restrict(writable)
        return subprocess.Popen(  # noqa: S603 - the language's own tool
            command,
            cwd=directory,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            pass_fds=pass_fds,
            start_new_session=True,
        )

    def start_in_thread() -> None:  # a restriction lasts as long as its thread
        if starting.set_running_or_notify_cancel():
            try:
                starting.set_result(start())
            except BaseException as error:
                starting.set_exception(error)

    starting = Future[subprocess.Popen[bytes]]()
    with _unwinding_at_hangup():
        try:
            Thread(target=start_in_thread).start()
            output = starting.result().communicate()[0]
        except BaseException:
            if not starting.cancel() and not starting.exception():  # this waits for the start
                with starting.result() as process:
                    kill_group(process)
            raise
    return starting.result().returncode, without_credentials(output.decode(errors="replace"))


class _Hangup(BaseException):
    """A signal of the terminal is about to end this process."""


@contextmanager
def _unwinding_at_hangup() -> Iterator[None]:
    """Unwind this context before SIGHUP ends the process. A tool has its own session, which gets
    no signal from the terminal."""

    def unwind(*_: object) -> None:
        raise _Hangup

    is_fatal = signal.getsignal(signal.SIGHUP) == signal.SIG_DFL  # not with nohup
    if not is_fatal or current_thread() is not main_thread():
        yield
        return
    signal.signal(signal.SIGHUP, unwind)
    try:
        yield
    except _Hangup:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)
        signal.raise_signal(signal.SIGHUP)
    finally:
        signal.signal(signal.SIGHUP, signal.SIG_DFL)


def kill_group(leader: subprocess.Popen[bytes]) -> None:
    """Kill the process group of ``leader``, unless all its processes have ended."""
    # macOS raises PermissionError if only zombies are left.
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(leader.pid, signal.SIGKILL)
