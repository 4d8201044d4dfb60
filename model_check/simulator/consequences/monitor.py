"""The step checker for runs that look for the consequences of a bug that a search has found.

An ordinary run ends when a server breaks a rule. Here the rules that the bug breaks are only
counted, so that the run can go on to violate a safety property. The checker also records commits,
leaders and votes, by which the search chooses its next moves.
"""

from collections.abc import Sequence, Set
from dataclasses import replace
from typing import NamedTuple

from model_check.findings.consequence import rank
from model_check.simulator.run_checker import RunChecker
from model_check.simulator.servers import Checks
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
    """Checks one run, and reports each violated property once.

    ``bug_rules`` names the rules or properties that the bug under study violates. The ``forbidden``
    rules belong to other bugs. They are reported, so that the caller can abandon the run.
    """

    def __init__(
        self,
        checks: Checks,
        initial: tuple[NodeState, ...],
        bug_rules: frozenset[str],
        forbidden: Set[str] = frozenset(),
    ) -> None:
        # Only the rules of this bug, of the forbidden bugs and of the baseline are evaluated.
        checked = {*bug_rules, *forbidden, *(entry.violates for entry in checks.baseline)}
        checker = replace(checks.checker, ignored=frozenset(RULES_BY_ID) - checked)
        super().__init__(replace(checks, checker=checker, promises=frozenset()), initial)
        self._bug_rules = bug_rules
        self.broken = frozenset[str]()
        """The checked rules that the run has broken."""
        self.breaches = 0
        """The number of steps that have violated something in ``bug_rules``."""
        self.last_violator: NodeId | None = None
        """The server that took the last of those steps."""
        self.violations = 0
        """The number of violated properties."""
        self.committed = Committed(0, Log(), 0)
        self.leaders: dict[Term, NodeId] = {}
        """The first leader of each term. Never changed in place, since copies share it."""
        self.votes: frozenset[Vote] = frozenset()

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """Record ``step``. If it breaks rules and shows nothing of ``bug_rules``, return one of
        those rules. Otherwise return the worst property that it violates, if any."""
        after = step.after
        names = self.violated_properties(step, states)
        self.violations += len(names)
        if (last := min(after.commit_index, after.log.last_index)) > self.committed.last:
            self.committed = Committed(last, after.log, after.current_term)
        if isinstance(after.role, Leader) and after.current_term not in self.leaders:
            self.leaders = {**self.leaders, after.current_term: step.node}
            self.votes |= {Vote(after.current_term, step.node, step.node)}
        if isinstance(step.event, Receive) and isinstance(step.event.message, RequestVote):
            for reply in (output.message for output in step.outputs if isinstance(output, Send)):
                if isinstance(reply, RequestVoteReply) and reply.vote_granted:
                    self.votes |= {Vote(reply.term, step.node, reply.destination)}
        broken = {*self._broken_rules(step)}
        self.broken |= broken
        if not self._bug_rules.isdisjoint((*broken, *names)):
            self.breaches = self.breaches + 1
            self.last_violator = step.node
        elif broken:
            return min(broken)
        return min(names, key=rank, default=None)
