"""Builds Go programs that run in virtual time, and whose runs a seed can repeat.

In virtual time, the clock jumps ahead whenever all goroutines sleep, so a Raft's timeouts cost no
real time. This is the clock of Go's playground (the build tag ``faketime``). Unlike the clock of
``testing/synctest``, it also advances while a goroutine waits for a mutex, so a goroutine may be
paused while it holds a mutex.

An overlay (``go build -overlay``) replaces some files of Go's runtime by patched copies. Each patch
removes a source of randomness, or work that only such programs cause. With a Go whose sources
differ, a patch is skipped. A run may then be slower, or not repeat; the report says if it does not.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path

from model_check.adapters.libraries import SHIPPED
from model_check.targets.toolchain import CompileError

STEERING = SHIPPED.parent / "kits" / "goroutines" / "steering"
"""The folder of the Go files that record a run and inject its faults."""

_RUNTIME_PATCHES = (
    # The choice among the cases of a select that are ready.
    (
        "select.go",
        r"\b(?:fast|cheap)randn\(",
        "raftrefChoice(",
        """
var raftrefState uint64
func raftrefChoice(n uint32) uint32 {
	raftrefState = raftrefState*6364136223846793005 + 1442695040888963407
	return uint32(raftrefState>>33) % n
}
""",
    ),
    # The order in which a loop goes through a small map.
    (
        "rand.go",
        r"(?<=func maps_rand\(\) uint64 \{\n\treturn )rand\(\)",
        "raftrefOrder()",
        """
var raftrefMaps uint64
func raftrefOrder() uint64 {
	raftrefMaps = raftrefMaps*6364136223846793005 + 1442695040888963407
	return raftrefMaps >> 24
}
""",
    ),
    # A thread that runs in real time takes the processor from a goroutine that computes or writes.
    ("proc.go", r"\bif retake\(now\)", "if false && retake(now)", ""),
    # Each jump of the clock first visits all goroutines, only to check the scheduler itself.
    ("proc.go", r"(?s)\tgrunning := 0\n\tforEachG\(.*?\n\t\}\)\n", "\tgrunning := 1\n", ""),
    # Only the garbage collector adapts this size. It is off, so each message would grow a stack.
    ("stack.go", r"(?<=var startingStackSize uint32 = )fixedStack", "8192", ""),
)
"""The patches: a file of the runtime, a pattern that must match once, its replacement, and code to
append."""


def build_in_virtual_time(root: Path, place: Path, build: Callable[[list[str]], object]) -> None:
    """Call ``build`` with the flags for ``go build`` that give virtual time and repeatable runs.

    ``root`` is the GOROOT, and the overlay's files go to ``place``. If this Go refuses the overlay,
    ``build`` is called again without it.

    Raises:
        CompileError: if ``build`` raises it for another reason.
    """
    try:
        build(["-tags=faketime", *_overlay_flags(root, place)])
    except CompileError as error:
        if not re.search(r"^(# runtime$|go: .*overlay)", error.output, re.MULTILINE):
            raise
        build(["-tags=faketime"])


def _overlay_flags(root: Path, place: Path) -> list[str]:
    """Write patched copies of the runtime's files to ``place``, and return the flag that uses
    them."""
    if "toolchain@" in root.name:  # Go allows no overlay of what it has downloaded
        return []
    replaced: dict[str, str] = {}
    for name, pattern, replacement, appendix in _RUNTIME_PATCHES:
        source = root / "src" / "runtime" / name
        latest = Path(replaced.get(str(source), source))
        text, count = re.subn(
            pattern, replacement, latest.read_text("utf-8") if latest.exists() else ""
        )
        if count == 1:
            (place / name).write_text(text + appendix, "utf-8")
            replaced[str(source)] = str(place / name)
    (place / "overlay.json").write_text(json.dumps({"Replace": replaced}), "utf-8")
    return [f"-overlay={place / 'overlay.json'}"]
