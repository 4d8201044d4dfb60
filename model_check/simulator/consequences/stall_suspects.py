"""Clears the breaches that a stalled run itself shows to be unrelated to its stall.

Repairing an early breach changes the whole rest of a run: without its first leader, a cluster has
no log at all. So a repair alone would link nearly any breach to any later stall. A cleared breach
remains a finding of its own.
"""

from collections.abc import Collection, Sequence

from model_check.findings.stall import GoalKey, Stall
from model_check.simulator.consequences.repaired_run import RecordedRun
from raft_ref import Index, Message, Receive, Send, Term
from spec.monitor.run import RuleViolation

_ELECTION_GROUPS = frozenset({"vote", "election"})
_TRANSIENT_GROUPS = _ELECTION_GROUPS | {
    *("term", "log", "append", "acknowledgement", "commit", "restart", "message", "disk"),
    *("prevote", "contact"),
}
"""The groups of the rules on electing and replicating. A new commit at every server shows that
both work again. It says nothing about applying, snapshots, reads, members or transfers."""
_REPLICATION_GOALS: tuple[GoalKey, ...] = "not-committed", "not-caught-up", "not-applied"
"""The goals that are missed under a leader whose term a quorum shares."""


def possible_causes(
    stall: Stall,
    recorded: RecordedRun,
    breaches: Sequence[RuleViolation],
    sources: Collection[RuleViolation],
) -> list[RuleViolation]:
    """Return the ``breaches`` that may have caused ``stall``. The others are:

    - breaches that the cluster has overcome: every server has committed an entry that was appended
      after the breach, and after the last arrival of its messages;
    - breaches in elections, if a leader is in office and replication stalls;
    - wrong terms that the receivers overlook, as the ``sources`` of `induced` breaches show.
    """
    recovered = _recovered_before(recorded, stall)
    arrivals = _last_arrivals(recorded)
    source_steps = {source.action for source in sources}
    overlooked = {(it.rule.id, it.mismatch.key) for it in breaches if it.action in source_steps}

    def is_cleared(breach: RuleViolation) -> bool:
        step = recorded.steps[breach.action - 1]
        group = breach.rule.group
        sent = (it.message for it in (step.outputs if step else ()) if isinstance(it, Send))
        last_effect = max([breach.action, *(arrivals.get(message, 0) for message in sent)])
        return (
            (group in _TRANSIENT_GROUPS and last_effect < recovered)
            or (group in _ELECTION_GROUPS and stall.key in _REPLICATION_GOALS)
            or (breach.rule.id, breach.mismatch.key) in overlooked
        )

    return [breach for breach in breaches if not is_cleared(breach)]


def _last_arrivals(recorded: RecordedRun) -> dict[Message, int]:
    return {
        step.event.message: number
        for number, step in enumerate(recorded.steps, start=1)
        if step and isinstance(step.event, Receive)
    }


def _recovered_before(recorded: RecordedRun, stall: Stall) -> int:
    """Return the number of the action that appends the newest entry that all servers commit, except
    those that stay down; 0 if there is no such action."""
    steps = [(number, step) for number, step in enumerate(recorded.steps, start=1) if step]
    committed: dict[int, tuple[Term, Index]] = {
        node: (0, 0) for node in range(1, len(recorded.initial) + 1) if node not in stall.down
    }
    for _, step in steps:
        index = step.after.commit_index
        if step.node in committed and (term := step.after.log.term_at(index)):
            committed[step.node] = max(committed[step.node], (term, index))
    term, index = min(committed.values(), default=(0, 0))
    holding = (number for number, step in steps if term and step.after.log.term_at(index) == term)
    return next(holding, 0)
