"""The checker as a separate process for the pytest plugin, which must not import the checker."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from raft_ref.entry import HOME, find_ours_first

INTERNAL_ERROR = "internal-error"
SESSION_OPTIONS: dict[str, object] = {}
"""The options of pytest, without ``--raft-``, that are defaults for `raft_ref.testing`."""
_PROGRESS = re.compile(r"\[\d[^]]*\] |(?:violates|failed|passed|inconclusive): |.*\bCtrl-C\b")
"""Matches the lines that the answer outdates: a status, an early verdict, or a key to press."""


class Session:
    """The test runner's settings for `raft_ref.testing`. The pytest plugin replaces them."""

    root: str | None = None
    """The directory in which the runner was started."""
    show_progress: Callable[[str], object] = staticmethod(lambda line: print(line, file=sys.stderr))


def command(entry: str = "judge") -> Sequence[str]:
    """The command that starts an entry point. With ``-P``, Python does not import from the current
    directory."""
    start = f"import sys; sys.path.append({HOME!r}); from raft_ref.entry.{entry} import main"
    return sys.executable, "-P", "-c", f"{start}; main()"


def run_command(
    *arguments: str, environment: Mapping[str, str] | None = None
) -> subprocess.CompletedProcess[str]:
    """Run ``raft-ref`` in a separate process, with further variables, and capture its output. Its
    lines of progress go to `Session.show_progress` as they come."""
    remarks = []
    with (
        tempfile.TemporaryFile() as answer,
        subprocess.Popen(  # noqa: S603 - this very interpreter
            [*command("cli"), *arguments],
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
                if _PROGRESS.match(line):
                    Session.show_progress(line.rstrip())
                else:
                    remarks.append(line)
        except BaseException:  # such as a test's time limit
            process.terminate()
            raise
        code = process.wait()
        answer.seek(0)
        text = answer.read().decode(errors="replace")
    return subprocess.CompletedProcess(process.args, code, text, "".join(remarks))


class JudgeProcess:
    """The separate process that plays and judges runs; see `model_check.cli.pytest_runs`."""

    def __init__(self) -> None:
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115 - closed with the process
        self._process = subprocess.Popen(  # noqa: S603 - this very interpreter
            command(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr
        )
        self.ended_by = ""
        """Why no more runs can be played; empty as long as they can."""

    def ask(self, request: dict[str, Any]) -> dict[str, Any]:
        """The answer to ``request``; an internal error if the process has ended."""
        stdin, stdout = self._process.stdin, self._process.stdout
        assert stdin is not None
        assert stdout is not None
        try:
            stdin.write(json.dumps(request).encode() + b"\n")
            stdin.flush()
            line = stdout.readline()
        except BrokenPipeError:
            line = b""
        if line:
            answer: dict[str, Any] = json.loads(line)
            return answer
        code = self._process.wait()
        text = f"{self.printed()}\nthe judge's process ended with exit code {code}"
        return {"verdict": INTERNAL_ERROR, "text": text}

    def printed(self) -> str:
        """The standard error of the process, which must be idle."""
        self._stderr.seek(0)
        return self._stderr.read().decode(errors="replace")

    def close(self) -> None:
        """End the process, which ends the adapter."""
        assert self._process.stdin is not None
        assert self._process.stdout is not None
        try:
            self._process.stdin.close()
            self._process.wait(timeout=10)
        except (BrokenPipeError, subprocess.TimeoutExpired):
            self._process.kill()
            self._process.wait()
        self._process.stdout.close()
        self._stderr.close()


def main() -> None:
    """Answer the requests on standard input; see `model_check.cli.pytest_runs`."""
    find_ours_first()
    from model_check.cli.pytest_runs import serve

    # Anything else that is printed must not mix with the answers on standard output.
    answers = os.fdopen(os.dup(1), "wb", buffering=0)
    os.dup2(2, 1)
    serve(sys.stdin.buffer, answers)
