"""The result of ``raft-ref lab``, as classes that are also the schema of its JSON report.

The report has the verdict, totals over all runs, and the run that decided it.
"""

from collections.abc import Mapping, Sequence
from typing import Literal

from msgspec import field

from model_check.findings.controls import ControlResult
from model_check.output.report import Count, Report, ReportPart
from model_check.wire.report import WireVerdict

type LabVerdictName = Literal["violates", "failed", "malformed", "inconclusive", "conforms"]
"""The possible verdicts. ``malformed`` means that the solution could not be built or started."""


class LabFailure(ReportPart, frozen=True, kw_only=True):
    """A failure that has ended a run, as opposed to a rule that its messages break."""

    kind: Literal["panic", "deadlock", "test", "exit", "order", "snapshot"]
    """The kind of failure. `order` and `snapshot`: the apply channel delivered a command or a
    snapshot that the lab's tests refuse."""
    summary: str
    details: Sequence[str] = ()
    """Places in the source, lines of the recording, or what was printed."""


class LabRun(ReportPart, frozen=True, kw_only=True):
    """The run that the verdict rests on."""

    seed: int
    test: str | None
    recording: str
    """The path of the file with the run's messages."""
    output: str
    """The path of the file with the run's output."""
    failure: LabFailure | None
    places: Mapping[str, str]
    """The place in the source that sent or handled each quoted message, by line of the
    recording."""
    repeats: bool | None
    """Whether its seed gave the same result again; null if that was not tried."""


class LabReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref lab`."""

    command: Literal["lab"] = "lab"
    verdict: LabVerdictName
    """The verdict. `failed`: the run has a failure, but its messages break no rule in a harmful
    way."""
    reason: str
    details: Sequence[str] = ()
    """The errors of the compiler."""
    package: str = ""
    """The directory of the Raft."""
    go: str = ""
    time: Literal["virtual", "real"] | None = None
    seed: int | None = None
    """The seed of the first run. Each further run has the next number."""
    runs: Count = 0
    """The number of checked runs, not counting the first run, which has no faults, and the scripted
    runs."""
    planned: Count = 0
    reached: Mapping[str, Count] = field(default_factory=dict)
    """The numbers of events such as elected leaders and committed entries, summed over all runs."""
    scenes: Mapping[str, Count] = field(default_factory=dict)
    """For each scripted situation, the number of runs in which the servers have committed in it."""
    not_injected: Sequence[str] = ()
    """The kinds of faults that the runs have left out."""
    controls: Sequence[ControlResult] = ()
    """Whether the checks noticed the damage that was done on purpose. Empty if the runs have ended
    early."""
    notes: Sequence[str] = ()
    run: LabRun | None = None
    wire: WireVerdict | None = None
    """The verdict on the messages of `run`. Without such a run, it is the verdict on the run
    with the most kinds of messages, which shows how their fields were read."""
