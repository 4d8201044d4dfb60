"""Builds the two helper programs with which raft-ref checks a Raft that is any Linux program.

The *world* simulates the cluster's network and faults, and the *supervisor* runs a server's process
for it. Both are Go programs of the *kit for goroutines*, raft-ref's Go module for Rafts with their
own threads, and are built once for all projects. The user needs no Go for that: unless a fitting
release is installed, `go_download` gets one.
"""

import hashlib
import shutil
import sys
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from model_check.adapters.kits import GOROUTINES, kit_files, update_file
from model_check.building.cache import BuildCache, writing_to_cache
from model_check.building.errors import TargetError
from model_check.building.go import GoInstallation, GoUnusable, find_go
from model_check.building.go_download import downloaded_go
from model_check.building.go_overlay import RELEASES, make_overlay
from model_check.building.toolchain import CompileError
from raft_ref.support.text import abridged

_PACKAGES = {"world": "./world", "supervisor": "./supervisor/main"}


def built_supervisor(say: Callable[[str], None]) -> Path:
    """Return the directory with the programs ``world`` and ``supervisor``, after building them if
    necessary. They stay until this process ends.

    Raises:
        TargetError: if they cannot be built.
    """
    if sys.platform != "linux":
        raise TargetError("a Linux program can be checked only on Linux: use a virtual machine")
    files = kit_files(GOROUTINES)
    cache = BuildCache("supervisor")
    key = hashlib.sha256(repr(sorted(files.items())).encode()).hexdigest()[:16]
    with writing_to_cache():
        while (build := cache.use(key, "supervisor")) is None:
            with cache.locked(lambda: say("waiting for another build of the supervisor")):
                if cache.use(key, "supervisor") is None:
                    go = _fitting_go(cache.work, say)
                    say("building the supervisor, once for all projects")
                    cache.add(key, _compiled(go, files, cache.work))
    return build


def _compiled(go: GoInstallation, files: dict[str, str], work: Path) -> Path:
    kit = work / "kit"
    output = work / "output"
    for folder in kit, output:
        shutil.rmtree(folder, ignore_errors=True)
    for name, text in files.items():
        update_file(kit / name, text)
    overlay = make_overlay(go.root, work / "overlay", [kit])
    flags = "-trimpath", "-buildvcs=false", overlay.write(work / "overlay" / "overlay.json")
    try:
        for program, package in _PACKAGES.items():
            go.run(["build", *flags, "-o", output / program, package], kit, overlay.environment)
    except CompileError as error:
        problem = abridged(" ".join(error.output.split()), 400)
        raise TargetError(f"the supervisor does not compile with {go.version}: {problem}") from None
    return output


def _fitting_go(work: Path, say: Callable[[str], None]) -> GoInstallation:
    """Return the installed Go if the kit's patches fit it, and else a downloaded one."""
    with suppress(GoUnusable):
        if f"1.{(go := find_go(work)).minor}" in RELEASES:
            return go
    return downloaded_go(work, say)
