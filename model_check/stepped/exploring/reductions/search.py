"""Explores the servers behind an adapter with every reduction that their steps do not refute."""

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import islice

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.counterexample import replay
from model_check.kernel.explore import AsymmetryError, Budget, Exploration, Figures, verdict
from model_check.kernel.forgetting import RefutedClaimError
from model_check.kernel.means import COMPILED_ENGINES, ENGINES, Means, reductions_for
from model_check.kernel.system import System
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftNode
from model_check.stepped.confirming.servers import AdapterSystem
from model_check.stepped.exploring.reductions.merging import RefutedMergeError, StateMerging
from model_check.stepped.exploring.reductions.node import ReducedNode
from model_check.stepped.protocol.observed import AdapterEvent
from spec.property_forms import Renaming

AdapterExploration = Exploration[AdapterEvent, AdapterMessage]

MOST_RENAMINGS = 1_440
"""Those of six servers and two commands. Each step is renamed by all of them."""
_MOST_NAMED = 3
"""The number of refuted guesses that a note names."""


class ReducedSearch:
    """A search of ``system`` that has its verdict, from fewer states."""

    def __init__(
        self,
        system: AdapterSystem,
        bounds: Bounds,
        budget: Budget,
        means: Means,
        on_progress: Callable[[Figures], None],
        *,
        merges_states: bool,
    ) -> None:
        """``merges_states`` requires that no property of ``system`` reads a fingerprint."""
        self._system = system
        self._budget, self._deadline = budget.begun()
        self._on_progress = on_progress
        self._means, _ = reductions_for(self._reduced((), None), budget, means)
        is_compiled = self._means.engine in COMPILED_ENGINES
        self._groups = _groups(bounds) if is_compiled and means.symmetry is not False else [()]
        """The symmetry groups that are not refuted. The first is tried."""
        self._full_group = self._groups[0]
        self._may_merge = self._merges = merges_states
        self._refuted_merges: list[str] = []
        self._merging: StateMerging | None = None
        """That of the current attempt."""
        self._verified_depth = 0

    def run(self) -> AdapterExploration:
        """Search until no guess is refuted. A run in the result is one of the real servers."""
        started = time.monotonic()
        found = None
        while found is None:
            try:
                found = self._attempt()
            except RefutedClaimError as error:
                self._means = replace(self._means, kept=(*self._means.kept, error.claim_name))
            except RefutedMergeError as error:
                self._refuted_merges.append(error.guess)
            except AsymmetryError:
                self._give_up_symmetry()
            except KeyboardInterrupt as interrupt:  # before the engine had started to handle it
                return Exploration(stopped_by=self._deadline.interrupted(interrupt))
        found.seconds = time.monotonic() - started
        found.notes[:0] = self._notes(found)
        return found

    def _reduced(self, group: tuple[Renaming, ...], merging: StateMerging | None) -> AdapterSystem:
        system = self._system
        self._node = ReducedNode(system, group, merging)
        return System(self._node, system.network, system.monitor)

    def _attempt(self) -> AdapterExploration:
        """Search with the guesses that are left.

        Raises:
            AsymmetryError, RefutedClaimError, RefutedMergeError: if a step refutes one.
        """
        group = self._groups[0]
        servers = self._system.node
        self._merging = StateMerging(servers, self._refuted_merges) if self._merges else None
        self._verified_depth = 0
        reduced = self._reduced(group, self._merging)
        means = replace(self._means, symmetry=bool(group))
        found = ENGINES[means.engine](reduced, self._budget, means, self._progress)
        found.is_reduced |= self._has_merged
        if found.violation is None and found.stopped_by is not None:
            return found
        try:
            if found.violation is None or not self._is_real(found):
                self._verify_merges()
        except KeyboardInterrupt as interrupt:
            found.stopped_by = self._deadline.interrupted(interrupt)
            found.violation, found.actions = None, []
            found.verdict = verdict(found)
        if found.verdict == "holds":
            for delivery in self._node.dead_deliveries:
                (step,) = reduced.local_steps(*delivery)
                found.reached = dict.fromkeys(step.reached, found.depth) | found.reached
        found.is_shortest &= not found.is_reduced
        return found

    @property
    def _has_merged(self) -> bool:
        return self._merging is not None and self._merging.has_merged

    def _is_real(self, found: AdapterExploration) -> bool:
        """Whether the run that was ``found`` leads the real servers to the same violation."""
        with self._deadline.finishing():
            return replay(self._system, found.actions).violation == found.violation

    def _progress(self, figures: Figures) -> None:
        """Verify the merges after each level, so that a wrong guess wastes little work."""
        self._on_progress(figures)
        if figures.depth > self._verified_depth:
            self._verified_depth = figures.depth
            self._verify_merges()

    def _verify_merges(self) -> None:
        if self._merging is not None:
            with self._deadline.phase("checking that merged states behave alike"):
                self._merging.verify(self._deadline.check)

    def _give_up_symmetry(self) -> None:
        """Go on to a smaller group, unless the choice of representatives may be at fault."""
        if self._has_merged:
            self._merges = False
        else:
            self._merges = self._may_merge
            del self._groups[0]

    def _notes(self, found: AdapterExploration) -> Iterator[str]:
        means = self._means
        used = {
            "the symbolic engine": means.engine == "symbolic",
            "symmetry": found.renamings > 1,
            "eager sends": means.eager,
            "forgetting": means.forget,
            "subsumption": means.subsume,
            "merging": self._has_merged,
        }
        yield f"--reduce chose {', '.join(name for name in used if used[name]) or 'nothing'}"
        refuted = [f"dropping {name}" for name in means.kept]
        refuted += [f"merging {guess}" for guess in self._refuted_merges]
        if self._groups[0] != self._full_group:
            refuted.insert(0, "full symmetry" if self._groups[0] else "symmetry")
        if len(refuted) > _MOST_NAMED + 1:
            refuted[_MOST_NAMED:] = [f"{len(refuted) - _MOST_NAMED} more guesses"]
        if refuted:
            yield f"the servers' steps rule out {'; '.join(refuted)}"


def _groups(bounds: Bounds) -> list[tuple[Renaming, ...]]:
    """The symmetry groups to try, the largest first: those of the core, of servers, of commands,
    and none."""
    every = tuple(islice(RaftNode(bounds).renamings(), MOST_RENAMINGS + 1))
    if len(every) > MOST_RENAMINGS:
        return [()]
    identity = every[0]
    of_servers = tuple(each for each in every if each.values == identity.values)
    of_commands = tuple(each for each in every if each.nodes == identity.nodes)
    groups = dict.fromkeys([every, of_servers, of_commands])
    return [*(group for group in groups if len(group) > 1), ()]
