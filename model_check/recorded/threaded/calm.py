"""Makes runs without faults, which show how the reports and the messages of a Raft must be read.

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

from model_check.recorded.runner.activity import naming_long_runs
from model_check.recorded.runner.process import RunSpec
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import RefusedSettings, start_run
from model_check.recorded.threaded.sources import RunFinding
from model_check.recorded.threaded.world.judges import JudgedRun, judge_run
from model_check.recorded.threaded.world.messages import doubted_rules

CALM_RUNS = 4


class Calibration(NamedTuple):
    """The result of the runs without faults."""

    harness: Harness
    """The harness with the rules that are in doubt, and with the traits of its adapter."""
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
    scenes, checks = 0, set[str]()
    with (
        TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name,
        naming_long_runs(Path(name), on_progress) as show,
    ):

        def judged(seed: int, control: str = "") -> JudgedRun:
            spec, settings = RunSpec(seed=seed, is_calm=True), {"OUTPUT": 0, "CONTROL": control}
            ended = start_run(harness, spec, Path(name), options, settings=settings)
            return judge_run(ended, harness, Path(name, "history"))

        for seed in range(CALM_RUNS):
            show(f"{seed} of {CALM_RUNS} runs without faults")
            run = judged(seed)
            scenes, checks = run.world.scenes, checks | run.world.checks
            if _fails(run):
                return Calibration(harness, scenes=scenes)  # even without faults
            for finding in run.found:
                seen.setdefault(finding.rule, []).append(finding)
        try:
            harness = replace(harness, takes_long_values=not _fails(judged(0, "long-value")))
        except RefusedSettings:
            harness = replace(harness, takes_long_values=False)
        if "applied entries" in checks:
            harness = replace(harness, skips_repetitions=judged(0, "retry").world.skips_repetitions)
    common = [findings[0] for findings in seen.values() if 2 * len(findings) >= CALM_RUNS]
    if not common:
        return Calibration(harness, scenes=scenes)
    return Calibration(
        replace(harness, doubted=doubted_rules(it.rule for it in common)),
        f"even without faults they seem to break {common[0].rule}: {common[0].summary}",
        scenes,
    )


def _fails(run: JudgedRun) -> bool:
    return any(finding.judge != "wire" for finding in run.found)
