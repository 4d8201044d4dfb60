"""The result of comparing violations with a *base*: the build from before the user's change.

A violation that the base shows too is *old*, and does not fail a check with ``--against``.
"""

from collections import Counter
from typing import Any, Literal, Protocol, Self

from model_check.findings.signature import Signature
from model_check.findings.stall import Stall

type OldEvidence = Literal["same run", "same inputs", "similar run", "presumed"]
"""Why a violation is old. `same run`: the base shows it when it takes the run. `same inputs`: its
server shows it when it gets the same events and messages. `similar run`: the base shows it in
another run, such as one with other timing. `presumed`: it only resembles an old violation."""

type OldViolations = Counter[tuple[Signature, OldEvidence]]
"""The numbers of old violations, by their `kind_of` and the evidence."""


def kind_of(signature: Signature) -> Signature:
    """Return the rule and the key of ``signature``, without conditions."""
    return Signature(signature.violates, signature.key, detail=signature.detail)


class BaseOfRun(Protocol):
    """Tells whether the violations of one run are old; see `model_check.simulator.against`."""

    is_thorough: bool
    """Whether variations of the run are tried on the base before a violation is called new."""
    has_old: bool
    """Whether the run has had an old violation that may have corrupted its state. A breach of a
    guarantee in the library's own documentation does not count."""

    def follow(self, run: Any) -> None:
        """Note that ``run`` has taken a step."""

    def copy(self) -> Self:
        """Return a copy for another continuation of the run."""

    def shows(self, signature: Signature, stall: Stall | None = None) -> bool:
        """Return whether this violation by the last step, or this ``stall``, is old."""

    def repeats(self, signature: Signature, stall: Stall) -> bool:
        """Return whether a run can stop waiting for a suspected ``stall`` to end. It can if that
        kind of stall is known to be new, or if it is old and the base seems to stall here, too."""

    def shows_consequence(self, signature: Signature, causes: list[Signature]) -> bool:
        """Return whether a violated property is old. ``causes`` are the run's earlier violations of
        rules that may explain it."""
