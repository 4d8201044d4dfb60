"""Makes runs without faults, which show whether the messages of a Raft are read correctly.

A violation that only the messages show in such a run is either a misread field or a gross bug.
Reporting it could be a false positive. So the rule is set aside while the other judges look for the
bug, and the check cannot pass until the user has settled the question.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from model_check.recorded.runner.process import RunSpec
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import start_run
from model_check.recorded.threaded.sources import RunFinding
from model_check.recorded.threaded.world.judges import judge_run
from model_check.recorded.threaded.world.messages import doubted_rules

CALM_RUNS = 4


class Calibration(NamedTuple):
    """The result of the runs without faults."""

    harness: Harness
    """The harness with the rules that are in doubt."""
    doubt: str = ""
    """The evidence against those rules; empty without any."""
    scenes: int = 0
    """The number of scenes that the world has."""


def calibrated(
    harness: Harness, options: Mapping[str, str], on_progress: Callable[[str], None]
) -> Calibration:
    """Return what runs without faults show of ``harness``.

    A misread field shows in most runs, unlike a race. So a rule must be broken in half of them.

    Raises:
        TargetError: if the world cannot run the adapter.
    """
    seen: dict[str, list[RunFinding]] = {}
    trusted = Calibration(harness)
    with TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name:
        for seed in range(CALM_RUNS):
            on_progress(f"{seed} of {CALM_RUNS} runs without faults")
            spec = RunSpec(seed=seed, is_calm=True)
            ended = start_run(harness, spec, Path(name), options, settings={"OUTPUT": 0})
            judged = judge_run(ended, harness, Path(name, "history"))
            trusted = Calibration(harness, scenes=judged.world.scenes)
            if any(finding.judge != "wire" for finding in judged.found):
                return trusted  # the Raft does fail without faults
            for finding in judged.found:
                seen.setdefault(finding.rule, []).append(finding)
    common = [findings[0] for findings in seen.values() if 2 * len(findings) >= CALM_RUNS]
    if not common:
        return trusted
    return trusted._replace(
        harness=replace(harness, doubted=doubted_rules(it.rule for it in common)),
        doubt=f"even without faults they seem to break {common[0].rule}: {common[0].summary}",
    )
