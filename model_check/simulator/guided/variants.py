"""Collects *variants*: runs that end in the same violation under different conditions.

A search reports one run for each violation, but two bugs may break the same rule: say, one after a
restart and the other after a snapshot. A `Signature` names a violation with such conditions. The
simplest runs with different signatures are kept here, so that they can later be shortened and
reported as further bugs.
"""

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from model_check.findings.signature import Signature
from model_check.findings.stall import Stall
from model_check.kernel.actions import Action
from model_check.simulator.healing.phase import with_phase_of
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeState
from raft_ref.event_kinds import EnvironmentEvent


class VariantRun(NamedTuple):
    """A run with a violation, not yet shortened, as plain data that a worker process can return."""

    signature: Signature
    earlier: frozenset[str]
    """The rules that the run had broken before this violation."""
    initial: tuple[NodeState, ...]
    actions: list[Action[EnvironmentEvent, Any]]
    stall: Stall | None
    """The lack of progress in a fault-free phase after `actions`; None for any other violation."""

    @property
    def order(self) -> tuple[int, int, int]:
        """A sort key that puts the simplest run first."""
        return len(self.earlier), len(self.signature.needs), len(self.actions)

    def taken_on[MessageT: RoutedMessage](self, servers: Servers[MessageT]) -> Run[MessageT] | None:
        """Replay the run on ``servers``. Return it if it ends in the same violation, and is not a
        crash or a stall that the baseline accepts; otherwise None."""
        run = Run.of(servers, self.actions, only=self.signature.violates)
        run = with_phase_of(self.stall, run)
        return run if run.violated == self.signature.violates and not run.is_accepted() else None


@dataclass
class VariantRuns:
    """The signatures of all violations in a search, and the simplest runs that show them."""

    signatures: set[Signature] = field(default_factory=set)
    runs: list[VariantRun] = field(default_factory=list)

    def add[MessageT: RoutedMessage](
        self, run: Run[MessageT], signature: Signature, earlier: frozenset[str]
    ) -> None:
        """Keep ``run`` unless a kept run makes it redundant, and drop the runs that it replaces."""
        self.signatures.add(signature)
        stall = run.stall
        actions = [move.action for move in run.moves[: stall.begins if stall else None]]
        new = VariantRun(signature, earlier, run.servers.initial, actions, stall)
        if not any(_is_simpler(kept, new) for kept in self.runs):
            self.runs = [*(kept for kept in self.runs if not _is_simpler(new, kept)), new]


def _is_simpler(first: VariantRun, second: VariantRun) -> bool:
    """Whether ``first`` makes ``second`` redundant: it is at least as simple, and shows the same
    violation with a subset of the conditions."""
    return first.order <= second.order and first.signature.at_any_step.covers(second.signature)
