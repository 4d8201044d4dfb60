"""Confirms a counterexample of the proof, by giving its events to one real server.

A solver's model may describe a state that no run reaches. So a bug is reported only as a
`RuleBreach`: events that lead a new server to break a rule. `MonitoredServerRun` takes them with
the real step function, and checks each step with the *monitor* of the rules, as the model checker
does. `first_breach` repeats a reported run:

>>> from raft_ref import Config, ElectionTimeout
>>> first_breach(Config(id=1, servers=frozenset({1, 2, 3})), [ElectionTimeout()]) is None
True
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import Literal, NamedTuple

from model_check.proof.core.clients import wrong_answer
from model_check.proof.core.monitor_methods import monitor_methods
from model_check.proof.core.quorums import quorums_of
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.machine import SourceLine
from model_check.raft.system import StepFunction
from model_check.raft.tracing import Lines, TooManyLines, traceback_of, traced
from model_check.raft.variants import with_rules_of
from raft_ref import (
    Config,
    MalformedEvent,
    Members,
    Message,
    NodeId,
    NodeState,
    PersistentState,
    Restart,
    Send,
    Term,
    Transition,
    disk,
)
from raft_ref.disk import AsyncDisk, ServerEvent, WriteCompleted
from raft_ref.features import WITH_RULES, features_of
from spec.monitor.checker import RuleChecker
from spec.observation.evidence import initial_evidence
from spec.observation.extensions.disk import Released
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import observe
from spec.properties import ClientAnswers
from spec.rule_forms import Mismatch
from spec.rules import ALL_RULES

MOST_LINES = 3_000_000
"""The maximum number of source lines that one step may run before it is given up."""
type RunDisk = Literal["sync", "async"]
_FOR_LIVENESS = frozenset(each.id for each in ALL_RULES if each.serves_liveness)


class StepGivenUp(Exception):
    """A step does not end, or returns a result that the monitor cannot read."""


@dataclass(frozen=True, slots=True)
class RuleBreach:
    """Events that lead a new server to break a rule of safety, or to raise an exception."""

    config: Config
    events: tuple[ServerEvent, ...]
    state: NodeState
    """The state before the last event."""
    result: Transition | None
    """The result of the last step; None if it raises."""
    rule: str | None
    """The id of the broken rule, or the property `ClientAnswers`; None for an exception."""
    diagnosis: str
    lines: tuple[SourceLine, ...]
    """The lines that the last step runs, each once, in order."""
    members: Members | None = None
    """The first members, if the log of the new server names them."""
    disk: RunDisk = "sync"
    traceback: str = ""
    """That of the exception, with the frames of the core."""

    @property
    def failure(self) -> str:
        """The diagnosis with any traceback, as an adapter in Python reports a crash."""
        return f"{self.diagnosis}\n{self.traceback}".rstrip()


class _TakenStep(NamedTuple):
    """A step's result, the disk after it (None if synchronous), and the messages that leave."""

    transition: Transition
    disk: AsyncDisk | None
    left: tuple[Message, ...]


@dataclass(frozen=True, slots=True)
class MonitoredServerRun:
    """A server after some events."""

    subject: ProofSubject
    config: Config
    checker: RuleChecker
    monitor: MonitorState
    first_members: Members | None
    written: PersistentState
    """The state on a synchronous disk: the server's own, unless a mutant writes it late."""
    events: tuple[ServerEvent, ...] = ()
    left: tuple[Message, ...] = ()
    """The messages that have left the server on the last event."""
    addressed: frozenset[tuple[NodeId, Term]] = frozenset()
    """The destination and the term of each message that has ever left the server."""
    breach: RuleBreach | None = None
    """The breach of a rule, after which the run takes no more events."""

    @classmethod
    def start(
        cls,
        subject: ProofSubject,
        config: Config,
        members: Members | None = None,
        kind: RunDisk = "sync",
        stored: PersistentState | None = None,
    ) -> MonitoredServerRun:
        """A new server, whose log names the first ``members``, with a disk of this ``kind``; or one
        that has just restarted with a ``stored`` state."""
        features = frozenset(features_of(config)).intersection(WITH_RULES)
        checker = with_rules_of(
            subject.stated, RuleChecker(features=features, ignored=_FOR_LIVENESS)
        )
        state = subject.record.initial if subject.record else NodeState()
        state = replace(state, persistent=stored or state.persistent)
        state = state.with_log(replace(state.log, snapshot_members=members))
        evidence = initial_evidence(state).recording(checker.evidence)
        own = AsyncDisk(state.persistent) if kind == "async" else None
        monitor = MonitorState(config.id, Members(config.servers), state, evidence, own)
        return cls(subject, config, checker, monitor, members, state.persistent)

    @property
    def state(self) -> NodeState:
        """The server's state."""
        return self.monitor.state

    def after(self, event: ServerEvent) -> MonitoredServerRun:
        """The run with one more event; the same run if that is malformed, has no write, or
        belongs to a feature that the subject may lack.

        Raises:
            StepGivenUp: see there.
        """
        own = self.monitor.disk
        if self.breach or (isinstance(event, WriteCompleted) and not (own and own.writes)):
            return self
        if not self.subject.gets(type(event), features_of(self.config)):
            return self
        events = (*self.events, event)
        lines: Lines = {}

        def breached(
            rule: str | None, why: str, result: Transition | None, traceback: str = ""
        ) -> MonitoredServerRun:
            path = tuple(map(SourceLine._make, lines))
            found = RuleBreach(self.config, events, self.state, result, rule, why, path)
            found = replace(found, traceback=traceback)
            found = replace(found, members=self.first_members, disk="async" if own else "sync")
            return replace(self, events=events, breach=found)

        try:
            with self.subject.in_force() as step:
                taken, after, left = traced(partial(self.taken, event, step), lines, MOST_LINES)
        except MalformedEvent:
            return self
        except (StepGivenUp, TooManyLines) as error:
            raise StepGivenUp from error
        except Exception as error:  # whatever the code under test raises
            why = f"{type(error).__name__}: {error}".removesuffix(": ")
            return breached(None, why, None, traceback_of(error))
        try:
            seen = (*taken.outputs, *([Released(frozenset(left))] if own else ()))
            with monitor_methods(self._is_own_quorum):
                observed = observe(self.monitor, event, taken.state, seen, after)
                every = self.checker.verdicts(observed)
                verdicts = [(rule.id, str(it)) for rule, it in every if isinstance(it, Mismatch)]
                if wrong := wrong_answer(self.state, event, taken):
                    verdicts.append((ClientAnswers().name, wrong))
            addressed = self.addressed.union((each.destination, each.term) for each in left)
        # The monitor asserts that each role, output and message is of a class that it knows.
        except (AssertionError, AttributeError, TypeError) as error:
            raise StepGivenUp from error
        if verdicts:
            return breached(*verdicts[0], taken)
        run = replace(self, monitor=observed.after, events=events, left=left, addressed=addressed)
        return replace(run, written=self._written(event, taken.state.persistent))

    def _is_own_quorum(self, some: frozenset[NodeId]) -> bool:
        quorums = quorums_of(self.subject).values() if self.subject.has_own_quorums else ()
        return any(it.accepts(self.config.id, self.config.servers, some) for it in quorums)

    def taken(self, event: ServerEvent, step: StepFunction) -> _TakenStep:
        """Run ``step`` and the disk as a driver does, without the monitor."""
        state = self.state
        own = self.monitor.disk
        mutant = self.subject.record
        left: tuple[Message, ...] = ()
        if isinstance(event, WriteCompleted):
            assert own is not None
            own, left = disk.complete(own)
            # A mutant may act when a write completes, and send messages ``early``, without waiting
            # for the disk.
            if not (mutant and mutant.after_write):
                return _TakenStep(Transition(state), own, left)
            taken, early = mutant.after_write(self.config, state, own.durable)
        else:
            if isinstance(event, Restart):
                state = replace(state, persistent=own.durable if own else self.written)
                own = own and AsyncDisk(own.durable)
            taken = step(self.config, state, event)
            early = ()
        try:
            sent = (each.message for each in taken.outputs if isinstance(each, Send))
            messages = tuple(each for each in sent if each not in early)
        except (AttributeError, TypeError) as error:
            raise StepGivenUp from error
        if own is not None:
            own, messages = disk.submit(own, taken.state.persistent, messages)
        return _TakenStep(taken, own, (*left, *early, *messages))

    def _written(self, event: ServerEvent, after: PersistentState) -> PersistentState:
        """The state that a crash would leave on a synchronous disk after this step."""
        before = self.state.persistent
        mutant = self.subject.record
        if not (mutant and mutant.crash_leaves) or isinstance(event, Restart | WriteCompleted):
            return after
        return self.written if before == after else mutant.crash_leaves(event, before, after)


def first_breach(
    config: Config,
    events: Iterable[ServerEvent],
    *,
    mutant: str | None = None,
    core: str | None = None,
    members: Members | None = None,
    disk: RunDisk = "sync",
    own_quorums: bool = False,
) -> str | None:
    """The first rule of safety that a new server breaks on these events, or the exception that it
    raises; None if there is neither. ``mutant`` and ``core`` are as on the command line. Its log
    may name the first ``members``, and its ``disk`` may be that of `raft_ref.disk`. With
    ``own_quorums``, the rules count by the quorums of that code."""
    subject = ProofSubject(mutant, core, has_own_quorums=own_quorums)
    run = MonitoredServerRun.start(subject, config, members, disk)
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
