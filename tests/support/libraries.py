"""Building the shipped adapters, and running commands and native tests on their libraries.

A library is named as for ``--library``: ``NAME`` or ``NAME@VERSION``.
"""

import json
import os
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from typing import Any

import pytest

from model_check.building.build import TOOLCHAINS, adapter_variants, built
from model_check.building.cache import BuildCache
from model_check.building.catalogue import choose
from model_check.building.checkout import mirror
from model_check.building.errors import TargetError
from model_check.building.toolchain import Toolchain
from model_check.cli.main import run
from model_check.cli.schedule import read_schedule, schedule_path
from model_check.conform.replay import scheduled_setup
from model_check.encoding.messages import message_in
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import AdapterEvent, Arrival
from model_check.stepped.schedules.interpreter import PlayedSchedule, play_once
from model_check.stepped.setup import AdapterSetup
from raft_ref import ApplyTurn, ClientRequest, ElectionTimeout
from raft_ref.disk import WriteCompleted
from tests.support.targets import library_target

LIBRARIES = Path(__file__).parents[1] / "libraries"
"""Native tests, and the schedules that only tests play, in a directory for each library."""


def require_tools(library: str) -> None:
    """Skip the test if a tool is missing; with RAFT_REF_TOOLCHAINS set, as in CI, fail it."""
    tools = TOOLCHAINS[choose(library).library.language]
    try:
        for tool in tools.tools:
            tools.find_tool(tool)
    except TargetError as error:
        (pytest.fail if os.environ.get("RAFT_REF_TOOLCHAINS") else pytest.skip)(str(error))


def adapter_command(library: str, source: Path | None = None) -> tuple[str, ...]:
    """The command of the built adapter."""
    require_tools(library)
    return built(choose(library, source))


def run_on(library: str, *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run ``raft-ref ARGUMENTS --library LIBRARY``."""
    require_tools(library)
    words = [*map(str, arguments), "--library", library]
    with redirect_stdout(StringIO()) as out, redirect_stderr(StringIO()) as err:
        code = run(words)  # starting Python would take longer than most commands
    return subprocess.CompletedProcess(words, code, out.getvalue(), err.getvalue())


def report_on(library: str, *arguments: str | Path) -> dict[str, Any]:
    """The JSON report of `run_on`."""
    done = run_on(library, *arguments, "--json", "-")
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def played_on(
    library: str, run: str | Path, source: Path | None = None, **options: str
) -> PlayedSchedule:
    """Play a shipped schedule or a file, without the searches by which a command explains it."""
    target, command = library_target(library), adapter_command(library, source)
    schedule = read_schedule(schedule_path(Path(run), target))
    setup = AdapterSetup(
        adapter=Adapter(command=command, servers=3, options=(*options.items(),), step_timeout=60),
        space=Setup(bounds=Bounds(), rules=True),
        profile=target.first_profile(),
    )
    return play_once(scheduled_setup(schedule, setup), schedule)


def answers_of(library: str) -> list[tuple[str | None, str, int | None]]:
    """The answers to v1, which finds no leader, and to v2, which is committed at index 2."""
    adapter = Adapter(command=adapter_command(library), servers=2, step_timeout=60)
    answers = []
    with closing(adapter.start()) as cluster:
        for first in (ClientRequest("v1"), ElectionTimeout(), ClientRequest("v2")):
            events: list[tuple[int, AdapterEvent]] = [(1, first)]
            while events:
                node, event = events.pop()
                (reply,) = cluster.perform(node, [event], from_start=False)
                answers += [(each.command, each.outcome, each.index) for each in reply.answers]
                events += [(each.destination, Arrival(message_in(each))) for each in reply.messages]
                if reply.state.disk.writes or reply.state.backlog:
                    events.append((node, ApplyTurn() if reply.state.backlog else WriteCompleted()))
    return answers


@contextmanager
def project(library: str, extra: dict[str, Path], api: int = 0) -> Iterator[Toolchain]:
    """The adapter's project with ``extra`` files, sharing the compiled dependencies of the cache.

    ``.run("cargo", "test", "--release")`` on it returns the output, and raises if the tool fails.
    """
    require_tools(library)
    choice = choose(library)
    cache, files = BuildCache(choice.name), adapter_variants(choice.library)[api]
    with cache.locked(lambda: None) as lock:
        added = {name: path.read_bytes() for name, path in extra.items()}
        mirror({**files, **added}, cache.work / "adapter")
        yield TOOLCHAINS[choice.library.language](choice, None, cache.work, lock, print)
