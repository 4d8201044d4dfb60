"""Collects the lines that make up one step of a server, while a Raft's log of its steps is read.

In raft-ref's trace format, a line such as ``receive`` begins a step, and the server's next ``send``
and ``apply`` lines are that step's outputs. `reader` adds them to a mutable `StepDraft`, and takes
the finished `TraceStep` from it when the server's next step begins.
"""

from dataclasses import dataclass, field, replace

from model_check.trace.steps import (
    ClientRedirected,
    EntryApplied,
    MessageSent,
    ReadEnded,
    SnapshotLoaded,
    TraceStep,
)


@dataclass(slots=True)
class StepDraft:
    """A step to which more lines may belong."""

    beginning: TraceStep
    """The step as its first line shows it."""
    sent: list[MessageSent] = field(default_factory=list)
    applied: list[EntryApplied] = field(default_factory=list)
    redirected: list[ClientRedirected] = field(default_factory=list)
    answered: list[ReadEnded] = field(default_factory=list)
    is_stored: bool = False
    restored: list[SnapshotLoaded] = field(default_factory=list)

    @classmethod
    def of(cls, step: TraceStep) -> StepDraft:
        """Return a draft that begins with ``step``, which may have a routine step's outputs."""
        return cls(step, [*step.sent], [*step.applied], answered=[*step.answered])

    @property
    def step(self) -> TraceStep:
        """The step with all its outputs."""
        outputs = self.sent, self.applied, self.redirected, self.answered, self.restored
        return replace(
            self.beginning,
            sent=tuple(self.sent),
            applied=tuple(self.applied),
            redirected=tuple(self.redirected),
            answered=tuple(self.answered),
            restored=tuple(self.restored),
            last_line=max((each.place for kind in outputs for each in kind), default=None),
        )
