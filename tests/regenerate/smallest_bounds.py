"""Finds, for each milestone, the smallest bounds within which the core reaches it.

`raft-ref check` names these bounds for each milestone that its own bounds did not reach.
"""

import json
from collections.abc import Iterator
from itertools import product

from model_check import Bounds, Means, Setup, check
from model_check.kernel.explore import Budget
from model_check.raft.feature_bounds import CHOICES, SIZES, SWITCHES
from model_check.raft.vacuity import SMALLEST_BOUNDS
from tests.regenerate import Files

FEATURE_BUDGET = Budget(max_states=200_000)
"""A feature's milestone gets no bounds if it needs a larger search than this."""


def _features() -> Iterator[dict[str, object]]:
    """The options that turn on nothing, and then each feature that has milestones."""
    yield {}
    needs = {
        "follower_reads": {"reads": "index"},
        "auto_leave": {"membership": "joint"},
        "effective": {"membership": "single"},
    }
    for bound, values in CHOICES.items():
        yield from ({**needs.get(bound, {}), bound: value} for value in values)
    yield from ({**needs.get(name, {}), name: True} for name in SWITCHES)
    yield from ({bound: 2} for bound in SIZES.values())
    yield {"membership": "single", "learners": True}
    yield from ({"disk": "async"}, {"disk": "async", "restarts": True})


def _sizes() -> Iterator[dict[str, object]]:
    """Bounds from the default ones upwards. Each comes after all that it includes."""
    for term, log in sorted(
        product(range(1, 5), range(1, 4)), key=lambda it: 2 * it[0] + 3 * it[1]
    ):
        sizes = {"servers": 3, "max_term": term, "max_log": log}
        yield sizes
        if term == 1:
            yield from (sizes | {"restarts": True}, sizes | {"redirects": True})


def files() -> Files:
    smallest: dict[str, dict[str, object]] = {}
    searched: set[str] = set()
    for feature in _features():
        wanted = {each.name for each in Bounds(**feature).milestones} - searched
        searched |= wanted
        for sizes in _sizes():
            if wanted <= smallest.keys():
                break
            setup = Setup(bounds=Bounds(values=1, **feature | sizes))
            budget = FEATURE_BUDGET if feature else Budget()
            found = check(setup, budget, Means(reduce=True, workers=1)).exploration
            for name in sorted(
                wanted & found.reached.keys(), key=lambda it: (found.reached[it], it)
            ):
                smallest.setdefault(name, feature | sizes)
            if found.verdict != "holds":
                break
    lines = (f' "{name}": {json.dumps(it, sort_keys=True)}' for name, it in smallest.items())
    yield SMALLEST_BOUNDS, "{\n" + ",\n".join(lines) + "\n}\n"
