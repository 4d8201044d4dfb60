"""The default output of ``raft-ref conform`` and its subcommands, which fits on one screen.

Only the worst finding of each cause is explained, and saved for a replay. The *caveats* are the
rows that weaken the verdict, such as rules that could not be checked.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from model_check.conform.output.text import explained
from model_check.conform.stepped import PlanRun, SteppedOutcome
from model_check.encoding.messages import AdapterMessage, understood
from model_check.findings.cause import Cause
from model_check.findings.settings import settings_phrase
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.present.text.allowed import allowed_by_rule, allowed_caveat
from model_check.present.text.answer import AnswerCause, Caveat, ShortAnswer, word_without_findings
from model_check.present.text.availability import availability_caveat
from model_check.present.text.causes import ExplainedRun
from model_check.present.text.commands import chosen_properties, replay_command
from model_check.present.text.known import known_caveat, marked, with_mark
from model_check.present.text.locations import location_rows
from model_check.present.text.notes import note_rows
from model_check.present.text.verdict_text import (
    VerdictText,
    project_file_phrase,
    verdict_on_finding,
)
from model_check.present.text.wording import unjudged_rows
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.schedules.writer import schedule_text
from model_check.targets.target import target_of
from raft_ref import PreVote, PreVoteReply, RequestVote, RequestVoteReply
from spec.describe import describe_undecidable, unknown_kinds

_VOTING = RequestVote, RequestVoteReply, PreVote, PreVoteReply
_COMMITS_BY_VOTE = (
    "if vote messages carry a commit index, the adapter must report it in the field committed, "
    "and the check needs --profile tikv"
)
_IF_INTENDED = (
    "if this is intended, describe it as a deviation in raft-ref.toml and have its safety checked, "
    "or accept it with --baseline FILE --update-baseline"
)


def answer_of(
    outcome: SteppedOutcome, text: VerdictText, saved_runs: Mapping[int, str]
) -> ShortAnswer:
    """Return the short answer: the verdict, its causes and caveats, and a run to save per cause.

    ``saved_runs`` has the files that the user has asked for, by the number of their cause.
    """
    setup, causes = outcome.setup, outcome.causes
    runs = [explained(outcome, cause.worst) for cause in causes]
    is_pass = not causes and outcome.status == "passed"
    options = ", ".join(map("=".join, setup.adapter.options))
    name = f"{target_of(setup.adapter).title or outcome.name}{options and f' ({options})'}"
    answer = ShortAnswer(
        headline=f"{word_without_findings(outcome.verdict)}: {text.otherwise}",
        is_pass=is_pass,
        checked=f"{name}{project_file_phrase(setup.adapter)}: {text.scope}",
        caveats=[
            known_caveat(cause.known for cause in causes),
            *_caveats(outcome, text),
            *map(_commit_by_vote_hint, runs),
        ],
        effort=text.effort,
        advice=text.advice if is_pass else text.advice_if_undecided,
        limit_runs={limit.file_name: limit.schedule for limit in outcome.availability_limits},
    )
    if not causes:
        return answer
    first, *others = map(described_cause, causes, runs)
    first = replace(first, rows=[*first.rows, *location_rows(causes[0].location, is_brief=True)])
    if outcome.simplest_settings:
        words = f"{settings_phrase(outcome.simplest_settings)} (reduced from the schedule's)"
        first = replace(first, settings=(), rows=[("occurs", words), *first.rows])
    return replace(
        answer,
        # The verdict is that of the first finding, as in the details.
        headline=text.tolerance or runs[0].headline(verdict_on_finding(outcome.findings[0])),
        causes=[first, *map(_with_line, others, causes[1:])],
        advice=_advice_on_findings(outcome, text, first),
        replay=[*replay_command(setup, saved_runs.get(1, "1.txt"))],
        runs={f"{cause.number}.txt": schedule_text(setup, cause.worst.run) for cause in causes},
    )


def _with_line(described: AnswerCause, cause: Cause[Finding]) -> AnswerCause:
    """Return a further cause whose fullest summary ends with its likeliest place in the source.
    That of a crash or a known bug needs none."""
    if cause.known or not cause.location or cause.location.stack or not cause.location.functions:
        return described
    summary = described.summary or described.title
    with_line = f"{summary}; look at {cause.location.functions[0].brief}"
    return replace(described, summary=with_line, briefer=[summary, *described.briefer])


def _advice_on_findings(outcome: SteppedOutcome, text: VerdictText, worst: AnswerCause) -> str:
    if outcome.status == "inconclusive":
        return text.advice_if_undecided
    if outcome.status == "failed" and outcome.baseline.entries and not outcome.against:
        return "the baseline lacks this; conform --against REVISION tells whether it is an old bug"
    consequence = outcome.causes[0].consequence
    has_no_consequence = consequence is not None and consequence.kind == "none"
    if outcome.status == "failed" and worst.severity == "BROKEN RULE" and has_no_consequence:
        return _IF_INTENDED
    plan = outcome.searched.result if isinstance(outcome.searched, PlanRun) else None
    if plan and plan.unfinished_searches and not outcome.failure and worst.severity == "minor":
        if plan.stopped_by:
            return f"worse bugs may remain; {text.advice_if_undecided}"
        is_test = outcome.setup.adapter.runs_test_class
        remedy = 'give fail_on="progress"' if is_test else "leave out --stop-at-first"
        return f"worse bugs may remain; to search on, {remedy}"
    return ""


def described_cause(cause: Cause[Finding], worst: ExplainedRun) -> AnswerCause:
    """Return ``cause`` in words, given its ``worst`` run, with its names if it is a known bug."""
    if cause.resembles_old:
        return with_mark(worst.cause(), "(like an old finding)")
    return marked(worst.cause(), cause.known)


def _commit_by_vote_hint(worst: ExplainedRun) -> Caveat:
    """Return a hint if the blamed step commits on receiving a vote message; else an empty row.

    Some libraries, such as raft-rs, send a commit index with votes. If their adapter omits that
    field, a correct commit looks unfounded.
    """
    breach = worst.breach
    if breach and breach.rule.id in ("COMMIT-CLAIMED", "COMMIT-CONFIRMED"):
        action = worst.run.moments[breach.action - 1].action
        message = action.message if isinstance(action, Deliver) else None
        if isinstance(message, AdapterMessage) and isinstance(understood(message), _VOTING):
            return "hint", _COMMITS_BY_VOTE
    return "hint", ""


def _caveats(outcome: SteppedOutcome, text: VerdictText) -> Iterator[Caveat]:
    """Yield the rows that weaken the verdict: limits, allowed deviations, and unchecked rules."""
    yield "coverage", str(outcome.reached_code.coverage or "")
    yield availability_caveat(outcome.availability_limits)
    yield from text.limits
    if not outcome.setup.space.rules:
        yield "not judged", "the rules (--no-rules)"
    else:
        label, whole, *briefer = allowed_caveat(outcome.setup.profile)
        if whole and any(isinstance(finding.violation, Stall) for finding in outcome.findings):
            whole += ". These risk no data, but a stall that follows from one is still a bug"
        elif whole and outcome.findings:
            whole += ". The findings go beyond these"
        yield label, whole, *briefer
    reasons = {
        name: describe_undecidable(lacking, outcome.hidden)
        for name, lacking in outcome.unjudged.items()
    }
    yield from unjudged_rows(reasons)
    # These rules were not checked because of messages of unknown kinds. An adapter can declare such
    # kinds harmless, but the rule on adopting later terms still needs their term.
    unread = {
        name for name, lacking in outcome.unjudged.items() if unknown_kinds(lacking, outcome.hidden)
    }
    if unread == {"TERM-ADOPT"}:
        yield (
            "hint",
            "TERM-ADOPT reads the field term of harmless_kinds, unless they start an election",
        )
    elif unread:
        yield (
            "hint",
            "list a kind that cannot affect Raft in harmless_kinds, to keep those rules in force",
        )
    if chosen := chosen_properties(outcome.setup):
        yield "properties", f"only {', '.join(chosen)}", f"only the {len(chosen)} of --property"
    yield from note_rows(text.remarks, allowed_by_rule(outcome.setup.profile))
