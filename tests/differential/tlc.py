"""Our figures against those of TLC on ``spec/tla/raft.tla``, in random small bounds."""

from collections import Counter
from dataclasses import replace

from model_check.bench.tlc import configuration, require_tlc, run_tlc
from model_check.kernel.engine import prepared
from model_check.kernel.explore import Budget
from model_check.raft.check import Means, Setup, check
from model_check.support.deadline import Deadline
from tests.differential.harness import Comparison, assert_equal
from tests.differential.setups import cores, on_any_network, small_bounds, without_defaults

FEWEST_STATES, MOST_STATES = 20, 20_000
"""Other spaces are skipped: Java takes seconds to start, and TLC is slow."""


def is_supported(setup: Setup) -> bool:
    """Whether `configuration` claims that the TLA+ specification describes ``setup``."""
    try:
        configuration(setup)
    except ValueError:
        return False
    return True


def compare(setup: Setup) -> Counter[str]:
    """The states, transitions and depth are equal, and TLC finds its invariants kept."""
    ours = check(setup, Budget(max_states=MOST_STATES), Means(workers=1)).exploration
    if ours.verdict == "inconclusive" or not FEWEST_STATES <= ours.states <= MOST_STATES:
        return Counter()
    found = run_tlc(setup, workers=1)  # several report a depth that is not quite exact
    assert_equal(
        ours={"states": ours.states, "transitions": ours.transitions, "depth": ours.depth},
        tlc={"states": found.states, "transitions": found.transitions, "depth": found.depth},
    )
    return Counter({"states": ours.states})


def prepare(deadline: Deadline) -> None:
    require_tlc()
    prepared.prepare(deadline)


COMPARISON = Comparison(
    name="tlc",
    cases=cores(most=3)
    .flatmap(small_bounds)
    .flatmap(on_any_network)
    .map(lambda setup: replace(setup, properties=()))
    .filter(is_supported),
    compare=compare,
    needs=("states",),
    cases_per_round=20,
    describe=without_defaults,
    prepare=prepare,
)
