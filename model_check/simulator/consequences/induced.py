"""Finds the breaches that a server commits only because a reply to it has the wrong term.

For example, S2 votes for S1 in term 1, but its reply still has term 0, which breaks
VOTE-GRANT-TERM. S1 knows which call the reply answers, counts the vote, and so breaks ELECT-QUORUM.
That second breach is *induced*: with the true term in the reply, the same steps of both servers are
legal. If S2 had really voted in an earlier term, S1 would break the rule with the true term, too.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from model_check.simulator.consequences.repaired_run import RecordedRun
from raft_ref import AppendEntriesReply, Message, NodeId, Receive, RequestVoteReply, Send
from spec.monitor.run import MonitoredStep, RuleViolation, rule_violations


def induced_breaches(
    recorded: RecordedRun, breaches: Sequence[RuleViolation]
) -> dict[RuleViolation, RuleViolation]:
    """Return the induced ones among ``breaches``, each with its *source*: the breach in the step
    that has sent the last reply with a wrong term to its server."""
    initial, steps, checker = recorded
    # The first breach of each step, and the steps whose replies have a wrong term, corrected.
    firsts = {breach.action: breach for breach in reversed(breaches)}
    corrected = {
        number: true
        for number in firsts
        if (step := steps[number - 1]) and (true := _with_true_terms(step)) != step
    }
    if not corrected:
        return {}
    # A wrong term is no mere slip if its step is illegal with the true term, too.
    sent = (corrected.get(number, step) for number, step in enumerate(steps, start=1))
    illegal = {breach.action for breach in rule_violations(initial, sent, checker)}
    received, origins = zip(*_with_true_replies(steps, corrected.keys() - illegal), strict=True)
    remaining = {(it.action, it.rule.id) for it in rule_violations(initial, received, checker)}
    return {
        breach: firsts[origin]
        for breach in breaches
        if breach.action in illegal and (breach.action, breach.rule.id) not in remaining
        if (origin := origins[breach.action - 1])
    }


def _with_true_terms(step: MonitoredStep) -> MonitoredStep:
    """Return ``step`` with its server's term in all replies."""
    outputs = (
        Send(replace(output.message, term=step.after.current_term))
        if isinstance(output, Send)
        and isinstance(output.message, RequestVoteReply | AppendEntriesReply)
        else output
        for output in step.outputs
    )
    return replace(step, outputs=tuple(outputs))


def _with_true_replies(
    steps: Sequence[MonitoredStep | None], actions: Collection[int]
) -> Iterator[tuple[MonitoredStep | None, int | None]]:
    """Yield each step as it is if the replies of these ``actions`` have the true term, with the
    action that has sent the last corrected reply to its server."""
    replies: dict[Message, tuple[Message, int]] = {}
    origins: dict[NodeId, int] = {}
    for number, step in enumerate(steps, start=1):
        if step is None:
            yield None, None
            continue
        true = _with_true_terms(step) if number in actions else step
        if isinstance(step.event, Receive) and step.event.message in replies:
            reply, origins[step.node] = replies[step.event.message]
            true = replace(true, event=Receive(reply))
        for old, new in zip(step.outputs, true.outputs, strict=True):
            if isinstance(old, Send) and isinstance(new, Send) and old != new:
                replies[old.message] = new.message, number
        yield true, origins.get(step.node)
