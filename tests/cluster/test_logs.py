"""Everything that a server logs is lines of JSON."""

import asyncio
import errno
import io
import json
import logging
import sys
import threading
import traceback
import warnings
from collections.abc import Callable

import pytest

from raft_ref.cluster.io.logs import BURST, EventLog, json_logs, log_unhandled, report_fatal_problem
from tests.support.event_loops import run_in_idle_time


def logged(act: Callable[[], object]) -> list[dict[str, object]]:
    """The log lines of server 1 while it does something."""
    output = io.StringIO()
    with json_logs(1, output):
        act()
    return [json.loads(line) for line in output.getvalue().splitlines()]


def fail() -> None:
    raise KeyError("a\nproblem")


def in_a_thread() -> None:
    thread = threading.Thread(target=fail)
    thread.start()
    thread.join()


def uncaught() -> None:
    try:
        fail()
    except KeyError as error:
        sys.excepthook(KeyError, error, error.__traceback__)


def in_a_finalizer() -> None:
    class Bad:
        def __del__(self) -> None:
            fail()

    Bad()


def printed() -> None:
    try:
        fail()
    except KeyError:
        traceback.print_exc()


def on_a_loop(act: Callable[[asyncio.AbstractEventLoop], object]) -> None:
    async def main() -> None:
        loop = asyncio.get_running_loop()
        loop.set_exception_handler(log_unhandled)
        act(loop)
        await asyncio.sleep(0.01)

    run_in_idle_time(main())


def in_a_callback() -> None:
    on_a_loop(lambda loop: loop.call_soon(fail))


def in_a_task() -> None:
    async def work() -> None:
        fail()

    on_a_loop(lambda loop: loop.create_task(work()))


@pytest.mark.parametrize(
    "act", [in_a_thread, uncaught, in_a_finalizer, in_a_callback, in_a_task, printed]
)
def test_uncaught_exceptions_are_json(act: Callable[[], None]) -> None:
    lines = logged(act)
    assert lines
    assert {line["server"] for line in lines} == {1}
    text = " ".join(str(line.get("exception", line.get("text"))) for line in lines)
    assert "in fail" in text
    assert "KeyError: 'a\\nproblem'" in text
    if act is not printed:
        assert len(lines) == 1


def test_logs_and_warnings_of_libraries_are_json() -> None:
    def act() -> None:
        logging.getLogger("asyncio").error("one\ntwo")
        logging.getLogger("other").info("not important")
        warnings.warn("careful", ResourceWarning, stacklevel=1)

    with warnings.catch_warnings():
        warnings.simplefilter("always")
        one, other = logged(act)
    assert (one["event"], one["logger"], one["level"]) == ("one\ntwo", "asyncio", "error")
    assert "careful" in str(other["event"])


def test_everything_is_restored_afterwards() -> None:
    before = sys.stderr, sys.excepthook, threading.excepthook, sys.unraisablehook
    handlers = logging.getLogger().handlers
    logged(lambda: None)
    assert (sys.stderr, sys.excepthook, threading.excepthook, sys.unraisablehook) == before
    assert logging.getLogger().handlers is handlers


def test_repeated_warnings_are_limited_and_counted(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    now, log = [0.0], EventLog("test")
    monkeypatch.setattr("time.monotonic", lambda: now[0])

    def act() -> None:
        for number in range(1000):
            log.warning("again", number=number)
        log.warning("another")
        now[0] += 1
        log.warning("again", number=1000)

    lines = logged(act)
    assert [line["event"] for line in lines] == ["again"] * BURST + ["another", "again"]
    assert lines[-1] | {"time": 0} == {
        "time": 0,
        "level": "warning",
        "server": 1,
        "event": "again",
        "number": 1000,
        "suppressed": 1000 - BURST,
    }


def test_a_lack_of_file_descriptors_is_logged_with_a_limited_rate() -> None:
    loop = asyncio.new_event_loop()

    def act() -> None:
        error = OSError(errno.EMFILE, "Too many open files")
        message = "socket.accept() out of system resource"
        for _ in range(1000):
            log_unhandled(loop, {"message": message, "exception": error})

    lines = logged(act)
    loop.close()
    assert 0 < len(lines) <= BURST + 2
    assert lines[0]["event"] == "cannot accept connections"
    assert lines[0]["problem"] == "Too many open files"


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_a_fatal_problem_is_text_only_on_a_terminal() -> None:
    terminal, file = Terminal(), io.StringIO()
    report_fatal_problem("no", terminal)
    report_fatal_problem("no", file)
    assert terminal.getvalue() == "raft_ref.cluster: no\n"
    line = json.loads(file.getvalue())
    assert (line["level"], line["event"], line["problem"]) == ("critical", "cannot run", "no")
