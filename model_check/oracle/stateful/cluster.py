"""The cluster of one example: a guided run whose moves hypothesis chooses."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple, cast

from model_check.oracle.adapter.configurations import change_towards, last_members
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.describe import AnyReplay
from model_check.oracle.guided.run import Run, RunMove, Sending
from model_check.oracle.guided.servers import Servers
from model_check.oracle.stateful.failure import add_evidence, failure_of
from model_check.raft.strategies.cluster import CheckedCluster, NumberedMessage
from raft_ref import ChangeRequest, Leader, Members, NodeId, NodeState
from raft_ref.disk import ServerEvent
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.fallbacks import Accusation, FallbackChoice, Fallbacks, fits, rules_behind
from spec.monitor.profiles import Profile, profile_named
from spec.properties import RaftStep

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code


class Source(NamedTuple):
    """Where the servers of a cluster come from."""

    servers: Callable[[str], Servers[Any]]
    """Starts servers that are judged by the profile of this name."""
    repeated: Callable[[Run[Any]], AnyReplay]
    """Takes a run with a violation again."""
    profile: str
    fallbacks: Fallbacks
    """A run is not accused as long as these clear it."""


class _NumberedRun:
    """A run whose sendings have numbers, which mean the same if it is taken again."""

    def __init__(self, servers: Servers[Any]) -> None:
        self.run: Run[Any] = Run(servers)
        self.sendings: list[Sending[Any]] = []
        self.envelopes: dict[Sending[Any], NumberedMessage] = {}
        self.steps: list[RaftStep] = []

    def take(self, move: RunMove[Any]) -> None:
        if (step := self.run.take(move)) is not None:
            self.steps.append(cast(RaftStep, step))
        pending, last = self.run.pending, len(self.run.moves) - 1
        first = len(pending)
        while first and pending[first - 1].origin == last:
            first -= 1
        for sending in pending[first:]:
            self.envelopes[sending] = NumberedMessage(len(self.sendings), *sending.link)
            self.sendings.append(sending)

    def follow(self, other: _NumberedRun) -> None:
        """Take the moves of ``other``, up to a violation."""
        for move in other.run.moves:
            if self.run.violated is None:
                own = move.sending and self.sendings[other.envelopes[move.sending].number]
                self.take(move._replace(sending=own))


class RunCluster(CheckedCluster):
    """A `CheckedCluster` of the servers that ``source`` gives. Call `close` at the end."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self._choice = FallbackChoice(profile_named(source.profile), source.fallbacks)
        self._started = [source.servers(source.profile)]
        self._now = _NumberedRun(self._started[0])
        run = self._now.run
        self.servers, self.events = run.nodes, run.servers.events
        self.keeps_order = run.network == "fifo"
        self.unobserved = run.servers.checks.checker.unobserved
        self._features = run.servers.checks.checker.features

    @property
    def states(self) -> Sequence[NodeState]:
        return tuple(self._now.run.states)

    @property
    def sent(self) -> int:
        return len(self._now.sendings)

    def may_lead(self, server: NodeId) -> bool:
        role = self._now.run.states[server - 1].role
        return isinstance(role, Leader) or "role" in self.unobserved

    def under_way(self) -> list[NumberedMessage]:
        return [self._now.envelopes[each] for each in self._now.run.deliverable()]

    def repeatable(self) -> list[NumberedMessage]:
        return [self._now.envelopes[each] for each in self._now.run.delivered]

    def reached(self) -> list[str]:
        milestones, steps = self._now.run.servers.checks.milestones, self._now.steps
        return [each.name for each in milestones if any(map(each.reached_by, steps))]

    def occur(self, server: NodeId, event: ServerEvent) -> bool:
        taken, is_possible = self._now, False
        for move in taken.run.moves_for(server, cast(EnvironmentEvent, event)):
            self._take(move)
            is_possible = True
            if self._now is not taken and type(move.event) is not type(event):
                return self.occur(server, event)  # a fallback has taken over among the timers
        return is_possible

    def change(self, server: NodeId, goal: Members, *, at_once: bool) -> None:
        log = self.states[server - 1].log
        if at_once or not last_members(log).voters:
            self.occur(server, ChangeRequest(goal))
        else:
            self.occur(server, change_towards(goal, log, self._features))

    def deliver(self, envelope: NumberedMessage) -> None:
        self._take(RunMove(envelope.destination, None, self._now.sendings[envelope.number]))

    def lose(self, envelope: NumberedMessage) -> None:
        sending = self._now.sendings[envelope.number]
        self._take(RunMove(envelope.destination, None, sending, is_loss=True))

    def close(self) -> None:
        while self._started:
            self._started.pop().close()

    def _take(self, move: RunMove[Any]) -> None:
        try:
            self._now.take(move)
            if self._now.run.violated is not None and not self._falls_back():
                raise AssertionError(failure_of(self._now.run, self._source.repeated))
        except AdapterFailed as failed:
            add_evidence(failed)
            raise

    def _falls_back(self) -> bool:
        """Go on with fallbacks that the whole run obeys, if there are any."""
        while (name := self._now.run.violated) is not None:
            profile, tried = self._choice.profile, {self._choice.profile: self._now}
            self._choice.clears(Accusation(name, partial(self._is_cleared, self._now, tried)))
            if self._choice.profile == profile:
                # Shortening must not turn the fault into a harmless one.
                wider = (each for each in [*tried.values()][1:] if each.run.violated == name)
                self._now = next(wider, self._now)
                return False
            self._now = tried[self._choice.profile]
        return True

    def _is_cleared(
        self, failed: _NumberedRun, tried: dict[Profile, _NumberedRun], profile: Profile
    ) -> bool:
        if not fits(profile, self._features, self.unobserved):
            return False
        if profile not in tried:
            self._started.append(self._source.servers(profile.name))
            tried[profile] = _NumberedRun(self._started[-1])
            tried[profile].follow(failed)
        return tried[profile].run.violated not in rules_behind(failed.run.violated or "", profile)
