"""The Go that is installed, and its processes."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from model_check.wiretap.lab.checkout import LabError

OLDEST = 16
"""The minor version from which on Go says which it is."""


@contextmanager
def started(
    command: Sequence[str | Path],
    directory: Path,
    environment: Mapping[str, str],
    output: IO[bytes] | int,
) -> Iterator[subprocess.Popen[bytes]]:
    """A process that ends with the context, and so do all that it has started."""
    with subprocess.Popen(  # noqa: S603 - Go, or what it has built
        command,
        cwd=directory,
        env=os.environ | environment,
        stdin=subprocess.DEVNULL,
        stdout=output,
        stderr=subprocess.STDOUT,
        process_group=0,
    ) as process:
        try:
            yield process
        finally:
            with suppress(ProcessLookupError, PermissionError):  # macOS gives the latter
                os.killpg(process.pid, signal.SIGKILL)


@dataclass(frozen=True)
class GoToolchain:
    """An installation of Go."""

    program: Path
    root: Path
    version: str
    """Such as ``go1.22.3``."""

    @property
    def minor(self) -> int:
        """22 for that version."""
        return minor_in(self.version) or 0

    def is_standard(self, path: str) -> bool:
        """Whether an import is of the standard library."""
        return path == "C" or (not path.startswith(".") and (self.root / "src" / path).is_dir())

    def run(self, arguments: Sequence[str | Path], directory: Path) -> list[str] | None:
        """Run a command in a module. Returns None, or what it has printed if it fails."""
        # With cgo, the runtime never finds all threads asleep, and virtual time stands still.
        settings = {"CGO_ENABLED": "0", "GO111MODULE": "on", "GOWORK": "off", "GOFLAGS": ""}
        settings |= {"GOTOOLCHAIN": "local", "GOOS": "", "GOARCH": "", "GOROOT": str(self.root)}
        code, lines = _printed([self.program, *arguments], directory, settings)
        return lines if code else None


def minor_in(text: str) -> int | None:
    """The minor version that Go's own name, or a ``go.mod``, states."""
    found = re.search(r"\bgo[ \t]*1\.(\d+)", text)
    return int(found[1]) if found else None


def find_go(directory: Path) -> GoToolchain:
    """The Go that ``go test`` would use in ``directory``, which a ``go.mod`` may choose.

    Raises:
        LabError: if there is none.
    """
    program = shutil.which("go")
    if program is None:
        raise LabError("there is no go on the PATH: install Go, as for the lab itself")
    lines: list[str] = []
    for settings in ({}, {"GOTOOLCHAIN": "local"}):
        try:
            code, lines = _printed([program, "env", "GOROOT", "GOVERSION"], directory, settings)
        except OSError as error:
            raise LabError(f"cannot start {program}: {error.strerror}") from None
        if not code and len(lines) > 1 and (minor_in(lines[-1]) or 0) >= OLDEST:
            root = Path(lines[-2])
            own = root / "bin" / "go"
            return GoToolchain(own if own.exists() else Path(program), root, lines[-1])
    raise LabError(
        f"{program} does not work, or is older than 1.{OLDEST}: install a newer Go", tuple(lines)
    )


def _printed(
    command: Sequence[str | Path], directory: Path, settings: Mapping[str, str]
) -> tuple[int, list[str]]:
    with started(command, directory, settings, subprocess.PIPE) as process:
        output = process.communicate()[0]
    return process.returncode, output.decode("utf-8", "replace").splitlines()
