"""Remembers a server's recent states while its trace, a log of its steps, is checked.

A server may log a step before its write is durable. After a crash it is then back in an earlier
state, which is no bug. `server` looks here for the states to which a restart may return. A *belief*
is one state that the server may be in, given what the trace shows.
"""

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass, field

from model_check.trace.belief import Belief
from model_check.trace.steps import Place
from raft_ref import Term
from spec.observation.evidence import NO_EVIDENCE, Evidence

MAX_LOST_WRITES = 256
"""The most writes that a crash is taken to lose."""


@dataclass(slots=True)
class EarlierStates:
    """A server's recent beliefs. Of consecutive steps that start from the same term and log, only
    the last is kept, with the beliefs before it."""

    _steps: deque[tuple[Place, tuple[Belief, ...]]] = field(
        default_factory=lambda: deque(maxlen=MAX_LOST_WRITES)
    )

    def add(self, place: Place, beliefs: tuple[Belief, ...]) -> None:
        """Add the beliefs before the step at ``place``."""
        if self._steps and _written(self._steps[-1][1]) == _written(beliefs):
            self._steps.pop()
        self._steps.append((place, beliefs))

    def after(self, place: Place) -> Iterator[Belief]:
        """The states from which the server has taken a step after the line at ``place``."""
        return (each for at, beliefs in self._steps if at > place for each in beliefs)

    def evidence_in(self, term: Term) -> Evidence:
        """The last evidence of the server in ``term``."""
        for _, beliefs in reversed(self._steps):
            if known := [each.evidence for each in beliefs if each.current_term == term]:
                return max(known, key=lambda each: each.confirmed_index)
        return NO_EVIDENCE


def _written(beliefs: tuple[Belief, ...]) -> object:
    return {(each.current_term, each.log) for each in beliefs}
