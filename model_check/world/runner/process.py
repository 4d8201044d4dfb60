"""Makes one run of a Go program that simulates a Raft cluster, and kills it if it hangs.

The program gets its seed and settings by environment variables, and writes two files. The wire has
a line of JSON for each event of a message or a server. The *notes* have a line ``KIND<tab>TEXT``
for each observation of the program itself, such as ``deadlock``, or ``done`` at the regular end.

A goroutine that never sleeps stops the virtual clock, so a watchdog checks that these files keep
growing.

The *lab* is the Raft assignment of MIT's course 6.5840, whose Go tests run in the same way.
"""

import os
import re
import shutil
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from threading import Event, Thread

from model_check.building.processes import kill_group
from model_check.world.runner.keeper import Keeper, keeper_for

STANDSTILL = 10.0
"""Seconds without a new line in the files, after which a virtual clock is taken to stand still."""
TEST_LIMIT = 150
"""The time limit for a test of the lab, in seconds on the test's own clock. The lab allows 120."""
RUN_LIMIT = 400.0
"""The time limit for any run, in real seconds."""
ACTIVITY = "activity"
"""The suffix of a file in which a program may say what it is doing. It lasts as long as the run."""
CLOCK_STANDS = "its virtual clock stands still"
MOST_OUTPUT = 256 << 20
"""The number of bytes of output after which a run is killed."""
PANIC = re.compile(r"^(?:panic|fatal error): (.*)", re.MULTILINE)
"""Matches the first line of a Go panic in a run's output. Its group is the message."""
_TAIL_BYTES = 20 << 20
"""The number of bytes at the end of the output that are read."""


@dataclass(frozen=True, kw_only=True)
class ClusterProgram:
    """A built program that makes one run of a cluster each time it is started."""

    binary: Path
    arguments: tuple[str, ...] = ()
    root: Path
    """The directory below which each run gets its working directory."""
    is_virtual: bool
    """Whether the program was built to run in virtual time."""
    folders: tuple[str, ...] = ()
    """The folders that it may expect in its working directory, for its logs."""
    has_own_limits: bool = False
    """Whether it ends an endless loop by itself, so that its files need not keep growing."""
    directory: Path | None = None
    """Its working directory, if that is not a new one."""
    writable: tuple[Path, ...] | None = None
    """If set, it runs behind the `wall`, and may change these paths besides the run's own."""
    sharing: object = None
    """Behind the wall, the runs of a program share a `keeper` as long as this value is equal."""


@dataclass(frozen=True, kw_only=True)
class RunSpec:
    """The description of a run that is to be made."""

    seed: int
    test: str | None = None
    """The Go test to run; None if the program injects its own faults."""
    is_calm: bool = False
    """Whether the run has no faults."""

    @property
    def name(self) -> str:
        """The stem of the run's file names, such as ``seed-7``."""
        return f"{self.test or ('calm' if self.is_calm else 'seed')}-{self.seed}"


@dataclass(frozen=True, kw_only=True)
class EndedRun:
    """The exit status and the files of a run whose process has ended."""

    spec: RunSpec
    exit_code: int
    stopped_by: str
    """The reason why the watchdog killed the process; empty if it ended by itself."""
    notes: Mapping[str, list[str]]
    """The texts of the program's notes, by kind."""
    wire: Path
    printed: Path
    """The file with the standard output and standard error."""
    noted: Sequence[tuple[str, str]] = ()
    """The kind and the text of each note, in the order of the file."""

    @property
    def is_clock_stuck(self) -> bool:
        """Whether the watchdog killed the process because virtual time no longer passed."""
        return self.stopped_by == CLOCK_STANDS

    def output(self) -> str:
        """Return the end of what the process has printed."""
        return printed_text(self.printed)

    def discard(self) -> None:
        """Delete the run's files."""
        self.wire.unlink()
        self.printed.unlink()


def printed_text(path: Path) -> str:
    """Return the end of the file with a process's output."""
    with path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - _TAIL_BYTES))
        return file.read().decode("utf-8", "replace")


def run_once(
    program: ClusterProgram,
    spec: RunSpec,
    settings: Mapping[str, object],
    work_directory: Path,
    stop: Event,
) -> EndedRun:
    """Run until the process ends, hangs, or ``stop`` is set. Its files go to ``work_directory``."""
    wire, notes, activity, printed = (
        work_directory / f"{spec.name}.{suffix}" for suffix in ("ndjson", "notes", ACTIVITY, "txt")
    )
    for path in wire, notes, activity:
        path.write_bytes(b"")
    records = {"RAFT_REF_LAB_WIRE": wire, "RAFT_REF_LAB_NOTES": notes}
    records["RAFT_REF_LAB_ACTIVITY"] = activity
    environment = _environment(program, spec, settings, work_directory)
    command = [str(program.binary), *program.arguments]
    if spec.test:
        command += [f"-test.run=^{spec.test}$", f"-test.timeout={TEST_LIMIT}s"]
    with printed.open("wb") as output, ExitStack() as stack:
        stack.callback(activity.unlink, missing_ok=True)

        def launch(
            variables: Mapping[str, str], directory: Path, descriptors: Sequence[int] = ()
        ) -> subprocess.Popen[bytes]:
            return subprocess.Popen(  # noqa: S603 - the program that was built for this
                command,
                cwd=program.directory or directory,
                env={**os.environ, **variables},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                pass_fds=descriptors,
                process_group=0,
            )

        process: subprocess.Popen[bytes] | Keeper
        if program.writable is None:
            # A student's Raft may write logs here, and the newest lab finds its server program
            # from here.
            directory = program.root / f"_{spec.name}"
            for folder in ("", *program.folders):
                (directory / folder).mkdir()
            stack.callback(shutil.rmtree, directory, ignore_errors=True)
            paths = {name: str(path) for name, path in records.items()}
            process = stack.enter_context(launch(environment | paths, directory))
            stack.callback(kill_group, process)
        else:
            key = command, program.directory, program.writable, program.sharing, {**os.environ}
            process = stack.enter_context(keeper_for(key))
            process.start(launch, environment, records, output, program.writable)
        is_watched = program.is_virtual and not program.has_own_limits
        stopped_by = _watch(process, (wire, notes) if is_watched else (), printed, stop)
    noted, notes_by_kind = _read_notes(notes)
    notes.unlink()
    return EndedRun(
        spec=spec,
        exit_code=-signal.SIGKILL if process.returncode is None else process.returncode,
        stopped_by=stopped_by,
        notes=notes_by_kind,
        wire=wire,
        printed=printed,
        noted=noted,
    )


def _environment(
    program: ClusterProgram, spec: RunSpec, settings: Mapping[str, object], work_directory: Path
) -> dict[str, str]:
    """Return the variables that a run gets besides the caller's."""
    of_run = {"SEED": spec.seed, "BEGAN": time.time_ns()}
    of_run |= {"CALM": int(spec.is_calm), "VIRTUAL": int(program.is_virtual)}
    environment = {
        f"RAFT_REF_LAB_{name}": str(value) for name, value in {**of_run, **settings}.items()
    }
    environment |= {
        "GODEBUG": "randseednop=0",
        "GOTRACEBACK": "single",
        "TMPDIR": str(work_directory),
    }
    if program.is_virtual:  # a garbage collection would change the order of goroutines
        environment |= {"GOGC": "off", "GOMEMLIMIT": "2GiB"}
    return environment


def _read_notes(path: Path) -> tuple[list[tuple[str, str]], dict[str, list[str]]]:
    """Return the kind and the text of each note, and the texts by kind."""
    lines = (line.decode("utf-8", "replace") for line in path.read_bytes().splitlines())
    noted = [line.partition("\t")[::2] for line in lines]
    by_kind = defaultdict(list)
    for kind, text in noted:
        by_kind[kind].append(text)
    return noted, dict(by_kind)


def _watch(
    process: subprocess.Popen[bytes] | Keeper, records: tuple[Path, ...], printed: Path, stop: Event
) -> str:
    """Wait for the process. Return the reason to kill it, or an empty text once it has ended.

    One of the ``records`` must keep growing; there are none in real time.
    """
    began = last_growth = time.monotonic()
    size = 0
    # With a timeout, ``Popen.wait`` polls at doubling intervals, which slows a short run.
    waiter = Thread(target=process.wait, daemon=True)
    waiter.start()
    while not stop.is_set():
        waiter.join(0.1)
        if not waiter.is_alive():
            return ""
        now = time.monotonic()
        earlier_size = size
        size = sum(path.stat().st_size for path in records)
        if not records or size > earlier_size:
            last_growth = now
        if printed.stat().st_size > MOST_OUTPUT:
            return f"it has printed more than {MOST_OUTPUT >> 20} MiB"
        if now - last_growth > STANDSTILL or now - began > RUN_LIMIT:
            process.send_signal(signal.SIGQUIT)  # Go prints its goroutines
            waiter.join(2)
            is_late = now - began > RUN_LIMIT
            return f"it has not ended in {RUN_LIMIT:.0f} s" if is_late else CLOCK_STANDS
    return "an interrupt"
