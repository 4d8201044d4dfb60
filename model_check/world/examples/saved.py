"""The file that repeats a run of the *world*, the Go program that simulates a user's cluster.

``raft-ref conform`` writes one for each finding (`saved_text`), and ``conform replay`` reads it
(`read_saved`). It has the seed and the *items*: the faults and commands that were injected. Its
*checkpoints* are checksums of the run up to certain times. They tell whether an edited Raft still
takes the same run. See ``spec/formats/schedule_format.md``.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.findings.stall import PROGRESS
from model_check.inputs.documents import read_json, require_json
from model_check.world.examples.migration import settings_in_seed
from model_check.world.harness import FIRST_DATE, Harness
from model_check.world.judges.failures import DEAD_THREAD
from model_check.world.judges.notes import RunSchedule, RunSettings
from model_check.world.judges.records import Checkpoint, checkpoints
from model_check.world.judges.run import check_of
from model_check.world.runs import HarnessRun
from model_check.world.tally import SimilarViolations
from raft_ref.support.errors import InputError

REMEDY = (
    "give a file that raft-ref conform has saved for this project; see "
    "spec/formats/schedule_format.md"
)
_MOST_CHECKPOINTS = 20
_LONGEST = 365 * 24 * 3600 * 10**9
"""The latest end of a run's faults: a year, in nanoseconds."""


class SavedFinding(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The finding for which a run was saved."""

    violates: str
    """Empty if the run has no finding, and has ended at a limit."""
    key: str
    summary: str
    check: str = ""
    """The check that has found it; empty for a failure or a stall, which need none."""


class SavedRun(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """All that repeats a run, and tells whether it is still the same."""

    format: Literal["raft-ref run 1"]
    finding: SavedFinding
    seed: Annotated[int, Meta(ge=0, le=(1 << 63) - 1)]
    """It decides everything except the settings and the items: the order of goroutines, delays, the
    adapter's limits, and the Raft's random numbers."""
    servers: Annotated[int, Meta(ge=0)] = 0
    """The value of ``--servers``; 0 if there was none."""
    options: Mapping[str, str] = {}
    """The values of ``--option``."""
    unchecked: Sequence[str] = ()
    """The rules for which the messages were probably misread."""
    date: Annotated[datetime, Meta(tz=True)] = FIRST_DATE
    """The servers' date at the start. A check picks one up to 4 hours ahead, so that a certificate
    made today is valid."""
    disk_model: Literal[1, 2, 3, 4] = 1
    """4 for the present model of the disk. In 3, that of 0.9.0, SQLite's default commit is durable,
    and faults spare a file whose text looks like a logger's. In 2, that of 0.8.0, a kill also makes
    all writes durable, a rename or removal needs a sync only with the fault ``ReorderedWrites``,
    and each ``gettimeofday`` stops a program. In 1, that of 0.7.0, that fault can also lose a new
    file that was synced, unless its directory was synced too."""
    log_files: Sequence[str] = ()
    """The files that the servers wrote and never read back, with ``#`` for numbers. Most faults
    pass over them."""
    base: str | UnsetType = UNSET
    """For a rolling upgrade, the commit or the directory on which the servers start. A replay
    builds that code, so name another if it is gone."""
    settings: RunSettings | None = None
    """By default, the seed chooses them."""
    end: Annotated[int, Meta(ge=0, le=_LONGEST)]
    """The time in nanoseconds at which the faults end, and the cluster must recover. Only an item
    marked ``lasting`` holds beyond it, to test that a majority suffices."""
    items: Sequence[dict[str, Any]]
    """The faults and commands, each with a ``kind``, and ``at`` a time in nanoseconds.
    ``adapters/kits/world/world/schedule.go`` lists their kinds and fields. A power loss may list in
    ``spares`` the files that it leaves whole, with ``#`` for numbers, as in
    ``snapshots/snap.#.tmp``."""
    follows_seed: Literal[True] | UnsetType = UNSET
    """Set if the run was stopped before it had told its items, so that the seed chooses them."""
    checkpoints: Sequence[Checkpoint] = ()
    """Times in milliseconds, each with a checksum of all messages and reports before it. The last
    is the time of the finding."""
    checksum: str | UnsetType = UNSET
    """That of the rest of the file. A command replaces the file only while it is right."""

    @property
    def schedule(self) -> RunSchedule | None:
        """The faults and commands, unless the seed chooses them."""
        if self.follows_seed:
            return None
        settings = self.settings or settings_in_seed(self.seed)
        return RunSchedule(self.end, tuple(self.items), settings=settings)

    @property
    def has_finding(self) -> bool:
        """Whether it was saved for a finding, and not because it has ended at a limit."""
        return bool(self.finding.violates)

    def harness_from(self, harness: Harness) -> Harness:
        """Return ``harness`` with the settings under which the run was saved."""
        return replace(
            harness,
            servers=self.servers,
            takes_any_work=self.finding.violates == PROGRESS,
            outlives_threads=self.has_finding and not self.finding.key.startswith(DEAD_THREAD),
            doubted=frozenset(self.unchecked),
            date=self.date,
            disk_model=self.disk_model,
            log_files=tuple(self.log_files),
        )

    def is_shown_by(self, run: HarnessRun) -> bool:
        """Return whether ``run`` has the saved kind of finding."""
        rule = self.finding.violates
        key = self.finding.key
        keys = {found.signature.key for found in run.findings if found.rule == rule}
        # A stall may have got the name of a dependency's bug since it was saved.
        return key in keys or (rule == PROGRESS and any(it.startswith(f"{key}/") for it in keys))

    def same_until(self, run: HarnessRun) -> float | None:
        """Return the last time up to which ``run`` is known to equal the saved run; None if it does
        so up to the saved finding."""
        records = run.world.records if run.world else ()
        now = dict(checkpoints(records, (time for time, _ in self.checkpoints)))
        same = 0.0
        for time, checksum in sorted(self.checkpoints):
            if now[time] != checksum:
                return same
            same = time
        return None if self.checkpoints else same


class Replay(NamedTuple):
    """How a replay compares with its saved run."""

    saved: SavedRun
    same_until: float | None
    """See `SavedRun.same_until`."""
    is_shown: bool
    """Whether the saved finding has shown again."""
    output: Path
    """The file with what the servers have printed."""


def saved_text(group: SimilarViolations, harness: Harness) -> str:
    """Return the file for the example of ``group``."""
    run = group.run
    finding = group.finding
    assert run.world is not None
    assert run.world.schedule is not None
    times = sorted({event.time for event in run.world.events if event.time < finding.time})
    times = times[:: len(times) // _MOST_CHECKPOINTS + 1]
    times += (moment.time for moment in finding.moments if moment.time < finding.time)
    saved = SavedFinding(
        violates=finding.rule,
        key=finding.signature.key,
        summary=finding.summary,
        check=check_of(finding),
    )
    return _text(run, saved, harness, checkpoints(run.world.records, [*times, finding.time]))


def unfinished_text(run: HarnessRun, harness: Harness) -> str:
    """Return the file for a run that has ended at a limit."""
    return _text(run, SavedFinding(violates="", key="", summary=run.inconclusive_reason), harness)


def _text(
    run: HarnessRun, finding: SavedFinding, harness: Harness, marks: Sequence[Checkpoint] = ()
) -> str:
    """Return a file with a line for each item."""
    assert run.world is not None
    schedule = run.world.schedule or RunSchedule(0, ())
    saved = SavedRun(
        format="raft-ref run 1",
        finding=finding,
        seed=run.seed,
        servers=harness.servers,
        options=run.options,
        unchecked=sorted(harness.doubted),
        date=harness.date,
        disk_model=harness.disk_model,
        log_files=harness.log_files,
        base=harness.base_revision if harness.upgrades(run.seed) else UNSET,
        settings=schedule.settings,
        end=schedule.end,
        items=schedule.items,
        follows_seed=UNSET if run.world.schedule else True,
        checkpoints=marks,
    )
    lines = []
    for name, value in msgspec.to_builtins(saved).items():
        text = msgspec.json.encode(value).decode()
        if name == "items" and value:
            text = ",".join(f"\n  {msgspec.json.encode(item).decode()}" for item in value)
            text = f"[{text}\n ]"
        lines.append(f' "{name}": {text}')
    return "{\n" + ",\n".join(lines) + "\n}\n"


def read_saved(path: Path) -> SavedRun:
    """Read a saved run.

    Raises:
        InputError: if the file is none.
        OSError: if it cannot be read.
    """
    data = read_json(path)
    try:
        saved = msgspec.json.decode(data, type=SavedRun)
    except msgspec.DecodeError as error:
        if data.lstrip().startswith(b"{"):
            require_json(data, path)
        raise InputError(f"this is no saved run ({error})", REMEDY, file=str(path)) from None
    if not 1970 < saved.date.year < 2200:  # Go counts nanoseconds in 64 bits
        raise InputError("its date is not between 1971 and 2199", REMEDY, file=str(path))
    for number, item in enumerate(saved.items, start=1):
        if not (isinstance(item.get("at"), int) and isinstance(item.get("kind"), str)):
            raise InputError(f'item {number} lacks "at" or "kind"', REMEDY, file=str(path))
    return saved
