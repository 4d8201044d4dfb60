"""Makes the control runs of the world, and says which damage the judges have noticed.

A pass means little unless the check could have failed. So before a pass, the *world*, the Go
program that simulates the user's cluster, makes *control runs* with staged damage, such as servers
that forget their files. The *judges*, which check a run's answers, states and messages, must notice
it.

The world's ``controls.go`` causes the damage. A judge counts only if it names the damage itself: a
rule on restarts would notice lost files, but not a Raft that loses an entry in any other way.
"""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from msgspec.structs import replace

from model_check.findings.controls import Control, ControlResult, results_of
from model_check.support.advice import Advice
from model_check.world.harness import Harness
from model_check.world.judges.effects import LOST_WRITE
from model_check.world.judges.notes import StateNote, notes_of, read_notes
from model_check.world.judges.run import judge_run
from model_check.world.judges.scope import CheckScope
from model_check.world.judges.states import StateJudge
from model_check.world.runner.process import RunSpec
from model_check.world.runs import RefusedSettings, start_run
from model_check.world.sources import STALE_READ, RunFinding

MOST_ATTEMPTS = 8
"""The most runs for one control. By chance, the same servers may lead the same terms twice."""
_RENAMING = 1_000
"""The offset by which the servers of each further run get other numbers."""
_SIGNS = {
    Control.LOST_ENTRY: {"LeaderCompleteness", "StateMachineSafety", LOST_WRITE, STALE_READ},
    Control.FORGOTTEN_VOTE: {"ElectionSafety", "VOTE-ONCE", "RESTART-VOTE"},
    Control.STALE_READ: {STALE_READ, LOST_WRITE},
}
"""The rules or keys of the findings that show each damage."""
_REMEDIES = {
    Control.LOST_ENTRY: Advice("show-lost-entry"),
    Control.FORGOTTEN_VOTE: Advice("show-leaders"),
    Control.STALE_READ: Advice("show-stale-read"),
}


def control_results(
    harness: Harness, options: Mapping[str, str], scope: CheckScope
) -> list[ControlResult]:
    """Return the result of each control that applies to the runs in ``scope``."""
    # The controls that each kind of staged damage tests, by the world's name for that damage.
    runs = {"amnesia": [Control.LOST_ENTRY, Control.FORGOTTEN_VOTE]}
    signs_of = _SIGNS
    # Many adapters tell no term. A second vote must then show in what the clients see.
    shows_terms = scope.checks["ElectionSafety"] or scope.mostly_judges_messages
    if not shows_terms and (harness.is_program or "state" not in scope.has):
        runs = {"amnesia": [Control.LOST_ENTRY], "second-vote": [Control.FORGOTTEN_VOTE]}
        signs_of = _SIGNS | {Control.FORGOTTEN_VOTE: _SIGNS[Control.LOST_ENTRY]}
    advice = _REMEDIES
    if "read" in scope.has:
        advice = _REMEDIES | {Control.LOST_ENTRY: _REMEDIES[Control.STALE_READ]}
        runs["old-answer"] = [Control.STALE_READ]
    results = list[ControlResult]()
    for name, controls in runs.items():
        missing = {*controls}
        for finding in _findings(harness, options, name):
            if finding.judge != "wire" or scope.mostly_judges_messages:
                signs = {finding.rule, finding.signature.key}
                missing -= {control for control in controls if signs & signs_of[control]}
            if not missing:
                break
        remedies = {it: harness.worded(advice[it]) for it in controls}
        results += results_of(remedies, {*controls} - missing)
    return results


def _findings(harness: Harness, options: Mapping[str, str], name: str) -> Iterator[RunFinding]:
    """Yield the findings of a control's runs, which are made as they are needed."""
    settings = {"OUTPUT": 0, "CONTROL": name}
    samples = list[StateNote]()
    for seed in range(MOST_ATTEMPTS):
        # The damage may look like a mistake of the adapter. Such a run shows nothing.
        with TemporaryDirectory(prefix="raft-ref-runs-") as folder, suppress(RefusedSettings):
            spec = RunSpec(seed=seed, is_calm=True)
            ended = start_run(harness, spec, Path(folder), options, settings=settings)
            run = judge_run(ended, harness, Path(folder, "history"))
            yield from (*run.found, *run.world.doubted)
            own = notes_of(StateNote, read_notes(ended.noted))
            samples += (replace(it, server=it.server + seed * _RENAMING) for it in own)
    # If each server has its own terms, no damage gives a term two leaders. Then the record is
    # altered: the runs are judged as one, in which the servers of each run have other names.
    yield from (it for it in StateJudge(samples).findings if it.rule == "ElectionSafety")
