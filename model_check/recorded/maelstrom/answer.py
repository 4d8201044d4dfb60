"""Builds the short answer that ``raft-ref maelstrom`` prints by default.

It has a headline, the causes with their evidence, the caveats, advice, and a command that repeats
the check.
"""

from __future__ import annotations

from collections import Counter

from model_check.explain.advice import advice_after_stop
from model_check.output.rows import count
from model_check.present.text.answer import ShortAnswer, rows_without
from model_check.present.text.linearizable_answer import history_causes, history_replay
from model_check.recorded.maelstrom.runs import InconclusiveKind, MaelstromResult
from model_check.recorded.maelstrom.text import run_rows
from model_check.recorded.wire.answer import (
    CHECK_FIELDS,
    describe_reached,
    explore_advice,
    recording_caveats,
    wire_causes,
    wire_replay,
)

_DETAILS = "runs", "clients", "messages", "reached", "faults", "explore", "files"
"""The labels of the rows of the full report that are not copied as caveats."""
_ADVICE: dict[InconclusiveKind | None, str] = {
    "no-fault": "run it again with a longer --time-limit",
    "untested": "run it again with a longer --time-limit",
    "undecided-history": "run raft-ref linearizable on the history in the files",
    "unchecked-wire": CHECK_FIELDS,
    "control": CHECK_FIELDS,
    "no-majority": "check that elections, commits and answers to clients wait for a majority of "
    "all nodes, and for no more",
}
"""The advice after an inconclusive verdict. For other kinds of reasons, it is `_READ_LOGS`.
"The files" refers to the answer's row ``files``, which names the run's directory."""
_READ_LOGS = "read each node's standard error in the files"


def maelstrom_answer(result: MaelstromResult, stopped_by: str | None) -> ShortAnswer:
    """Return the answer: the totals of all runs, and the findings of the run that decides the
    verdict. ``stopped_by`` is the reason why the command stopped early, if it did."""
    report, history, inconclusive_kind = result
    shown, is_pass = report.runs[report.shown], report.verdict == "conforms"
    histories = [history] if history else []
    causes, replay = history_causes(histories), history_replay(histories)
    advice = "--runs N makes more runs, and --seed N other ones" if is_pass else ""
    if inconclusive_kind == "stopped":
        advice = advice_after_stop(stopped_by, _READ_LOGS)
    elif report.verdict == "inconclusive":
        advice = _ADVICE.get(inconclusive_kind, _READ_LOGS)
    if (wire := shown.wire) and wire.findings:
        first, *later = wire_causes(wire.findings, {})  # no source locations are known
        causes = [first, *causes, *later]
        replay, advice = wire_replay(wire.file, shown.fields), explore_advice(wire.file)
    reached = sum((Counter(run.wire.reached) for run in report.runs if run.wire), Counter[str]())
    operations = sum(sum(run.operations.values()) for run in report.runs)
    rows = ((label or "stderr", text) for label, text in run_rows(report))
    return ShortAnswer(
        headline=f"{report.verdict}: {report.reason}",
        is_pass=is_pass,
        causes=causes,
        checked=f"{count(len(report.runs), 'run')}: {operations:,} operations, "
        + describe_reached(reached),
        caveats=[*recording_caveats(rows_without(rows, _DETAILS)), ("files", shown.directory)],
        advice=advice,
        replay=replay,
    )
