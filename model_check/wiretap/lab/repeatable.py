"""Takes two sources of chance out of Go's runtime, for one build, so that a seed repeats its run.

Nothing depends on this. With a Go whose sources differ, a run may not repeat, and the report says
so.
"""

from __future__ import annotations

import json
import re
from pathlib import Path

from model_check.wiretap.lab.toolchain import GoToolchain

_CHANGES = {
    # The choice among the cases of a select that are ready.
    "select.go": (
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
    # A thread that runs in real time takes the processor from a goroutine that computes or writes.
    "proc.go": (r"\bif retake\(now\)", "if false && retake(now)", ""),
}
"""By file: a pattern that must match once, its replacement, and what to append."""


def overlay_flags(go: GoToolchain, place: Path) -> list[str]:
    """The flags for a build with changed copies of the runtime's files, which go to ``place``."""
    if "toolchain@" in go.root.name:  # Go allows no overlay of what it has downloaded
        return []
    replaced = {}
    for name, (pattern, replacement, appendix) in _CHANGES.items():
        source = go.root / "src" / "runtime" / name
        text, count = re.subn(
            pattern, replacement, source.read_text("utf-8") if source.exists() else ""
        )
        if count == 1:
            (place / name).write_text(text + appendix, "utf-8")
            replaced[str(source)] = str(place / name)
    (place / "overlay.json").write_text(json.dumps({"Replace": replaced}), "utf-8")
    return [f"-overlay={place / 'overlay.json'}"]
