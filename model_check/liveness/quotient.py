"""Makes the state graph of a cluster finite, although its terms rise for ever.

A livelock never returns to a state, since each election has a new term. It becomes a cycle once
states that differ only in the numbering of terms are identified.
"""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from itertools import accumulate, pairwise, product

from model_check.kernel.interning import Memo
from model_check.liveness.servers import OutsideModel
from model_check.liveness.timing import QuietState, TimingNetwork
from raft_ref import Term, role_name

WIDE = 3
"""Stands for every gap of 2 or more. With 3, a server that advances by two terms is noticed."""


class Quotient:
    """Identifies no states. Terms are bounded instead, and a run that exceeds the bound is cut."""

    def __init__(self, network: TimingNetwork) -> None:
        self.network = network
        self.cut_by: str | None = None
        """Why some runs are missing from the graph, as in "stopped by ..."; None if none are."""
        first = max(network.terms[network.initial().nodes])
        self._last_before = first + network.assumptions.terms_before

    def representative(self, state: QuietState) -> QuietState:
        """The state of the graph that stands for ``state``."""
        return state

    def targets(self, before: QuietState, after: QuietState) -> Iterator[QuietState]:
        """The targets in the graph of a step from the representative ``before`` to ``after``."""
        term = max(self.network.terms[after.nodes])
        if not after.has_changed and term > self._last_before:
            return
        if term > self._last_before + self.network.assumptions.terms_after:
            self.cut_by = "a run whose terms rise beyond --terms-after"
        else:
            yield after


class TermQuotient(Quotient):
    """Keeps the order of all terms, and whether neighbours differ by 1 or by more.

    Raft only compares terms and increments them, so this determines the next step. It does not
    determine the next state: when a server advances into a wide gap, the rest of the gap may be 1
    or still wide. The graph has both edges, so every true run is a path of it. Not every path is a
    true run, which is why lassos are replayed.
    """

    def __init__(self, network: TimingNetwork) -> None:
        super().__init__(network)
        self._of_server = Memo(self._terms_of_server)
        self._of_cluster = Memo(self._terms_of_cluster)
        self._renumbered = Memo(self._renumber)
        self._numberings = Memo(_numberings)

    def representative(self, state: QuietState) -> QuietState:
        """``state`` with its terms renumbered."""
        return next(self.targets(state, state))

    def targets(self, before: QuietState, after: QuietState) -> Iterator[QuietState]:
        """``after`` with its terms renumbered in each possible way."""
        old, new = self._of_cluster[before.nodes], self._of_cluster[after.nodes]
        for numbering in self._numberings[old, new, min(self.network.terms[after.nodes])]:
            nodes = (
                self._renumbered[each, tuple(map(numbering.__getitem__, self._of_server[each]))]
                for each in after.nodes
            )
            yield QuietState(tuple(nodes), *after[1:])

    def _terms_of_server(self, number: int) -> tuple[Term, ...]:
        state = self.network.servers.states[number]
        log = state.log
        return state.current_term, log.snapshot_term, *(entry.term for entry in log.entries)

    def _terms_of_cluster(self, nodes: tuple[int, ...]) -> tuple[Term, ...]:
        return tuple(sorted({0}.union(*map(self._of_server.__getitem__, nodes))))

    def _renumber(self, key: tuple[int, tuple[Term, ...]]) -> int:
        number, (current, of_snapshot, *of_entries) = key
        states = self.network.servers.states
        state = states[number]
        pairs = zip(state.log.entries, of_entries, strict=True)
        entries = tuple(replace(each, term=term) for each, term in pairs)
        log = replace(state.log, entries=entries, snapshot_term=of_snapshot)
        persistent = replace(state.persistent, current_term=current, log=log)
        return states.number(replace(state, persistent=persistent))


def _numberings(key: tuple[tuple[Term, ...], tuple[Term, ...], Term]) -> list[dict[Term, Term]]:
    """The new numbers of terms, given all terms before and after a step, and the lowest current
    one."""
    old, new, lowest = key
    if any(term not in old and term - 1 not in old for term in new):
        raise OutsideModel("a server that advances by several new terms in one step")
    gaps: list[tuple[int, ...]] = []
    for low, high in pairwise(new):
        if high <= lowest or high == low + 1:  # no server can enter a gap below all servers
            gaps.append((1,))
        # A server has advanced by one term into a wide gap. The rest may be 1, or still wide.
        elif low not in old and high == low - 1 + WIDE:
            gaps.append((1, WIDE))
        else:
            gaps.append((WIDE,))
    return [dict(zip(new, accumulate(each, initial=0), strict=True)) for each in product(*gaps)]


class ViewQuotient(Quotient):
    """Identifies states that look alike, for servers whose states cannot be renumbered.

    Only the first state of each view is expanded. So this finds lassos, which are then replayed,
    and never shows that there is none.
    """

    def __init__(self, network: TimingNetwork) -> None:
        super().__init__(network)
        self.cut_by = "a search that skips similar states"
        self._first: dict[Hashable, QuietState] = {}

    def representative(self, state: QuietState) -> QuietState:
        """The first state with the same roles, votes and timers, and order of terms and logs."""
        states = self.network.states(state.nodes)
        terms = sorted({each.current_term for each in states})
        logs = sorted({(each.log.last_term, each.log.last_index) for each in states})
        views = tuple(
            (
                role_name(each.role),
                each.voted_for,
                terms.index(each.current_term),
                each.current_term + 1 in terms,
                logs.index((each.log.last_term, each.log.last_index)),
                each.log.last_term == each.current_term,
            )
            for each in states
        )
        # `state[1:]` has the timers and the environment's counters.
        return self._first.setdefault((views, state[1:]), state)

    def targets(self, before: QuietState, after: QuietState) -> Iterator[QuietState]:
        """The representative of ``after``."""
        if after.has_changed or max(self.network.terms[after.nodes]) <= self._last_before:
            yield self.representative(after)
