"""The faults of one server's disk, which `Server.disk_faults` turns on.

They are the reserved events of ``spec/formats/adapter_extensions.md``. Files get them in
`sandbox.file_faults`, and a store in memory by `Server.try_write` and its like.

Most such events *arm* a fault, which then hits a later call of the storage. Their number says how
many calls *pass* before it. The *trial* is a run without faults before the check, in which the
Raft's calls were counted.
"""

import copy
import errno
import os
from collections import Counter
from collections.abc import Callable, Collection
from difflib import get_close_matches
from functools import partial
from typing import Any, NoReturn

from raft_ref.adapter import FailingDisk, Json, Unsupported
from raft_ref.aio import damage
from raft_ref.aio.errors import calling_place
from raft_ref.aio.files import Files, using
from raft_ref.aio.losses import CHOICE_BITS, Loss, next_change
from raft_ref.aio.server import Damage, Server, defines
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.traits import StorageTraits, Traits

FAULTS = (
    *("write_errors", "sync_errors", "read_errors", "reordered_writes", "reordered_completions"),
    *("torn_records", "bad_records"),
)
START = "raft.start"
REORDER_WRITES = "raft.reorder_writes"
CRASH_IN_WRITE = "raft.crash_in_write"
COMPLETE_WRITE = "raft.complete_write"
TORN_RECORD = "raft.torn_record"
BAD_RECORD = "raft.bad_record"
_MOST_ERRORS = 64
"""In one event. A Raft may retry without a pause, so the disk then recovers."""
_MOST_PASSING = 23
_ABSENT = object()


def check_faults(server: type[Server]) -> None:
    """Check `Server.disk_faults`.

    Raises:
        Unsupported: if they are misspelt, or contradict other settings.
    """
    given: object = server.disk_faults
    setting = f"{server.__name__}.disk_faults"
    if isinstance(given, str) or not isinstance(given, Collection) or {*given} - {*FAULTS}:
        raise Unsupported(f"{setting} must be a list of some of {', '.join(FAULTS)}, not {given!r}")
    if "reordered_writes" in given and not server.power_loss:
        raise Unsupported(f"{setting} has reordered_writes, which needs power_loss = True")
    if server.bare_posix and "reordered_writes" not in given:
        raise Unsupported(f"{server.__name__}.bare_posix needs reordered_writes in {setting}")
    if given and server.restarts is False:
        raise Unsupported(f"{setting} needs restarts: remove restarts = False")
    if sum("disk_faults" in vars(base) for base in server.__mro__) == 1:  # only the default
        for name in get_close_matches("disk_faults", dir(server)):
            value = getattr(server, name)
            if isinstance(value, list | tuple | set) and any(it in FAULTS for it in value):
                raise Unsupported(f"{server.__name__}.{name} has no effect: rename it disk_faults")


def left_out_of_disk(server: type[Server], traits: Traits) -> list[str]:
    """Return the parts of the storage that the chosen faults do not reach, each with its remedy."""
    faults = server.disk_faults
    storage = traits.storage
    parts = [f"disk faults in {each} (call try_write)" for each in sorted(storage.unmodelled)]
    parts += (
        f"{call} errors, as the trial shows no {call} (call try_{call})"
        for call in ("write", "sync", "read")
        if f"{call}_errors" in faults and not storage.most_calls[call]
    )
    if not defines(server, "damage_record"):
        if "torn_records" in faults and not storage.appends:
            parts.append("torn records, as no file is appended to (add damage_record)")
        if "bad_records" in faults and not traits.writes_files:
            parts.append("bad records, as the log is in no plain file (add damage_record)")
    return parts if faults else []


class DiskFaults(FailingDisk):
    """The ``faults`` of a server with these ``files``. They outlast its restarts."""

    stop: Callable[[str], NoReturn]
    """Stops the running process, with a note."""

    def __init__(
        self, faults: frozenset[str], files: Files, traits: StorageTraits, *, is_in_minority: bool
    ) -> None:
        super().__init__("write")
        self._calls = tuple(it for it in ("write", "sync", "read") if f"{it}_errors" in faults)
        self.faults = faults
        self.traits = traits
        self._files = files
        # Only a fixed minority of the servers gets damaged records, or no Raft could be safe.
        self.is_in_minority = is_in_minority
        self.records: dict[str, bytes] = {}
        """By path, the last append to a file."""
        self.notes: list[str] = []
        self.counts = Counter[str]()
        """The calls and errors of the current event."""
        self._crash_after: int | None = None
        self._unsynced_keys: dict[Any, tuple[Any, str, int]] = {}
        """For each such key of `Server.disk`: its durable value, its writer, and the change."""
        self._dropped_keys: set[Any] = set()
        """The keys whose change a failed sync has dropped. A later sync does not store it."""

    # --- events ----------------------------------------------------------------------------------

    def events(self) -> list[Json]:
        """Return the declarations of the reserved events."""
        most = self.traits.most_calls
        passing = {call: _most_passing(most[call]) for call in self._calls}
        changes = _most_passing(most["write"] + most["sync"])
        number = {"argument": "number"}
        of_fault: dict[str, list[Json]] = {
            "reordered_writes": [
                {"name": CRASH_IN_WRITE, "arms": True, "max": changes} | number,
                # Each bit of the number says whether one unsynced change survives.
                {"name": REORDER_WRITES, "like": "restart", "max": 2**CHOICE_BITS - 2} | number,
            ],
            "reordered_completions": [
                {"name": COMPLETE_WRITE, "listed_only": True, "max": 7} | number
            ],
            "torn_records": [{"name": TORN_RECORD, "like": "restart"}],
            "bad_records": [{"name": BAD_RECORD, "like": "restart", "max": 2} | number],
        }
        events = super().events()
        for each in (it for it in events if "max" in it):
            call = each["name"].removeprefix("raft.").removesuffix("_error")
            # For a write or sync, the number is 3 * passing calls + the effect (see `attempt`).
            each["max"] = passing[call] if call == "read" else 3 * passing[call] + 2
        own = (each for fault in FAULTS if fault in self.faults for each in of_fault.get(fault, ()))
        return events + [each | {"description": "a fault of the disk"} for each in own]

    def takes(self, name: str, number: int) -> bool:
        """Begin or end a fault, and return whether the event ``name`` is one that does."""
        if name in (CRASH_IN_WRITE, "raft.disk_recovers"):
            self._crash_after = number if name == CRASH_IN_WRITE else None
        return self._takes(name, number) or name == CRASH_IN_WRITE

    @property
    def has_error(self) -> bool:
        """Whether a call has failed, or the server has stopped, since the last start."""
        return self._has_error

    @property
    def is_faulty(self) -> bool:
        """Whether the server may stop, or lose a task to an exception."""
        return self._has_error or self.damaged_from > 0

    @property
    def is_failing(self) -> bool:
        """Whether every call of some kind fails."""
        return bool(self._failing)

    def state(self) -> Json:
        """Return the fields of the protocol's ``state`` that are not false."""
        is_armed = bool(self._armed) or self._crash_after is not None
        fields = {"disk_error": self._has_error, "fault_armed": is_armed}
        return {
            name: it for name, it in (fields | {"damaged_from": self.damaged_from}).items() if it
        }

    def note_stop(self) -> None:
        """Note that the server has stopped, so that its disk may be ahead of its memory."""
        self._has_error = True

    def take_notes(self) -> list[str]:
        """Return the remarks since the last call."""
        notes, self.notes = self.notes, []
        return [*dict.fromkeys(notes)]

    # --- calls -----------------------------------------------------------------------------------

    def attempt[Result](
        self,
        call: str,
        name: str,
        effect: Callable[[], Result],
        instead: Callable[[int], object],
    ) -> Result:
        """Return the result of ``effect``, or raise `OSError`. ``call`` is the kind of the function
        ``name``. If it fails, ``instead`` gets its effect: 0 for none, 1 for all, 2 for some."""
        self.counts[call] += 1
        if self._crash_after is not None and call != "read":
            if not self._crash_after:
                self._crash_after = None
                self._has_error = True
                self.stop(f"{calling_place()}: the server crashes before this {name}")
            self._crash_after -= 1
        if self.counts["errors"] >= _MOST_ERRORS and self._failing:
            self._failing.clear()
            self.notes.append(f"the disk works again after {_MOST_ERRORS} errors")
        is_lasting = call in self._failing
        if (outcome := self._outcome(call)) is None:
            return effect()
        self.counts["errors"] += 1
        instead(outcome)
        # A lasting or partial failure of a write looks like a full disk.
        is_full = name in ("write", "open") and call == "write" and (is_lasting or outcome == 2)
        code = errno.ENOSPC if is_full else errno.EIO
        effect_text = ", although it has taken effect" * (outcome == 1)
        self.notes.append(
            f"{calling_place()}: this {name} fails with {errno.errorcode[code]}{effect_text}"
        )
        raise OSError(code, os.strerror(code))

    def write_keys(
        self,
        disk: dict[Any, Any],
        effect: Callable[[], object],
        part: Callable[[], object] | None,
    ) -> object:
        """Implement `Server.try_write`."""

        def tracked(change: Callable[[], Any] | None) -> Any:
            if change is None or not self.traits.syncs_keys:
                return change and change()
            before = copy.deepcopy(disk)
            result = change()
            self._dropped_keys.clear()  # a rewrite of the same value cannot be seen
            for key in before | disk:
                if (old := before.get(key, _ABSENT)) != disk.get(key, _ABSENT):
                    durable = self._unsynced_keys.get(key, (old,))[0]
                    self._unsynced_keys[key] = durable, calling_place(), next_change()
            return result

        def instead(outcome: int) -> None:
            tracked((None, effect, part)[outcome])

        return self.attempt("write", "write", partial(tracked, effect), instead)

    def sync_keys(self, keys: Collection[Any]) -> None:
        """Implement `Server.try_sync`."""
        unsynced = [it for it in self._unsynced_keys if it in keys or not keys]
        unsynced = [it for it in unsynced if it not in self._dropped_keys]

        def sync(outcome: int) -> None:
            kept = (0, len(unsynced), len(unsynced) // 2)[outcome]
            for key in unsynced[:kept]:
                del self._unsynced_keys[key]
            self._dropped_keys.update(unsynced[kept:])

        self.attempt("sync", "sync", partial(sync, 1), sync)

    # --- restarts --------------------------------------------------------------------------------

    def crash(self, disk: dict[Any, Any], writers: list[str], losses: list[Loss]) -> None:
        """Do for the keys of ``disk`` what `UnsyncedFiles.crash` does, and add to its results."""
        for key, (value, writer, number) in self._unsynced_keys.items():
            undo = partial(_restore, disk, key, value)
            if key in self._dropped_keys:
                writers.append(writer)
                undo()
            else:
                losses.append(Loss(number, f"{writer}: this write had no sync, and is lost", undo))
        self._unsynced_keys = {}
        self._dropped_keys = set()
        self._has_error = False

    def damage_record(self, server: Server, state: Snapshot, found: Damage) -> None:
        """Damage a record of ``server``, which has crashed in ``state`` and is about to start."""
        if not self.is_in_minority:
            return
        if defines(server, "damage_record"):
            server.damage_record(found)
        else:
            with using(None):
                if found.is_torn:
                    path = damage.tear(self._files, self.records)
                else:
                    path = damage.spoil(self._files, state, found)
            if path is None:
                return
            name = path.removeprefix(self._files.root).removeprefix(os.getcwd() + os.sep)
            self.notes.append(f"{name} has a {'torn' if found.is_torn else 'bad'} record")
        self.mark_damaged(found.index)


def _most_passing(calls: int) -> int:
    """Return the maximum number of calls that succeed before a fault. ``calls`` is the number that
    one event made in the trial; a conflict or a snapshot takes more."""
    return min(2 * calls + 1, _MOST_PASSING)


def _restore(disk: dict[Any, Any], key: Any, value: Any) -> None:
    if value is _ABSENT:
        disk.pop(key, None)
    else:
        disk[key] = value
