"""The answer on a Raft with threads, before what `model_check.conform.answer` adds for every Raft.

A check makes many random runs, and shows each finding by one of them, its *example*. `story` tells
that run, with some of the lines that the servers have `printed`. `scope` says what the runs have
judged and left out. `self_test` has the answer of ``raft-ref adapter test``.
"""

import shlex
from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.answer.left_out import FAULTS, notes_on_left_out
from model_check.conform.answer.threads.scope import judges_of, replay_caveats, scope_caveats
from model_check.conform.answer.threads.story import harm_words, told_findings
from model_check.conform.threads import ThreadedOutcome, ThreadedWork, option_words
from model_check.explain.advice import advice_after_stop
from model_check.explain.notes import note_rows
from model_check.findings.grouping import ViolationGroup
from model_check.kernel.monitor import TOTALITY
from model_check.output.answer import FIRST_ONLY, Answer, Cause, Replay, Row, Section
from model_check.output.rows import count
from model_check.support.stop_reason import limit_of
from model_check.wire.answer import describe_counts
from model_check.world.runner.process import printed_text
from model_check.world.scenes import round_length
from model_check.world.search import RUNS, WORLD_RUNS, ThreadedResult
from model_check.world.tally import SimilarViolations

_AT_LIMIT = "look in the servers' output for what keeps them busy"


def threaded_answer(outcome: ThreadedOutcome) -> Answer:
    """Return the answer on ``outcome``."""
    name = outcome.target.title or outcome.target.description
    headline = _headline(outcome)
    is_crash = outcome.causes and outcome.causes[0].worst.finding.rule == TOTALITY
    return Answer(
        verdict="failed" if is_crash and outcome.verdict == "violates" else outcome.verdict,
        headline=headline,
        subject=name,
        causes=[_cause(outcome, group) for group in outcome.causes],
        checked=f"{name}: {_describe_runs(outcome.work.result)}",
        caveats=[*_caveats(outcome)],
        advice=_advice(outcome),
        sections=[*_sections(outcome.work)],
    )


def replay_of(outcome: ThreadedOutcome, group: SimilarViolations) -> Replay:
    """Return the command that shows the example of ``group`` again.

    It repeats a saved run. Without one, it checks the saved record that proves the finding. For a
    finding of the harness, it repeats the run, if the seed does.
    """
    run = group.run
    arguments = outcome.target.arguments
    if group.saved:
        command = "raft-ref", "conform", "replay", group.saved.name, *arguments
        content = group.saved.read_text("utf-8") if group.saved.is_file() else ""
        return Replay(command, group.saved.name, content, path=str(group.saved))
    if group.finding.judge == "history":
        return Replay(["raft-ref", "linearizable", str(run.files["history"])])
    if group.finding.judge == "harness" and outcome.work.result.repeats(group):
        seed = "--seed", str(run.seed), "--stop-at-first"
        return Replay(["raft-ref", "conform", *arguments, *seed, *option_words(run)])
    return Replay(["raft-ref", "wire", str(run.files["wire"])])


def _cause(outcome: ThreadedOutcome, cause: ViolationGroup[SimilarViolations]) -> Cause:
    """Return the findings of ``cause``, each with the files and the replay of its example."""
    result = outcome.work.result
    told = told_findings(cause, 1 if outcome.work.replay else result.runs)
    findings = []
    for finding, group in zip(told, cause.findings, strict=True):
        files = {judge: str(path) for judge, path in group.run.files.items()}
        rows = [*finding.rows]
        details = [("history", files.get("history", "")), ("output", files.get("harness", ""))]
        refers_to_lines = group.finding.line and not group.run.world
        (rows if refers_to_lines else details).append(("recording", files.get("wire", "")))
        if not result.repeats(group):
            rows.append(("note", "a replay of this run has not shown the finding again"))
        replay = replay_of(outcome, group)
        findings.append(replace(finding, rows=rows, details=details, replay=replay))
    return Cause(findings=findings)


def _headline(outcome: ThreadedOutcome) -> str:
    result = outcome.work.result
    if outcome.causes:
        first, *others = outcome.causes
        more = f", and {count(len(others), 'more cause')}" if others else ""
        return harm_words(first.worst.finding, has_faults=not result.search.is_calm) + more
    if result.inconclusive_reasons:
        return result.inconclusive_reasons[0]
    if outcome.work.replay and not outcome.work.replay.saved.has_finding:
        return "the run no longer ends at a limit, and shows no violation"
    if outcome.work.replay:
        return "the run is the same up to the saved violation, which no longer occurs"
    if not result.scope:
        return "no run breaks a rule, and each recovers from its faults"
    words = "no check finds a violation"
    if outcome.target.is_program and [*judges_of(result.scope)] == ["clients"]:
        words += " in what the clients have seen, which is the only evidence"
    if result.reached.get("recoveries") == result.runs:
        words += ", and each run recovers from its faults"
    return words


def _advice(outcome: ThreadedOutcome) -> str:
    result = outcome.work.result
    is_replay = outcome.work.replay is not None
    if outcome.causes and outcome.status != "inconclusive":
        if is_replay or outcome.against or result.search.wanted:  # the user has asked for these
            return ""
        return "fix it; until then, --against REVISION or --baseline FILE fails only on new ones"
    if outcome.work.replay and not (outcome.causes or outcome.work.replay.saved.has_finding):
        return "raft-ref conform makes all runs" if outcome.status == "passed" else _AT_LIMIT
    if is_replay and not outcome.causes:
        return "raft-ref conform searches for the violation in other runs"
    if limit_of(result.stopped_by) == "interrupt":
        return advice_after_stop(result.stopped_by, "")
    if outcome.status == "inconclusive" and result.scope and not result.stopped_by:
        if outcome.causes:
            return "replay the finding"
        if result.unfinished:
            return f"replay the saved run, and {_AT_LIMIT}"
        return "raft-ref conform replay SEED shows a run"
    if outcome.baseline.is_complete and not result.stopped_by:
        return "--depth deep makes more runs, and --seed N other ones"
    is_quick = result.search.runs <= min(RUNS.values())
    return "raise --budget" if is_quick else "raise --budget, or use --depth quick"


def _describe_runs(result: ThreadedResult) -> str:
    """Return the number of runs, and the events in them."""
    parts = [f"{result.runs:,} of {result.planned:,} runs in virtual time"]
    leaders = result.reached.get("leaders", 0)
    shows_leaders = not result.scope or {"ElectionSafety", "messages"} & result.scope.checks.keys()
    if leaders or shows_leaders:
        parts.append(count(leaders, "leader"))
    commits = result.reached.get("committed entries", 0)
    parts.append(count(commits, "committed entry", "committed entries"))
    faults = result.reached.get("faults")
    if result.scope and faults:
        restarts = count(result.reached.get("restarts", 0), "restart")
        parts.append(f"{count(faults, 'fault')} with {restarts}")
    return ", ".join(parts)


def _caveats(outcome: ThreadedOutcome) -> Iterator[Row]:
    """Yield the rows that qualify the verdict, beyond its headline."""
    result = outcome.work.result
    yield from replay_caveats(outcome)
    yield from scope_caveats(outcome)
    is_in_headline = outcome.is_tolerated or not outcome.causes
    yield from (("limits", why) for why in result.inconclusive_reasons[int(is_in_headline) :])
    for first in result.unfinished[:1]:
        words = "raft-ref", "conform", "replay", str(first), *outcome.target.arguments
        yield "at a limit", shlex.join(words)
    if result.search.is_calm:  # it is no search for bugs
        return
    if not (outcome.causes or outcome.work.replay):
        yield "limits", ", ".join(filter(None, [_describe_sample(result), outcome.target.limits]))
        if not result.scope:
            yield from note_rows(notes_on_left_out({*FAULTS, *outcome.target.disk_faults}, ()))
    elif outcome.causes and result.search.stop_at_first:
        yield FIRST_ONLY
    elif result.runs < result.planned and not result.inconclusive_reasons:
        yield "limits", "the runs were slow, so the check ended early; there may be worse findings"


def _describe_sample(result: ThreadedResult) -> str:
    search = result.search
    planned = search.runs - round_length(search.scenes)
    usual = WORLD_RUNS["quick"]
    if search.scenes and planned < usual:
        return f"only {planned / usual:.0%} of the usual random runs (quick_share)"
    return "random runs"


def _sections(work: ThreadedWork) -> Iterator[Section]:
    """Yield the events in all runs, and the output of a single run."""
    yield Section(rows=[("reached", describe_counts(work.result.reached))])
    lines = printed_text(work.output).splitlines() if work.output else []
    if lines:
        yield Section(title="The servers have printed:", lines=lines)
