"""The fields and parts that several JSON reports of ``raft-ref conform`` have.

The docstrings of the classes and their fields become the descriptions in the JSON schemas. A
*schedule* is a saved run, the *baseline* is the user's list of accepted findings, and the *base* is
the build before a change.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import Annotated

from msgspec import UNSET, Meta, UnsetType

from model_check.conform.outcome import BaseResult
from model_check.explain.report import BreachPart, StallPart, breach_part, stall_part
from model_check.findings.base import OldEvidence
from model_check.findings.promises import LibraryPromise, promise_of
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.signature import Baseline
from model_check.output.report import Count, Names, Positive, ReportPart, part_from
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.observed import settings_of
from model_check.stepped.protocol.schedule import (
    ScheduledAction,
    SchedulePart,
    encode_action,
    schedule_part,
)
from model_check.stepped.setup import AdapterSetup, schedule_of

AdapterCommand = Annotated[Sequence[str], Meta(description="The command that starts the adapter.")]
AdapterOptions = Annotated[
    Mapping[str, str], Meta(description="The options passed to the adapter.")
]
AdapterName = Annotated[str, Meta(description="The adapter's name for its implementation.")]
DeclaredFeatures = Annotated[
    Sequence[str], Meta(description="The features that it declares, whose rules bind it, too.")
]
Judged = Annotated[Sequence[str], Meta(description="The properties that were judged.")]
Unjudged = Annotated[
    Names,
    Meta(
        description="Properties and rules that could not be judged, each with the fields that "
        "cannot be observed and the kinds of unknown messages that may have allowed the step."
    ),
]
Vacuous = Annotated[
    Names,
    Meta(
        description="Properties and rules that nothing that happened could have broken, each with "
        "the milestones that were not reached."
    ),
]


class FindingPart(ReportPart, frozen=True, kw_only=True):
    """A run to something that Raft forbids."""

    property: str
    """The property violated, or the rule broken; Totality for a failed step."""
    explanation: str
    depth: Count
    first_breach: BreachPart | None
    """The first step of the run that breaks a rule; null if there is none."""
    actions: Sequence[ScheduledAction]
    """The actions of the run, encoded as in a schedule."""
    cause: Positive | UnsetType = UNSET
    """The position of this finding's cause in `causes`, from 1. Only in the default plan's
    report."""
    consequence: str | UnsetType = UNSET
    """What this finding's cause leads to, in words. Only in the default plan's report."""
    promise: LibraryPromise | UnsetType = UNSET
    """The promise of the library's documentation that the run breaks, if it is about one."""
    healing: StallPart | None = None
    """The fault-free phase in which the cluster stalled; null unless the property is Progress."""
    schedule: SchedulePart | UnsetType = UNSET
    """The whole run with its setup: as a file, `raft-ref conform replay` takes it."""
    settings: Sequence[SettingValue] | UnsetType = UNSET
    """The settings of the run that are not the library's defaults. Only if the adapter declares
    settings."""


class AcceptedPart(ReportPart, frozen=True, kw_only=True):
    """An entry of the baseline, with the fields of its file."""

    violates: str
    key: str = ""
    """The stable name of the kind of violation; empty if any kind fits."""
    detail: str
    step: Mapping[str, Sequence[str]]
    needs: Sequence[str]
    seen: bool
    """Whether a violation has matched this entry. Such a violation is not among the findings."""


def accepted_parts(baseline: Baseline, seen: Collection[int]) -> list[AcceptedPart]:
    """Return the entries of a baseline; ``seen`` has the indexes of the entries that matched."""
    return [
        part_from(
            AcceptedPart,
            entry,
            step=entry.step_table,
            needs=sorted(entry.needs),
            seen=index in seen,
        )
        for index, entry in enumerate(baseline)
    ]


class OldPart(ReportPart, frozen=True, kw_only=True):
    """A kind of violation that the base has too. It is not among the findings."""

    violates: str
    key: str
    detail: str
    evidence: Mapping[OldEvidence, Count]
    """The number of its occurrences, by the reason why they are old. `same run`: the base shows it
    in that run. `same inputs`: the base's server does, given the same events and messages.
    `similar run`: the base shows it in another run. `presumed`: it only resembles an old one."""


class AgainstPart(ReportPart, frozen=True, kw_only=True):
    """The comparison with the base."""

    base: str
    """The revision, release or directory."""
    old: Sequence[OldPart]


def against_part(base: BaseResult | None) -> AgainstPart | None:
    """Return the comparison with ``base``, if the check had one."""
    if base is None:
        return None
    parts = [
        OldPart(violates=kind.violates, key=kind.key, detail=kind.detail, evidence=evidence)
        for kind, evidence in base.evidence_by_kind().items()
    ]
    return AgainstPart(base=base.name, old=parts)


def finding_part(setup: AdapterSetup, finding: ReplayedViolation) -> FindingPart:
    """Return a finding as a part of a report, with a schedule that replays it."""
    moments = finding.run.moments
    settings = settings_of(finding.run.initial)
    return FindingPart(
        property=finding.violation.property,
        explanation=finding.violation.explanation,
        depth=len(moments),
        first_breach=breach_part(finding.breach),
        actions=[encode_action(moment.action) for moment in moments],
        promise=promise_of(finding.violation) or UNSET,
        healing=stall_part(finding.violation),
        schedule=schedule_part(schedule_of(setup, finding.run)),
        settings=changed_settings(settings) if settings else UNSET,
    )


def finding_or_none(setup: AdapterSetup, finding: ReplayedViolation | None) -> FindingPart | None:
    """Return the `finding_part`, if there is a finding."""
    return None if finding is None else finding_part(setup, finding)
