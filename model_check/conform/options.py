"""The options of a check, apart from those that only choose its outputs.

`model_check.cli.conform` fills in a `CheckOptions` from the command line, and
`model_check.conform.check` takes it. The *target* is the Raft under test, and its *adapter* the
program through which it is driven. The *plan* is the fixed list of searches.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from model_check.conform.baseline import GivenBaseline
from model_check.conform.first_sight import FirstSightings
from model_check.plan.checking import PlanSettings
from model_check.plan.search import PlannedSearch
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.support.deadline import Deadline
from spec.monitor.profiles import Profile


@dataclass(frozen=True, kw_only=True)
class CheckOptions:
    """How to check a target."""

    settings: Adapter = field(
        default_factory=lambda: Adapter(command=(), servers=3, step_timeout=STEP_TIMEOUT)
    )
    """The servers, the options and the timeout of the adapter. The target has the command."""
    keeps_servers: bool = False
    """Whether every search must have that number of servers."""
    space: Setup = field(default_factory=lambda: Setup(bounds=Bounds(), rules=True))
    """The network, and the properties and rules to check."""
    profile: Profile | None = None
    """The allowed deviations; by default, those of the target."""
    allow_untested: frozenset[str] = frozenset()
    """The main properties that a pass need not have tested."""
    plan: PlanSettings = field(default_factory=PlanSettings)
    added: tuple[PlannedSearch, ...] = ()
    """The searches that the user adds to the plan."""
    seed: int = 0
    baseline: GivenBaseline = field(default_factory=GivenBaseline)
    against: str | None = None
    """The revision, release or directory of the base, whose violations do not fail the check."""
    coverage_path: Path | None = None
    """The file for the lines that the runs reach."""
    recordings: Path | None = None
    """For a Raft with threads: the directory for the files of each cause's run. By default, that
    is a new temporary directory."""
    sightings: FirstSightings | None = None
    """Shows and saves each finding when it is first seen."""
    deadline: Callable[[], Deadline] = Deadline
    """Returns the deadline of the check. It is called after builds, whose time may not count."""
