"""Makes runs without faults, which show whether the messages of a Raft are read correctly.

A Raft that its author has ever seen working breaks few rules in such a run. So a violation that
only the messages show there more probably means that a field was misread.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.recorded.runner.process import RunSpec
from model_check.recorded.threaded.harness import Harness
from model_check.recorded.threaded.runs import start_run
from model_check.recorded.threaded.sources import RunFinding
from model_check.recorded.threaded.world.judges import judge_run
from model_check.recorded.threaded.world.messages import doubted_rules

CALM_RUNS = 4


def calibrated(
    harness: Harness, options: Mapping[str, str], on_progress: Callable[[str], None]
) -> tuple[Harness, str]:
    """Return ``harness`` with the rules that are in doubt, and the evidence; empty without any.

    A misread field shows in most runs, unlike a race. So a rule must be broken in half of them.

    Raises:
        TargetError: if the world cannot run the adapter.
    """
    seen: dict[str, list[RunFinding]] = {}
    with TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name:
        for seed in range(CALM_RUNS):
            on_progress(f"{seed} of {CALM_RUNS} runs without faults")
            spec = RunSpec(seed=seed, is_calm=True)
            ended = start_run(harness, spec, Path(name), options, settings={"OUTPUT": 0})
            found = judge_run(ended, harness, Path(name, "history")).found
            if any(finding.judge != "wire" for finding in found):
                return harness, ""  # the Raft does fail without faults
            for finding in found:
                seen.setdefault(finding.rule, []).append(finding)
    common = [findings[0] for findings in seen.values() if 2 * len(findings) >= CALM_RUNS]
    if not common:
        return harness, ""
    evidence = f"even without faults they seem to break {common[0].rule}: {common[0].summary}"
    return replace(harness, doubted=doubted_rules(it.rule for it in common)), evidence
