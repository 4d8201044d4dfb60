"""The note on what an adapter cannot do, and a pass therefore says nothing about.

An adapter declares the optional parts of the protocol that it provides. Without ``restart``, for
example, no server is ever restarted, and the note lists "restarts".
"""

from collections.abc import Collection, Iterator

from model_check.explain.notes import Note
from model_check.raft.disk_faults import DAMAGE, DISK_FAULTS
from model_check.stepped.protocol.declarations import (
    ELECTION_TIMEOUTS,
    ELECTION_TIMER,
    INITIAL_SNAPSHOT,
)
from spec.observation.key_value import KEY_VALUE

FAULTS = {
    "restart": "restarts",
    "disk": "crashes before a write",
    "apply_turn": "lagging apply",
    INITIAL_SNAPSHOT: "high terms and indexes",
    ELECTION_TIMER: "timer resets",
    ELECTION_TIMEOUTS: "random timeouts",
}
"""By the name of an optional part of the protocol: what goes untested without it."""


def notes_on_left_out(provided: Collection[str], left_out: Collection[str]) -> Iterator[Note]:
    """Yield a note on the faults that the adapter lacks and on its own list of omissions, and one
    on the parts of the protocol that would add those faults."""
    lacking = {name: fault for name, fault in FAULTS.items() if name not in provided}
    if KEY_VALUE in provided:  # its own tasks apply, as late as they do
        lacking.pop("apply_turn", None)
    if "reordered_writes" in provided:  # its crashes come between writes
        lacking.pop("disk", None)
    missing = [name for name in DISK_FAULTS if name not in provided]
    omissions = ", ".join([*lacking.values(), *disk_phrases(missing), *left_out])
    if omissions:
        yield Note(f"by the adapter: {omissions}", label="left out")
    if lacking or missing:
        parts = ", ".join([*lacking, *missing])
        yield Note(f"the adapter does not provide {parts}", is_verbose_only=True)


def disk_phrases(missing: Collection[str]) -> list[str]:
    """Return the names of the ``missing`` faults as words; one word for both kinds of damage."""
    if len(missing) == len(DISK_FAULTS):
        return ["disk faults"]
    if all(name in missing for name in DAMAGE):
        missing = [*(name for name in missing if name not in DAMAGE), "damage"]
    return [name.replace("_", " ") for name in missing]
