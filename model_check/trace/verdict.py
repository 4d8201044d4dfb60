"""The result of checking a *trace*, a real Raft cluster's log of its steps, against Raft's rules.

`judge` builds a `TraceVerdict`, and `answer` and `report` present it. The trace *violates* Raft if
it proves a step illegal. It is *inconclusive* if it shows too little to check a step, or to have
tested the main properties. Otherwise it *conforms*. A *potential violation* is a step that is
illegal unless a line is missing or late.
"""

from collections.abc import Collection
from dataclasses import dataclass, field, replace
from typing import Literal

from model_check.adequacy import OF_RECORDING, Adequacy, adequacy
from model_check.trace.steps import Place, TraceStep
from model_check.trace.whole import Trace
from spec.monitor.deviations import Deviation
from spec.monitor.profiles import Profile
from spec.rule_forms import Mismatch

type TraceJudgement = Literal["conforms", "violates", "inconclusive"]

NEVER_SENT = "a message that was not sent"
"""Names the fault: the network may lose, repeat and reorder messages, but not forge them."""

BEGINNING = "the initial state"
"""Names the fault: a server starts in a state that Raft never reaches."""

WITHIN = "a state within the step"
"""Names the fault: the lines of a step contradict each other."""

THE_LOG = "the log"
"""Names the fault: no event leads to the log that is shown."""


@dataclass(frozen=True)
class TraceViolation:
    """A step that Raft does not allow."""

    step: TraceStep
    name: str
    """The rule that it breaks, the property that it violates, or another name for the fault."""
    explanation: str
    before: tuple[str, ...] = ()
    """The possible states of the server before the step."""
    allowed: tuple[str, ...] = ()
    """The changes of state that Raft would have allowed."""
    suspected: frozenset[Deviation] = frozenset()
    """The built-in deviations that may explain it, from whatever rule; see `refusals`."""
    has_all_suspects: bool = False
    """Whether no built-in deviation outside `suspected` can explain the violation."""
    mismatch: Mismatch | None = None
    """The `explanation` in structured form, if a rule has produced it."""


@dataclass(frozen=True)
class InconclusiveStep:
    """A step about which the trace shows too little."""

    step: TraceStep
    reason: str
    is_final: bool
    """Whether the steps after it cannot be checked either."""


@dataclass(frozen=True)
class TraceVerdict:
    """The verdict on a trace."""

    trace: Trace
    profile: Profile
    matched: int
    """The number of steps that Raft allows, up to the first that cannot be checked."""
    last: Place | None
    """Where the last of these ends."""
    violation: TraceViolation | None = None
    inconclusive: InconclusiveStep | None = None
    potential_violations: tuple[TraceViolation, ...] = ()
    """The steps that would be violations if the trace claimed more; see `claims`."""
    milestones: frozenset[str] = frozenset()
    """The milestones that the checked steps show."""
    adequacy: Adequacy = field(default_factory=Adequacy)
    """The main properties that had no chance to fail; see `with_adequacy`."""
    open_question: str = ""
    """The reason for ``inconclusive`` if an enabled fallback may be a bug; otherwise empty."""

    def with_adequacy(self, allowed: Collection[str] = ()) -> TraceVerdict:
        """Return this verdict on the steps as one on the servers, which conform only if the trace
        has tested the main properties other than the ``allowed``."""
        if self.verdict != "conforms":
            return self
        remedy = "log messages or states while entries commit and the leader then changes"
        return replace(
            self, adequacy=adequacy(OF_RECORDING, self.milestones, remedy, allowed=allowed)
        )

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """`Trace.unjudged`, without a rule that a server with more claims has broken."""
        broken = None if self.violation is None else self.violation.name
        return {rule: claims for rule, claims in self.trace.unjudged.items() if rule != broken}

    @property
    def reason(self) -> str | None:
        """The reason why the trace is inconclusive; otherwise None."""
        if self.violation is not None:
            return None
        if self.potential_violations:
            first = self.potential_violations[0]
            return f"at {first.step.place}: {first.name} may be broken: {first.explanation}"
        if self.inconclusive is not None:
            return f"at {self.inconclusive.step.place}: {self.inconclusive.reason}"
        return self.trace.reading.doubt or self.open_question or self.adequacy.lack or None

    @property
    def verdict(self) -> TraceJudgement:
        """The verdict in one word."""
        if self.violation is not None:
            return "violates"
        return "conforms" if self.reason is None else "inconclusive"
