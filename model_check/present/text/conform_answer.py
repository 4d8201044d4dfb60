"""The default answer on an implementation: ``raft-ref conform`` and its subcommands."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.findings.cost import Cost, rank
from model_check.kernel.actions import Deliver
from model_check.libraries.catalogue import choice_of
from model_check.oracle.foreign.finding import Finding, monitored_steps
from model_check.oracle.schedules.writer import schedule_text
from model_check.oracle.wire.messages import ForeignMessage, understood
from model_check.present.text.advice import next_step
from model_check.present.text.allowed import allowed_by_rule, allowed_caveat
from model_check.present.text.answer import Caveat, ShortAnswer
from model_check.present.text.campaign import FOR_ALL_RUNS
from model_check.present.text.causes import ExplainedRun, decisive_breach, harmful_rules
from model_check.present.text.commands import chosen_properties, replay_command
from model_check.present.text.verdict_text import VerdictText
from model_check.present.text.wording import note_rows, plain, plain_bounds, unjudged_rows
from raft_ref import PreVote, PreVoteReply, RequestVote, RequestVoteReply
from spec.describe import describe_undecidable
from spec.monitor.run import rule_violations

_VOTING = RequestVote, RequestVoteReply, PreVote, PreVoteReply
_COMMITS_BY_VOTE = (
    "if vote messages carry a commit index, the adapter must report it in the field committed, "
    "and the check needs --profile tikv"
)
_IN_DOUBT = "check the adapter's events and declared features; raft-ref adapter test helps"
_ADVICE = {
    "cannot happen any more": "search again with raft-ref conform; this run no longer fits",
    r"^\S+ line \d": "compare that line of the schedule with the steps in the details",
    r"stopped by .*(states|memory)": "let it explore every state, or choose smaller bounds",
}


def conform_answer(text: VerdictText) -> ShortAnswer:
    """The verdict, with one run for each cause."""
    setup, worst = text.setup, worst_findings(text)
    explained = [explained_finding(text, *text.costed[at]) for at in worst]
    headline = f"{text.verdict}: {plain(text.otherwise).partition(FOR_ALL_RUNS)[0]}"
    if worst:
        is_failure = text.findings[0].is_failure  # the first word of the verbose text
        headline = explained[0].headline("failed-step" if is_failure else "violates")
    is_known = text.verdict == "violates" and bool(text.known)
    is_pass = not worst and (is_known or text.verdict in ("conforms", "played", "not reproduced"))
    options = ", ".join(map("=".join, setup.adapter.options))
    name = f"{choice_of(setup.adapter) or text.name}{options and f' ({options})'}"
    return ShortAnswer(
        headline=headline,
        is_pass=is_pass,
        causes=[each.cause() for each in explained],
        checked=f"{name}: {plain_bounds(text.scope) if worst else text.scope}",
        caveats=[*_caveats(text), *map(_hint, explained)],
        effort=text.effort,
        advice=text.advice if is_pass else "" if worst else next_step(headline, _IN_DOUBT, _ADVICE),
        replay=[*replay_command(setup, "1.txt")] if worst else (),
        runs={
            f"{number}.txt": schedule_text(setup, text.findings[at].run)
            for number, at in enumerate(worst, start=1)
        },
    )


def worst_findings(text: VerdictText) -> list[int]:
    """The place of each cause's worst finding, the worst cause first. Without costs, findings
    that break the same rule first have one cause."""
    findings, costs = text.findings, text.costs
    places = range(len(findings))

    def order(at: int) -> tuple[int, bool]:
        breach = findings[at].breach
        return rank(findings[at].violation.property), bool(breach and breach.rule.serves_liveness)

    worst: dict[object, int] = {}
    for at in places if costs else sorted(places, key=order):
        worst.setdefault(costs[at] if costs else findings[at].labels[-1], at)
    return [*worst.values()]


def explained_finding(text: VerdictText, finding: Finding, cost: Cost | None) -> ExplainedRun:
    """A finding with the step to blame for it."""
    run, breaches = finding.run, [finding.breach] if finding.breach else []
    if breaches and not finding.is_broken_rule:
        checker = text.setup.checker(text.hidden)
        breaches += rule_violations(run.initial, monitored_steps(run), checker)
    return ExplainedRun(run, decisive_breach(run, breaches, cost), cost, harmful_rules(text.costs))


def _hint(explained: ExplainedRun) -> Caveat:
    """A commit on a vote message may only mean that the adapter leaves out a field."""
    breach = explained.breach
    if breach and breach.rule.id in ("COMMIT-CLAIMED", "COMMIT-CONFIRMED"):
        action = explained.run.moments[breach.action - 1].action
        message = action.message if isinstance(action, Deliver) else None
        if isinstance(message, ForeignMessage) and isinstance(understood(message), _VOTING):
            return "hint", _COMMITS_BY_VOTE
    return "hint", ""


def _caveats(text: VerdictText) -> Iterator[Caveat]:
    yield from text.limits
    if not text.setup.space.rules:
        yield "not judged", "the rules (--no-rules)"
    else:
        label, whole, *briefer = allowed_caveat(text.setup.profile)
        is_apart = bool(whole and text.findings)
        yield label, whole + ". The findings go beyond these" * is_apart, *briefer
    reasons = {name: describe_undecidable(it, text.hidden) for name, it in text.unjudged.items()}
    yield from unjudged_rows(reasons)
    if any("unknown kind" in each for each in reasons.values()):
        yield (
            "hint",
            "list a kind that cannot affect Raft in harmless_kinds, to keep those rules in force",
        )
    if chosen := chosen_properties(text.setup):
        yield "properties", f"only {', '.join(chosen)}", f"only the {len(chosen)} of --property"
    yield from note_rows(text.notes, allowed_by_rule(text.setup.profile))
