"""`Harness`: the program that makes the runs, and how its records are to be checked.

A Raft with its own threads cannot be fed single events. So a Go program runs a whole cluster of it
under random faults, once for each seed. A shipped library has a harness of its own. A user's Raft
runs in a general one, the *world*, which starts the user's *adapter* program as each server.
`model_check.world.runs` turns a `Harness` into a process and its variables.
"""

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Literal
from uuid import UUID, uuid4

from model_check.building.base import BuiltBase
from model_check.support.advice import Advice
from model_check.wire.checks import REASONS, RECOGNISED_DEVIATIONS
from model_check.world.kits import GO_KIT, PROGRAM_KIT, Kit
from spec.monitor.fallbacks import fallbacks_for
from spec.monitor.profiles import Profile

FIRST_DATE = datetime(2026, 1, 1, tzinfo=UTC)
"""The servers' date in 0.7.0."""
_DATE_STEP = timedelta(microseconds=6 * (2**31 - 1))
"""About 3.6 hours. Go's ``math/rand`` takes its seed modulo 2^31 - 1, so a Raft that seeds it with
``time.Now().UnixNano()`` makes the same runs on every day."""
UPGRADE_SEED = 1 << 54
"""The bit of a seed with which the world makes a rolling upgrade."""
UPGRADE = "upgrade"
"""The kind of item that restarts a server on the new code, and the condition that it meets."""


def coming_date() -> datetime:
    """Return a date within the next few hours, at which a certificate made now is valid."""
    return FIRST_DATE + ((datetime.now(UTC) - FIRST_DATE) // _DATE_STEP + 1) * _DATE_STEP


@dataclass(frozen=True)
class Harness:
    """A built harness. All fields after `is_world` concern only the world."""

    command: tuple[str, ...]
    is_world: bool = False
    """Whether it is the harness of the kit for goroutines, ``world -- ADAPTER...``, and not that of
    a shipped library."""
    is_program: bool = False
    """Whether the adapter is the supervisor of a Linux program."""
    directory: Path | None = None
    """The working directory, from which the servers read files by relative paths."""
    writable: tuple[Path, ...] = ()
    """The paths outside a run that its processes may change, such as a file of probes."""
    servers: int = 0
    """The size of the cluster; 0 leaves it to the adapter and the seed."""
    allowed: frozenset[str] = frozenset()
    """The ids of the allowed deviations."""
    weakened: frozenset[str] = frozenset()
    """The rules that a profile weakens by conditions which messages do not show."""
    doubted: frozenset[str] = frozenset()
    """The rules for which the messages are probably misread."""
    may_snapshot: bool = True
    """Whether the Raft may have snapshots."""
    takes_long_values: bool = True
    """Whether the adapter passes on a value with a padding."""
    skips_repetitions: bool = False
    """Whether the adapter also reports the repeated commands that its state machine skips."""
    takes_any_work: bool = False
    """Whether only packets limit the work of a run, as when a stall is repeated."""
    outlives_threads: bool = False
    """Whether a run goes on after a program's thread has died, as when it repeats another
    finding."""
    date: datetime = field(default_factory=coming_date)
    """The servers' date at the start of each run."""
    disk_model: Literal[1, 2, 3, 4] = 4
    """1, 2 and 3 are the disks of 0.7.0, 0.8.0 and 0.9.0, on which their saved runs repeat."""
    log_files: tuple[str, ...] = ()
    """The forms of the files that servers write and never read back, such as ``server-#.log``."""
    base_adapter: tuple[str, ...] = ()
    """The command on which the servers of an upgrade start; by default, the same adapter."""
    base_revision: str = ""
    """The commit or the directory from which that adapter is built."""
    identity: UUID = field(default_factory=uuid4, compare=False)
    """An id that a harness shares with its copies. Runs with one id share a loaded adapter, so an
    edit of the adapter needs a new harness."""

    def with_profile(self, profile: Profile | None) -> Harness:
        """Return the harness that allows the deviations of the user's ``profile``, and the built-in
        ones that a check may enable beside them."""
        own = profile.deviations if profile else ()
        allowed = {deviation.id for deviation in (*own, *fallbacks_for(profile))}
        weakened = {it.rule.id for it in own if it.id not in RECOGNISED_DEVIATIONS}
        return replace(
            self,
            allowed=RECOGNISED_DEVIATIONS & allowed,
            weakened=frozenset(weakened & REASONS.keys()),
        )

    def upgrading_from(self, base: BuiltBase) -> Harness:
        """Return the harness whose upgrades start on ``base``."""
        adapter = base.command[base.command.index("--") + 1 :]
        return replace(self, base_adapter=adapter, base_revision=base.revision)

    @property
    def kit(self) -> Kit:
        """The kit with which the user has written the adapter."""
        return PROGRAM_KIT if self.is_program else GO_KIT

    def worded(self, advice: Advice) -> str:
        """Return ``advice`` with the names that the user's adapter has."""
        return self.kit.worded(advice)

    def upgrades(self, seed: int) -> bool:
        """Return whether the run of ``seed`` has two versions."""
        return bool(self.base_adapter and seed & UPGRADE_SEED)

    @property
    def program(self) -> Path:
        """The executable that contains the Raft."""
        return Path(self.command[self.command.index("--") + 1 if self.is_world else 0])

    @property
    def unchecked(self) -> frozenset[str]:
        """The rules that are not checked on the messages."""
        return self.weakened | self.doubted
