"""The short labels in the diagrams of a Raft run: for a message, an action, and a violation.

The HTML reports and the explorer draw a run with a line for each server, where a label has room for
only a few words. An *action* is an event at a server, or the delivery or loss of a message. An
*alarm* marks the action that breaks a rule or violates a property.
"""

import re
from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, assert_never

from model_check.encoding.messages import AdapterMessage, understood
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.node import Outcome
from model_check.raft.custom_events import as_custom
from model_check.raft.most_general import Forged
from model_check.raft.own_messages import added_fields
from model_check.stepped.describe import (
    AnyMessage,
    AnyMoment,
    AnyReplay,
    describe_entries,
    describe_members,
    describe_message,
    event_predicate,
    server_name,
    with_own_name,
)
from model_check.stepped.describe_violation import violation_effect
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    ChangeRefused,
    ClientRequest,
    ConflictHint,
    ElectionTimeout,
    HeartbeatTimeout,
    InstallSnapshot,
    NodeState,
    PreVote,
    PreVoteReply,
    ReadIndex,
    ReadIndexReply,
    ReadLost,
    ReadReady,
    RequestVote,
    RequestVoteReply,
    Restore,
    TimeoutNow,
    role_name,
)
from raft_ref.messages import BasicMessage
from spec.monitor.run import RuleViolation
from spec.observation.extensions.pulling import PullMessage

type Alarms = Mapping[int, tuple[str, ...]]
"""By the number of an action, from 1: what is wrong with it."""
NO_ALARMS: Alarms = MappingProxyType({})


def alarms_of(run: AnyReplay, breach: RuleViolation | None) -> Alarms:
    """The action that breaks the first rule, and the one that violates the property."""
    alarms: dict[int, tuple[str, ...]] = {}
    if breach is not None:
        alarms[breach.action] = (f"breaks {breach.rule.id}",)
    if run.violation is not None and (breach is None or run.violation.property != breach.rule.id):
        last = len(run.moments)
        effect = violation_effect(run.violation.property, run.violation.explanation)
        alarms[last] = (*alarms.get(last, ()), effect)
    return alarms


def kind_of(message: AnyMessage) -> str:
    """A message in a word or two."""
    match message:
        case RequestVoteReply(vote_granted=granted):
            return "vote granted" if granted else "vote refused"
        case AppendEntriesReply(success=True, match_index=index):
            return f"ack of {index}"
        case AppendEntriesReply():
            return "rejection"
        case PreVoteReply(vote_granted=granted):
            return "pre-vote granted" if granted else "pre-vote refused"
        case ReadIndexReply(index=index):
            return f"read index {index}"
        case AdapterMessage():
            return _adapter_kind(message)
        case Forged():
            return f"forged {kind_of(message.message)}"
        case _:
            return type(message).__name__


def _adapter_kind(message: AdapterMessage) -> str:
    if (known := understood(message)) is None:
        return message.kind
    kind = type(known).__name__ if isinstance(known, PullMessage) else kind_of(known)
    return with_own_name(kind, message)


def brief(message: AnyMessage) -> str:
    """A message in a few words."""
    given: object = message
    if not isinstance(given, AnyMessage) or any(added_fields(given)):  # a variant's own
        return describe_message(message)
    match message:
        case Forged(sender, forged):
            return f"{brief(forged)}, forged by {server_name(sender)}"
        case AdapterMessage():
            known = understood(message)
            if known is None or isinstance(known, PullMessage):
                return describe_message(message)
            return with_own_name(brief(known), message)
        case ReadIndex(term=term, id=number):
            return f"ReadIndex of term {term}, request {number}"
        case ReadIndexReply(term=term, id=number, index=index):
            return f"read index {index} in term {term}, for request {number}"
        case _:
            return _brief(message)


def _brief(message: BasicMessage | PreVote | PreVoteReply | TimeoutNow | InstallSnapshot) -> str:
    match message:
        case RequestVote(term=term, by_transfer=by_transfer):
            cause = ", by transfer" if by_transfer else ""
            return f"RequestVote of term {term}, {_last_entry(message)}{cause}{_claim(message)}"
        case RequestVoteReply(term=term, vote_granted=granted):
            return f"vote {'granted' if granted else 'refused'} in term {term}{_claim(message)}"
        case PreVote(term=term):
            return f"PreVote for term {term}, {_last_entry(message)}{_claim(message)}"
        case PreVoteReply(term=term, vote_granted=granted):
            answer = "granted for" if granted else "refused in"
            return f"pre-vote {answer} term {term}{_claim(message)}"
        case TimeoutNow(term=term):
            return f"TimeoutNow of term {term}"
        case AppendEntries(term=term, entries=entries):
            what = describe_entries(entries) if entries else "nothing"
            after = f"{message.prev_log_index} of term {message.prev_log_term}"
            where = f"after {after}" if message.prev_log_index else "at the beginning"
            commit = f"commit {message.leader_commit}"
            return f"AppendEntries of term {term}: {what} {where}, {commit}{_round(message)}"
        case InstallSnapshot(term=term, last_included_index=index, last_included_term=last):
            named = f", members {describe_members(message.members)}" if message.members else ""
            covered = f"up to {index} of term {last}"
            return f"InstallSnapshot of term {term}: {covered}{named}{_round(message)}"
        case AppendEntriesReply(term=term, success=True, match_index=index):
            return f"success in term {term}: match {index}{_round(message)}"
        case AppendEntriesReply(term=term, hint=hint):
            return f"rejection in term {term}{_conflict(hint)}{_round(message)}"
        case _:
            assert_never(message)


def _last_entry(request: RequestVote | PreVote) -> str:
    index, term = request.last_log_index, request.last_log_term
    return f"last entry {index} of term {term}" if index else "log empty"


def _round(message: AppendEntries | AppendEntriesReply | InstallSnapshot) -> str:
    return f", round {message.round}" if message.round else ""


def _claim(vote: RequestVote | RequestVoteReply | PreVote | PreVoteReply) -> str:
    """Describe the committed entry that some Rafts name in their messages about votes."""
    claim = vote.committed
    return "" if claim is None else f", committed {claim.index} of term {claim.term}"


def _conflict(hint: ConflictHint | None) -> str:
    match hint:
        case None:
            return ""
        case ConflictHint(index, None):
            return f": log ends before {index}"
        case ConflictHint(index, term):
            return f": conflict with term {term} from {index} on"


def heading_of(moment: AnyMoment) -> str:
    """An action in a few words, without the server at which it happens."""
    match moment.action:
        case Deliver(message):
            return f"from {server_name(message.source)}: {brief(message)}"
        case Lose(message):
            return f"lost, from {server_name(message.source)}: {brief(message)}"
        case Occur(event=event):
            return event_predicate(event)


def cause_of(moment: AnyMoment) -> str:
    """An action in a word or two."""
    match moment.action:
        case Deliver(message) | Lose(message):
            return kind_of(message)
        case Occur(event=event) if as_custom(event):
            return str(event)
        case Occur(event=ElectionTimeout()):
            return "timeout"
        case Occur(event=HeartbeatTimeout()):
            return "heartbeat"
        case Occur(event=ClientRequest(command)):
            return f"request {command}"
        case Occur(event=event):
            return " ".join(re.findall("[A-Z][a-z]*", type(event).__name__)).lower()


def effect_of(moment: AnyMoment) -> str:
    """The most important effect of an action, in a word or two. The term is left to the picture."""
    if moment.before is None or moment.outcome is None:
        return "lost"
    before = moment.before
    after = moment.outcome.state
    outputs = moment.outcome.outputs
    old, new = before.log, after.log
    is_compacted = old.base != new.base and (old.last_index == new.last_index or not new.entries)
    # In order of importance: the first that applies is shown.
    effects = {
        "fails": moment.outcome.failure is not None,
        "answers a read": any(isinstance(each, ReadReady) for each in outputs),
        role_name(after.role): role_name(before.role) != role_name(after.role),
        f"snapshot to {new.snapshot_index}": is_compacted,
        f"log to {new.last_index}": old != new,
        f"commit {after.commit_index}": before.commit_index != after.commit_index,
        f"votes {server_name(after.voted_for)}": after.voted_for not in (None, moment.node)
        and (before.current_term, before.voted_for) != (after.current_term, after.voted_for),
    }
    return next((text for text, applies in effects.items() if applies), "")


def has_local_effect(before: NodeState, outcome: Outcome[Any, Any, Any]) -> bool:
    """Whether a step does more than send messages and reset a timer."""
    visible = Apply | Restore | ReadReady | ReadLost | ChangeRefused
    has_result = any(isinstance(each, visible) for each in outcome.outputs)
    return has_result or outcome.state != before or outcome.failure is not None
