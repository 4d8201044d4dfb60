"""The faults and timer reports that an adapter lacks, and about which a pass says nothing."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from model_check.present.text.notes import Note
from model_check.stepped.protocol.declarations import (
    ELECTION_TIMEOUTS,
    ELECTION_TIMER,
    INITIAL_SNAPSHOT,
)

FAULTS = {
    "restart": "restarts",
    "disk": "crashes before a write",
    "apply_turn": "lagging apply",
    INITIAL_SNAPSHOT: "high terms and indexes",
    ELECTION_TIMER: "timer resets",
    ELECTION_TIMEOUTS: "random timeouts",
}
"""Each fault or report, by the name that an adapter must provide for it."""


def notes_on_left_out(provided: Collection[str], left_out: Collection[str]) -> Iterator[Note]:
    """Yield a note on the faults that the adapter lacks, and on its own list of omissions."""
    lacking = {name: fault for name, fault in FAULTS.items() if name not in provided}
    with_names = (f"{fault} (no {name})" for name, fault in lacking.items())
    if whole := ", ".join([*with_names, *left_out]):
        brief = ", ".join([*lacking.values(), *left_out])
        caveat = "left out", f"by the adapter: {whole}", brief
        yield Note(f"the adapter leaves out {whole}", caveat=caveat)
