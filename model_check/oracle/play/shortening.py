"""Shortening the run that an implementation has taken.

One action of the core, or one line of a schedule, may become several actions of an implementation.
So a run may have needless actions although all that was played is needed.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from model_check.kernel.deadline import Deadline
from model_check.kernel.shortening import in_sweeps, omitting, shorten
from model_check.oracle.foreign.finding import Finding
from model_check.oracle.play.player import Player


def minimal_finding(
    player: Player, finding: Finding, deadline: Deadline, spare: float = 0.0
) -> Finding:
    """``finding`` with a run of which no single action can be left out; or as it is ``spare``
    seconds before the deadline."""

    def without(longer: Finding, places: Collection[int]) -> Finding | None:
        rest = omitting((each.action for each in longer.run.moments), places)
        found = player.take(rest, partial(deadline.check, spare), expires_leases=True).finding
        if found is None or found.labels != finding.labels or _length(found) > len(rest):
            return None
        return found

    return shorten(finding, without, in_sweeps, length=_length, deadline=deadline)


def _length(finding: Finding) -> int:
    return len(finding.run.moments)
