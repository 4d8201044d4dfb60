"""Property tests of membership changes: single steps, and long runs of whole clusters."""

from __future__ import annotations

from collections import Counter
from typing import Any, get_args

from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule, run_state_machine_as_test

from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Effective, ReadKind
from model_check.raft.monitored import core_steps
from model_check.raft.strategies import configs, memberships, memberships_after
from raft_ref import ChangeRequest, Config
from raft_ref.extensions.membership import is_adjacent
from spec.monitor.run import rule_violations
from tests.cluster.test_random_clusters import FEATURES, ExtendedClusterMachine, absences, pick
from tests.support.cluster_run import ClusterRun
from tests.support.examples import FEWER


@given(configs(membership=True), st.data())
@FEWER
def test_drawn_changes_are_adjacent(config: Config, data: st.DataObject) -> None:
    old = data.draw(memberships(config))
    assert is_adjacent(config, old, data.draw(memberships_after(config, old)))


VARIANTS = [{"membership": "single"}] + [
    {"membership": kind, "auto_leave": leaves}
    for kind in ("joint", "both")
    for leaves in (False, True)
]


class ChangingClusterMachine(ExtendedClusterMachine):
    """A cluster whose members change, with any of the other features. It begins with a leader."""

    def __init__(self, reached: Counter[str]) -> None:
        super().__init__()
        self._reached = reached

    @initialize(
        servers=st.integers(3, 5),
        off=st.frozensets(st.sampled_from(FEATURES)),
        reads=st.sampled_from(get_args(ReadKind)),
        variant=st.sampled_from(VARIANTS),
        effective=st.sampled_from(get_args(Effective)),
        voters=st.none() | st.integers(1, 3),
    )
    def start(self, servers: int, off: frozenset[str], reads: ReadKind, **more: Any) -> None:
        more |= more.pop("variant")
        self.run = ClusterRun(servers, 2, {*FEATURES} - off, reads, learners=True, **more)
        self.run.lead(1, self.run.servers, ["v1"], self.run.servers)

    @rule(choices=st.lists(pick, min_size=1, max_size=3), absent=absences)
    def change(self, choices: list[int], absent: int) -> None:
        """Every leader, deposed or not, makes changes, and reaches some servers after each."""
        for server in self.run.servers:
            for choice in choices:
                if self.run.any_of(ChangeRequest, server, choice):
                    self.run.replicate(server, self.present(absent))

    @rule(choice=pick, absent=absences)
    def split(self, choice: int, absent: int) -> None:
        """Leaders change the members on one side, while the other side holds elections."""
        self.change([choice, choice // 7], absent)
        others = self.present(~absent)
        for server in others:
            self.run.lead(server, others, ["v2"], others)

    def teardown(self) -> None:
        if hasattr(self, "run"):
            taken: Any = replay(self.run.system, self.run.actions)
            steps = core_steps(taken.moments)
            broken = next(rule_violations(taken.initial, steps, self.run.bounds.checker), None)
            assert broken is None, f"{broken.rule.id} in action {broken.action}: {broken.mismatch}"
            self._reached.update(self.run.reached)


def run_clusters(examples: int, steps: int = 30) -> Counter[str]:
    """By milestone, the number of runs that reach it."""
    reached: Counter[str] = Counter()
    chosen = settings(
        max_examples=examples,
        stateful_step_count=steps,
        derandomize=True,
        phases=[Phase.generate],  # shrinking takes many minutes
        report_multiple_bugs=False,
        suppress_health_check=[HealthCheck.too_slow],
    )
    run_state_machine_as_test(lambda: ChangingClusterMachine(reached), settings=chosen)  # type: ignore[arg-type] # a factory
    return reached


def test_a_few_clusters_obey_all_properties_and_rules() -> None:
    assert "commit" in run_clusters(6, steps=10)
