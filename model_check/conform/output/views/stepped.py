"""The `CheckView` of a stepped Raft."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from model_check.conform.stepped import PlanRun, RepeatedRun, SteppedOutcome
from model_check.encoding.messages import AdapterMessage, understood
from model_check.explain.allowed import allowed_by_rule, allowed_caveat
from model_check.explain.causes import ExplainedRun, harmful_rules
from model_check.explain.commands import chosen_properties, replay_command
from model_check.explain.notes import Note, note_rows
from model_check.explain.wording import unjudged_rows
from model_check.findings.grouping import ViolationGroup
from model_check.findings.settings import settings_phrase
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.plan.text import text_of_adapter_plan
from model_check.present.text.answer import AnswerCause, Caveat, short_cause
from model_check.present.text.campaign import text_of_campaign
from model_check.present.text.conformance import text_of_conformance
from model_check.present.text.schedule import text_of_schedule
from model_check.present.text.verdict_text import (
    VerdictText,
    finding_details,
    project_file_phrase,
    text_of_failure,
    text_of_replay,
    verdict_on_finding,
)
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.exploring.exploration import Conformance
from model_check.stepped.play.campaign import Campaign
from model_check.stepped.schedules.interpreter import PlayedSchedule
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
    "fix the step that breaks the rule; if this is intended, describe it as a deviation in "
    "raft-ref.toml and have its safety checked"
)
_TERM_OF_HARMLESS = (
    "TERM-ADOPT reads the field term of harmless_kinds, unless they start an election"
)
_HARMLESS = "list a kind that cannot affect Raft in harmless_kinds, to keep those rules in force"


class SteppedView:
    """The words for a check through an adapter."""

    def __init__(self, outcome: SteppedOutcome) -> None:
        self._outcome, self.name = outcome, outcome.name
        self.target = target_of(outcome.setup.adapter)

    def grounds(self) -> VerdictText:
        """Return the text of whichever search was done, with the rules that it has not checked."""
        outcome, setup = self._outcome, self._outcome.setup
        if outcome.verdict == "adapter-failed":
            assert outcome.failure is not None
            return text_of_failure(setup, outcome.failure)
        text = _text_of_searches(outcome)
        remarks = *_notes_on_schedule(outcome), *text.remarks
        options = ", ".join(map("=".join, setup.adapter.options))
        name = f"{self.target.title or self.name}{options and f' ({options})'}"
        notes = note_rows(remarks, allowed_by_rule(setup.profile))
        return replace(
            text,
            remarks=remarks,
            scope=f"{name}{project_file_phrase(setup.adapter)}: {text.scope}",
            limits=(*text.limits, *_caveats(outcome), *notes),
            why_new="does not show these findings when it takes their runs",
        )

    def headline(self, *, is_brief: bool) -> str:
        """Return the verdict of the first finding, with the worst cause or with that finding."""
        outcome, first = self._outcome, self._outcome.findings[0]
        if is_brief:
            reason = explained(outcome, outcome.causes[0].worst).headline
            return f"{verdict_on_finding(first)}: {reason}"
        return details_of(outcome, first)

    def described(self, cause: ViolationGroup[ReplayedViolation]) -> AnswerCause:
        """Return ``cause`` with the story of its worst run."""
        shown = short_cause(explained(self._outcome, cause.worst).finding())
        if not (simplest := self._outcome.simplest_settings):
            return shown
        words = f"{settings_phrase(simplest)} (reduced from the schedule's)"
        return replace(shown, settings=(), rows=[("occurs", words), *shown.rows])

    def details(self, cause: ViolationGroup[ReplayedViolation]) -> str:
        """Return the lines on the worst finding of ``cause``."""
        return details_of(self._outcome, cause.worst)

    def advice(self, worst: AnswerCause) -> str:
        """Return the next step after a finding, if it is not simply to fix the bug."""
        outcome = self._outcome
        consequence = outcome.causes[0].consequence
        has_no_consequence = consequence is not None and consequence.kind == "none"
        if outcome.status == "failed" and worst.severity == "BROKEN RULE" and has_no_consequence:
            return _IF_INTENDED
        plan = outcome.searched.result if isinstance(outcome.searched, PlanRun) else None
        # A cluster that only refuses its reads, say, can still show worse bugs.
        still_commits = worst.severity == "PROGRESS BUG" and consequence and consequence.lesser
        is_mild = worst.severity == "minor" or still_commits
        if not (plan and plan.unfinished_searches and is_mild) or outcome.failure:
            return ""
        if plan.stopped_by:
            return f"worse bugs may remain; {_text_of_searches(outcome).advice_if_undecided}"
        remedy = "leave out --stop-at-first"
        if outcome.setup.adapter.runs_test_class:
            remedy = f'give fail_on="{"failure" if still_commits else "progress"}"'
        return f"worse bugs may remain; to search on, {remedy}"

    def replay(
        self, cause: ViolationGroup[ReplayedViolation], file: str | None = None
    ) -> list[str]:
        """Return the command that replays a schedule with the same checks."""
        return [*replay_command(self._outcome.setup, file or f"{cause.number}.txt")]

    def runs(self) -> dict[str, str]:
        """Return the schedule of each cause."""
        setup, causes = self._outcome.setup, self._outcome.causes
        return {f"{cause.number}.txt": schedule_text(setup, cause.worst.run) for cause in causes}


def details_of(outcome: SteppedOutcome, finding: ReplayedViolation) -> str:
    """Return the lines that describe one of the findings: its verdict, and the breach to blame."""
    details = finding_details(finding, outcome.cause_of(finding), outcome.blamed(finding).breach)
    return f"{verdict_on_finding(finding)}: {details}"


def explained(outcome: SteppedOutcome, finding: ReplayedViolation) -> ExplainedRun:
    """Return the explanation of one of the findings, for the short answer and the HTML page."""
    harmful = harmful_rules(cause.consequence for cause in outcome.causes)
    consequence = outcome.cause_of(finding).consequence
    return ExplainedRun(finding.run, outcome.blamed(finding), consequence, harmful)


def _text_of_searches(outcome: SteppedOutcome) -> VerdictText:
    match searched := outcome.searched:
        case PlanRun(result, subject):
            return text_of_adapter_plan(result, subject)
        case Campaign():
            return text_of_campaign(searched)
        case Conformance():
            return text_of_conformance(searched)
        case ReplayResult():
            return text_of_replay(searched)
        case PlayedSchedule():
            return text_of_schedule(searched, outcome.saved_label)
        case _:
            assert isinstance(searched, RepeatedRun)
            return VerdictText(
                otherwise="new processes take this run in the same way",
                scope="only its determinism, on one run",
            )


def _notes_on_schedule(outcome: SteppedOutcome) -> Iterator[Note]:
    """Yield which known bugs a replayed schedule is for. A replay alone does not show that the
    application is at fault, or that only other versions have the bug."""
    for bug in outcome.bugs_of_schedule:
        versions = ", ".join(bug.versions) or "this project"
        brief = f"this schedule is for a known {bug.kind} in {versions}"
        whole = f"{brief}: {bug.summary.replace('`', '')}"
        yield Note(whole, caveat=("note", whole, brief))


def _caveats(outcome: SteppedOutcome) -> Iterator[Caveat]:
    """Yield the rows on allowed deviations and unchecked rules, with hints for the adapter."""
    if not outcome.setup.space.rules:
        yield "not judged", "the rules (--no-rules)"
    else:
        label, whole = allowed_caveat(outcome.setup.profile)
        if whole and any(isinstance(finding.violation, Stall) for finding in outcome.findings):
            whole += ". These risk no data, but a stall that follows from one is still a bug"
        elif whole and outcome.findings:
            whole += ". The findings go beyond these"
        yield label, whole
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
    if unread:
        yield "hint", _TERM_OF_HARMLESS if unread == {"TERM-ADOPT"} else _HARMLESS
    if chosen := chosen_properties(outcome.setup):
        yield "properties", f"only {', '.join(chosen)}", f"only the {len(chosen)} of --property"
    if any(_commits_by_vote(outcome, cause.worst) for cause in outcome.causes):
        yield "hint", _COMMITS_BY_VOTE


def _commits_by_vote(outcome: SteppedOutcome, finding: ReplayedViolation) -> bool:
    """Return whether the blamed step commits on receiving a vote message.

    Some libraries, such as raft-rs, send a commit index with votes. If their adapter omits that
    field, a correct commit looks unfounded.
    """
    breach = outcome.blamed(finding).breach
    if not (breach and breach.rule.id in ("COMMIT-CLAIMED", "COMMIT-CONFIRMED")):
        return False
    action = finding.run.moments[breach.action - 1].action
    message = action.message if isinstance(action, Deliver) else None
    return isinstance(message, AdapterMessage) and isinstance(understood(message), _VOTING)
