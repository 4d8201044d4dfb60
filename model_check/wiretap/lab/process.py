"""One run of a program, under a watchdog."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from threading import Event

from model_check.libraries.processes import kill_group
from model_check.wiretap.lab.program import LabProgram

STANDSTILL = 10.0
"""Seconds without a new line of the wire, after which a virtual clock is taken to stand still."""
TEST_LIMIT = 150
"""Seconds on a test's own clock. The lab allows 120."""
RUN_LIMIT = 400.0
"""Seconds for any process."""
CLOCK_STANDS = "its virtual clock stands still"
MOST_OUTPUT = 256 << 20
_TAIL = 20 << 20
_FRAME = re.compile(rb"\x00\x00PB.{12}", re.DOTALL)
"""The header that virtual time puts before each write to standard output."""


@dataclass(frozen=True, kw_only=True)
class RunOrder:
    """A run to be made."""

    seed: int
    test: str | None = None
    is_calm: bool = False

    @property
    def name(self) -> str:
        """That of its files."""
        return f"{self.test or ('calm' if self.is_calm else 'seed')}-{self.seed}"


@dataclass(frozen=True, kw_only=True)
class EndedRun:
    """The results of a process."""

    order: RunOrder
    exit_code: int
    stopped_by: str
    """Why the watchdog has ended it, if it has."""
    notes: Mapping[str, list[str]]
    """The hook's, by kind."""
    wire: Path
    printed: Path

    def output(self) -> str:
        """The end of its output."""
        with self.printed.open("rb") as file:
            file.seek(max(0, self.printed.stat().st_size - _TAIL))
            return _FRAME.sub(b"", file.read()).decode("utf-8", "replace")

    def discard(self) -> None:
        """Delete its files."""
        self.wire.unlink()
        self.printed.unlink()


def run_once(
    program: LabProgram, order: RunOrder, settings: Mapping[str, object], place: Path, stop: Event
) -> EndedRun:
    """Run until the process ends, hangs, or ``stop`` is set. Its files go to ``place``."""
    wire, notes, printed = (place / f"{order.name}.{each}" for each in ("ndjson", "notes", "txt"))
    wire.write_bytes(b"")
    notes.write_bytes(b"")
    own = {"WIRE": wire, "NOTES": notes, "SEED": order.seed, "BEGAN": time.time_ns()}
    own |= {"CALM": int(order.is_calm), "VIRTUAL": int(program.kind.is_virtual)}
    environment = {f"RAFT_REF_LAB_{name}": str(each) for name, each in {**own, **settings}.items()}
    environment |= {"GODEBUG": "randseednop=0", "GOTRACEBACK": "single", "TMPDIR": str(place)}
    if program.kind.is_virtual:  # so that nothing but the seed decides the order of goroutines
        environment |= {"GOMAXPROCS": "1", "GOGC": "off", "GOMEMLIMIT": "2GiB"}
        environment["GODEBUG"] += ",asyncpreemptoff=1"
    command = [str(program.binary)]
    if order.test:
        command += [f"-test.run=^{order.test}$", f"-test.timeout={TEST_LIMIT}s"]
    # Solutions write logs to their directory, and the newest harness finds its daemon from there.
    directory = program.root / f"_{order.name}"
    for folder in ("", *program.folders):
        (directory / folder).mkdir()
    with (
        printed.open("wb") as output,
        subprocess.Popen(  # noqa: S603 - the program that was built for this
            command,
            cwd=directory,
            env=os.environ | environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            process_group=0,
        ) as process,
    ):
        try:
            stopped_by = _watch(process, wire if program.kind.is_virtual else None, printed, stop)
        finally:
            kill_group(process)
    shutil.rmtree(directory, ignore_errors=True)
    found = defaultdict(list)
    for line in notes.read_text("utf-8", "replace").splitlines():
        kind, _, text = line.partition("\t")
        found[kind].append(text)
    notes.unlink()
    return EndedRun(
        order=order,
        exit_code=process.returncode,
        stopped_by=stopped_by,
        notes=dict(found),
        wire=wire,
        printed=printed,
    )


def _watch(process: subprocess.Popen[bytes], wire: Path | None, printed: Path, stop: Event) -> str:
    began = grown = time.monotonic()
    size = 0
    while not stop.is_set():
        with suppress(subprocess.TimeoutExpired):
            process.wait(0.1)
            return ""
        now = time.monotonic()
        if wire is None or size < (size := wire.stat().st_size):
            grown = now
        if printed.stat().st_size > MOST_OUTPUT:
            return f"it has printed more than {MOST_OUTPUT >> 20} MiB"
        if now - grown > STANDSTILL or now - began > RUN_LIMIT:
            process.send_signal(signal.SIGQUIT)  # Go prints its goroutines
            with suppress(subprocess.TimeoutExpired):
                process.wait(2)
            is_late = now - began > RUN_LIMIT
            return f"it has not ended in {RUN_LIMIT:.0f} s" if is_late else CLOCK_STANDS
    return "an interrupt"
