"""Runs that may show further causes of a violation for which there is a witness already."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple

from model_check.drive.healing.phase import heal
from model_check.drive.run import Run
from model_check.drive.servers import M, Servers
from model_check.findings.signature import Signature
from model_check.kernel.actions import Action
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent


class VariantRun(NamedTuple):
    """A run with a violation, not yet shortened, in a form that a worker can return."""

    signature: Signature
    earlier: frozenset[str]
    """The rules that it had broken before."""
    initial: tuple[NodeState, ...]
    actions: list[Action[EnvironmentEvent, Any]]
    down: frozenset[NodeId] | None
    """If a healing phase follows, the servers that take no part in it."""

    @property
    def order(self) -> tuple[int, int, int]:
        """A key that puts the simplest first."""
        return len(self.earlier), len(self.signature.needs), len(self.actions)

    def taken_on(self, servers: Servers[M]) -> Run[M] | None:
        """The run on other servers; None unless it ends with a new violation of the same name."""
        run = Run.of(servers, self.actions, only=self.signature.violates)
        if self.down is not None and run.violated is None:
            run = heal(run, self.down).run
        return run if run.violated == self.signature.violates and not run.is_known() else None


@dataclass
class VariantRuns:
    """The signatures of the violations in a search, and a run for those with few conditions."""

    signatures: set[Signature] = field(default_factory=set)
    runs: list[VariantRun] = field(default_factory=list)

    def add(self, run: Run[M], signature: Signature, earlier: frozenset[str]) -> None:
        """Keep ``run``, unless a kept run shows the same with fewer conditions."""
        self.signatures.add(signature)
        stall = run.stall
        actions = [each.action for each in run.moves[: stall.begins if stall else None]]
        down = stall.down if stall else None
        new = VariantRun(signature, earlier, run.servers.initial, actions, down)
        if not any(_is_simpler(each, new) for each in self.runs):
            self.runs = [*(each for each in self.runs if not _is_simpler(new, each)), new]


def _is_simpler(first: VariantRun, second: VariantRun) -> bool:
    return first.order <= second.order and first.signature.at_any_step.covers(second.signature)
