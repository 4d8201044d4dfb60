"""Tests by experiment whether a baseline explains a finding that follows a power loss.

The *baseline* is the user's list of accepted findings. An entry may name the files that a simulated
power loss is known to damage. `model_check.world.planning` calls this after each run.

A Raft that does not sync its log loses data at almost every power loss, and that shows as almost
any violation. So the order of events cannot tell this bug from a second one. The run is therefore
made again as if the accepted bug were fixed: no crash loses the files that the baseline names. A
finding that remains has another cause.
"""

from dataclasses import replace
from pathlib import Path

from model_check.findings.conditions import LOST_WRITE
from model_check.findings.races import accepts
from model_check.findings.signature import Baseline
from model_check.world.examples.attempts import sparing
from model_check.world.examples.keeping import played
from model_check.world.harness import Harness
from model_check.world.runs import HarnessRun, RunManner


def without_accepted_losses(
    run: HarnessRun, baseline: Baseline, harness: Harness, directory: Path
) -> HarnessRun:
    """Return the run without the losses that ``baseline`` accepts, if it then has a new finding,
    and otherwise ``run`` itself. Either is inconclusive only if it is so without these losses."""
    entries = [entry for entry in baseline if LOST_WRITE in entry.needs]
    found = [finding.signature for finding in run.findings]
    is_accepted = any(accepts(one, it, run.unusual) for one in entries for it in found)
    if not (entries and run.world and run.world.schedule):
        return run
    files = frozenset[str]().union(*(entry.files for entry in entries))
    has_lost = any(loss.form in files for loss in run.world.losses)
    if not (is_accepted or (has_lost and run.inconclusive_reason)):
        return run
    other = played(run, harness, directory, RunManner(sparing(run, files)))
    findings = [replace(it, signature=replace(it.signature, spared=files)) for it in other.findings]
    if all(any(accepts(one, it.signature, run.unusual) for one in baseline) for it in findings):
        other.discard()
        return replace(run, inconclusive_reason=other.inconclusive_reason)
    run.discard()
    return replace(other, findings=findings)
