"""Builds Go programs that hold a whole cluster in one process, in virtual time.

Virtual time makes a test of a Raft with real timers fast and repeatable. A *harness* is raft-ref's
program that runs such a library's cluster under faults.

These are a library's harness, and a student's Raft under ``raft-ref lab``. They run on the runtime
of the kit for goroutines; see `go_overlay`. Its clock jumps ahead whenever all goroutines are
blocked. Unlike the clock of ``testing/synctest``, it also advances while a goroutine waits for a
mutex, so a goroutine may be paused while it holds a mutex.
"""

import os
from pathlib import Path

from model_check.building.go_overlay import KIT, Overlay, make_overlay

STEERING = KIT / "steering"
"""The folder of the Go files that record a run and inject its faults."""
_SCHEDULER = KIT / "scheduler"


def virtual_time(root: Path, place: Path) -> tuple[list[str], dict[str, str]]:
    """Return the flags for ``go build`` and the environment variables that give virtual time.

    ``root`` is the GOROOT, and the overlay's files go to ``place``. The go command must be the
    first on the PATH of the result. The program may import ``raftref/goroutines/scheduler``.

    Raises:
        UnsupportedGo: if the patches do not fit this Go.
    """
    overlay = make_overlay(root, place, [_SCHEDULER])
    root = Path(overlay.environment.get("GOROOT", root))
    # As a module, the package would raise the language version in the program's go.mod.
    folder = root / "src" / "raftref" / "goroutines" / _SCHEDULER.name
    added = {
        str(folder / path.name): overlay.replacements.get(str(path), str(path))
        for path in _SCHEDULER.glob("*.go")
    }
    # Another toolchain would build without the overlay.
    search_path = f"{root / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}"
    pinned = {"GOROOT": str(root), "GOTOOLCHAIN": "local", "PATH": search_path}
    whole = Overlay(overlay.replacements | added, overlay.environment | pinned)
    return ["-trimpath", whole.write(place.absolute() / "overlay.json")], whole.environment
