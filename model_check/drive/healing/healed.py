"""Chooses which runs of a random search end with a healing phase, and which servers stay down.

A *healing phase* is the fault-free end of a test run, in which the cluster must reach a list of
goals. A cluster that recovers may get a few more requests and a crash, and then another phase.

Healing has its own random generator and budget, so it does not change the runs of the search.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from random import Random
from typing import Generic

from model_check.drive.choosers.requests import random_event
from model_check.drive.healing.goals import Goals
from model_check.drive.healing.phase import heal
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import MessageT
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    HeartbeatTimeout,
    Leader,
    NodeId,
    ReadRequest,
    Restart,
    TransferRequest,
)

HEALING_SHARE = 0.5
"""The budget for healing, in steps for each step of the search. A healing step is not checked
against the rules, and so costs a third as much."""
LONGEST_PHASE = 3_000
"""The maximum number of steps for which servers may catch up. Longer phases would leave no budget
for other runs."""
WITH_SERVERS_DOWN = 0.5
"""The share of the phases in which servers stay down, as long as the others are a quorum."""
HEAL_AGAIN_SHARE = 0.5
"""The share of the recovered runs that are disturbed, and healed again. Most runs of the search end
in an election, and a new leader forgets much of what may block an old leader."""

_REQUESTS = (
    ClientRequest,
    HeartbeatTimeout,
    ReadRequest,
    Compact,
    TransferRequest,
    ChangeRequest,
    ChangeRequest,
)
"""The kinds of events that disturb a recovered cluster. A change is drawn twice as often."""


@dataclass(kw_only=True)
class Healed:
    """The counts of a search's healing phases."""

    phases: int = 0
    """The number of phases that have reached all goals."""
    steps: int = 0
    undecided: Counter[str] = field(default_factory=Counter)
    """The number of phases in which a correct Raft need not have reached the goals, by reason."""


class RunHealer(Generic[MessageT]):
    """Heals some of the runs that it is offered, and counts the phases in ``healed``. The same
    ``seed`` gives the same choices. A violation whose label is ``ignored`` is no finding."""

    def __init__(
        self,
        seed: str,
        healed: Healed,
        before_each: Callable[[], None],
        ignored: Collection[str] = (),
    ) -> None:
        self._chance = Random(f"healing {seed}")  # noqa: S311 - no secret
        self._healed, self._before_each, self._ignored = healed, before_each, ignored
        self.finding: Run[MessageT] | None = None
        """The first run whose progress has stopped, or whose healing shows another fault."""

    def offer(self, run: Run[MessageT], steps: int) -> None:
        """Heal ``run``, which has just ended, if the budget allows it after this many ``steps`` of
        the search."""
        healed = self._healed
        if self.finding is not None or healed.steps >= HEALING_SHARE * steps:
            return
        # Healing commits what the run has left open. The harm of a known bug would go unnoticed
        # there, and then look like a wrong answer.
        run.checks_answers = not run.checker.known.seen
        while run.violated is None:
            healing = heal(
                run, self._down(run), before_each=self._before_each, most_steps=LONGEST_PHASE
            )
            healed.steps += healing.steps
            run = healing.run
            if healing.undecided is not None:
                healed.undecided[healing.undecided] += 1
                return
            if run.violated is None:
                healed.phases += 1
                if self._chance.random() >= HEAL_AGAIN_SHARE:
                    return
                self._disturb(run)
        if run.label not in self._ignored:
            self.finding = run

    def _down(self, run: Run[MessageT]) -> frozenset[NodeId]:
        """Draw the servers that stay down: no server, or as many as still leave a quorum, such as
        two of five. The leader mostly stays up, since a new leader would forget what blocks it."""
        chance, down = self._chance, frozenset[NodeId]()
        if chance.random() >= WITH_SERVERS_DOWN:
            return down
        spared = Goals(run, down).leader() if chance.random() < 0.7 else None
        for node in chance.sample(run.nodes, len(run.nodes)):
            if node != spared and Goals(run, down | {node}).has_quorums():
                down |= {node}
        return down

    def _disturb(self, run: Run[MessageT]) -> None:
        """Take the moves of a `_disturbance`, up to the first violation."""
        for move in self._disturbance(run):
            self._before_each()
            run.take(move)
            self._healed.steps += 1
            if run.violated is not None:
                return

    def _disturbance(self, run: Run[MessageT]) -> Iterator[RunMove[MessageT]]:
        """Yield up to three requests, mostly to the leader, each followed by a few deliveries and
        disk writes; and then perhaps a restart."""
        chance, features = self._chance, run.servers.checks.checker.features
        leader = max(
            run.nodes,
            key=lambda server: (
                isinstance(run.states[server - 1].role, Leader),
                run.states[server - 1].current_term,
            ),
        )
        kinds = [kind for kind in _REQUESTS if kind in run.servers.events]
        for kind in chance.choices(kinds, k=chance.randint(1, 3)):
            is_anywhere = kind in (ReadRequest, Compact) and chance.random() < 0.4
            node = chance.choice(run.nodes) if is_anywhere else leader
            event = random_event(kind, run.states[node - 1], run.nodes, features, chance)
            if event != TransferRequest(leader):
                yield from run.moves_for(node, event)
            for _ in range(chance.choice((0, 1, 2, 4)) * len(run.nodes) // 2):
                writes = [*run.work_left(run.nodes)]
                deliveries = [RunMove(sent.link[1], None, sent) for sent in run.deliverable()]
                if writes or deliveries:
                    yield chance.choice([*writes, *deliveries])
        if chance.random() < 0.4:
            yield from run.moves_for(chance.choice((leader, chance.choice(run.nodes))), Restart())
