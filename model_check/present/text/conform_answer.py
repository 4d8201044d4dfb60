"""The default, one-screen output of ``raft-ref conform`` and its subcommands.

It condenses the full `VerdictText` on a Raft implementation. Findings (violating runs) that stem
from the same defect form one *cause*, and only the worst finding of each cause is explained and
saved for replay. *Caveats* are the rows that weaken the verdict, such as rules that could not be
checked. A `Cost` is the worst consequence found for a cause; a *breach* is a step that breaks a
rule.

The verdict "violates" can still pass. It has no findings if each violation is in the user's list of
accepted findings (``text.known``), or also occurs before the user's change (``text.against``).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from model_check.encoding.messages import ForeignMessage, understood
from model_check.findings.cost import Cost, rank
from model_check.findings.settings import settings_phrase
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.present.text.allowed import allowed_by_rule, allowed_caveat
from model_check.present.text.answer import AnswerCause, Caveat, ShortAnswer, word_without_findings
from model_check.present.text.availability import availability_caveat
from model_check.present.text.causes import ExplainedRun, harmful_rules
from model_check.present.text.commands import chosen_properties, replay_command
from model_check.present.text.known import known_caveat, marked, with_mark
from model_check.present.text.locations import location_rows
from model_check.present.text.notes import note_rows
from model_check.present.text.verdict_text import (
    VerdictText,
    explain,
    project_file_phrase,
    verdict_on_finding,
)
from model_check.present.text.wording import plain, unjudged_rows
from model_check.stepped.confirming.finding import Finding
from model_check.stepped.schedules.writer import schedule_text
from model_check.targets.catalogue import choice_of
from raft_ref import PreVote, PreVoteReply, RequestVote, RequestVoteReply
from spec.describe import describe_undecidable, unknown_kinds

_VOTING = RequestVote, RequestVoteReply, PreVote, PreVoteReply
_COMMITS_BY_VOTE = (
    "if vote messages carry a commit index, the adapter must report it in the field committed, "
    "and the check needs --profile tikv"
)


def conform_answer(text: VerdictText) -> ShortAnswer:
    """Return the short answer: the verdict, its causes and caveats, and a run to save per cause."""
    setup, worst = text.setup, worst_findings(text)
    explained = [explained_finding(text, *text.costed[index]) for index in worst]
    headline = f"{word_without_findings(text.verdict)}: {plain(text.otherwise)}"
    if worst:
        # The verdict is that of the first finding, as in the verbose text.
        headline = explained[0].headline(verdict_on_finding(text.findings[0]))
    is_known = text.verdict == "violates" and bool(text.known or text.against)
    is_pass = not worst and (is_known or text.verdict in ("conforms", "played", "not reproduced"))
    options = ", ".join(map("=".join, setup.adapter.options))
    name = f"{choice_of(setup.adapter) or text.name}{options and f' ({options})'}"
    advice = text.advice if is_pass else text.advice_if_undecided
    # Unlike `text.known`, these are the library's documented bugs, which are only labelled.
    known = [run.cost.known if run.cost else () for run in explained]
    causes = [*map(marked_cause, explained)]
    if worst:
        places = location_rows(text.located.get(worst[0]), is_brief=True)
        causes[0] = replace(causes[0], rows=[*causes[0].rows, *places])
    if text.simplest_settings:
        words = f"{settings_phrase(text.simplest_settings)} (reduced from the schedule's)"
        causes[0] = replace(causes[0], settings=(), rows=[("occurs", words), *causes[0].rows])
    return ShortAnswer(
        headline=text.tolerance or headline,
        is_pass=is_pass,
        causes=causes,
        checked=f"{name}{project_file_phrase(setup.adapter)}: {text.scope}",
        caveats=[known_caveat(known), *_caveats(text), *map(_commit_by_vote_hint, explained)],
        effort=text.effort,
        advice=_advice_on_findings(text) if worst else advice,
        replay=[*replay_command(setup, text.saved_runs.get(worst[0], "1.txt"))] if worst else (),
        limit_runs={limit.file_name: limit.schedule for limit in text.availability_limits},
        runs={
            f"{number}.txt": schedule_text(setup, text.findings[index].run)
            for number, index in enumerate(worst, start=1)
        },
    )


def _advice_on_findings(text: VerdictText) -> str:
    if text.tolerance.startswith("inconclusive"):
        return text.advice_if_undecided
    if text.setup.baseline and not (text.against or text.tolerance):
        return "the baseline lacks this; conform --against REVISION tells whether it is an old bug"
    return ""


def marked_cause(run: ExplainedRun) -> AnswerCause:
    """Return the cause that ``run`` shows, with its names if it is a known bug."""
    if run.cost and run.cost.resembles_old:
        return with_mark(run.cause(), "(like an old finding)")
    return marked(run.cause(), run.cost.known if run.cost else ())


def worst_findings(text: VerdictText) -> list[int]:
    """Return the index in ``text.findings`` of each cause's worst finding, the worst first."""
    return [indexes[0] for indexes in findings_by_cause(text.findings, text.costs)]


def findings_by_cause(findings: Sequence[Finding], costs: Sequence[Cost | None]) -> list[list[int]]:
    """Return the indexes of each cause's findings, the worst cause and its worst finding first.

    If consequences were searched for, the findings are already sorted, and share a `Cost` per
    cause. Otherwise, findings whose runs break the same rule first count as one cause.
    """
    indexes = range(len(findings))

    def worst_first(index: int) -> tuple[int, bool]:
        breach = findings[index].breach
        return rank(findings[index].violation.property), bool(
            breach and breach.rule.serves_liveness
        )

    causes: dict[object, list[int]] = {}
    for index in indexes if costs else sorted(indexes, key=worst_first):
        causes.setdefault(costs[index] if costs else findings[index].labels[-1], []).append(index)
    return [*causes.values()]


def explained_finding(text: VerdictText, finding: Finding, cost: Cost | None) -> ExplainedRun:
    """Return the run of ``finding`` together with the step to blame for it."""
    return explain(text.setup, text.hidden, finding, cost, harmful_rules(text.costs))


def _commit_by_vote_hint(explained: ExplainedRun) -> Caveat:
    """Return a hint if the blamed step commits on receiving a vote message; else an empty row.

    Some libraries, such as raft-rs, send a commit index with votes. If their adapter omits that
    field, a correct commit looks unfounded.
    """
    breach = explained.breach
    if breach and breach.rule.id in ("COMMIT-CLAIMED", "COMMIT-CONFIRMED"):
        action = explained.run.moments[breach.action - 1].action
        message = action.message if isinstance(action, Deliver) else None
        if isinstance(message, ForeignMessage) and isinstance(understood(message), _VOTING):
            return "hint", _COMMITS_BY_VOTE
    return "hint", ""


def _caveats(text: VerdictText) -> Iterator[Caveat]:
    """Yield the rows that weaken the verdict: limits, allowed deviations, and unchecked rules."""
    yield "coverage", str(text.code_coverage or "")
    yield availability_caveat(text.availability_limits)
    yield from text.limits
    if not text.setup.space.rules:
        yield "not judged", "the rules (--no-rules)"
    else:
        label, whole, *briefer = allowed_caveat(text.setup.profile)
        if whole and any(isinstance(finding.violation, Stall) for finding in text.findings):
            whole += ". These risk no data, but a stall that follows from one is still a bug"
        elif whole and text.findings:
            whole += ". The findings go beyond these"
        yield label, whole, *briefer
    reasons = {
        name: describe_undecidable(lacking, text.hidden) for name, lacking in text.unjudged.items()
    }
    yield from unjudged_rows(reasons)
    # These rules were not checked because of messages of unknown kinds. An adapter can declare such
    # kinds harmless, but the rule on adopting later terms still needs their term.
    unread = {
        name for name, lacking in text.unjudged.items() if unknown_kinds(lacking, text.hidden)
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
    if chosen := chosen_properties(text.setup):
        yield "properties", f"only {', '.join(chosen)}", f"only the {len(chosen)} of --property"
    yield from note_rows(text.remarks, allowed_by_rule(text.setup.profile))
