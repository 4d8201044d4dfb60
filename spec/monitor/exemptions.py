"""The steps and messages that a rule does not check after a shutdown or a fault of the disk.

The properties still check all of them.
"""

from __future__ import annotations

from dataclasses import replace

from raft_ref.events import Apply, ReadReady, Restore, Send
from raft_ref.messages import LeaderRequest, Message, RequestVote
from raft_ref.types import Candidate, Leader, NodeState
from spec.extensions.disk.evidence import storage_of
from spec.extensions.disk.losable import has_unreported_disk
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import ObservedStep, ShutDown
from spec.rule_forms import Rule
from spec.rules.term import term_adopt
from spec.rules.vote import vote_requested

_ON_CONTENT = frozenset(
    {"VOTE-TRUTHFUL", "VOTE-GRANT-TERM", "VOTE-REQUEST-TRUTHFUL", "ACK-TERM", "ACK-CONFIRMED"}
    | {"APPEND-LEADER", "APPEND-TRUTHFUL", "SNAPSHOT-TRUTHFUL", "READ-ROUND"}
)
"""The rules that compare a message with the state in which it is made."""


def is_exempt(rule: Rule, step: ObservedStep) -> bool:
    """Whether a step is exempt from ``rule``, since its server has shut down or its disk has
    failed."""
    before, after = step.before.state, step.after.state
    if rule.group == "commit" and _may_recover_commit(step):
        return True
    if rule is vote_requested and _returns_to_earlier_term(step):
        return True
    if not storage_of(after).is_faulty:
        return rule.serves_liveness and isinstance(after.role, ShutDown)
    if rule.serves_liveness:
        return True
    if rule is term_adopt and after.current_term == before.current_term + 1:
        return True  # it may give up an election whose vote it cannot store
    # A stop may interrupt a handler. Its memory is then lost, and matters only if it was shown.
    is_shown = any(isinstance(it, Send | Apply | Restore | ReadReady) for it in step.outputs)
    is_lost = storage_of(after).has_stopped and not is_shown
    return is_lost and rule.group not in ("disk", "restart")


def _may_recover_commit(step: ObservedStep) -> bool:
    """Whether a restart may find a commit index that the memory never showed, since a write has
    failed with effect. The properties still check the committed entries.

    If the server shows its disk, it must have been entitled to that commit as leader. The commit of
    a follower needs no exemption, since its evidence outlasts the restart.
    """
    server, before, after = step.before, step.before.state, step.after.state
    if not (step.is_restart and storage_of(before).has_error):
        return False
    if after.commit_index > after.log.last_index:
        return False
    if has_unreported_disk(before):
        return True
    copies = {**server.evidence.match_index, server.id: server.last_written}
    held = server.members.reached_by_quorum(copies)
    has_led = before.voted_for == server.id and before.log.term_at(held) == before.current_term
    is_alone = server.members.is_quorum(frozenset({server.id}))  # it may have left that term since
    return after.commit_index <= held and (has_led or is_alone)


def _returns_to_earlier_term(step: ObservedStep) -> bool:
    """Whether a restart loses a term that a failed write did not store. That breaks RESTART-TERM,
    and the vote that comes back is no new vote."""
    before, after = step.before.state, step.after.state
    is_earlier = after.current_term < before.current_term
    return step.is_restart and is_earlier and storage_of(before).has_error


def without_delayed_messages(rule: Rule, step: ObservedStep) -> ObservedStep:
    """Return ``step`` without the messages that ``rule`` cannot compare with the present state,
    since they were made before a write that is retried only now."""
    if rule.id not in _ON_CONTENT or not storage_of(step.before.state).has_error:
        return step
    if not storage_of(step.after.state).is_faulty:
        return step
    kept = (
        output
        for output in step.outputs
        if not (isinstance(output, Send) and _may_be_delayed(output.message, step.after))
    )
    return replace(step, outputs=tuple(kept))


def is_outdated(message: Message, sender: NodeState) -> bool:
    """Whether ``message`` belongs to an earlier term than its sender's, or to another role."""
    return (
        message.term < sender.current_term
        or (isinstance(message, RequestVote) and not isinstance(sender.role, Candidate))
        or (isinstance(message, LeaderRequest) and not isinstance(sender.role, Leader))
    )


def _may_be_delayed(message: Message, sender: MonitorState) -> bool:
    """Whether ``message`` is outdated, and its sender may have had that term and role."""
    state, evidence = sender.state, sender.evidence
    if not is_outdated(message, state):
        return False
    if message.term != state.current_term or isinstance(message, RequestVote):
        return True  # the evidence covers only the leadership of the current term
    has_won = sender.members.is_quorum(evidence.votes_granted | {sender.id})
    return has_won or sender.id in evidence.leaders
