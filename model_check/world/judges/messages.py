"""Checks the messages of a Raft that nobody has described, as far as their reading is certain.

A simulated run of a user's Raft leaves a *wire*, the recording of all its messages.
`model_check.wire` checks it against Raft's rules, and recognises fields by their names, which is a
guess. This module decides which of its findings to trust: if some message was not understood, those
that hold whatever it says; and after a change of the members, those that hold whoever the voters
are. `doubted_rules` adds the evidence of runs without faults.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from model_check.wire.calls import TappedRequest
from model_check.wire.checks import REASONS, Allowance
from model_check.wire.files import read_and_check_wire
from model_check.wire.format import ServerLabel
from model_check.wire.report import LEADER_REMARK, QuotedRecord, WireFinding, request_remark
from model_check.world.judges.notes import CHANGES, ItemNote
from model_check.world.judges.votes import GrantedVote, granted_votes
from model_check.world.sources import Moment, RunFinding, wire_finding

_OF_TERMS = frozenset(
    {"ElectionSafety", "VOTE-ONCE", "RESTART-VOTE", "RESTART-TERM", "VOTE-GRANT-TERM"}
)
"""The rules that depend neither on the meaning of an index nor on who the voters are."""
_WHOEVER_VOTES = frozenset(
    {"ElectionSafety", "LogMatching", "LeaderCompleteness", "LEADER-APPEND-ONLY", "APPEND-TRUTHFUL"}
)
"""The rules that hold even if servers join with empty disks, and quorums are unknown."""
_SNAPSHOT_WORDS = b"snap", b"include", b"compact", b"checkpoint"
"""Parts of the names of fields by which an AppendEntries may bring a snapshot along."""
UNELECTED = frozenset({"APPEND-LEADER", "ELECT-QUORUM"})
"""The rules that a server breaks if it sends entries without an election; as a candidate, the
second."""
_FEWER_VOTERS = (
    "the cluster seems to begin with fewer voters, so its messages are not checked by the rules "
    "that need a quorum"
)
NO_MESSAGES = "only those of net/rpc, of gRPC and of JSON over HTTP can be decoded"


@dataclass(frozen=True, kw_only=True)
class JudgedMessages:
    """The verdict on the messages of a run."""

    obstacle: str = ""
    """The reason why the judge does not apply to the whole run; empty if it does."""
    findings: Sequence[RunFinding] = ()
    leaders: dict[int, tuple[int, str]] = field(default_factory=dict)
    """By term, the line of its leader's first request, and the name of that leader."""
    first_requests: Sequence[TappedRequest] = ()
    """That request of each leader, of which a term may have several."""
    votes: Sequence[GrantedVote] | None = None
    """None unless the messages on votes are understood."""
    reached: dict[str, int] = field(default_factory=dict)
    milestones: Sequence[str] = ()
    deviations: frozenset[str] = frozenset()
    """The allowed deviations that the run has needed."""
    warnings: dict[str, str] = field(default_factory=dict)
    has_snapshots: bool = False
    may_have_snapshots: bool = True
    """Whether some request has a snapshot, is of no known kind, or was not decoded at all."""


def judge_messages(
    wire: Path,
    items: Sequence[ItemNote],
    allowed: frozenset[str],
    unchecked: Collection[str],
    formed: int = 0,
    undecoded: str = "",
    unread: str = NO_MESSAGES,
) -> JudgedMessages:
    """Check the file ``wire``, with the ``allowed`` deviations and without the ``unchecked``
    rules. Up to the line ``formed``, the adapter may have been joining the voters.
    ``undecoded`` has the words for a gap in the file, and ``unread`` those for one without
    messages."""
    text = wire.read_bytes().lower()
    if not re.search(rb'"e": ?"(?:send|gap)"', text):
        return JudgedMessages(obstacle=unread)
    allowance = Allowance(allowed)
    recording, verdict = read_and_check_wire(wire, allowance=allowance)
    problems = [reason for reason in verdict.reasons if reason not in verdict.withheld]
    if recording and recording.gap and not verdict.reading:
        return JudgedMessages(obstacle=undecoded or recording.gap[1])
    applied = [item for item in items if not item.skipped]
    changed = min((item.line for item in applied if item.kind in CHANGES), default=None)
    # A call may force an election, by a message whose name says nothing.
    forced = {"PREVOTE-QUORUM"} if any(item.kind == "call" for item in applied) else set()
    # A rule on quorums that seems broken during the set-up suggests that the voters are not the
    # assumed ones. Then no such rule can be trusted.
    early = {it.rule for it in verdict.findings if it.line <= formed} - _OF_TERMS - _WHOEVER_VOTES
    of_voters = REASONS.keys() - _OF_TERMS - _WHOEVER_VOTES if early else set()
    findings = [
        finding
        for finding in map(_timed, verdict.findings)
        if finding.rule not in {*unchecked, *forced, *of_voters}
        and (changed is None or finding.line <= changed or finding.rule in _WHOEVER_VOTES)
    ]
    if problems or recording is None:
        # This command has no option that corrects the reading.
        obstacle = f"their fields are not understood ({verdict.misread or problems[0]})"
        return JudgedMessages(obstacle=obstacle, findings=findings)
    leaders: dict[int, tuple[int, str]] = {}
    first_requests: dict[tuple[int, ServerLabel], TappedRequest] = {}
    for request in recording.leader_requests():
        first_requests.setdefault((request.term, request.sender), request)
        leaders.setdefault(request.term, (request.line, str(request.sender)))
    kinds = {reading.kind for reading in verdict.reading}
    return JudgedMessages(
        obstacle=(undecoded or recording.gap[1]) if recording.gap else "",
        findings=findings,
        leaders=leaders,
        first_requests=[*first_requests.values()],
        votes=granted_votes(recording) if _OF_TERMS.isdisjoint(unchecked) else None,
        reached=dict(verdict.reached),
        milestones=verdict.milestones,
        deviations=frozenset(allowance.used),
        warnings={"voters": _FEWER_VOTERS} if early else {},
        has_snapshots="snapshot" in kinds,
        may_have_snapshots=bool(recording.gap or kinds & {"other", "snapshot"})
        or any(word in text for word in _SNAPSHOT_WORDS),
    )


def doubted_rules(broken: Iterable[str]) -> frozenset[str]:
    """Return the rules not to check, if the messages seem to have ``broken`` some in runs without
    faults, in which no other judge has found anything.

    Such a Raft more probably gives a field another meaning, or begins with fewer voters.
    """
    rules = frozenset(broken)
    return rules if rules <= _OF_TERMS else rules | (REASONS.keys() - _OF_TERMS)


def _describe(record: QuotedRecord) -> str:
    """Return a quoted record in words, with the remark on what it shows."""
    if not record.method:
        return f"server {record.source}: {record.remark}"
    method = re.split("[./]", record.method)[-1]
    ends = (record.source, record.destination)
    action = {
        "send": "server {1} sends {0} to server {2}",
        "deliver": "server {2} gets {0} from server {1}",
        "handled": "server {1} answers {0} of server {2}",
        "return": "server {2} gets the answer of server {1} to {0}",
    }[record.event]
    is_obvious = record.remark in (LEADER_REMARK, request_remark(record.source))
    remark = "" if is_obvious else record.remark
    return ": ".join(filter(None, [action.format(method, *ends), remark]))


def _timed(finding: WireFinding) -> RunFinding:
    """Return a finding with the times of its messages, and the server that is at fault."""
    moments = []
    # The story has each restart already, and each election, which says more than an old vote.
    is_alone = finding.rule == "APPEND-LEADER"
    quoted = (
        it for it in finding.messages if (it.method and not is_alone) or it.line == finding.line
    )
    for record in quoted:
        actor = record.destination if record.event in ("deliver", "return") else record.source
        server = int(actor) if actor and actor.isdecimal() else None
        moments.append(Moment(record.time or 0, record.line, server, _describe(record)))
    marked = next((it for it in moments if it.line == finding.line), moments[-1])
    others = tuple(moment for moment in moments if moment is not marked)
    return replace(
        wire_finding(finding),
        time=max(record.time or 0 for record in finding.messages),
        server=marked.server,
        moments=(*others, marked),
    )
