"""Orders a library's functions by how much they set a finding's run apart from passing steps.

A block of code is suspicious if few passing steps execute it, and a step near the finding does.
Classic formulas such as Ochiai's consider only the failing step. But a Raft bug often spoils hidden
state some steps earlier, and a shortened run needs all its steps, so each has a weight. A missing
line has no block, so a function collects the suspicion of all the blocks that it has executed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from typing import NamedTuple

from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.libraries.locating.recording import StepSpectrum
from model_check.libraries.probes.table import ProbeTable
from model_check.libraries.source_code import SourceFunction
from model_check.oracle.adapter.observed import ForeignReplay

SAME_SERVER, OTHER_SERVER = 0.4, 0.1
"""The weights of the steps before the decisive step, whose own weight is 1."""


class SuspectFunction(NamedTuple):
    """A function that the run executes."""

    function: SourceFunction
    line: int
    """The first line of its most suspicious block."""
    score: float


def step_weights(run: ForeignReplay, decisive: int) -> list[float]:
    """Return the weight of the servers' start, and of each action up to the ``decisive`` one.

    In a stall, all steps that repeat are decisive.
    """
    if isinstance(stall := run.violation, Stall):
        first = stall.begins if stall.cycle is None else stall.cycle
        return [OTHER_SERVER] + [SAME_SERVER] * first + [1.0] * (len(run.moments) - first)
    *earlier, last = run.moments[:decisive]
    received = last.action.message if isinstance(last.action, Deliver) else None
    weights = [OTHER_SERVER]
    for moment in earlier:
        is_sender = moment.outcome is not None and received in moment.outcome.messages
        weights.append(SAME_SERVER if is_sender or moment.node == last.node else OTHER_SERVER)
    return [*weights, 1.0]


def ranked_functions(
    table: ProbeTable,
    steps: Sequence[StepSpectrum],
    weights: Sequence[float],
    passing: Sequence[StepSpectrum],
) -> list[SuspectFunction]:
    """Return the functions that the ``steps`` with ``weights`` execute, most suspicious first."""
    counts = Counter(block for step in passing for block in step.blocks)
    scores = defaultdict[int, float](float)
    for step, weight in zip(steps, weights, strict=False):
        for block in step.blocks:
            scores[block] = max(scores[block], weight / (5 + counts[block]) ** 0.7)
    by_function = defaultdict[SourceFunction, list[tuple[float, int]]](list)
    for block, score in sorted(scores.items()):
        probe = table.probes[block]
        if function := table.function_at(probe.file, probe.line):
            by_function[function].append((score, probe.line))
    suspects = (
        SuspectFunction(function, max(blocks)[1], sum(score for score, _ in blocks))
        for function, blocks in by_function.items()
    )
    return sorted(suspects, key=lambda suspect: -suspect.score)
