"""Which runs of a search are healed, and which servers stay down meanwhile.

Healing has random choices and a budget of its own, so it does not change the runs of the search.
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
from model_check.drive.servers import M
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

SHARE = 0.5
"""The steps of healing phases for each step of the search. They are not checked against the rules,
and so cost a third as much."""
LONGEST_PHASE = 3_000
"""The steps for which servers may catch up. Longer phases would leave none for other runs."""
WITH_SERVERS_DOWN = 0.5
"""The share of the phases in which servers stay down, as long as the others are a quorum."""
AGAIN = 0.5
"""The share of the healed runs that are disturbed, and healed again. A new leader forgets much of
what may block an old one, and most runs of the search end in an election."""

_REQUESTS = (
    ClientRequest,
    HeartbeatTimeout,
    ReadRequest,
    Compact,
    TransferRequest,
    ChangeRequest,
    ChangeRequest,
)


@dataclass(kw_only=True)
class Healed:
    """The healing phases of a search."""

    phases: int = 0
    """The phases that have reached all goals."""
    steps: int = 0
    undecided: Counter[str] = field(default_factory=Counter)
    """By reason, the phases in which a correct Raft need not reach them."""


class RunHealer(Generic[M]):
    """Heals some of the runs that it is offered. The same ``seed`` gives the same choices.
    A run with an ``ignored`` label is no finding."""

    def __init__(
        self,
        seed: str,
        healed: Healed,
        before_each: Callable[[], None],
        ignored: Collection[str] = (),
    ) -> None:
        self._chance = Random(f"healing {seed}")  # noqa: S311 - no secret
        self._healed, self._before_each, self._ignored = healed, before_each, ignored
        self.finding: Run[M] | None = None
        """The first run whose progress has stopped, or whose healing shows another fault."""

    def offer(self, run: Run[M], steps: int) -> None:
        """Heal ``run``, which has just ended, if the ``steps`` of the search so far pay for it."""
        healed = self._healed
        if self.finding is not None or healed.steps >= SHARE * steps:
            return
        # Healing commits what the run has left open. The harm of a known bug would go unnoticed
        # there, and then look like a wrong answer.
        run.checks_answers = not run.judge.known.seen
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
                if self._chance.random() >= AGAIN:
                    return
                self._disturb(run)
        if run.label not in self._ignored:
            self.finding = run

    def _down(self, run: Run[M]) -> frozenset[NodeId]:
        """None; or so many that all other voters are needed. A leader mostly stays, since a new one
        would forget what blocks it."""
        chance, down = self._chance, frozenset[NodeId]()
        if chance.random() >= WITH_SERVERS_DOWN:
            return down
        spared = Goals(run, down).leader() if chance.random() < 0.7 else None
        for node in chance.sample(run.nodes, len(run.nodes)):
            if node != spared and Goals(run, down | {node}).has_quorums():
                down |= {node}
        return down

    def _disturb(self, run: Run[M]) -> None:
        for move in self._disturbance(run):
            self._before_each()
            run.take(move)
            self._healed.steps += 1
            if run.violated is not None:
                return

    def _disturbance(self, run: Run[M]) -> Iterator[RunMove[M]]:
        """A few requests in a healed run, mostly to its leader, each with some of what follows
        from it; and perhaps a crash."""
        chance, features = self._chance, run.servers.checks.checker.features
        leader = max(
            run.nodes,
            key=lambda it: (
                isinstance(run.states[it - 1].role, Leader),
                run.states[it - 1].current_term,
            ),
        )
        kinds = [each for each in _REQUESTS if each in run.servers.events]
        for kind in chance.choices(kinds, k=chance.randint(1, 3)):
            is_anywhere = kind in (ReadRequest, Compact) and chance.random() < 0.4
            node = chance.choice(run.nodes) if is_anywhere else leader
            event = random_event(kind, run.states[node - 1], run.nodes, features, chance)
            yield from run.moves_for(node, event) if event != TransferRequest(leader) else ()
            for _ in range(chance.choice((0, 1, 2, 4)) * len(run.nodes) // 2):
                writes = [*run.work_left(run.nodes)]
                deliveries = [RunMove(it.link[1], None, it) for it in run.deliverable()]
                if writes or deliveries:
                    yield chance.choice([*writes, *deliveries])
        if chance.random() < 0.4:
            yield from run.moves_for(chance.choice((leader, chance.choice(run.nodes))), Restart())
