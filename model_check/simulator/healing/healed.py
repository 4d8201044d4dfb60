"""Chooses which runs of a random search end with a fault-free phase, and which servers stay down.

The search passes each finished run to `RunHealer.offer`, which heals it if the budget allows. Each
phase draws the servers that stay down, and a *workload*: the requests that the recovered cluster
must serve. A cluster that recovers may get a short random fault, and then another phase. A new
stall or violation is left in `RunHealer.finding`, for the search to collect.

Healing has its own random generator and budget, so it does not change the runs of the search.
"""

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from random import Random

from model_check.findings.signature import Signature, covering
from model_check.findings.stall import HealingWorkload
from model_check.simulator.choosers.custom import CustomEventMixer
from model_check.simulator.healing.cluster import RunningCluster
from model_check.simulator.healing.disks import damaged_servers
from model_check.simulator.healing.disturbances import Disturbance
from model_check.simulator.healing.goals import workloads
from model_check.simulator.healing.healer import Healing
from model_check.simulator.healing.phase import heal
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage
from raft_ref import NodeId

HEALING_SHARE = 0.5
"""The budget for healing, in steps for each step of the search. A healing step is not checked
against the rules, and so costs a third as much."""
WITH_SERVERS_DOWN = 0.5
"""The share of the phases in which servers stay down, as long as the others are a quorum."""
HEAL_AGAIN_SHARE = 0.65
"""The share of the recovered runs that are disturbed, and healed again."""
WEIGHTS: Mapping[HealingWorkload, float] = {
    "none": 4,
    "all": 2.5,
    "change": 2,
    "command": 1.5,
    "transfer": 1,
    "wait": 0.5,
}
"""How often each workload is drawn. Most stalls show without a request, and at the least cost."""


@dataclass(kw_only=True)
class Healed:
    """The counts of a search's healing phases."""

    phases: int = 0
    """The number of phases that have reached all goals."""
    steps: int = 0
    undecided: Counter[str] = field(default_factory=Counter)
    """The number of phases in which a correct Raft need not have reached the goals, by reason."""


class RunHealer[MessageT: RoutedMessage]:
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
        self._healed = healed
        self._before_each = before_each
        self._ignored = ignored
        self.finding: Run[MessageT] | None = None
        """A run whose progress has stopped, or whose healing shows another fault. Healing goes on
        once the caller has taken it, and has set this to None."""
        self._stalls: set[Signature] = set()
        """The signatures of the stalls so far."""
        self._promises: set[str] = set()
        """The labels of the library's documented guarantees that were broken so far."""

    def offer(self, run: Run[MessageT], steps: int) -> None:
        """Heal ``run``, which has just ended, if the budget allows it after this many ``steps`` of
        the search."""
        if self.finding is None and self._healed.steps < HEALING_SHARE * steps:
            self._find_in(run, self._heal_repeatedly)

    def heal_once(
        self, run: Run[MessageT], down: frozenset[NodeId], workload: HealingWorkload
    ) -> None:
        """Give ``run`` one phase in which it is expected to stall, whatever the budget."""
        workload = workload if workload in workloads(run) else "none"
        self._find_in(run, lambda run: self._phase(run, down, workload).run)

    def _find_in(
        self, run: Run[MessageT], healed: Callable[[Run[MessageT]], Run[MessageT]]
    ) -> None:
        """Heal ``run`` with the function ``healed``, and set `finding` on a new violation."""
        # Answers to clients are not checked after an accepted finding. The phase checks no other
        # property, so it would miss that bug's consequence, and report the resulting wrong answer
        # as a new bug.
        run.checks_answers = not run.checker.baseline_monitor.has_accepted
        run = healed(run)
        if run.violated is not None and not (run.stall and self._is_reported(run)):
            if run.stall is not None:
                self._stalls.add(run.checker.baseline_monitor.of_stall(run.stall))
            if run.label not in self._ignored:
                self.finding = run
        for witness in run.promise_witnesses:
            if self.finding is None and witness.label not in self._promises:
                self.finding = witness
                self._promises.add(witness.label)

    def _heal_repeatedly(self, run: Run[MessageT]) -> Run[MessageT]:
        """Heal and disturb ``run`` in turn, and return the run at the end."""
        failed: NodeId | None = None
        while run.violated is None:
            choices: list[HealingWorkload] = ["none", *workloads(run)]
            (workload,) = self._chance.choices(choices, [WEIGHTS[name] for name in choices])
            healing = self._phase(run, self._down(run, failed), workload)
            run = healing.run
            if healing.undecided is not None:
                return run
            if run.violated is None:
                leader = RunningCluster(run).leader()
                if leader is None or self._chance.random() >= HEAL_AGAIN_SHARE:
                    return run
                failed = self._disturb(run, leader)
        return run

    def _phase(
        self, run: Run[MessageT], down: frozenset[NodeId], workload: HealingWorkload
    ) -> Healing[MessageT]:
        """Run and count one healing phase."""
        healing = heal(
            run,
            down,
            workload=workload,
            is_reported=self._is_reported,
            before_each=self._before_each,
        )
        self._healed.steps += healing.steps
        if healing.undecided is not None:
            self._healed.undecided[healing.undecided] += 1
        elif healing.run.violated is None:
            self._healed.phases += 1
        return healing

    def _is_reported(self, run: Run[MessageT]) -> bool:
        """Whether the stall of ``run`` adds nothing to the earlier stalls. Waiting out a frequent
        stall each time would use up the budget for finding a rare stall."""
        assert run.stall is not None
        baseline_monitor = run.checker.baseline_monitor
        signature = baseline_monitor.of_stall(run.stall)
        entries = covering(baseline_monitor.baseline, signature)
        if baseline_monitor.base and not entries and run.label not in self._ignored:
            # When comparing with an earlier build (the base), try the stall there: a new bug may
            # have the signature of an old one.
            return baseline_monitor.base.repeats(signature, run.stall)
        # An earlier stall needs no more conditions, or falls under the same baseline entry.
        return run.label in self._ignored or any(
            earlier.covers(signature) or entries & covering(baseline_monitor.baseline, earlier)
            for earlier in self._stalls
        )

    def _down(self, run: Run[MessageT], failed: NodeId | None) -> frozenset[NodeId]:
        """Draw the servers that stay down: no server, or as many as still leave a quorum, such as
        two of five, beginning with the server that has ``failed``.

        Otherwise the leader mostly stays in office, since a new leader would forget what blocks it.
        The servers in later terms then go first, and the server that lags most goes last.
        """
        chance = self._chance
        cluster = RunningCluster(run)
        down = frozenset[NodeId]()
        if failed is None and chance.random() >= WITH_SERVERS_DOWN:
            return down
        nodes = chance.sample(run.nodes, len(run.nodes))
        if (leader := cluster.leader()) and leader != failed and chance.random() < 0.7:
            nodes.remove(leader)
            lagging = (
                min(nodes, key=cluster.last_entry) if nodes and chance.random() < 0.7 else None
            )
            nodes.sort(
                key=lambda node: (cluster.term(node) <= cluster.term(leader), node == lagging)
            )
            if lagging and lagging != failed and not cluster.members(leader).is_voter(lagging):
                # No quorum needs this non-voter, so the loop below would always take it down.
                nodes.remove(lagging)
        for node in sorted(nodes, key=lambda node: node != failed):
            if RunningCluster(run, down | {node} | damaged_servers(run)).has_quorums():
                down |= {node}
        return down

    def _disturb(self, run: Run[MessageT], leader: NodeId) -> NodeId | None:
        """Take the moves of a `Disturbance` up to the first violation, and return the server that
        has failed in it, if any."""
        disturbance = Disturbance(run, leader, self._chance)
        # A disturbance is short, so an adapter's custom events come at twice the usual rate.
        for move in CustomEventMixer(run, self._chance, scale=2).mixed(disturbance.moves):
            self._before_each()
            run.take(move)
            self._healed.steps += 1
            if run.violated is not None:
                break
        return disturbance.failed
