"""Whether the rules suffice, and whether each is needed: searches with the most general server.

A *rule* is a condition on one step of one server, and the *most general server* does anything that
the rules allow. A *scope* bounds a search: its servers, terms and entries. `NECESSITY` and
`SUFFICIENT` record the scopes to search, and the former also the expected results.

*Sufficiency*: clusters of most general servers that obey all rules keep every property.
*Necessity*: without one of the rules, a run violates a property. If no search finds one, the rule
is called *redundant* within the scopes searched; for some rules, the properties are proved without
them, for all scopes.

Some rules show their purpose only with five servers, where one quorum can miss most of another. So
no rule is called redundant before five servers and four terms were searched.

The violated property must relate several servers: a property of Figure 3 except Leader Append-Only,
which is itself a rule; or a property of snapshots or reads. All searches use the network
`replayable`, and are complete within their scope.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, fields, replace
from itertools import product
from typing import Literal

from model_check.kernel.counterexample import replayed
from model_check.kernel.explore import UNLIMITED, Budget, Exploration, Figures, ignore
from model_check.kernel.means import Means, explore_system
from model_check.raft.most_general import MessageOrForged, MostGeneralRun, most_general_system
from raft_ref import NodeState, Output
from raft_ref.disk import ServerEvent
from spec.most_general.scope import Scope
from spec.most_general.server import GUARDS
from spec.properties import PROPERTY_NAMES, properties_of
from spec.property_forms import Milestone, Property
from spec.rule_forms import Rule

type Need = Literal["needed", "redundant", "inconclusive"]
"""`needed`: a property breaks without the rule. `redundant`: nothing breaks within the
scopes that were searched. `inconclusive`: a budget ran out first."""

OF_SEVERAL_SERVERS = (
    "ElectionSafety",
    "LogMatching",
    "LeaderCompleteness",
    "StateMachineSafety",
    "SnapshotsAreCommitted",
    "LinearizableReads",
)
ITS_PROPERTY: Mapping[str, tuple[str, ...]] = {
    "COMMIT-STABLE": ("CommitStability",),  # it is no guard anyway
    # State Machine Safety is not violated by an entry that is left out, or applied twice.
    "APPLY-ORDER": ("StateMachineOrder",),
    "SNAPSHOT-APPLIED": ("StateMachineOrder",),
    "REDIRECT-LEADER": ("ClientRedirection",),
}
"""By rule, a further property that may break without it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchScope(Scope):
    """The scope of a search with the most general server, and how it is done."""

    reduced: bool = False
    """Whether evidence arrives at once and dead messages are dropped. A run that is found then has
    no superfluous action, but may not be the shortest."""

    def __str__(self) -> str:
        """The values of the scope that are not the defaults."""
        said = (
            (item.name, getattr(self, item.name))
            for item in fields(Scope)
            if getattr(self, item.name) is not False and getattr(self, item.name) not in ((), None)
        )
        named = (name if value is True else f"{name} {_shown(value)}" for name, value in said)
        return ", ".join(named).replace("_", " ")


@dataclass(frozen=True, slots=True)
class Necessity:
    """The need for a rule: where it was searched, and the result."""

    searches: tuple[SearchScope, ...]
    """For a redundant rule, all searches, which found nothing; otherwise the one that finds a
    violation."""
    breaks: str | None = None
    """The property that breaks without the rule."""
    steps: int | None = None
    """The length of the run to the violation."""
    proved_redundant: bool = False
    """Whether the properties are proved without the rule, for all scopes with fixed members: see
    ``raft-ref prove``."""

    @property
    def need(self) -> Need:
        """The conclusion."""
        return "redundant" if self.breaks is None else "needed"

    def __str__(self) -> str:
        if self.proved_redundant:
            return (
                "redundant: with fixed members, what holds of several servers is proved without it"
            )
        if self.breaks is None:
            return f"redundant: nothing breaks within {'; nor '.join(map(str, self.searches))}"
        at_most = "≤ " if self.searches[0].reduced else ""
        return f"needed: {self.breaks} breaks in {at_most}{self.steps} steps"


def _shown(value: object) -> str:
    if isinstance(value, tuple):
        return "/".join(
            "+".join(map(str, each)) if isinstance(each, tuple) else str(each) for each in value
        )
    return str(value)


# --- what is known -------------------------------------------------------------------------------

_SMALL = SearchScope(restarts=False)
_WITH_RESTARTS = SearchScope()
_TWO_VALUES = SearchScope(restarts=False, values=2)
_FIVE_SERVERS = SearchScope(servers=5, restarts=False, candidates=(1, 2), reduced=True)
_FOUR_TERMS = SearchScope(
    servers=5,
    max_term=4,
    restarts=False,
    candidates=(1, 5, 1, 5),
    participants=((1, 2, 3, 4), (5, 2, 3, 4), (1, 2, 3, 4), (5, 4, 3, 2)),
    reduced=True,
)
_DIRECTED = (_WITH_RESTARTS, _FOUR_TERMS)
_FIGURE_8 = SearchScope(max_term=4, restarts=False, candidates=(1, 2, 1, 2), reduced=True)
_DISKS = SearchScope(max_term=1, max_log=0, asynchronous_disks=True)
_REDIRECTS = SearchScope(restarts=False, redirects=True)
_IN_ANOTHERS_NAME = SearchScope(servers=5, max_term=1, max_log=0, restarts=False, reduced=True)
_SNAPSHOTS = SearchScope(max_term=1, restarts=False, snapshots=True)
_TWO_LEADERS = SearchScope(
    restarts=False, candidates=(1, 2), participants=((1, 3), (2, 3)), reduced=True
)
_READS = SearchScope(max_term=1, restarts=False, rounds=1, candidates=(1,))
_STALE_READS = replace(_TWO_LEADERS, rounds=1)
_LEASES = replace(_STALE_READS, leases=True)
_SHRINKING = replace(
    _TWO_LEADERS, max_log=3, configurations=((1, 2, 3), (1, 3), (1,)), candidates=(1, 3)
)
_ON_APPLY = replace(_SHRINKING, values=0, on_apply=True)
_TWO_REMOVALS = SearchScope(
    servers=4,
    max_term=3,
    max_log=3,
    restarts=False,
    configurations=((1, 2, 3, 4), (1, 2, 4), (1, 2, 3)),
    candidates=(1, 2, 1),
    participants=((1, 3, 4), (2, 3, 4), (1, 4)),
    reduced=True,
)
_PAIR = SearchScope(servers=2, restarts=False, configurations=((1, 2), (2,)), reduced=True)
HANDOVER = replace(_PAIR, configurations=((1,), (1, 2), (2,)))


def in_variant(scope: SearchScope, *, joint: bool, on_apply: bool) -> SearchScope:
    """A scope of single changes on append, for any variant of membership.

    Joint consensus needs no configuration in between. Only single changes on append need commands:
    a leader must commit one first.
    """
    sets = scope.configurations
    is_path = len({*sets[0]} ^ {*sets[-1]}) > 1
    return replace(
        scope,
        joint=joint,
        on_apply=on_apply,
        configurations=(sets[0], sets[-1]) if joint and is_path else sets,
        values=0 if joint or on_apply else scope.values,
    )


NECESSITY: Mapping[str, Necessity] = {
    "TERM-MONOTONIC": Necessity((_SMALL,), "ElectionSafety", 9),
    "TERM-ADOPT": Necessity(_DIRECTED, proved_redundant=True),
    "TERM-STEP-DOWN": Necessity((_SMALL,), "ElectionSafety", 8),
    "VOTE-ONCE": Necessity((_SMALL,), "ElectionSafety", 7),
    "VOTE-SELF": Necessity((_SMALL,), "ElectionSafety", 6),
    "VOTE-REQUESTED": Necessity((_SMALL,), "LeaderCompleteness", 12),
    "VOTE-UP-TO-DATE": Necessity((_SMALL,), "LeaderCompleteness", 12),
    "VOTE-TRUTHFUL": Necessity((_SMALL,), "ElectionSafety", 6),
    "VOTE-GRANT-TERM": Necessity((_SMALL,), "ElectionSafety", 9),
    "VOTE-REQUEST-TRUTHFUL": Necessity((_SMALL,), "LeaderCompleteness", 12),
    "ELECT-QUORUM": Necessity((_SMALL,), "ElectionSafety", 4),
    "ELECT-CANDIDATE": Necessity((_SMALL,), "ElectionSafety", 6),
    "LEADER-APPEND-ONLY": Necessity((_TWO_VALUES,), "LogMatching", 7),
    "LEADER-ENTRY-TERM": Necessity((_TWO_VALUES,), "LogMatching", 10),
    "LOG-SOURCE": Necessity((_TWO_VALUES,), "LogMatching", 2),
    "FOLLOWER-CURRENT-TERM": Necessity((_SMALL,), "StateMachineSafety", 15),
    "FOLLOWER-PREV-MATCH": Necessity(
        (SearchScope(max_log=2, restarts=False, reduced=True),), "LogMatching", 11
    ),
    "FOLLOWER-SPLICE-SOURCE": Necessity((_TWO_VALUES,), "LogMatching", 6),
    "FOLLOWER-SPLICE-CONFLICT": Necessity((_SMALL,), "LeaderCompleteness", 13),
    "APPEND-LEADER": Necessity(
        (SearchScope(restarts=False, reduced=True),), "LeaderCompleteness", 15
    ),
    "APPEND-TRUTHFUL": Necessity((_TWO_VALUES,), "LogMatching", 6),
    "APPEND-COMMIT": Necessity((_FIVE_SERVERS,), "LeaderCompleteness", 14),
    "ACK-TERM": Necessity((_SMALL,), "LeaderCompleteness", 12),
    "ACK-CONFIRMED": Necessity((_SMALL,), "LeaderCompleteness", 10),
    "COMMIT-MONOTONIC": Necessity(_DIRECTED, proved_redundant=True),
    "COMMIT-QUORUM": Necessity((_SMALL,), "LeaderCompleteness", 9),
    "COMMIT-CURRENT-TERM": Necessity((_FIGURE_8,), "LeaderCompleteness", 21),
    "COMMIT-CONFIRMED": Necessity((_SMALL,), "StateMachineSafety", 14),
    "COMMIT-CLAIMED": Necessity((_FIVE_SERVERS,), "LeaderCompleteness", 14),
    "COMMIT-STABLE": Necessity(_DIRECTED, proved_redundant=True),
    "APPLY-COMMITTED": Necessity((_SMALL,), "StateMachineSafety", 2),
    "APPLY-ORDER": Necessity((_SMALL,), "StateMachineOrder", 9),
    "RESTART-TERM": Necessity((_WITH_RESTARTS,), "ElectionSafety", 9),
    "RESTART-VOTE": Necessity((_WITH_RESTARTS,), "ElectionSafety", 8),
    "RESTART-LOG": Necessity((_WITH_RESTARTS,), "StateMachineSafety", 8),
    "VOTE-DURABLE": Necessity((_DISKS,), "ElectionSafety", 10),
    "VOTE-REQUEST-DURABLE": Necessity((_DISKS,), "ElectionSafety", 10),
    "ACK-DURABLE": Necessity(
        (SearchScope(asynchronous_disks=True, candidates=(1, 2), reduced=True),),
        "LeaderCompleteness",
        14,
    ),
    "VOTE-STORED-WITH-TERM": Necessity(
        (SearchScope(max_log=0, asynchronous_disks=True, reduced=True),), "ElectionSafety", 11
    ),
    "CANDIDATE-NEW-TERM": Necessity(
        (SearchScope(servers=2, max_term=1, values=2, asynchronous_disks=True),), "LogMatching", 10
    ),
    "REDIRECT-LEADER": Necessity((_REDIRECTS,), "ClientRedirection", 1),
    "MESSAGE-WELL-FORMED": Necessity((_IN_ANOTHERS_NAME,), "ElectionSafety", 11),
    "SNAPSHOT-COMMITTED": Necessity((_SNAPSHOTS,), "SnapshotsAreCommitted", 6),
    "SNAPSHOT-APPLIED": Necessity((_SNAPSHOTS,), "StateMachineOrder", 9),
    "SNAPSHOT-TRUTHFUL": Necessity((_SNAPSHOTS,), "SnapshotsAreCommitted", 2),
    "SNAPSHOT-SOURCE": Necessity((_SNAPSHOTS,), "SnapshotsAreCommitted", 1),
    "SNAPSHOT-AHEAD": Necessity((replace(_TWO_LEADERS, snapshots=True),), "StateMachineSafety", 10),
    "SNAPSHOT-KEEPS": Necessity(
        (replace(_SNAPSHOTS, servers=2, max_log=2, values=2, candidates=(1,)),), "LogMatching", 9
    ),
    "READ-LEADER": Necessity((_READS,), "LinearizableReads", 10),
    "READ-OWN-TERM": Necessity(
        (replace(_READS, servers=2, max_term=2, candidates=(1, 2)),), "LinearizableReads", 17
    ),
    "READ-INDEX": Necessity((_READS,), "LinearizableReads", 13),
    "READ-CONFIRMED": Necessity((_STALE_READS,), "LinearizableReads", 14),
    "READ-ROUND": Necessity((_STALE_READS,), "LinearizableReads", 16),
    "READ-APPLIED": Necessity((_READS,), "LinearizableReads", 9),
    "READ-REPLY": Necessity((replace(_READS, servers=2, requests=1),), "LinearizableReads", 12),
    "LEASE-GRANT": Necessity((_LEASES,), "LinearizableReads", 14),
    "LEASE-KEPT": Necessity((_LEASES,), "LinearizableReads", 17),
    "LEASE-TRANSFER": Necessity((replace(_LEASES, transfers=True),), "LinearizableReads", 17),
    "MEMBERS-ADJACENT": Necessity((_SHRINKING,), "LeaderCompleteness", 13),
    "MEMBERS-ONE": Necessity((_SHRINKING,), "LeaderCompleteness", 14),
    "MEMBERS-OWN-TERM": Necessity(
        (replace(_TWO_REMOVALS, max_log=1, values=0),), "LeaderCompleteness", 21
    ),
    "MEMBERS-CANDIDATE": Necessity((replace(_PAIR, max_term=1, max_log=2),), "ElectionSafety", 11),
    "MEMBERS-KNOWN-COMMITTED": Necessity((_ON_APPLY,), "LeaderCompleteness", 17),
    "CAMPAIGN-APPLIED": Necessity((_ON_APPLY,), "LeaderCompleteness", 17),
    "SNAPSHOT-MEMBERS": Necessity(
        (replace(HANDOVER, snapshots=True, candidates=(1,)),), "ElectionSafety", 5
    ),
}
"""By rule, the expected result of `find_need`."""

SUFFICIENT: tuple[SearchScope, ...] = (
    SearchScope(values=2, reduced=True),
    SearchScope(max_term=3, reduced=True),
    SearchScope(servers=4, reduced=True),
    SearchScope(max_log=2, reduced=True),
    SearchScope(redirects=True, reduced=True),
    SearchScope(restarts=False, election_extensions=True, reduced=True),
    SearchScope(max_term=1, asynchronous_disks=True, reduced=True),
    SearchScope(max_log=0, asynchronous_disks=True, reduced=True),
    SearchScope(servers=2, asynchronous_disks=True, reduced=True),
    SearchScope(max_term=4, restarts=False, reduced=True),
    _FIVE_SERVERS,
    _FOUR_TERMS,
    SearchScope(snapshots=True, candidates=(1, 2), reduced=True),
    replace(_SNAPSHOTS, max_log=2, candidates=(1,), reduced=True),
    replace(_TWO_LEADERS, snapshots=True, max_log=2),
    SearchScope(
        servers=2, snapshots=True, asynchronous_disks=True, candidates=(1, 2), reduced=True
    ),
    replace(_STALE_READS, participants=()),
    replace(_STALE_READS, restarts=True),
    replace(_STALE_READS, rounds=2),
    replace(_READS, servers=2, requests=1, reduced=True),
    replace(_READS, requests=1, relayed=True, participants=((1, 2),), reduced=True),
    replace(_LEASES, restarts=True),
    replace(_LEASES, transfers=True),
    _TWO_REMOVALS,
    *(
        in_variant(scope, joint=joint, on_apply=on_apply)
        for on_apply, joint in product((False, True), repeat=2)
        for scope in (
            replace(_SHRINKING, restarts=not on_apply),
            replace(HANDOVER, max_log=2, restarts=True),
            replace(_PAIR, max_log=2, restarts=True, snapshots=True, candidates=(1, 2)),
        )
    ),
    replace(
        _SHRINKING, max_log=2, values=0, joint=True, configurations=((1, 2, 3), (1, 3)), rounds=1
    ),
    replace(HANDOVER, max_log=2, values=0, on_apply=True, candidates=(1, 2), rounds=1, leases=True),
)
"""The scopes in which sufficiency is checked."""


# --- finding out ---------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class Explored:
    """The result of a search."""

    search: SearchScope
    exploration: Exploration[ServerEvent, MessageOrForged]
    run: MostGeneralRun | None
    """The run to the violation, replayed."""


@dataclass(frozen=True, slots=True)
class RuleRun:
    """The result of taking a rule away."""

    rule: Rule
    explored: tuple[Explored, ...]

    @property
    def need(self) -> Need:
        """The conclusion."""
        verdicts = {each.exploration.verdict for each in self.explored}
        if "violated" in verdicts:
            return "needed"
        return "inconclusive" if "inconclusive" in verdicts else "redundant"

    @property
    def breaks(self) -> str | None:
        """The property that breaks."""
        violation = self.explored[-1].exploration.violation
        return None if violation is None else violation.property

    @property
    def is_as_known(self) -> bool:
        """Whether it is what `NECESSITY` says."""
        known = NECESSITY[self.rule.id]
        found = self.explored[-1].exploration
        steps = None if self.breaks is None else found.depth
        return (self.need, self.breaks, steps) == (known.need, known.breaks, known.steps)


def explore_most_general(
    search: SearchScope,
    guards: Iterable[Rule],
    properties: Iterable[str],
    budget: Budget = UNLIMITED,
    on_progress: Callable[[Figures], None] = ignore,
    milestones: Iterable[Milestone[NodeState, ServerEvent, Output]] = (),
    more: Iterable[Property] = (),
) -> Explored:
    """Explore a cluster of most general servers that obey ``guards``; replay a violation."""
    names = set(properties)
    chosen = [item for item in properties_of(search.features) if item.name in names]
    system = most_general_system(search, (*chosen, *more), guards, milestones)
    means = Means(eager=search.reduced, forget=search.reduced)
    found = explore_system(system, budget, means, on_progress)
    return Explored(search, found, None if found.violation is None else replayed(system, found))


def find_need(
    rule: Rule,
    budget: Budget = UNLIMITED,
    on_progress: Callable[[Figures], None] = ignore,
    searches: tuple[SearchScope, ...] = (),
) -> RuleRun:
    """Search without ``rule`` in these scopes; by default, in those that `NECESSITY` names."""
    guards = [guard for guard in GUARDS if guard is not rule]
    names: tuple[str, ...] = OF_SEVERAL_SERVERS
    names = (*names, *ITS_PROPERTY.get(rule.id, ()))
    explored: list[Explored] = []
    for search in searches or NECESSITY[rule.id].searches:
        explored.append(explore_most_general(search, guards, names, budget, on_progress))
        if explored[-1].exploration.verdict != "holds":
            break
    return RuleRun(rule, tuple(explored))


def find_sufficiency(
    search: SearchScope,
    budget: Budget = UNLIMITED,
    on_progress: Callable[[Figures], None] = ignore,
) -> Explored:
    """Check all properties on servers that obey all rules."""
    return explore_most_general(search, GUARDS, PROPERTY_NAMES, budget, on_progress)
