"""Proves that the `quorums` of some code meet, or finds a run in which they do not.

`spec.proof` needs that an electing quorum meets every quorum, whichever servers count the two. The
rules count by the code's own quorums only if that is proved, and if some are no majorities.
"""

from collections import deque
from contextlib import suppress
from itertools import combinations, product
from typing import Literal

from model_check.proof.core.effects import configs_with
from model_check.proof.core.goals import CoreGoal, SideGoals
from model_check.proof.core.queries import GoalQueries
from model_check.proof.core.quorums import ANY_SERVER, quorums_of, read_quorums
from model_check.proof.core.replay import MonitoredServerRun, RuleBreach
from model_check.proof.core.scope import CHANGE_FEATURES, READS
from model_check.proof.core.subject import ProofSubject
from model_check.proof.core.views import ConfigView, QuorumTest, with_fields
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.regions import law_of_regions
from model_check.proof.interpreter.terms import SERVERS, ZERO, Sym, SymFunction
from model_check.proof.interpreter.values import OutsideSubset
from model_check.proof.solvers import SolverName
from raft_ref import ClientRequest, ElectionTimeout, Event, Leader, NodeState, Receive, Send

ALL_SETS = 7
MOST_SERVERS = 50
MOST_EVENTS = 2_000
"""The limits of the search for a run. Beyond `ALL_SETS` servers, it tries one set of each size."""
_ONE, _OTHER = (SymFunction(it, True, (SERVERS,)) for it in ("is in one", "is in the other"))
_OTHER_SERVER = ConfigView(with_fields(ANY_SERVER.value, id=SymFunction("other server")()))


def needing_majorities(
    subject: ProofSubject, solver: SolverName, seed: int = 0
) -> frozenset[str] | Literal["majorities", "may be disjoint"]:
    """The features that cannot have the subject's own quorums; or why these are not used."""
    queries = GoalQueries(solver, seed, ZERO, persists=True)
    try:
        quorums = read_quorums(subject)
    except OutsideSubset:
        return "majorities"
    # By kind of quorum: the formula that some set is such a quorum, but no majority.
    less = {
        kind: it(ANY_SERVER, _ONE) & ~ANY_SERVER.is_majority(_ONE) for kind, it in quorums.items()
    }
    if not (smaller := {kind for kind, it in less.items() if not queries.hold([_never(kind, it)])}):
        return "majorities"
    if not all(queries.hold([_meet(quorums["elect"], it, kind)]) for kind, it in quorums.items()):
        return "may be disjoint"
    # These features count majorities, which a smaller electing quorum need not meet.
    counted = ("pre_vote", *READS, "follower_reads") if "elect" in smaller else ()
    return frozenset((*CHANGE_FEATURES, *counted))


def intersection_goals(subject: ProofSubject, features: frozenset[str]) -> SideGoals:
    """All that `spec.proof` assumes of the subject's own quorums. Majorities confirm reads."""
    quorums: dict[str, QuorumTest] = {**quorums_of(subject)}
    quorums |= {} if features.isdisjoint(READS) else {"confirm a read": ConfigView.is_majority}
    return SideGoals([_meet(quorums["elect"], it, kind) for kind, it in quorums.items()], set())


def _meet(elects: QuorumTest, other: QuorumTest, kind: str) -> CoreGoal:
    are_apart = for_all(SERVERS, lambda it: ~(ANY_SERVER.is_server(it) & _ONE(it) & _OTHER(it)))
    are_quorums = elects(ANY_SERVER, _ONE) & other(_OTHER_SERVER, _OTHER)
    return _never(f"the servers that elect meet those that {kind}", are_quorums & are_apart)


def _never(name: str, formula: Sym) -> CoreGoal:
    are_servers = ANY_SERVER.is_server(ANY_SERVER.id) & ANY_SERVER.is_server(_OTHER_SERVER.id)
    return CoreGoal("contract", name, are_servers & law_of_regions(formula), ~formula)


def harm_of_quorums(subject: ProofSubject) -> tuple[RuleBreach, str] | None:
    """The broken rule in a real run with two disjoint quorums, and the harm in words."""
    quorums = read_quorums(subject)
    for size, count in ((n, k) for n in range(2, MOST_SERVERS + 1) for k in range(1, n)):
        ids = frozenset(range(1, size + 1))
        sets = combinations(ids, count) if size <= ALL_SETS else [range(1, count + 1)]
        for some in (
            it for it in map(frozenset, sets) if quorums["elect"].accepts(min(it), ids, it)
        ):
            for kind, first in product(quorums, sorted(rest := ids - some)[:ALL_SETS]):
                with suppress(Exception):  # the cases report whatever the code under test raises
                    is_quorum = quorums[kind].accepts(first, ids, rest)
                    if is_quorum and (found := _harm(subject, kind, first, rest, some)):
                        return found
    return None


def _harm(
    subject: ProofSubject, kind: str, first: int, rest: frozenset[int], some: frozenset[int]
) -> tuple[RuleBreach, str] | None:
    """The run in which ``first`` is elected or commits with the ``rest``, before ``some`` elect."""
    configs = {it.id: it for it in configs_with(frozenset(), some | rest)}
    late = min(some)
    states = dict.fromkeys(configs, NodeState())
    runs = {it: MonitoredServerRun.start(subject, configs[it]) for it in (first, late)}

    # Give a server an event, and deliver all messages that follow to the servers ``reached``.
    def among(reached: frozenset[int], server: int, event: Event) -> None:
        waiting = deque([(server, event)])
        for server, event in (waiting.popleft() for _ in range(MOST_EVENTS) if waiting):
            runs.update({server: runs[server].after(event)} if server in runs else {})
            with subject.in_force() as step:
                states[server] = (taken := step(configs[server], states[server], event)).state
            sent = (it.message for it in taken.outputs if isinstance(it, Send))
            waiting += ((it.destination, Receive(it)) for it in sent if it.destination in reached)

    among(rest if kind == "elect" else some | rest, first, ElectionTimeout())
    among(rest, first, ClientRequest("a"))
    among(some, late, ElectionTimeout())
    old = states[first]
    new = states[late]
    breach = runs[first].breach or runs[late].breach
    one, other = ("+".join(f"S{it}" for it in sorted(each)) for each in (rest, some))
    if isinstance(old.role, Leader) and old.current_term == new.current_term:
        harm = f"ElectionSafety: S{first} is elected by {one}, and in the same term"
    elif old.commit_index > new.log.last_index:
        harm = f"LeaderCompleteness: an entry is committed on {one}, and without it"
    else:
        return None
    text = f"a run of {len(configs)} servers breaks {harm} S{late} is elected by {other}"
    return (breach, text) if breach and isinstance(new.role, Leader) else None
