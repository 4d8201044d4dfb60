"""Guided runs of correct Rafts, which nothing may accuse: ``python -m tests.detection.soundness``.

The subjects are the core and each control of the catalogue. A control gets all features, as a
user's function does, although the catalogue gives it only those that it was written for.
"""

import sys
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from itertools import count, islice
from typing import NamedTuple

import click

from model_check.findings.stall import PROGRESS
from model_check.plan.core import CoreSubject
from model_check.plan.features import ALL_FEATURES
from model_check.plan.plan import SEARCHES
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.mutants import MUTANTS
from model_check.support.deadline import Deadline
from model_check.support.machine import cores
from raft_ref.features import MEMBERSHIP, supported
from spec.monitor.profiles import VARIANT_FEATURES

CONTROLS = [each.id for each in MUTANTS.values() if each.kind != "bug"]
SHAPES = [
    each for each in SEARCHES["core"] if each.name.startswith("random") and each.depth != "deep"
]
TOTAL_STEPS, FIRST_SEED = 5_000_000, 1000
STEPS = 3_000, 11_000, 11_000
"""The batches of a trial. The first has three servers, and enables deviations."""
HEALED = 5
"""One of so many trials has healing phases. Their steps are not judged, and not counted."""

IS_A_BUG_WITH = {
    # It takes the no-op, and the target of a transfer, for replicated.
    "match-index-starts-at-last": {"noop", "transfer"},
    # It counts half of all servers, whichever of them are voters. One of two servers commits
    # alone, before its own write.
    "commit-by-half-of-four": MEMBERSHIP | {ASYNC_DISK},
    # It stays a candidate when it installs a snapshot, and may win by the members in that.
    "candidate-does-not-step-down": {"snapshots"},
    # A snapshot may discard the configuration that it has not applied yet.
    "campaign-waits-for-apply": {"snapshots"},
    # It stays a candidate although a crash has lost its term and its vote.
    "role-survives-restart": {ASYNC_DISK},
    # It keeps a commit index whose entries a crash has lost.
    "commit-index-persisted": {ASYNC_DISK},
}
"""The features with which a control is unsafe."""


class WithAllFeatures(CoreSubject):
    def _features_to_check(self) -> frozenset[str]:
        others = (
            VARIANT_FEATURES - self._membership_variant
            if self._membership_variant is not None
            else set()
        )
        wrong = IS_A_BUG_WITH.get(self.mutant or "", set())
        return supported(ALL_FEATURES - others - wrong)


class Trial(NamedTuple):
    control: str | None
    seed: int


def trials(seed: int, subjects: list[str | None]) -> Iterator[Trial]:
    """Each subject in turn, each time with another seed."""
    return (Trial(subjects[each % len(subjects)], seed + each) for each in count())


def plan(steps: int, seed: int, subjects: list[str | None]) -> list[Trial]:
    """The first trials that have at least ``steps`` steps together."""
    return [*islice(trials(seed, subjects), -(-steps // sum(STEPS)))]


def judged(trial: Trial) -> tuple[int, list[str]]:
    """The steps of a trial, and what they were accused of."""
    control, seed = trial
    subject = WithAllFeatures(mutant=control, seed=seed)
    is_live = control is None or not MUTANTS[control].stops_progress
    ignored = frozenset(() if is_live and seed % HEALED == 0 else [PROGRESS])
    shapes = SHAPES[0], SHAPES[seed % len(SHAPES)], SHAPES[seed // 3 % len(SHAPES)]
    results = [
        subject.run(replace(shape, name=f"batch-{number}", steps=steps), ignored, Deadline())
        for number, (shape, steps) in enumerate(zip(shapes, STEPS, strict=True))
    ]
    names = {name for each in results for fault in each.findings for name in fault.names}
    return sum(each.size for each in results), sorted(names)


@click.command(context_settings={"show_default": True})
@click.option("--steps", default=TOTAL_STEPS)
@click.option("--seed", default=FIRST_SEED)
@click.option("--workers", type=click.IntRange(1), default=cores())
@click.option("--control", "controls", multiple=True, type=click.Choice(CONTROLS))
def main(*, steps: int, seed: int, workers: int, controls: tuple[str, ...]) -> None:
    """Judge so many steps of the core and its controls; exit with 1 if any is accused."""
    planned = plan(steps, seed, [*controls] or [None, *CONTROLS])
    total = accused = 0
    with ProcessPoolExecutor(workers) as pool:
        for trial, (taken, names) in zip(planned, pool.map(judged, planned), strict=True):
            total, accused = total + taken, accused + bool(names)
            click.echo(f"{total:,} steps: {trial}: {', '.join(names) or 'not accused'}")
    sys.exit(1 if accused else 0)


if __name__ == "__main__":
    main()
