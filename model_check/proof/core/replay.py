"""Runs of one server, by the real step and under the real monitor.

>>> from raft_ref import Config, ElectionTimeout
>>> first_breach(Config(id=1, servers=frozenset({1, 2, 3})), [ElectionTimeout()]) is None
True
"""

from __future__ import annotations

import sys
from collections.abc import Iterable
from dataclasses import dataclass, replace
from types import FrameType
from typing import Any

from model_check.proof.core.subject import ProofSubject
from model_check.symbolic.machine import SourceLine
from raft_ref import Config, Event, MalformedEvent, Members, NodeState, Transition
from raft_ref.features import WITH_RULES, features_of
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import initial_evidence
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.rule_forms import Mismatch
from spec.rules import ALL_RULES

MOST_LINES = 3_000_000
"""A step that runs more lines than these is given up."""
_FOR_LIVENESS = frozenset(each.id for each in ALL_RULES if each.serves_liveness)


class StepGivenUp(Exception):
    """A step does not end, or its result is nothing that the monitor can read."""


@dataclass(frozen=True, slots=True)
class RuleBreach:
    """Events that lead a new server to break a rule of safety, or to raise an exception."""

    config: Config
    events: tuple[Event, ...]
    state: NodeState
    """The state before the last event."""
    result: Transition | None
    """The result of the last step; None if it raises."""
    rule: str | None
    """None for an exception."""
    diagnosis: str
    lines: tuple[SourceLine, ...]
    """The lines that the last step runs, each once, in order."""


@dataclass(frozen=True, slots=True)
class MonitoredServerRun:
    """A server after some events."""

    subject: ProofSubject
    config: Config
    checker: RuleChecker
    monitor: MonitorState
    events: tuple[Event, ...] = ()
    breach: RuleBreach | None = None
    """Once there is one, the run takes no more events."""

    @classmethod
    def start(cls, subject: ProofSubject, config: Config) -> MonitoredServerRun:
        """A new server."""
        features = frozenset(features_of(config)).intersection(WITH_RULES)
        checker, state = RuleChecker(features=features, ignored=_FOR_LIVENESS), NodeState()
        evidence = initial_evidence(state).recording(checker.evidence)
        return cls(
            subject,
            config,
            checker,
            MonitorState(config.id, Members(config.servers), state, evidence),
        )

    @property
    def state(self) -> NodeState:
        """Its state."""
        return self.monitor.state

    def after(self, event: Event) -> MonitoredServerRun:
        """The run with one more event; the same run if the server refuses it as malformed.

        Raises:
            StepGivenUp: see there.
        """
        if self.breach is not None:
            return self
        events, lines = (*self.events, event), dict[SourceLine, None]()

        def breached(
            rule: str | None, diagnosis: str, result: Transition | None
        ) -> MonitoredServerRun:
            found = RuleBreach(self.config, events, self.state, result, rule, diagnosis, (*lines,))
            return replace(self, events=events, breach=found)

        try:
            taken = traced_step(self.subject, self.config, self.state, event, lines)
        except MalformedEvent:
            return self
        except StepGivenUp:
            raise
        except Exception as error:  # whatever the code under test raises
            return breached(None, f"{type(error).__name__}: {error}".removesuffix(": "), None)
        try:
            observed = observe(self.monitor, event, taken.state, taken.outputs)
            verdicts = [
                each for each in self.checker.verdicts(observed) if isinstance(each[1], Mismatch)
            ]
        except (AttributeError, TypeError) as error:
            raise StepGivenUp from error
        if verdicts:
            return breached(verdicts[0][0].id, str(verdicts[0][1]), taken)
        return replace(self, monitor=observed.after, events=events)


def traced_step(
    subject: ProofSubject,
    config: Config,
    state: NodeState,
    event: Event,
    lines: dict[SourceLine, None],
) -> Transition:
    """The real step. The lines that it runs are added to ``lines``.

    Raises:
        StepGivenUp: if they are too many.
    """
    left, seen = MOST_LINES, dict[tuple[str, int], None]()

    def trace(frame: FrameType, kind: str, _: object) -> Any:
        nonlocal left
        if kind == "line":
            seen[frame.f_code.co_filename, frame.f_lineno] = None
            if (left := left - 1) < 0:
                raise StepGivenUp
        return trace

    with subject.in_force() as step:
        earlier = sys.gettrace()
        sys.settrace(trace)
        try:
            return step(config, state, event)
        finally:
            sys.settrace(earlier)
            lines.update(dict.fromkeys(map(SourceLine._make, seen)))


def first_breach(
    config: Config, events: Iterable[Event], *, mutant: str | None = None, core: str | None = None
) -> str | None:
    """The first rule of safety that a new server breaks on these events, or the exception that it
    raises; None if there is neither. ``mutant`` and ``core`` are as on the command line."""
    run = MonitoredServerRun.start(ProofSubject(mutant, core), config)
    for event in events:
        run = run.after(event)
    return f"{run.breach.rule or 'raises'}: {run.breach.diagnosis}" if run.breach else None


def as_python(value: object, most: int | None = None) -> str:
    """A value of the core as an expression, without the fields that have their defaults; and with
    at most ``most`` elements of each tuple."""
    if isinstance(value, tuple):
        shown = [as_python(each, most) for each in value[:most]]
        more = [f"... {len(value) - len(shown)} more"] * (len(value) > len(shown))
        return f"({', '.join(shown + more)}{',' * (len(value) == 1)})"
    if isinstance(value, frozenset):
        return f"frozenset({{{', '.join(map(repr, sorted(value)))}}})" if value else "frozenset()"
    declared = getattr(value, "__dataclass_fields__", None)
    if declared is None:
        return repr(value)
    fields = ((name, getattr(value, name), each.default) for name, each in declared.items())
    given = (f"{name}={as_python(own, most)}" for name, own, default in fields if own != default)
    return f"{type(value).__name__}({', '.join(given)})"
