"""Control runs: the evidence that a check which passed could have failed.

An experiment is believed only if its positive control fails. In a control run, the environment
breaks an assumption of Raft on the servers under test, and the check must notice the damage. The
damage is the environment's doing, so it is never reported as a finding. Each kind of check stages
the controls in its own way; their names, and what they mean for the verdict, are declared here.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass
from enum import Enum


class Control(Enum):
    """An assumption of Raft that a control run breaks. The value is its name in reports."""

    FORGOTTEN_VOTE = "forgotten-vote"
    LOST_ENTRY = "lost-entry"
    STALE_READ = "stale-read"

    @property
    def damage(self) -> str:
        """The damage that the check must notice in this control run, such as "a stale read"."""
        return _DAMAGE[self]


_DAMAGE = {
    Control.FORGOTTEN_VOTE: "a second vote in a term",
    Control.LOST_ENTRY: "a lost entry",
    Control.STALE_READ: "a stale read",
}


@dataclass(frozen=True, slots=True)
class ControlResult:
    """The outcome of a control's runs. A control that does not apply has no result.

    For example, the stale read does not apply to a Raft that offers no reads.
    """

    control: Control
    noticed: bool
    remedy: str = ""
    """If the damage was not noticed: why, as far as that is known, and what the user can add."""


def results_of(
    remedies: Mapping[Control, str], noticed: Collection[Control]
) -> list[ControlResult]:
    """Return the result of each control that applies, which is each key of ``remedies``."""
    return [
        ControlResult(control, control in noticed, "" if control in noticed else remedy)
        for control, remedy in remedies.items()
    ]


def why_inconclusive(results: Iterable[ControlResult]) -> list[str]:
    """Return a sentence for each control that was not noticed. A pass needs an empty list."""
    return [
        f"nothing could have shown {result.control.damage}: {result.remedy}"
        for result in results
        if not result.noticed
    ]


def describe_noticed(results: Iterable[ControlResult]) -> str:
    """Return the line of a pass that lists the damage that the control runs showed."""
    noticed = ", ".join(result.control.damage for result in results if result.noticed)
    return f"the check noticed what control runs caused on purpose: {noticed}" if noticed else ""
