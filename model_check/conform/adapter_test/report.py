"""The JSON report of ``raft-ref adapter test``, which tests the adapter and not its Raft."""

from collections.abc import Mapping, Sequence
from typing import Literal

from model_check.building.library_part import CheckedLibrary
from model_check.building.target import target_of
from model_check.output.report import Count, Report, ReportPart, part_from
from model_check.stepped.self_test.checks import SelfTest, SelfTestVerdict
from model_check.stepped.self_test.repeating import AdapterCheck
from model_check.stepped.self_test.visibility import Visibility


class AdapterFaultPart(ReportPart, frozen=True, kw_only=True):
    """A fault of the adapter, with the lines that show it, if there are any."""

    reason: str
    request: str
    reply: str
    stderr: Sequence[str]


class SelfTestReport(Report, frozen=True, kw_only=True):
    """The self-test of an adapter."""

    command: Literal["adapter test"] = "adapter test"
    verdict: SelfTestVerdict
    passed: Sequence[AdapterCheck]
    failure: AdapterFaultPart | None
    shortfalls: Sequence[str]
    """The reasons why the runs tested too little."""
    warnings: Sequence[str]
    events: Mapping[str, Count]
    """How often each event was caused."""
    kinds: Mapping[str, bool]
    """The kinds of the messages sent, and whether the rules can read each."""
    visibility: Visibility | None
    """Which mutants the adapter's fields and events could reveal; null if the adapter failed."""
    replayed_steps: Count = 0
    """The steps of simulated runs that a replay has verified."""
    five_servers: str = ""
    """The result with five servers, in words; empty if they were not tried as well."""
    library: CheckedLibrary = None


def self_test_report(result: SelfTest, visible: Visibility | None) -> SelfTestReport:
    """Return the report of an adapter's self-test."""
    library = target_of(result.adapter).library_part
    return part_from(SelfTestReport, result, visibility=visible, library=library)
