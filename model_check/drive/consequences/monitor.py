"""Checking a run that goes on after a rule is broken."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace
from typing import NamedTuple

from model_check.drive.run_checker import RunChecker
from model_check.drive.servers import Checks
from model_check.findings.cost import rank
from raft_ref import (
    Index,
    Leader,
    Log,
    NodeId,
    NodeState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Send,
    Term,
)
from spec.monitor.run import MonitoredStep
from spec.rules import RULES_BY_ID


class Committed(NamedTuple):
    """The highest index that a server has committed, with its log and its term at that time."""

    last: Index
    log: Log
    term: Term


class Vote(NamedTuple):
    """A vote that a server has granted, or counted for itself."""

    term: Term
    voter: NodeId
    candidate: NodeId


class ConsequenceChecker(RunChecker):
    """Counts the steps that violate the ``own`` rules or properties of a cause. It reports the
    ``forbidden`` rules, and each property once."""

    def __init__(
        self,
        checks: Checks,
        initial: tuple[NodeState, ...],
        own: frozenset[str],
        forbidden: Set[str] = frozenset(),
    ) -> None:
        checked = {*own, *forbidden, *(each.violates for each in checks.baseline)}
        checker = replace(checks.checker, ignored=frozenset(RULES_BY_ID) - checked)
        super().__init__(replace(checks, checker=checker), initial)
        self._own = own
        self.broken = frozenset[str]()
        self.breaches = 0
        self.culprit: NodeId | None = None
        """The server that has last broken an own rule."""
        self.violations = 0
        self.committed = Committed(0, Log(), 0)
        self.leaders: dict[Term, NodeId] = {}
        """Replaced, never changed: copies of the judge share it."""
        self.votes: frozenset[Vote] = frozenset()

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """A forbidden rule that the step breaks, or else the worst property that it violates."""
        after, names = step.after, self._violated_properties(step, states)
        self.violations += len(names)
        if (last := min(after.commit_index, after.log.last_index)) > self.committed.last:
            self.committed = Committed(last, after.log, after.current_term)
        if isinstance(after.role, Leader) and after.current_term not in self.leaders:
            self.leaders = {**self.leaders, after.current_term: step.node}
            self.votes |= {Vote(after.current_term, step.node, step.node)}
        if isinstance(step.event, Receive) and isinstance(step.event.message, RequestVote):
            for reply in (each.message for each in step.outputs if isinstance(each, Send)):
                if isinstance(reply, RequestVoteReply) and reply.vote_granted:
                    self.votes |= {Vote(reply.term, step.node, reply.destination)}
        broken = {*self._broken_rules(step)}
        self.broken |= broken
        if not self._own.isdisjoint((*broken, *names)):
            self.breaches, self.culprit = self.breaches + 1, step.node
        elif broken:
            return min(broken)
        return min(names, key=rank, default=None)
