"""The words for the run of a report that does not end as it did when it was saved."""

from __future__ import annotations

from model_check.present.json.check import ReplayVerdict, SavedReport
from model_check.present.text.answer import Caveat
from model_check.present.text.summary import as_rows, why_unreproduced
from model_check.raft.check import RaftReplay


def other_violation_caveats(saved: SavedReport, run: RaftReplay) -> list[Caveat]:
    """Return a note if ``run`` ends in another violation than that for which it was ``saved``."""
    name = saved.violation.property
    if run.violation is None or run.violation.property == name:
        return []
    return [("note", f"the run was saved for another violation, {name}")]


def describe_unreproduced(saved: SavedReport, run: RaftReplay, verdict: ReplayVerdict) -> str:
    """Return the lines on a replayed run that no longer leads to a violation."""
    name, core = saved.violation.property, saved.setup.named_core
    reason = f"all {len(run.moments)} actions, but no violation of {name}"
    if run.not_enabled is not None:
        reason = why_unreproduced(run)
    advice = "the bug may be fixed; raft-ref check searches other runs"
    if verdict == "inconclusive":
        advice = "the saved run no longer fits; search again with raft-ref check"
    rows = [("checked", f"{core}: the run that was saved for {name}"), ("next", advice)]
    return "\n".join([f"{verdict.replace('_', ' ')}: {reason}", *as_rows(rows)])
