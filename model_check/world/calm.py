"""Makes runs without faults, which show how the reports and the messages of a Raft must be read.

``raft-ref conform`` calls `calibrated` before the random runs of a Raft in the *world*, the Go
program that simulates its cluster. It guesses the meaning of the fields of messages from their
names. A violation that only the messages show in a run without faults is either a misread field or
a gross bug. Reporting it could be a false positive. So the rule is set aside while the checks of
answers and states look for the bug, and the check cannot pass until the user has settled the
question.
"""

import re
from collections.abc import Callable, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from model_check.findings.consequence import CLIENT_ANSWERS
from model_check.findings.stall import PROGRESS
from model_check.world.harness import Harness
from model_check.world.judges.messages import doubted_rules
from model_check.world.judges.notes import StateNote, WorldNote, notes_of, read_notes
from model_check.world.judges.run import JudgedRun, judge_run
from model_check.world.runner.activity import naming_long_runs
from model_check.world.runner.process import RunSpec
from model_check.world.runs import RefusedSettings, start_run, with_last_lines
from model_check.world.scenes import Ways, round_length
from model_check.world.sources import STALE_READ, Crash, RunFinding
from raft_ref.program.values import STATE_RAISES

CALM_RUNS = 4
"""The number of runs without faults."""
_ANSWERS = CLIENT_ANSWERS, STALE_READ
_CALL_OF_ADAPTER = "\nraftref/goroutines."
"""Marks the frame from which raft-ref's Go library calls the *adapter*, the user's glue code."""


class Calibration(NamedTuple):
    """The result of the runs without faults."""

    harness: Harness
    """The harness with the rules that are in doubt, and with the traits of its adapter."""
    doubt: str
    """The evidence against those rules; empty without any."""
    scenes: Ways
    """The scenes that the Raft can play."""


def calibrated(
    harness: Harness, options: Mapping[str, str], on_progress: Callable[[str], None]
) -> Calibration:
    """Return what runs without faults show of ``harness``.

    A misread field shows in most runs, unlike a race. So a rule must be broken in half of them.

    Raises:
        TargetError: if the world cannot run the adapter.
    """
    seen: dict[str, list[RunFinding]] = {}
    scenes: Ways = {}
    checks = set[str]()
    with (
        TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name,
        naming_long_runs(Path(name), on_progress) as show,
    ):
        for seed in range(CALM_RUNS):
            show(f"{seed} of {CALM_RUNS} runs without faults")
            run = _calm_run(harness, options, Path(name), seed)
            if seed == 0 and run.world.has_unsynced_files and not _failures(run):
                harness = replace(harness, log_files=log_files(harness, options, Path(name)))
                # Without its logs, the Raft may store nothing, and so play other scenes.
                run = _calm_run(harness, options, Path(name)) if harness.log_files else run
            scenes = max(scenes, run.world.scenes, key=round_length)
            checks = checks | run.world.checks
            if _failures(run):
                return Calibration(harness, "", scenes)  # even without faults
            for finding in run.found:
                seen.setdefault(finding.rule, []).append(finding)
        takes_long_values = long_value_doubt(harness, options, Path(name)) is None
        harness = replace(harness, takes_long_values=takes_long_values)
        if not takes_long_values:  # some ways need them
            scenes = _calm_run(harness, options, Path(name)).world.scenes
        if "applied entries" in checks:
            # Repeat a command, to learn whether the adapter reports a skipped retry as applied.
            retried = _calm_run(harness, options, Path(name), control="retry")
            harness = replace(harness, skips_repetitions=retried.world.skips_repetitions)
    common = [findings[0] for findings in seen.values() if 2 * len(findings) >= CALM_RUNS]
    if not common:
        return Calibration(harness, "", scenes)
    return Calibration(
        replace(harness, doubted=doubted_rules(it.rule for it in common)),
        f"even without faults they seem to break {common[0].rule}: {common[0].summary}",
        scenes,
    )


def log_files(harness: Harness, options: Mapping[str, str], directory: Path) -> tuple[str, ...]:
    """Return the forms of the files that servers write, and that none syncs, moves or reads, not
    even after all have restarted. That run is not judged: the Raft may be meant to live in memory.
    """
    settings = {"OUTPUT": 0, "CONTROL": "read-back"}
    spec = RunSpec(seed=0, is_calm=True)
    try:
        ended = start_run(harness, spec, directory, options, None, settings)
    except RefusedSettings:  # a search with restarts shows that
        return ()
    world = next(notes_of(WorldNote, read_notes(ended.noted)), WorldNote())
    return tuple(world.write_only or ())


def long_value_doubt(harness: Harness, options: Mapping[str, str], directory: Path) -> str | None:
    """Return None if runs can have long values: those work, or show a bug for the search to report.
    Return an empty text if the adapter takes only short values, and the evidence if either the
    adapter or the Raft may be at fault."""
    harness = replace(harness, takes_long_values=True)
    try:
        run = _calm_run(harness, options, directory, control="long-value")
    except RefusedSettings as refusal:
        return refusal.problem or str(refusal)
    if not (found := _failures(run)) or not run.world.schedule:
        return None
    if all(_is_of_short_glue(finding, run) for finding in found):
        return ""
    value = next((it["value"] for it in run.world.schedule.items if it.get("size")), None)
    own = [it for it in found if it.rule in _ANSWERS and value and value in str(it.moments)]
    return own[0].summary if own == found else None


def _is_of_short_glue(finding: RunFinding, run: JudgedRun) -> bool:
    """Return whether a value is only cut, or the adapter's function panics before it calls any."""
    if isinstance(crash := finding.evidence, Crash):
        return len(crash.stack) == 1 and _CALL_OF_ADAPTER in crash.traceback.partition("\n\n")[0]
    return finding.rule in _ANSWERS and run.world.has_cut_value


def _calm_run(
    harness: Harness, options: Mapping[str, str], directory: Path, seed: int = 0, control: str = ""
) -> JudgedRun:
    settings = {"OUTPUT": int(harness.is_program), "CONTROL": control}
    ended = start_run(harness, RunSpec(seed=seed, is_calm=True), directory, options, None, settings)
    run = judge_run(ended, harness, directory / "history")
    if harness.is_program and not (control or run.reached.get("committed entries")):
        # A wrong flag or port explains this far more often than a bug of the Raft.
        for stall in (it.summary for it in run.found if it.rule == PROGRESS):
            advice = (
                "Check the adapter's command and its write, and whether it needs set_up_cluster"
            )
            raise with_last_lines(RefusedSettings, f"no write succeeds: {stall}. {advice}", ended)
    if harness.is_program and not (control or any(notes_of(StateNote, read_notes(ended.noted)))):
        for failure in re.findall(f"{STATE_RAISES} .*", ended.output())[-1:]:
            raise RefusedSettings(f"{failure}, and never returns: correct or delete that method")
    return run


def _failures(run: JudgedRun) -> list[RunFinding]:
    return [finding for finding in run.found if finding.judge != "wire"]
