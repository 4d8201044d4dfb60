"""The cause of findings: one presumed bug, with all that a check has learnt about it.

A check of a stepped Raft and a check of a Raft with threads both end in a list of causes. Naming
them as known bugs, comparing them with a base and locating them each fill in some fields, and every
output reads them.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Generic, TypeVar, cast

from model_check.findings.consequence import Consequence
from model_check.findings.known import KnownMatch
from model_check.findings.location import CauseLocation

FindingT = TypeVar("FindingT")
"""The type of a cause's evidence, which depends on the kind of check."""
_OtherT = TypeVar("_OtherT")


@dataclass(frozen=True, kw_only=True)
class Cause(Generic[FindingT]):
    """A presumed bug."""

    findings: tuple[FindingT, ...]
    """The findings that it explains, the worst first. There is at least one."""
    number: int = 1
    """Its place in the report, from 1."""
    consequence: Consequence | None = None
    """Its consequences; None if the check does not search for them."""
    known: tuple[KnownMatch, ...] = ()
    """The target's known bugs that it matches."""
    candidates: tuple[str, ...] = ()
    """The names of the known races among which its runs do not decide. `known` is then empty."""
    resembles_old: bool = False
    """Whether the base has each of its kinds of violation, as a known bug or in other runs."""
    why_new: str = ""
    """The evidence that the base lacks it, if that is more than a replay of its runs."""
    location: CauseLocation | None = None
    """The places in the target's source at which to look for it."""

    @property
    def worst(self) -> FindingT:
        """The finding that stands for the cause in an answer."""
        return self.findings[0]

    @property
    def fails(self) -> bool:
        """Whether it fails the check. Only ``--fail-on`` tolerates a cause, by its consequences."""
        return self.consequence is None or self.consequence.fails

    def with_findings(self, findings: Iterable[_OtherT]) -> Cause[_OtherT]:
        """Return the same cause with evidence of another type."""
        return replace(cast("Cause[_OtherT]", self), findings=tuple(findings))


def numbered(causes: Iterable[Cause[FindingT]]) -> tuple[Cause[FindingT], ...]:
    """Return ``causes``, numbered in their order."""
    return tuple(replace(cause, number=number) for number, cause in enumerate(causes, start=1))
