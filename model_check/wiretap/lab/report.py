"""The verdict of ``raft-ref lab``, which is also its JSON."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Literal, TypeAlias

from msgspec import field

from model_check.present.json.report import Count, Report, ReportPart
from model_check.wiretap.report import WireVerdict

LabWord: TypeAlias = Literal["violates", "failed", "malformed", "inconclusive", "conforms"]


class LabFailure(ReportPart, frozen=True, kw_only=True):
    """A failure that has ended a run, apart from the rules of messages."""

    kind: Literal["panic", "deadlock", "test", "exit", "order", "snapshot"]
    """`order` and `snapshot`: the service got a command or a snapshot that the lab refuses."""
    summary: str
    details: Sequence[str] = ()
    """Places in the source, lines of the recording, or what was printed."""


class LabRun(ReportPart, frozen=True, kw_only=True):
    """The run that the verdict rests on."""

    seed: int
    test: str | None
    recording: str
    """The path of its wire."""
    output: str
    """The path of what it has printed."""
    failure: LabFailure | None
    places: Mapping[str, str]
    """By line of the recording that a finding quotes: where it was sent or handled."""
    repeats: bool | None
    """Whether its seed gave the same result again; null if that was not tried."""


class LabReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref lab`."""

    command: Literal["lab"] = "lab"
    verdict: LabWord
    """`failed`: the run has a failure, and breaks no rule of messages in a harmful way."""
    reason: str
    details: Sequence[str] = ()
    """The errors of the compiler."""
    package: str = ""
    """The directory of the Raft."""
    go: str = ""
    time: Literal["virtual", "real"] | None = None
    seed: int | None = None
    """That of the first run. Each further run has the next."""
    runs: Count = 0
    """How many were judged, without the calm one."""
    planned: Count = 0
    reached: Mapping[str, Count] = field(default_factory=dict)
    """The sums over all runs."""
    notes: Sequence[str] = ()
    run: LabRun | None = None
    wire: WireVerdict | None = None
    """The verdict on that run. Without one, on the run that shows most of how fields are read."""
