"""The part of a JSON report that describes the base of ``--against``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from model_check.findings.base import OldEvidence, OldViolations
from model_check.findings.consequence import rank
from model_check.findings.signature import Signature
from model_check.output.report import Count, ReportPart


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


def against_part(base: str, old: OldViolations) -> AgainstPart:
    """Return the part for a base of this name, with the worst ``old`` violations first."""
    kinds: dict[Signature, dict[OldEvidence, int]] = {}
    for (kind, evidence), number in old.items():
        kinds.setdefault(kind, {})[evidence] = number
    parts = [
        OldPart(violates=kind.violates, key=kind.key, detail=kind.detail, evidence=kinds[kind])
        for kind in sorted(kinds, key=lambda kind: (rank(kind.violates), kind.violates, kind.key))
    ]
    return AgainstPart(base=base, old=parts)
