"""Finds an adapter's mistakes of translation that show only when two logs conflict.

`with_diverged_logs` takes scripted runs in which S3 leads, and S1 has a conflicting log. It looks
for three mistakes:

- S1 drops entries in memory, as its next vote request shows, but the adapter still reports them.
- The adapter reports a reply as a success, but the leader rightly treats it as a mismatch.
- The adapter reports a reply as a rejection, but the leader rightly commits by it.

The last two happen if a library's reply has no success flag, and only names the follower's last
entry. Bugs of a Raft show in the same runs. So a mistake counts only if the servers act correctly,
and just the adapter's reports are wrong. Only ``raft-ref adapter test`` does this.

``run.losing(cut_off, node, *events)`` causes events at ``node``, and delivers all messages except
those to the servers ``cut_off``.
"""

from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from typing import NamedTuple

from model_check.encoding.messages import understood
from model_check.stepped.confirming.reader import StepReader, step_in
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.observed import Arrival, ObservedState
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.self_test.contradictions import OR_A_BUG
from model_check.stepped.self_test.recording import MOST_TIMEOUTS, RecordedStep, RunRecorder
from raft_ref import AppendEntries, AppendEntriesReply, RequestVote
from raft_ref.messages import Message, PreVote
from spec.observation.extensions.disk import last_common_index

_HEARTBEATS = ("heartbeat_timeout",) * MOST_TIMEOUTS
_NO_FLAG = "describe a reply without a flag as a LastEntryReply"


def with_diverged_logs(result: SelfTest) -> SelfTest:
    """Return a passed ``result`` as inconclusive if runs with conflicting logs show a mistake."""
    adapter = result.adapter
    is_suited = adapter.servers == len(adapter.initial_voters) == 3
    if (
        result.verdict != "passed"
        or not is_suited
        or result.hidden & {"log", "role", "commit_index"}
    ):
        return result
    try:
        with closing(adapter.start()) as cluster:
            runs = _DivergedRuns(cluster, StepReader.of(adapter, cluster).initial)
            found = [*runs.log_in_memory(), *runs.misread_replies()]
    except StepFailed:
        return result  # a crash is a bug of the Raft, which conform reports
    except AdapterFailed as failure:
        return replace(result, failure=failure)
    return replace(result, shortfalls=(f"{'; '.join(found)}. {OR_A_BUG}",)) if found else result


class _DivergedRuns(NamedTuple):
    """Runs in which the leader S3 reaches S1, whose log conflicts with its own, but not S2."""

    cluster: Cluster
    initial: tuple[ObservedState, ...]

    def _new_run(self) -> RunRecorder:
        self.cluster.repeat(len(self.initial), [])  # resets all servers
        return RunRecorder(self.cluster, self.initial)

    def log_in_memory(self) -> Iterator[str]:
        """Yield the mistake if a mismatch shortens the log that S1 names to voters, but not the log
        that the adapter reports."""
        run = self._new_run()
        before = _unnamed_entries([*run.diverging()])
        if (
            before == 0
            and any(map(_is_mismatch, run.losing((2,), 3, *_HEARTBEATS)))  # stops at the first
            and _unnamed_entries([*run.losing((1, 2, 3), 1, "contact_lost", "election_timeout")])
        ):
            yield (
                "after an AppendEntries that does not match, a server asks for votes with a "
                "shorter log than it reports: report the log in memory (in a kit, give LastIndex)"
            )

    def misread_replies(self) -> Iterator[str]:
        """Yield a mistake if the leader S3 rightly acts against a reply's reported flag."""
        run = self._new_run()
        logs = {step.node: step.result.state.log for step in run.diverging()}
        steps = [*run.losing((2,), 3, *_HEARTBEATS)]
        if _ignores_false_match(steps, last_common_index(logs[1], logs[3])):
            yield f"a reply acknowledges entries that do not match, and is not counted: {_NO_FLAG}"
        steps += run.losing((2, 3), 3, "propose")  # S1 gets this entry, but its reply is lost
        steps += run.losing((1, 2), 3, "propose")
        # The heartbeat's request reaches S1, and its reply the leader. See whether a rejection
        # commits.
        request = None
        for step in run.losing((2,), 3, "heartbeat_timeout"):
            request = request or (step.history[-1] if step.node == 1 else None)
            if (reply := _reply_in(step)) and isinstance(request, Arrival):
                if not reply.success and _commits(step) and self._compares_terms(request, step):
                    yield f"a leader commits by a rejection that names its own entry: {_NO_FLAG}"
                return

    def _compares_terms(self, request: Arrival, step: RecordedStep) -> bool:
        """Whether the leader commits nothing in ``step`` if S1 answers the same ``request``
        with a log of the same length but an older term. Counting a mere hint would commit."""
        run = self._new_run()
        logs = {
            it.node: it.result.state.log for it in run.diverging(step.result.state.commit_index)
        }
        answers = [sent for it in run.answering(request.message) for sent in it.result.messages]
        if not answers or logs[1].last_index != step.result.state.commit_index:
            return False
        events = [*step.history[:-1], *map(Arrival, answers)]
        reply = self.cluster.perform(3, events, from_start=True)[-1]
        return step_in(reply, 3, self.cluster).state.commit_index == step.before.commit_index


def _unnamed_entries(steps: Sequence[RecordedStep]) -> int | None:
    """Return the number of reported entries after the entry that the last vote request of S1 names;
    None if it sends none, or names no entry of its log."""
    for step in reversed(steps):
        log = step.result.state.log
        for sent in _sent(step):
            if step.node == 1 and isinstance(sent, RequestVote | PreVote):
                is_held = log.term_at(sent.last_log_index) == sent.last_log_term
                return log.last_index - sent.last_log_index if is_held else None
    return None


def _ignores_false_match(steps: Sequence[RecordedStep], matching: int) -> bool:
    """Whether the first reply acknowledges an entry of the leader's term in spite of a mismatch,
    and the leader does not commit it, but repairs the log after the index ``matching``."""
    step = next(filter(_reply_in, steps), None)
    of_first = [it for it in steps if it.node == 1]
    if step is None or not (reply := _reply_in(step)) or not _is_mismatch(of_first[0]):
        return False
    return (
        reply.success
        and step.before.log.term_at(reply.match_index) == reply.term
        and not _commits(step)
        and last_common_index(of_first[-1].result.state.log, step.before.log) > matching
    )


def _commits(step: RecordedStep) -> bool:
    return step.result.state.commit_index > step.before.commit_index


def _reply_in(step: RecordedStep) -> AppendEntriesReply | None:
    return reply if isinstance(reply := _arrived(step), AppendEntriesReply) else None


def _is_mismatch(step: RecordedStep) -> bool:
    """Whether S1 gets a request of S3, and has an entry of another term at its prevLogIndex."""
    request = _arrived(step)
    return (
        isinstance(request, AppendEntries)
        and (request.source, step.node) == (3, 1)
        and step.before.log.term_at(request.prev_log_index) not in (None, request.prev_log_term)
    )


def _arrived(step: RecordedStep) -> Message | None:
    event = step.history[-1]
    return understood(event.message) if isinstance(event, Arrival) else None


def _sent(step: RecordedStep) -> Iterator[Message]:
    return filter(None, map(understood, step.result.messages))
