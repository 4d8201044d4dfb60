"""Guided runs of correct Rafts, which nothing may accuse: ``python -m tests.detection.soundness``.

The subjects are the core and each control of the catalogue. A control gets all features, as a
user's function does, although the catalogue gives it only those that it was written for.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from itertools import count, islice
from typing import NamedTuple

import click

from model_check.kernel.deadline import Deadline
from model_check.kernel.machine import cores
from model_check.ladder.core import CoreSubject
from model_check.ladder.features import ALL_FEATURES
from model_check.ladder.plan import RUNGS
from model_check.oracle.stall import PROGRESS
from model_check.raft.bounds import ASYNC_DISK
from model_check.raft.mutants import MUTANTS
from raft_ref.features import supported

CONTROLS = [each.id for each in MUTANTS.values() if each.kind != "bug"]
SHAPES = [each for each in RUNGS["core"] if each.steps and each.depth != "deep"]
STEPS = 10_000
HEALED = 4
"""One of so many batches has healing phases. Their steps are not judged, and not counted."""


class WithAllFeatures(CoreSubject):
    def _features(self) -> frozenset[str]:
        own = super()._features()
        return own if self._variant else supported(own | (ALL_FEATURES - {ASYNC_DISK}))


class Batch(NamedTuple):
    control: str | None
    shape: int
    seed: int


def batches(seed: int, subjects: list[str | None]) -> Iterator[Batch]:
    """Each subject in turn, each time with other servers."""
    for lap in count():
        for place, control in enumerate(subjects):
            yield Batch(control, (lap + place) % len(SHAPES), seed + lap)


def judged(batch: Batch) -> tuple[int, list[str]]:
    """The steps of a batch, and what they were accused of."""
    control, rung = batch.control, replace(SHAPES[batch.shape], steps=STEPS)
    is_live = control is None or not MUTANTS[control].stops_progress
    ignored = frozenset(() if is_live and batch.seed % HEALED == 0 else [PROGRESS])
    result = WithAllFeatures(mutant=control, seed=batch.seed).run(rung, ignored, Deadline())
    return result.size, [name for each in result.faults for name in each.names]


@click.command(context_settings={"show_default": True})
@click.option("--steps", default=5_000_000)
@click.option("--seed", default=1000)
@click.option("--workers", type=click.IntRange(1), default=cores())
@click.option("--control", "controls", multiple=True, type=click.Choice(CONTROLS))
def main(*, steps: int, seed: int, workers: int, controls: tuple[str, ...]) -> None:
    """Judge so many steps of the core and its controls; exit with 1 if any is accused."""
    planned = [*islice(batches(seed, [*controls] or [None, *CONTROLS]), -(-steps // STEPS))]
    total = accused = 0
    with ProcessPoolExecutor(workers) as pool:
        for batch, (taken, names) in zip(planned, pool.map(judged, planned), strict=True):
            total, accused = total + taken, accused + bool(names)
            click.echo(f"{total:,} steps: {batch}: {', '.join(names) or 'not accused'}")
    sys.exit(1 if accused else 0)


if __name__ == "__main__":
    main()
