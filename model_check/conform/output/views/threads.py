"""The `CheckView` of a Raft with threads. It shows each cause by one example of its runs."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.output.views.scope import judges_of, replay_caveats, scope_caveats
from model_check.conform.output.views.story import harm_words, told_cause
from model_check.conform.threads import ThreadedOutcome
from model_check.explain.advice import advice_after_stop
from model_check.findings.grouping import ViolationGroup
from model_check.findings.settings import settings_phrase
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.stop_reason import limit_of
from model_check.output.rows import as_line, as_rows, count
from model_check.present.text.answer import FIRST_ONLY, AnswerCause, Caveat
from model_check.present.text.known import shown_cause
from model_check.present.text.layout import MOST_FURTHER
from model_check.present.text.left_out import FAULTS, notes_on_left_out
from model_check.present.text.verdict_text import VerdictText
from model_check.recorded.threaded.search import RUNS, WORLD_RUNS
from model_check.recorded.threaded.tally import SimilarViolations
from model_check.recorded.wire.answer import describe_reached


class ThreadedView:
    """The words for a check through a harness."""

    def __init__(self, outcome: ThreadedOutcome) -> None:
        self._outcome, self.target = outcome, outcome.target
        self.name = outcome.target.title or outcome.target.description

    def grounds(self) -> VerdictText:
        """Return what the runs have reached, judged and left out."""
        outcome, reason = self._outcome, _reason(self._outcome)
        scope, caveats = f"{self.name}: {_describe_runs(outcome)}", [*_caveats(outcome, reason)]
        counts = (f"{name} {number:,}" for name, number in outcome.result.reached.items() if number)
        unshown = (("more", _brief_name(cause)) for cause in outcome.causes[1 + MOST_FURTHER :])
        rows = ("checked", scope), ("reached", ", ".join(counts))
        return VerdictText(
            otherwise=reason,
            rows=(*rows, *((label, text) for label, text, *_ in caveats)),
            tolerance=f"{outcome.status}: {reason}" if outcome.is_tolerated else "",
            scope=scope,
            limits=(*unshown, *caveats),
            advice=_advice_without_failure(outcome),
            advice_if_undecided=_advice_without_failure(outcome),
        )

    def headline(self, *, is_brief: bool) -> str:
        """Return the verdict with the harm of the worst cause."""
        outcome, word = self._outcome, str(self._outcome.verdict)
        if word == "violates" and outcome.causes[0].worst.finding.rule == TOTALITY:
            word = "failed"
        return as_line(f"{word}: {_describe_harm(outcome)}")

    def described(self, cause: ViolationGroup[SimilarViolations]) -> AnswerCause:
        """Return ``cause`` with the story of its example."""
        outcome, group = self._outcome, cause.worst
        told = told_cause(cause, 1 if outcome.replay else outcome.result.runs)
        has_lines = group.finding.line and not group.run.world
        rows = [*told.rows, ("recording", str(group.run.files["wire"]) if has_lines else "")]
        if not outcome.result.repeats(group):
            rows.append(("note", "a replay of this run has not shown the finding again"))
        return replace(told, rows=rows)

    def details(self, cause: ViolationGroup[SimilarViolations]) -> str:
        """Return the rows of ``cause``, its files, its other examples, and its whole story."""
        shown, files = shown_cause(self.described(cause), cause), cause.worst.run.files
        rows = [
            # Here the title is the earlier violation.
            *(("later", it[1] and shown.title) if it[0] == "earlier" else it for it in shown.rows),
            ("run", settings_phrase(shown.settings)),
            ("recording", str(files["wire"]) if cause.worst.saved else ""),
            *(("also", self._other_example(group)) for group in cause.findings[1:]),
            ("history", str(files.get("history", ""))),
            ("output", str(files.get("harness", ""))),
            ("replay", shlex.join(self.replay(cause))),
            ("story", shown.extent),
        ]
        steps = (as_line(f"    {step.place}: {step.text}") for step in shown.steps)
        return "\n".join([as_line(f"{shown.severity}: {shown.summary}"), *as_rows(rows), *steps])

    def _other_example(self, group: SimilarViolations) -> str:
        command = shlex.join(self._outcome.replay_command(group))
        return f"{group.name}, in {count(group.runs, 'run')}: {group.finding.summary}; {command}"

    def advice(self, worst: AnswerCause) -> str:
        """Return how to accept old findings, unless the user has asked for these findings."""
        if self._outcome.status == "inconclusive":
            return _advice_without_failure(self._outcome)
        if self._outcome.replay or self._outcome.against or self._outcome.result.search.wanted:
            return ""
        return "fix it; until then, --against REVISION or --baseline FILE fails only on new ones"

    def replay(
        self, cause: ViolationGroup[SimilarViolations], file: str | None = None
    ) -> list[str]:
        """Return the command that shows the example of ``cause`` again."""
        return self._outcome.replay_command(cause.worst, file)

    def runs(self) -> dict[str, str]:
        """Return no runs, since the search has kept its recordings."""
        return {}


def _describe_harm(outcome: ThreadedOutcome) -> str:
    first, *others = outcome.causes
    more = f", and {count(len(others), 'more cause')}" if others else ""
    return harm_words(first.worst.finding) + more


def _reason(outcome: ThreadedOutcome) -> str:
    """Return the words that follow the verdict."""
    doubts = outcome.result.inconclusive_reasons
    if outcome.is_tolerated:
        missed = f", but a worse one may have been missed: {doubts[0]}" if doubts else ""
        return f"no finding is bad enough for --fail-on {outcome.result.search.fail_on}{missed}"
    if outcome.causes or doubts:
        return _describe_harm(outcome) if outcome.causes else doubts[0]
    if outcome.replay:
        return "the run is the same up to the saved violation, which no longer occurs"
    if not outcome.result.scope:
        return "no run breaks a rule, and each recovers from its faults"
    all_recover = outcome.result.reached.get("recoveries") == outcome.result.runs
    words = "no judge finds a violation"
    if outcome.target.is_program and [*judges_of(outcome.result.scope)] == ["clients"]:
        words += " in what the clients have seen, which is the only evidence"
    return words + ", and each run recovers from its faults" * all_recover


def _advice_without_failure(outcome: ThreadedOutcome) -> str:
    if outcome.replay and not outcome.causes:
        return "raft-ref conform searches for the violation in other runs"
    is_stopped = bool(outcome.result.stopped_by)
    if limit_of(outcome.result.stopped_by) == "interrupt":
        return advice_after_stop(outcome.result.stopped_by, "")
    if outcome.status == "inconclusive" and outcome.result.scope and not is_stopped:
        return (
            "replay the finding" if outcome.causes else "raft-ref conform replay SEED shows a run"
        )
    if outcome.baseline.is_complete and not is_stopped:
        return "--depth deep makes more runs, and --seed N other ones"
    is_quick = outcome.result.search.runs <= min(RUNS.values())
    return "raise --budget" + ", or use --depth quick" * (not is_quick)


def _brief_name(cause: ViolationGroup[SimilarViolations]) -> str:
    return next((match.name for match in cause.known if match.is_confirmed), cause.worst.name)


def _describe_runs(outcome: ThreadedOutcome) -> str:
    """Return the number of runs, and the events in them."""
    result = outcome.result
    reached = describe_reached(result.reached)
    if result.scope and not {"ElectionSafety", "messages"} & result.scope.checks.keys():
        reached = reached.removeprefix("0 leaders, ")  # nothing shows them
    if result.scope and (faults := result.reached.get("faults")):
        restarts = count(result.reached.get("restarts", 0), "restart")
        reached += f", {count(faults, 'fault')} with {restarts}"
    return f"{result.runs:,} of {result.search.runs:,} runs in virtual time, {reached}"


def _describe_sample(outcome: ThreadedOutcome) -> str:
    search = outcome.result.search
    made, usual = search.runs - search.scenes, WORLD_RUNS["quick"]
    if search.scenes and made < usual:
        return f"only {made / usual:.0%} of the usual random runs (quick_share)"
    return "random runs"


def _caveats(outcome: ThreadedOutcome, reason: str) -> Iterator[Caveat]:
    """Yield the rows that qualify the verdict, beyond its ``reason``."""
    result = outcome.result
    yield from replay_caveats(outcome)
    yield from scope_caveats(outcome)
    yield from (("limits", why) for why in result.inconclusive_reasons if why != reason)
    if not (outcome.causes or outcome.replay):
        yield "limits", ", ".join(filter(None, [_describe_sample(outcome), outcome.target.limits]))
        if not result.scope:
            notes = notes_on_left_out({*FAULTS, *outcome.target.disk_faults}, ())
            yield from (note.caveat for note in notes if note.caveat)
    elif outcome.causes and result.search.stop_at_first:
        yield FIRST_ONLY
    elif result.runs < result.search.runs and not result.inconclusive_reasons:
        yield "limits", "the runs were slow, so the check ended early; there may be worse findings"
