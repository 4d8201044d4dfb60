"""The verdict on a library with threads, which is also its JSON."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Literal

from model_check.libraries.catalogue import LibraryChoice
from model_check.present.json.conform import KnownPart, known_parts
from model_check.present.json.report import Count, Report, ReportPart
from model_check.present.text.summary import count
from model_check.wiretap.threaded.causes import FoundCause
from model_check.wiretap.threaded.plan import ThreadedOutcome
from model_check.wiretap.threaded.runs import FindingSource


class ThreadedCause(ReportPart, frozen=True, kw_only=True):
    """Similar findings, and the run that shows them best."""

    name: str
    """What it violates, with its symptom or its conditions."""
    violates: str
    """The rule or property; `Totality` for a panic, or `Progress`."""
    key: str
    """The stable name of the kind of violation, as in a baseline."""
    detail: str
    needs: Sequence[str]
    """As in a baseline."""
    runs: Count
    """How many have it."""
    max_rate: float | None
    """If the baseline has it, the share of the runs that it allows, and that they exceed."""
    also: Sequence[str]
    """The other rules and properties that those runs violate first."""
    summary: str
    consequence: str | None
    """The worst property that the run violates from there on."""
    seed: Count
    judge: FindingSource
    """`wire`: the messages prove it. `history`: the clients' answers do. `harness`: it needs a
    view of the servers."""
    line: Count
    """That of the recording at which it is proved."""
    steps: Sequence[str]
    recording: str
    """The path of the wire."""
    history: str | None
    output: str | None
    """The path of what the run has printed, such as the stack of a panic."""
    replay: Sequence[str]
    """The command that shows it again."""


class ThreadedReport(Report, frozen=True, kw_only=True):
    """The verdict of `raft-ref conform` on a library that owns its threads."""

    command: Literal["conform threads"] = "conform threads"
    verdict: Literal["violates", "inconclusive", "conforms"]
    """With known findings alone it is `violates`, but the exit code is 0."""
    reason: str
    library: LibraryChoice
    seed: Count
    runs: Count
    planned: Count
    reached: Mapping[str, Count]
    """The sums over all runs."""
    causes: Sequence[ThreadedCause]
    """The new ones, the worst first."""
    doubts: Sequence[str]
    """Why this is no full check."""
    baseline: Sequence[KnownPart]


def threaded_report(outcome: ThreadedOutcome, library: LibraryChoice) -> ThreadedReport:
    """The report on all runs."""
    causes = [_cause(each, outcome, library) for each in outcome.causes]
    verdict: Literal["violates", "inconclusive", "conforms"] = "violates"
    if causes:
        reason = f"{causes[0].violates} at line {causes[0].line} of a recording"
        reason += f", and {count(len(causes) - 1, 'more cause')}" * bool(causes[1:])
    elif outcome.doubts:
        verdict, reason = "inconclusive", outcome.doubts[0]
    elif outcome.seen:
        reason = f"nothing new; the baseline accepts {count(len(outcome.seen), 'known finding')}"
    else:
        verdict, reason = "conforms", "no run breaks a rule, and each recovers from its faults"
    return ThreadedReport(
        verdict=verdict,
        reason=reason,
        library=library,
        seed=outcome.plan.seed,
        runs=outcome.runs,
        planned=outcome.plan.runs,
        reached=outcome.reached,
        causes=causes,
        doubts=outcome.doubts,
        baseline=known_parts(outcome.plan.baseline, outcome.seen),
    )


def _cause(cause: FoundCause, outcome: ThreadedOutcome, library: LibraryChoice) -> ThreadedCause:
    finding, seed = cause.finding, cause.run.seed
    files = {judge: str(path) for judge, path in cause.run.files.items()}
    replay = ["wire", files["wire"]]
    if finding.judge == "history":
        replay = ["linearizable", files["history"]]
    elif finding.judge == "harness" and seed not in outcome.unrepeated:
        replay = ["conform", *library.arguments, "--seed", str(seed), "--stop-at-first"]
    mark = finding.symptom or " and ".join(sorted(cause.signature.needs))
    return ThreadedCause(
        name=finding.rule + f" ({mark})" * bool(mark),
        violates=finding.rule,
        key=finding.signature.key,
        detail=finding.signature.detail,
        needs=sorted(cause.signature.needs),
        runs=cause.runs,
        max_rate=cause.exceeded.max_rate if cause.exceeded else None,
        also=sorted(cause.also - {finding.rule}),
        summary=finding.cause.title,
        consequence=finding.harm[0] if finding.harm else None,
        seed=seed,
        judge=finding.judge,
        line=finding.line,
        steps=[f"{each.place}: {each.text}" for each in finding.cause.steps],
        recording=files["wire"],
        history=files.get("history"),
        output=files.get("harness"),
        replay=["raft-ref", *replay],
    )
