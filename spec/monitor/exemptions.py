"""Exempts some steps of a Raft server from some rules, after its disk has failed or it has shut
down.

For example, a leader whose write has failed may step down and drop its uncommitted entries. That
breaks a rule on logs, but is a correct reaction. `checker` asks here before it reports a step. The
properties of the cluster still check all of these steps.
"""

from dataclasses import replace

from raft_ref.events import Apply, Output, ReadReady, Restore, Send
from raft_ref.messages import InstallSnapshot, LeaderRequest, Message, RequestVote
from raft_ref.types import Candidate, Leader, NodeState
from spec.extensions.disk.losable import has_unreported_disk
from spec.observation.extensions.disk import storage_of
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
    if rule.group == "commit" and (_may_recover_commit(step) or _commits_resumed_entries(step)):
        return True
    if rule is vote_requested and _returns_to_earlier_term(step):
        return True
    # With a sound disk, only a server that has shut down is exempt, and only from liveness.
    if not storage_of(after).is_faulty:
        return rule.serves_liveness and isinstance(after.role, ShutDown)
    if rule.serves_liveness:
        return True
    if rule.group == "log" and _drops_own_entries(step):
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
    server = step.before
    before = step.before.state
    after = step.after.state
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


def _commits_resumed_entries(step: ObservedStep) -> bool:
    """Whether a server only commits entries that its durable state machine has applied."""
    before, after = step.before.state, step.after.state
    held = min(storage_of(after).resumed_at or 0, step.applied_before, after.log.last_index)
    return step.commits and after.commit_index <= held and before.log == after.log


def _drops_own_entries(step: ObservedStep) -> bool:
    """Whether a leader steps down after an error, and drops uncommitted entries of its term. No
    other server counts its copies, so that is like a crash before their write."""
    before, after = step.before.state, step.after.state
    if not (step.steps_down and storage_of(after).has_error):
        return False
    first = after.log.last_index + 1
    return (
        first > max(before.commit_index, after.commit_index)
        and before.log.term_at(first) == before.current_term
        and before.log.truncate_from(first) == after.log
    )


def _returns_to_earlier_term(step: ObservedStep) -> bool:
    """Whether a restart loses a term that a failed write did not store. That breaks RESTART-TERM,
    and the vote that comes back is no new vote."""
    before, after = step.before.state, step.after.state
    is_earlier = after.current_term < before.current_term
    return step.is_restart and is_earlier and storage_of(before).has_error


def without_exempt_outputs(rule: Rule, step: ObservedStep) -> ObservedStep:
    """Return ``step`` without the outputs that ``rule`` cannot compare with the server's state,
    since a write has failed."""
    if not storage_of(step.after.state).has_error:
        return step
    exempt: list[Output] = []
    if rule.group == "apply":
        exempt += (it for it in step.outputs if _restores_unstored_snapshot(step, it))
    elif rule.id in _ON_CONTENT and storage_of(step.before.state).has_error:
        sends = (it for it in step.outputs if isinstance(it, Send))
        exempt += (it for it in sends if _may_be_delayed(it.message, step.after))
    if not exempt:
        return step
    return replace(step, outputs=tuple(it for it in step.outputs if it not in exempt))


def _restores_unstored_snapshot(step: ObservedStep, output: Output) -> bool:
    """Whether ``output`` loads the leader's snapshot, which the log has then failed to take."""
    request = step.received(InstallSnapshot)
    if request is None or not isinstance(output, Restore) or step.moves_base:
        return False
    place = step.outputs.index(output)
    earlier, later = step.outputs[:place], step.outputs[place:]
    applied = (it.index for it in earlier if isinstance(it, Apply | Restore))
    return (
        request.term >= step.after.state.current_term
        and (output.index, output.term) == (request.last_included_index, request.last_included_term)
        and output.index >= max([step.before.evidence.last_applied, *applied])
        and not any(isinstance(it, Apply) for it in later)
    )


def is_outdated(message: Message, sender: NodeState) -> bool:
    """Whether ``message`` belongs to an earlier term than its sender's, or to another role."""
    return (
        message.term < sender.current_term
        or (isinstance(message, RequestVote) and not isinstance(sender.role, Candidate))
        or (isinstance(message, LeaderRequest) and not isinstance(sender.role, Leader))
    )


def _may_be_delayed(message: Message, sender: MonitorState) -> bool:
    """Whether ``message`` is outdated, but may have been made before a write that is retried only
    now. Its sender must have had that role."""
    state = sender.state
    evidence = sender.evidence
    if not is_outdated(message, state):
        return False
    if message.term != state.current_term or isinstance(message, RequestVote):
        return True  # the evidence covers only the leadership of the current term
    has_won = sender.members.is_quorum(evidence.votes_granted | {sender.id})
    return has_won or sender.id in evidence.leaders
