"""Finds message fields that an adapter always translates wrongly.

``conform`` would report such a field as a broken rule. But a bug of a Raft shows only sometimes,
whereas a wrong translation is wrong every time, in a cluster that still elects and commits. So a
field counts only if it contradicts its sender's state in all messages of its kind. The library may
still be at fault, so the self-test is then inconclusive, and does not fail.

Only ``raft-ref adapter test`` does this. ``conform`` shows the run that breaks the rule.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from model_check.encoding.messages import own_name, understood
from model_check.stepped.protocol.observed import Arrival, ObservedState
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.self_test.recording import RecordedStep
from raft_ref import AppendEntries, AppendEntriesReply, Leader, RequestVote, RequestVoteReply
from raft_ref.messages import Message, PreVote, PreVoteReply, ReadIndex, ReadIndexReply

LEAST_CASES = 2
"""The fewest messages of a kind from which a field counts as always wrong."""
OR_A_BUG = "If the library really does that, raft-ref conform shows the run"


class _Comparison(NamedTuple):
    """A field of a message, compared with the state of its sender."""

    agrees: bool
    needs: str
    """The field of a state that it reads."""
    contradiction: str
    """The words for a field that never agrees, with the remedy. They follow ``every KIND``."""


def with_contradictions(result: SelfTest) -> SelfTest:
    """Return a passed ``result`` as inconclusive if a field is always wrong or always missing."""
    if result.verdict != "passed":
        return result
    found = [*_wrong_fields(result), *_missing_fields(result)]
    return replace(result, shortfalls=(f"{'; '.join(found)}. {OR_A_BUG}",)) if found else result


def _wrong_fields(result: SelfTest) -> Iterator[str]:
    """Yield the fields that contradict the sender's state in every message of one kind."""
    agreements: defaultdict[str, list[bool]] = defaultdict(list)
    for step in result.steps:
        for sent in step.result.messages:
            if (message := understood(sent)) is None:
                continue
            kind = own_name(sent) or ("heartbeat" if _is_bare_heartbeat(message) else sent.kind)
            # A message may be true of the state before the step that lets it leave.
            earlier = {
                each.contradiction for each in _compared(message, step.before) if each.agrees
            }
            for agrees, needs, contradiction in _compared(message, step.result.state):
                if needs not in result.hidden:
                    text = f"every {kind} {contradiction}"
                    agreements[text].append(agrees or contradiction in earlier)
    for text, cases in agreements.items():
        if len(cases) >= LEAST_CASES and not any(cases):
            yield text


def _is_bare_heartbeat(message: Message) -> bool:
    return isinstance(message, AppendEntries) and not (message.entries or message.prev_log_index)


def _compared(message: Message, sender: ObservedState) -> Iterator[_Comparison]:
    """Yield the comparisons that apply to ``message``, which ``sender`` has just sent."""
    yield from _compared_term(message, sender.current_term)
    log = sender.log
    match message:
        case RequestVote() | PreVote() if log.last_index or message.last_log_index:
            yield _Comparison(
                (message.last_log_index, message.last_log_term) == (log.last_index, log.last_term),
                "log",
                "names another entry than its sender's last: give that entry's index and term",
            )
        case RequestVoteReply() if sender.voted_for == message.destination:
            yield _Comparison(
                message.vote_granted,
                "voted_for",
                "refuses the candidate for which its sender has voted: invert the flag",
            )
        case AppendEntries(prev_log_index=previous) if previous >= log.snapshot_index:
            if message.entries:
                yield _Comparison(
                    log.entry_at(previous + 1) == message.entries[0],
                    "log",
                    "has entries that do not follow prev_log_index in its sender's log: give the "
                    "index before the first entry, and describe entries alike everywhere",
                )
            if previous:
                yield _Comparison(
                    log.term_at(previous) == message.prev_log_term,
                    "log",
                    "has a prev_log_term that its sender's log lacks at prev_log_index: give the "
                    "index and the term of the entry before the first",
                )
        case AppendEntriesReply(success=True) if message.match_index:
            yield _Comparison(
                message.match_index <= log.last_index,
                "log",
                "acknowledges more than its sender's log has: give the last matching index, not "
                "the next",
            )
        case _:
            pass


def _compared_term(message: Message, term: int) -> Iterator[_Comparison]:
    if isinstance(message, PreVoteReply | ReadIndex | ReadIndexReply):
        return  # these need not have their sender's term
    if isinstance(message, PreVote):
        wrong = "proposes no later term than its sender's: add 1 to its term"
        yield _Comparison(message.term > term, "current_term", wrong)
    elif term:
        wrong = "lacks a term: give the term in which it was sent"
        if _is_bare_heartbeat(message):
            wrong = "lacks a term: if the library sends none, describe it as a TermlessHeartbeat"
        elif (
            isinstance(message, AppendEntriesReply) and message.success and not message.match_index
        ):
            wrong = (
                "lacks a term: if it answers a TermlessHeartbeat, give it a harmless kind (in a "
                "kit, Forwarded)"
            )
        yield _Comparison(message.term > 0, "current_term", wrong)


def _missing_fields(result: SelfTest) -> Iterator[str]:
    """Yield the fields that no message has, although servers commit as if they had read them."""
    sent = [understood(message) for step in result.steps for message in step.result.messages]
    if _has_unread_kinds(result) or "role" in result.hidden:
        return
    replies = [message for message in sent if isinstance(message, AppendEntriesReply)]
    is_acknowledged = any(reply.success and reply.match_index for reply in replies)
    if replies and not is_acknowledged and _commits(result.steps, as_leader=True):
        yield (
            "leaders commit, but no AppendEntriesReply acknowledges an entry: give its flag and "
            "its last matching index, or describe a reply without a flag as a LastEntryReply"
        )
    requests = [message for message in sent if isinstance(message, AppendEntries)]
    is_announced = any(request.leader_commit for request in requests)
    if requests and not is_announced and _commits(result.steps, as_leader=False):
        yield "followers commit, but no AppendEntries has a leader_commit: give that field"


def _has_unread_kinds(result: SelfTest) -> bool:
    """Whether a message that no rule reads may have carried an acknowledgement or a commit."""
    harmless = result.init.harmless_kinds if result.init else ()
    return any(not is_read and kind not in harmless for kind, is_read in result.kinds.items())


def _commits(steps: Sequence[RecordedStep], *, as_leader: bool) -> bool:
    """Whether a message raises the commit index of a leader, or else of another server."""
    return any(
        isinstance(step.history[-1], Arrival)
        and isinstance(step.result.state.role, Leader) == as_leader
        and step.result.state.commit_index > step.before.commit_index
        for step in steps
    )
