"""The small search that precedes the proof of a variant, on the system of ``raft-ref check``.

No proof covers a variant's own properties, and each prover runs the code in its own way. So a run
that violates any property of safety decides the verdict. The rules are left to the proof, since a
safe variant may break some that no proof needs.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from model_check.findings.stall import PROGRESS
from model_check.kernel.contracts import ContractError
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.plan.results import SearchResult
from model_check.plan.search import ExhaustiveSearch, GuidedRuns
from model_check.raft.bounds import Bounds
from model_check.raft.check import CheckResult, Setup
from model_check.raft.named_core import NamedCore
from model_check.support.deadline import Deadline
from spec.rules import RULES_BY_ID

RANDOM_STEPS = 9_000
"""The steps of the random runs, for all sizes together."""
MOST_STATES = 2_000
"""The states of the exploration, which has the smallest size."""
USUAL_SIZES = 3, 5
"""The sizes that are searched for a proof about all sizes."""


class SmallSearch(NamedTuple):
    """The result of the search."""

    violation: CheckResult | None = None
    has_called_mutant: bool = True
    """False if the code is a mutant, and no step has called it."""


def small_search(
    named: NamedCore, sizes: Sequence[int], deadline: Deadline, seed: int
) -> SmallSearch:
    """Search clusters of these ``sizes``, without features, for a run that violates a property.

    Raises:
        ContractError: if ``raft-ref check`` cannot take the code.
    """
    space = Setup(bounds=Bounds(), ignored=frozenset({*RULES_BY_ID, PROGRESS}))
    subject = CoreSubject(named.core, named.mutant, excluded=ALL_FEATURES, seed=seed, space=space)
    results = _results(subject, sizes or USUAL_SIZES, deadline)
    found = next((it.counterexample for result in results for it in result.findings), None)
    return SmallSearch(found, has_called_mutant=not any(subject.shortfalls()))


def _results(
    subject: CoreSubject, sizes: Sequence[int], deadline: Deadline
) -> Iterator[SearchResult[CheckResult]]:
    bounds = Bounds(servers=min(sizes), max_term=2, values=1, restarts=True)
    first = ExhaustiveSearch(
        "first-steps", "short runs", bounds, is_compiled=False, max_states=MOST_STATES
    )
    # A proof needs no `Variant.bound`, but an exploration may. The runs show any other mistake.
    with suppress(ContractError):
        yield subject.run(first, frozenset(), deadline)
    for servers in sizes:
        steps = RANDOM_STEPS // len(sizes)
        runs = GuidedRuns(f"random-{servers}", "anything", Bounds(servers=servers), steps=steps)
        yield subject.run(runs, frozenset(), deadline)
