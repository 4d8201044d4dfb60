"""The steps that may stand in for a faulty step, from the nearest to the step that does nothing.

A *correction* changes one effect of a step: a field of its messages, a field of its server's state,
or one kind of output. This module only proposes steps. The rules decide which of them are legal.

`stand_ins` is the entry point. For example, if a step grants a second vote, one correction keeps
the old vote, and another leaves out the reply. Both together undo that vote.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Any

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Apply,
    Follower,
    Leader,
    Log,
    Message,
    NodeState,
    NotLeader,
    PreVote,
    PreVoteReply,
    ReadReady,
    Receive,
    RequestVote,
    Restart,
    Restore,
    Send,
)
from raft_ref.replication import is_consistent, merge
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import from_durable_state

type _Correction = Callable[[MonitoredStep], MonitoredStep]

MOST_SINGLE_MESSAGES = 4
"""If a step sends at most this many messages, leaving out each one is a correction, too."""


def stand_ins(step: MonitoredStep) -> Iterator[MonitoredStep]:
    """Yield replacements for ``step``: with one correction, with two, with only its new term, and
    with no effect at all. An output that is left out becomes None, so the others keep their
    places."""
    start = from_durable_state(step).before
    for proposed in _proposals(step, start):
        # A step that no longer applies an entry must not advance `last_applied` to it.
        applied = (it.index for it in proposed.outputs if isinstance(it, Apply | Restore))
        last = max([start.last_applied, *applied])
        yield _with_state(proposed, last_applied=min(step.after.last_applied, last))


def _proposals(step: MonitoredStep, start: NodeState) -> Iterator[MonitoredStep]:
    effective = [correct for correct in _corrections(step, start) if correct(step) != step]
    yield from (correct(step) for correct in effective)
    yield from (second(first(step)) for first, second in combinations(effective, 2))
    role = Follower() if isinstance(step.event, Restart) else start.role
    idle = _with_commit(_without(step, lambda _: True), start.commit_index)
    idle = _with_state(idle, persistent=start.persistent)
    if step.after.current_term > start.current_term:
        adopted = _with_persistent(idle, current_term=step.after.current_term, voted_for=None)
        yield _with_state(adopted, role=Follower())
    yield _with_state(idle, role=role)


def _corrections(step: MonitoredStep, start: NodeState) -> Iterator[_Correction]:
    """Yield the corrections of a step from the state ``start``, the mildest first."""
    for correct_message in (_with_true_term, _with_true_indexes, _with_confirmed_index):
        yield partial(_with_messages, correct=correct_message)
    for kind in (NotLeader, ReadReady, Apply, Restore):
        yield partial(_without, is_left_out=partial(_is_a, kind))
    for vote in dict.fromkeys((start.voted_for, step.node, None)):
        yield partial(_with_persistent, voted_for=vote)
    yield partial(_with_commit, index=start.commit_index)
    for log in dict.fromkeys((_extended_log(step, start), start.log)):
        yield partial(_with_persistent, log=log)
    yield partial(_with_state, role=Follower() if isinstance(step.event, Restart) else start.role)
    yield partial(_with_persistent, current_term=start.current_term, voted_for=start.voted_for)
    yield partial(_with_state, persistent=start.persistent)
    sends = [output for output in step.outputs if isinstance(output, Send)]
    for send in sends if 1 < len(sends) <= MOST_SINGLE_MESSAGES else ():
        yield partial(_without, is_left_out=partial(_is_same, send))
    yield partial(_without, is_left_out=partial(_is_a, Send))


def _extended_log(step: MonitoredStep, start: NodeState) -> Log:
    """Return the log of ``start`` with the entries that Figure 2 adds in such a step."""
    log = start.log
    message = step.event.message if isinstance(step.event, Receive) else None
    if isinstance(step.after.role, Leader):
        own = step.after.log.entries[-1:]
        is_new = own != log.entries[-1:] and step.after.log.last_term == step.after.current_term
        return log.append(*own) if is_new else log
    if isinstance(message, AppendEntries) and is_consistent(
        log, message.prev_log_index, message.prev_log_term
    ):
        return merge(log, message.prev_log_index, message.entries)
    return log


def _with_true_term(message: Message, step: MonitoredStep) -> Message:
    is_proposal = isinstance(message, PreVote | PreVoteReply)
    return message if is_proposal else replace(message, term=step.after.current_term)


def _with_true_indexes(message: Message, step: MonitoredStep) -> Message:
    """Return a request that describes its sender's log and commit index as they are."""
    log = step.after.log
    if isinstance(message, RequestVote | PreVote):
        return replace(message, last_log_index=log.last_index, last_log_term=log.last_term)
    if isinstance(message, AppendEntries):
        term = log.term_at(message.prev_log_index)
        return replace(
            message,
            prev_log_term=message.prev_log_term if term is None else term,
            leader_commit=min(message.leader_commit, step.after.commit_index),
        )
    return message


def _with_confirmed_index(message: Message, step: MonitoredStep) -> Message:
    """Return a reply that acknowledges no more than its request has confirmed."""
    if not isinstance(message, AppendEntriesReply):
        return message
    request = step.event.message if isinstance(step.event, Receive) else None
    confirmed = 0
    if message.success and isinstance(request, AppendEntries):
        confirmed = request.prev_log_index + len(request.entries)
    hint = None if message.success else message.hint
    return replace(message, match_index=min(message.match_index, confirmed), hint=hint)


def _with_messages(
    step: MonitoredStep, correct: Callable[[Message, MonitoredStep], Message]
) -> MonitoredStep:
    outputs = (
        Send(correct(output.message, step)) if isinstance(output, Send) else output
        for output in step.outputs
    )
    return replace(step, outputs=tuple(outputs))


def _without(step: MonitoredStep, is_left_out: Callable[[Any], bool]) -> MonitoredStep:
    outputs: Any = tuple(None if is_left_out(output) else output for output in step.outputs)
    return replace(step, outputs=outputs)


def _is_a(kind: type, output: object) -> bool:
    return isinstance(output, kind)


def _is_same(first: object, second: object) -> bool:
    return first == second


def _with_commit(step: MonitoredStep, index: int) -> MonitoredStep:
    """Return ``step`` with this commit index, and without applying entries beyond it."""
    step = _without(step, lambda output: isinstance(output, Apply) and output.index > index)
    return _with_state(step, commit_index=index)


def _with_persistent(step: MonitoredStep, **fields: Any) -> MonitoredStep:
    return _with_state(step, persistent=replace(step.after.persistent, **fields))


def _with_state(step: MonitoredStep, **fields: Any) -> MonitoredStep:
    return replace(step, after=replace(step.after, **fields))
