"""Running the stateful tests of `model_check.step_machine` and `model_check.adapter_machine`."""

import sys
from collections import Counter
from dataclasses import fields, replace

from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

import raft_ref
from model_check import Setup, adapter_machine, step_machine
from model_check.plan.features import features_in
from model_check.raft.mutants import MUTANTS
from model_check.stateful.rules import RaftMachine
from raft_ref.examples import toy


def mutant_machine(name: str, **arguments) -> type[RaftMachine]:
    """The machine for a mutant of the catalogue, with the features of its bounds. Some mutants are
    more than a step function: they keep further state, or write late."""
    features = features_in(MUTANTS[name].bounds)
    of_step = step_machine(raft_ref.step, features=features, **arguments).implementation
    given = {each.name: getattr(of_step.setup, each.name) for each in fields(Setup)}
    return replace(of_step, setup=Setup(**given | {"mutant": name}), step=None).machine()


def toy_machine(bug: str | None = None, **arguments) -> type[RaftMachine]:
    """The machine for the toy's adapter."""
    options = {} if bug is None else {"bug": bug}
    return adapter_machine([sys.executable, "-S", toy.__file__], options=options, **arguments)


def run(
    machine: type[RaftMachine], examples: int = 100, steps: int = 50, *, shrinks: bool = False
) -> Counter[str]:
    """Run a machine with the seed 0. Returns how many examples reach each milestone."""
    reached: Counter[str] = Counter()

    class Counting(machine):
        def teardown(self) -> None:
            super().teardown()
            if hasattr(self, "cluster"):
                reached.update(self.cluster.reached())

    chosen = settings(
        max_examples=examples,
        stateful_step_count=steps,
        phases=[Phase.generate, Phase.shrink] if shrinks else [Phase.generate],
        database=None,
        derandomize=False,
        deadline=None,
        report_multiple_bugs=False,
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(0)(Counting), settings=chosen)
    return reached


def started(machine, servers=3, features=()):
    state = machine()
    state.start(servers=servers, spare=0, batch=1, features=features)
    return state
