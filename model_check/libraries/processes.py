"""Runs a build tool, such as go or cargo, and collects its output."""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path


def run_tool(
    command: Sequence[str | Path],
    directory: Path,
    environment: Mapping[str, str],
    pass_fds: Sequence[int] = (),
) -> tuple[int, str]:
    """Run ``command`` in ``directory``, and return its exit code and all that it has printed.

    An interrupt kills the tool together with the compilers that it has started.
    """
    with subprocess.Popen(  # noqa: S603 - the language's own tool
        command,
        cwd=directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        pass_fds=pass_fds,
        start_new_session=True,
    ) as process:
        try:
            output = process.communicate()[0]
        except BaseException:
            kill_group(process)
            raise
    return process.returncode, output.decode(errors="replace")


def kill_group(leader: subprocess.Popen[bytes]) -> None:
    """Kill the process group of ``leader``, unless all its processes have ended."""
    # macOS raises PermissionError if only zombies are left.
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(leader.pid, signal.SIGKILL)
