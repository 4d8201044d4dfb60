"""Situations of the most general server, and all values of a scope, found without its shortcuts."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import product
from random import Random
from typing import NamedTuple

from raft_ref import (
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Leader,
    Log,
    Message,
    NodeState,
    PersistentState,
    Receive,
    RequestVote,
    RequestVoteReply,
    Send,
)
from raft_ref.disk import AsyncDisk, ServerEvent
from raft_ref.messages import CommitClaim, InstallSnapshot, PreVote, PreVoteReply, TimeoutNow
from raft_ref.types import NOOP, Members
from spec.most_general.scope import Scope
from spec.most_general.server import GUARDS, AllowedStep, MostGeneralServer
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES
from spec.rule_forms import Rule

_TWO = Scope(servers=2)
_CHANGES = replace(_TWO, max_term=1, max_log=2, values=0, configurations=((1, 2), (1,)))
SCOPES = {
    "plain": replace(_TWO, max_log=2),
    "directed": Scope(values=2, candidates=(1, 2), participants=((1, 3), (1, 2))),
    "elections": replace(_TWO, election_extensions=True, redirects=True),
    "snapshots": replace(_TWO, max_log=2, snapshots=True),
    "disks": replace(_TWO, asynchronous_disks=True),
    "departures": replace(_TWO, direct_replies=True, commit_claims=True),
    "reads": replace(_TWO, rounds=2),
    "leases": replace(_TWO, rounds=2, leases=True, transfers=True),
    "changes": replace(_CHANGES, snapshots=True, values=1),
    "joint": replace(_CHANGES, joint=True),
    "on apply": replace(_CHANGES, on_apply=True, values=1),
}


class Situation(NamedTuple):
    """An event at a server, and the steps that the most general server may take on it."""

    before: MonitorState
    event: ServerEvent
    choices: tuple[AllowedStep, ...]


def guards_without(rule: str | None) -> list[Rule]:
    return [each for each in GUARDS if each.id != rule]


@cache
def general_server(name: str, without: str | None = None) -> MostGeneralServer:
    return MostGeneralServer(SCOPES[name], guards_without(without))


@cache
def situations(name: str, steps: int) -> list[Situation]:
    """Any message that was sent may meet any state that was reached. One state stands for all of
    its shape, and each stage of progress gets an equal share of the steps."""
    scope, general, chance = SCOPES[name], general_server(name), Random(0)  # noqa: S311
    servers = range(1, scope.servers + 1)
    state = NodeState().with_log(scope.initial_log)
    disk = AsyncDisk(state.persistent) if scope.asynchronous_disks else None
    members, evidence = Members.all_voting(servers), general.initial_evidence
    new = [MonitorState(server, members, state, evidence, disk) for server in servers]
    reached: dict[object, MonitorState] = {}
    sent: set[Message] = set()
    arrivals: list[Receive] = []
    untried: dict[object, list[tuple[MonitorState, ServerEvent]]] = defaultdict(list)
    found: list[Situation] = []
    while len(found) < steps:
        for server in new:
            if reached.setdefault(_shape(server), server) is server:
                events = [*general.events(server), *(e for e in arrivals if _concerns(e, server))]
                for event in events:
                    untried[_stage(server, event)].append((server, event))
        if not (stages := [each for each in untried.values() if each]):
            break
        pairs = chance.choice(stages)
        before, event = pairs.pop(chance.randrange(len(pairs)))
        found.append(Situation(before, event, choices := general.choices(before, event)))
        for message in (each for choice in choices for each in messages_in(choice)):
            if message not in sent:
                sent.add(message)
                arrivals.append(arrival := Receive(message))
                for server in (each for each in reached.values() if _concerns(arrival, each)):
                    untried[_stage(server, arrival)].append((server, arrival))
        new = [choice.after for choice in choices if choice.after != before]
    return found


def _concerns(arrival: Receive, server: MonitorState) -> bool:
    message = arrival.message
    return message.destination == server.id and message.term >= server.state.current_term


def _shape(server: MonitorState) -> object:
    state = server.state
    is_writing = server.disk and server.disk.durable != state.persistent
    return server.id, state.current_term, state.role, state.log, server.evidence, is_writing


def _stage(server: MonitorState, event: ServerEvent) -> object:
    state, evidence = server.state, server.evidence
    is_supported = (
        evidence.match_index if isinstance(state.role, Leader) else evidence.votes_granted
    )
    progress = bool(state.log.last_index), bool(is_supported), bool(state.commit_index)
    return isinstance(state.role, Leader), progress, type(getattr(event, "message", event))


def messages_in(choice: AllowedStep) -> list[Message]:
    return [each.message for each in choice.outputs if isinstance(each, Send)]


# --- all values ----------------------------------------------------------------------------------


def all_configurations(scope: Scope) -> list[Members]:
    sets = list(map(frozenset, scope.configurations))
    joint = [Members(new, old) for old in sets for new in sets if scope.joint and old != new]
    return [*map(Members, sets), *joint]


def all_entries(scope: Scope) -> list[Entry]:
    payloads = [f"v{n + 1}" for n in range(scope.values)] + [NOOP] * scope.election_extensions
    contents = [(each, None) for each in payloads] + [(NOOP, c) for c in all_configurations(scope)]
    return [Entry(term + 1, *each) for term in range(scope.max_term) for each in contents]


@cache
def all_logs(scope: Scope) -> list[Log]:
    configurations = all_configurations(scope) or [None]
    logs = [Log(snapshot_members=configurations[0])]
    if scope.snapshots:
        bases = product(range(1, scope.max_log + 1), range(1, scope.max_term + 1), configurations)
        logs += [Log((), *base) for base in bases]
    for log in logs:  # it grows meanwhile
        if log.last_index < scope.max_log:
            logs += map(log.append, all_entries(scope))
    return logs


def all_states(scope: Scope, server: int, terms: range) -> Iterator[NodeState]:
    """With the commit index 0."""
    extended = ["pre_candidate"] * scope.election_extensions
    for term in (each for each in terms if scope.may_enter(server, each)):
        stands = scope.may_start_election(server, term)
        votes = [None, *(n for n in range(1, scope.servers + 1) if stands or n != server)]
        roles = ["follower", *["candidate", "leader"] * stands, *extended]
        for vote, role, log in product(votes, roles, all_logs(scope)):
            yield NodeState(PersistentState(term, vote, log), BARE_ROLES[role])


def all_messages(scope: Scope, server: MonitorState) -> Iterator[Message]:
    """The messages of a scope in the server's own name, but for those of `reads` and rejections."""
    indexes, terms = range(scope.max_log + 1), range(1, scope.max_term + 1)
    positions = [(0, 0), *product(indexes[1:], terms)]
    for peer, term in product(server.default_members.peers(server.id), terms):
        way = {"source": server.id, "destination": peer, "term": term}
        yield RequestVoteReply(**way, vote_granted=True)
        yield from (AppendEntriesReply(**way, success=True, match_index=i) for i in indexes[1:])
        if scope.may_start_election(peer, term):
            for number in range(scope.rounds or 0):
                yield AppendEntriesReply(**way, success=False, match_index=0, round=number + 1)
        if scope.election_extensions:
            yield from (PreVoteReply(**way, vote_granted=True), TimeoutNow(**way))
        for position in positions:
            yield from _about_position(scope, server, way, *position)


def _about_position(scope: Scope, server: MonitorState, way: dict, index: int, last: int):
    term, indexes = way["term"], range(scope.max_log + 1)
    log = {"last_log_index": index, "last_log_term": last}
    if scope.may_start_election(server.id, term):
        yield from (RequestVote(**way, **log, by_transfer=b) for b in {False, scope.transfers})
    if scope.election_extensions:
        yield PreVote(**way, **log)
    if scope.commit_claims and index:
        yield RequestVoteReply(**way, vote_granted=False, committed=CommitClaim(index, last))
    if scope.snapshots and index:
        base = {"last_included_index": index, "last_included_term": last}
        yield InstallSnapshot(**way, **base, members=server.state.log.members_at(index))
    for entries, commit in product([(), *zip(all_entries(scope))], indexes):
        previous = {"prev_log_index": index, "prev_log_term": last}
        yield AppendEntries(**way, **previous, entries=entries, leader_commit=commit)
