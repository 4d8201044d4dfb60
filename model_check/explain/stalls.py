"""Describes a stall: what is stuck, which steps repeat, and who leads in the end.

A *stall* is a run in which the cluster makes no progress after the faults have ended. `stall_rows`
gives the labelled rows of its finding. ``stall.begins`` is the number of steps before the faults
end, and ``stall.cycle`` the number before the steps begin to repeat, if they do.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from model_check.encoding.messages import AdapterMessage, understood
from model_check.explain.causality import deliveries_in
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Occur
from model_check.output.answer import Row
from model_check.output.rows import count
from model_check.simulator.healing.limits import PERIODS
from model_check.stepped.describe import AnyMessage, AnyMoment, AnyReplay, with_own_name
from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    ChangeRequest,
    ClientRequest,
    ElectionTimeout,
    Leader,
    PreVoteReply,
    ReadRequest,
    RequestVoteReply,
    TransferRequest,
)
from raft_ref.support.text import listed
from spec.describe import members_text
from spec.observation.extensions.pulling import PullMessage

MOST_REPEATED = 6
"""The number of kinds of repeated steps that are listed."""

_EVENTS = {
    ElectionTimeout: "election timeout",
    ClientRequest: "command",
    ReadRequest: "read",
    ChangeRequest: "change request",
    TransferRequest: "transfer request",
}
"""The events that are listed. The other timers fire in every stall."""


def narrower_statement(stall: Stall) -> str:
    """Return what ``stall`` violates, if the usual statement of progress does not say that."""
    if stall.fault:
        return "A healthy, connected majority keeps a leader and commits, even while a fault lasts."
    is_ignored = stall.key == "leader-ignored"
    return "A candidate follows the leader of its term (§5.2)." if is_ignored else ""


def stall_rows(run: AnyReplay, stall: Stall) -> Iterator[Row]:
    """Yield the labelled rows that explain the stall of ``run``. Some may be empty."""
    yield "stuck", stall.obstacle
    yield "lost", "" if stall.fault else _describe_last_loss(run.moments, stall.begins)
    if stall.cycle is not None:
        yield "repeats", _describe_cycle(run.moments[stall.cycle :])
    elif stall.timeouts >= PERIODS:
        # The stall has lasted many election timeouts without a cycle: show its second half.
        yield "last steps", _describe_cycle(run.moments[(stall.begins + len(run.moments)) // 2 :])
    yield "evidence", stall.evidence or stall.explanation
    yield "at the end", _describe_final_leader(run, stall)


def _describe_last_loss(moments: Sequence[AnyMoment], begins: int) -> str:
    """Return the last messages that were sent before the faults ended, and never arrived. No step
    shows their loss, which often sets a stall off."""
    arrived = {
        (origin.sent, action.message)
        for number, origin in deliveries_in(moments).items()
        if isinstance(action := moments[number - 1].action, Deliver)
    }
    # Equal messages cannot be told apart, so a loss is certain only if fewer have arrived.
    missing = Counter(it for moment in moments if moment.outcome for it in moment.outcome.messages)
    missing -= Counter(it.action.message for it in moments if isinstance(it.action, Deliver))
    for number in range(begins, 0, -1):
        outcome = moments[number - 1].outcome
        sent = outcome.messages if outcome else ()
        if lost := [Deliver(it) for it in sent if missing[it] and (number, it) not in arrived]:
            return f"{_describe_actions(lost)} (sent in step {number}, the last loss)"
    return ""


def _describe_cycle(moments: Sequence[AnyMoment]) -> str:
    return _describe_actions(moment.action for moment in moments)


def _describe_actions(actions: Iterable[object]) -> str:
    """Return each kind of step once, with its servers: "election timeout at S2, S3; ..."."""
    places: dict[str, dict[str, None]] = {}
    for action in actions:
        if isinstance(action, Deliver):
            link = f"S{action.message.source} to S{action.message.destination}"
            places.setdefault(with_own_name(_kind(action.message), action.message), {})[link] = None
        elif isinstance(action, Occur) and (name := _EVENTS.get(type(action.event))):
            places.setdefault(f"{name} at", {})[f"S{action.node}"] = None
    kinds = [
        f"{kind} {listed(where, 3 if len(where) == 3 else 2)}" for kind, where in places.items()
    ]
    if rest := len(kinds[MOST_REPEATED:]):
        kinds[MOST_REPEATED:] = [count(rest, "other kind")]
    return "; ".join(kinds) or "timers that send nothing"


def _kind(sent: AnyMessage) -> str:
    """Return a short name for a message, such as "heartbeat" or "refusal"."""
    message = understood(sent) if isinstance(sent, AdapterMessage) else sent
    if isinstance(message, PullMessage):
        return type(message).__name__
    match message:
        case AppendEntries(entries=()):
            return "heartbeat"
        case AppendEntriesReply(success=success):
            return "ack" if success else "refusal"
        case RequestVoteReply(vote_granted=False) | PreVoteReply(vote_granted=False):
            return "refusal"
        case _ if isinstance(sent, AdapterMessage):
            return sent.kind.removeprefix("raft.")
        case _:
            return type(sent).__name__


def _describe_final_leader(run: AnyReplay, stall: Stall) -> str:
    """Return who leads at the end of a run, and with which members if they have changed."""
    leaders = [
        (state.current_term, node, state.log.members_at(state.log.last_index))
        for node, state in enumerate(run.last, start=1)
        if isinstance(state.role, Leader)
    ]
    if not leaders:
        return "no server leads"
    term, node, members = max(leaders, key=lambda leader: leader[0])
    leader = f"S{node}, which is cut off," if node in stall.down else f"S{node}"
    return f"{leader} leads term {term}" + (f", with {members_text(members)}" if members else "")
