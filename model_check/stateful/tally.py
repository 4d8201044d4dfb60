"""Collects what the examples of one stateful test have shown, for the verdict after the last.

As in the commands, a violation outranks any reason for ``inconclusive``. So no example fails for
such a reason until hypothesis has tried all others.
"""

from dataclasses import dataclass, field

from model_check.stateful.cluster import CheckedCluster


@dataclass
class Tally:
    """The examples so far of one call of a ``test`` of hypothesis."""

    test: object = None
    passed: int = 0
    has_failed: bool = False
    """Whether an example has failed, so that the later ones only shrink or repeat it."""
    is_over: bool = False
    """Whether all examples have passed."""
    reached: set[str] = field(default_factory=set)
    """The names of the milestones."""
    open_question: str = ""
    """The reason for ``inconclusive`` if a run has needed a deviation that may be a bug."""

    def add(self, cluster: CheckedCluster) -> None:
        """Add a run that violates nothing."""
        self.reached.update(cluster.reached())
        self.open_question = self.open_question or cluster.open_question
