"""Runs ``raft-ref`` from a test, in a process of its own.

The test's process belongs to the project under test, where `model_check` and `spec` may be packages
of that project. So it must not import the checker.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from typing import ClassVar

from raft_ref.entry import HOME


class Session:
    """The settings of the test runner. The pytest plugin replaces these defaults."""

    root: str | None = None
    """The directory in which the runner was started."""
    options: ClassVar[dict[str, str]] = {}
    """The options of ``raft-ref conform``, without dashes, that are defaults for every test."""
    show_progress: Callable[[str], object] = staticmethod(lambda line: print(line, file=sys.stderr))


def command() -> Sequence[str]:
    """The command that starts ``raft-ref``. With ``-P``, Python does not import from the current
    directory."""
    start = f"import sys; sys.path.append({HOME!r}); from raft_ref.entry.cli import main"
    return sys.executable, "-P", "-c", f"{start}; main()"


def run_command(
    *arguments: str, environment: Mapping[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Run ``raft-ref`` with further environment variables, and capture its output.

    A check takes minutes, so each line of standard error also goes to `Session.show_progress`.
    """
    remarks = []
    with (
        tempfile.TemporaryFile() as answer,
        subprocess.Popen(  # noqa: S603 - this very interpreter
            [*command(), *arguments],
            env={**os.environ, **(environment or {}), "PYTHONIOENCODING": "utf-8"},
            stdin=subprocess.DEVNULL,
            stdout=answer,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
        ) as process,
    ):
        try:
            for line in process.stderr or ():
                Session.show_progress(line.rstrip())
                remarks.append(line)
        except BaseException:  # such as a test's time limit
            process.terminate()
            raise
        code = process.wait()
        answer.seek(0)
        text = answer.read().decode(errors="replace")
    return subprocess.CompletedProcess(process.args, code, text, "".join(remarks))


def message_of(done: subprocess.CompletedProcess[str]) -> str:
    """Return the answer of a command, or its error if it ended without an answer."""
    fallback = f"raft-ref ended with exit code {done.returncode}"
    return done.stdout.strip() or done.stderr.strip() or fallback
