"""The default answer of ``raft-ref maelstrom``."""

from __future__ import annotations

from collections import Counter

from model_check.linearizability.judging import HistoryOutcome
from model_check.present.text.advice import next_step
from model_check.present.text.answer import ShortAnswer, rows_without
from model_check.present.text.linearizable_answer import history_causes, history_replay
from model_check.present.text.summary import count
from model_check.wiretap.answer import (
    CHECK_FIELDS,
    describe_reached,
    explore_advice,
    recording_caveats,
    wire_causes,
    wire_replay,
)
from model_check.wiretap.maelstrom.report import MaelstromReport
from model_check.wiretap.maelstrom.text import run_rows

_DETAILS = "runs", "clients", "messages", "reached", "faults", "explore", "files"
_ADVICE = {
    "no fault has run": "run it again with a longer --time-limit",
    "history was not decided": "run raft-ref linearizable on the history in the files",
    "wire was not judged": CHECK_FIELDS,
}


def maelstrom_answer(report: MaelstromReport, history: HistoryOutcome | None) -> ShortAnswer:
    """The verdict on all runs, with the findings of one, whose clients have this ``history``."""
    shown, is_pass = report.runs[report.shown], report.verdict == "conforms"
    histories = [history] if history else []
    causes, replay = history_causes(histories), history_replay(histories)
    advice = "--runs N makes more runs, and --seed N other ones" * is_pass
    if report.verdict == "inconclusive":
        advice = next_step(report.reason, "read each node's standard error in the files", _ADVICE)
    if (wire := shown.wire) and wire.findings:
        first, *later = wire_causes(wire.findings, {})
        causes = [first, *causes, *later]
        replay, advice = wire_replay(wire.file, shown.fields), explore_advice(wire.file)
    reached = sum((Counter(it.wire.reached) for it in report.runs if it.wire), Counter[str]())
    operations = sum(sum(each.operations.values()) for each in report.runs)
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
