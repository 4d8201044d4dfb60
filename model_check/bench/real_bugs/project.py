"""Lets the benchmark of real bugs use an adapter that a user has written, in place of the shipped
one.

An adapter is the program through which raft-ref drives a Raft library. `OwnAdapter` copies the
user's into a checkout of the library and builds it there. `compare_speeds` times the random runs of
both adapters.
"""

from collections.abc import Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from random import Random
from statistics import mode

import psutil

from model_check.bench.installations import BenchFailed
from model_check.bench.real_bugs.corpus import RealBug
from model_check.building.build import built
from model_check.building.catalogue import choose
from model_check.building.checkout import Files, read_files
from model_check.building.errors import TargetError
from model_check.building.projects.build import build_project
from model_check.building.projects.file import PROJECT_FILE, Project, read_project
from model_check.building.release import release_files
from model_check.output.report import ReportPart
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT, AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation.requests import SimulationRequests
from model_check.stepped.simulation.search import REQUEST_STEPS, SUSPECT, drawn_request

ROUNDS = 50
"""The number of requests to each adapter, each with newly drawn settings."""


class SimulationSpeed(ReportPart, frozen=True, kw_only=True):
    """How fast an adapter takes random runs with three servers."""

    adapter: str
    steps_per_second: int
    """The simulated steps for each second of the adapter's own processor time."""
    memory_bytes: int
    """The adapter's largest resident memory after a request."""


class OwnAdapter:
    """A project file with its adapter, as they would lie at the root of a library's checkout.

    Raises:
        TargetError: if ``directory`` has no such file.
    """

    def __init__(self, directory: Path) -> None:
        project = read_project(directory / PROJECT_FILE)
        if project is None or project.table.adapter is None:
            raise TargetError(f"{directory / PROJECT_FILE} names no adapter: add it to [conform]")
        self._files = read_files(directory)
        self._table = project.table
        self._written: dict[Path, Files] = {}

    def checkout(self, library: Files, target: Path) -> Project:
        """Write the library with the adapter. The outputs of an earlier build there stay.

        Raises:
            TargetError: if the adapter would replace a file of the library, and so a bug.
        """
        if common := sorted(self._files.keys() & library.keys()):
            raise TargetError(f"the library has {common[0]} too: keep only the adapter's files")
        files = {**library, **self._files}
        earlier = self._written.get(target, {})
        for name in earlier.keys() - files.keys():
            (target / name).unlink()
        for name, content in files.items() - earlier.items():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            (target / name).write_bytes(content)
        self._written[target] = files
        return Project(target.resolve() / PROJECT_FILE, self._table)

    def built(self, library: Files, target: Path) -> Project:
        """Return the `checkout`, after its build.

        Raises:
            TargetError: if it cannot be built.
        """
        project = self.checkout(library, target)
        build_project(project, lambda _: None)
        return project


def compare_speeds(
    own: OwnAdapter, bugs: Sequence[tuple[str, RealBug]], work: Path
) -> list[SimulationSpeed]:
    """Return the speeds of the shipped adapter and of ``own``, which simulate in turns on the most
    frequent release of the ``bugs``. A library with threads has no speeds.

    Raises:
        BenchFailed: if an adapter cannot be built, or fails.
    """
    name, version = mode((library, bug.release) for library, bug in bugs)
    if (release := choose(f"{name}@{version}")).library.has_threads:
        return []
    try:
        project = own.built(release_files(name, version), work.resolve() / name)
        commands = {"shipped": built(release), "project": project.command}
        with ExitStack() as stack:
            meters = [stack.enter_context(closing(_Meter(each))) for each in commands.values()]
            for meter in meters * ROUNDS:
                meter.simulate()
    except (AdapterFailed, TargetError) as error:
        raise BenchFailed(str(error)) from None
    return [meter.result(label) for label, meter in zip(commands, meters, strict=True)]


class _Meter:
    """Counts the steps, time and memory of one adapter's simulations."""

    def __init__(self, command: Sequence[str]) -> None:
        others = psutil.Process().children(recursive=True)
        adapter = Adapter(command=tuple(command), servers=3, step_timeout=STEP_TIMEOUT)
        self._servers = AdapterServers(AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds())))
        self._processes = {*psutil.Process().children(recursive=True)}.difference(others)
        self._requests = SimulationRequests()
        self._chance = Random(0)  # noqa: S311
        self._steps = self._memory = 0
        self._seconds = 0.0

    def simulate(self) -> None:
        servers = self._servers.drawn(self._chance)
        if not servers.reader.init.simulation_speed:
            return
        request = drawn_request(self._chance, servers, REQUEST_STEPS, SUSPECT)
        self._steps += self._requests.reply_to(request, servers).steps
        try:
            # User and system time.
            self._seconds = sum(sum(each.cpu_times()[:2]) for each in self._processes)
            memory = sum(each.memory_info().rss for each in self._processes)
        except psutil.NoSuchProcess:
            raise BenchFailed("an adapter has exited in a simulation of the release") from None
        self._memory = max(self._memory, memory)

    def result(self, adapter: str) -> SimulationSpeed:
        speed = round(self._steps / self._seconds) if self._seconds else 0
        return SimulationSpeed(adapter=adapter, steps_per_second=speed, memory_bytes=self._memory)

    def close(self) -> None:
        self._servers.close()
