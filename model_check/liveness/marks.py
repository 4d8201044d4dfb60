"""Expresses fairness and liveness failures as conditions on *marks*: facts about a cycle's steps.

The property is: from some point on, no leader is elected, and a leader would commit a request in
every quiet state. `FAILURES` divides the cycles that violate it into kinds; it leaves none out.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal

from model_check.kernel.graphs.fair_cycles import Streett
from model_check.liveness.assumptions import Assumptions, Fairness
from model_check.liveness.servers import OutsideModel
from model_check.liveness.timing import QuietState, Stimulus, TimingNetwork

type FailureKind = Literal[
    "deaf leader",
    "stalled leader",
    "livelock",
    "starvation",
    "failed transfer",
    "stuck change",
    "lagging member",
    "stuck read",
]

# Each mark is one bit. The state before the step has exactly one of these seven, or else LAGGING or
# UNREAD:
# - UNCHANGED: the links have not yet changed.
# - COMMITS: a leader would commit a request.
# - WRONG_LEADER: it would, but an operator wants another server to lead.
# - STUCK: it would, but not complete the next change of the members.
# - STALLED: no leader would commit, although one is connected to a quorum.
# - DEAF: a leader without such a quorum still reaches a server of its term.
# - LEADERLESS: there is no leader of any of these kinds.
UNCHANGED, COMMITS, WRONG_LEADER, STUCK, STALLED, DEAF, LEADERLESS = (1 << bit for bit in range(7))
LAGGING = 1 << 7  # a leader would commit, but a member would not catch up
UNREAD = 1 << 8  # a leader would commit, but a read would not be answered
# Of the step: time passes, or a server becomes leader.
TICK = 1 << 9
ELECTS = 1 << 10
# Of each server, shifted by `of_server`. A timeout and a transfer that an operator insists on are
# the fair actions. APPROACHED: the term of another server rises, and stays below this one's.
EXPIRED, NOT_EXPIRED, FIRES, ASKED, NOT_ASKABLE, RISES, APPROACHED = (
    1 << bit for bit in range(11, 18)
)

NO_COMMIT = STALLED | DEAF | LEADERLESS
UNFINISHED = WRONG_LEADER | STUCK | LAGGING | UNREAD
"""A leader would commit, but something else would not end."""
UNSTABLE = NO_COMMIT | UNFINISHED | ELECTS


def of_server(server: int, marks: int) -> int:
    """``marks`` as those of ``server``. Each server has seven bits."""
    return marks << 7 * (server - 1)


@dataclass(frozen=True, slots=True)
class FailurePattern:
    """The cycles of one kind of failure."""

    meaning: str
    never: int
    """No step has one of these marks."""
    recurring: tuple[int, ...] = ()
    """For each of these sets, some step has one of its marks."""


FAILURES: Mapping[FailureKind, FailurePattern] = {
    "deaf leader": FailurePattern(
        "a leader that no quorum can answer keeps its followers, and nothing is committed",
        never=COMMITS | UNSTABLE & ~DEAF,
    ),
    "stalled leader": FailurePattern(
        "a leader stays and is connected to a quorum, but commits nothing",
        never=COMMITS | UNSTABLE & ~STALLED,
    ),
    "livelock": FailurePattern(
        "leaders can commit at times, but are interrupted again and again",
        never=0,
        recurring=(COMMITS | UNFINISHED, COMMITS | ELECTS, UNSTABLE),
    ),
    "starvation": FailurePattern(
        "no election produces a leader that commits",
        never=COMMITS | UNFINISHED,
        recurring=(LEADERLESS | ELECTS,),
    ),
    "failed transfer": FailurePattern(
        "the leader never hands over, however often it is asked to",
        never=COMMITS | ELECTS,
        recurring=(WRONG_LEADER,),
    ),
    "stuck change": FailurePattern(
        "the leader commits and reaches all the new members, but never completes their change",
        never=COMMITS | ELECTS,
        recurring=(STUCK,),
    ),
    "lagging member": FailurePattern(
        "heartbeats alone do not commit an entry at all members that are reached",
        never=COMMITS | ELECTS,
        recurring=(LAGGING,),
    ),
    "stuck read": FailurePattern(
        "the leader commits, but it or a follower never answers a read",
        never=COMMITS | ELECTS,
        recurring=(UNREAD,),
    ),
}


def fairness_conditions(assumptions: Assumptions, fairness: Fairness) -> list[Streett]:
    """The conditions that every fair run meets. A `Streett` condition says that if the marks of its
    ``request`` recur for ever, or it has none, then so do those of its ``response``."""
    conditions = [Streett(response=TICK)]
    for server in range(1, assumptions.servers + 1):
        conditions += [
            Streett(response=of_server(server, FIRES | NOT_EXPIRED))
            if fairness == "weak"
            else Streett(request=of_server(server, EXPIRED), response=of_server(server, FIRES)),
            Streett(response=of_server(server, ASKED | NOT_ASKABLE)),
            # True of all runs, but not of all paths of a quotient: every gap is finite.
            Streett(request=of_server(server, APPROACHED), response=of_server(server, RISES)),
        ]
    return conditions


def state_marks(network: TimingNetwork, state: QuietState) -> int:
    """The marks that all steps from ``state`` have."""
    if not state.has_changed:
        return UNCHANGED
    marks = _leadership(network, state)
    wanted = network.assumptions.transfer_to
    for server in network.topology.ids:
        marks |= of_server(server, EXPIRED if state.expired >> server & 1 else NOT_EXPIRED)
        if wanted in (None, server) or server not in network.leaders[state.nodes]:
            marks |= of_server(server, NOT_ASKABLE)
    return marks


def _leadership(network: TimingNetwork, state: QuietState) -> int:
    committing = network.committing[state.nodes]
    if committing is not None:
        probes = (
            (STUCK, network.is_stuck),
            (LAGGING, network.is_lagging),
            (UNREAD, network.is_unread),
        )
        if mark := next((mark for mark, probe in probes if probe[state.nodes]), 0):
            return mark
        return COMMITS if network.assumptions.transfer_to in (None, committing) else WRONG_LEADER
    links = network.topology
    leaders = network.leaders[state.nodes]
    for leader in leaders:
        members = network.servers.members(leader, network.states(state.nodes)[leader - 1])
        if members.is_quorum(network.reliable.neighbours(leader)):
            return STALLED
    terms = network.terms[state.nodes]
    is_followed = any(
        other != leader and links.works(leader, other) and terms[other - 1] == terms[leader - 1]
        for leader in leaders
        for other in links.ids
    )
    return DEAF if is_followed else LEADERLESS


def step_marks(
    network: TimingNetwork, before: QuietState, stimulus: Stimulus, after: QuietState
) -> int:
    """The other marks of a step. The terms of both states must be numbered alike."""
    marks = TICK if stimulus.kind == "tick" else 0
    if stimulus.server is not None and stimulus.kind in ("timeout", "transfer"):
        marks |= of_server(stimulus.server, FIRES if stimulus.kind == "timeout" else ASKED)
    old, new = network.terms[before.nodes], network.terms[after.nodes]
    for leader in network.leaders[after.nodes]:
        if leader not in network.leaders[before.nodes] or old[leader - 1] != new[leader - 1]:
            marks |= ELECTS
    risen = [term for earlier, term in zip(old, new, strict=True) if term > earlier]
    if risen:
        lowest = min(risen)
        for server, term in enumerate(new, start=1):
            if term != old[server - 1]:
                marks |= of_server(server, RISES)
            elif term > lowest:
                marks |= of_server(server, APPROACHED)
    if any(map(int.__lt__, new, old, strict=False)):
        raise OutsideModel("a server whose term decreases")
    return marks
