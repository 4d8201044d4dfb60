"""The rows of an answer of ``raft-ref conform`` that say how fully Raft's rules were checked.

A *rule* is a condition on one step of one server. The rows name the harmless deviations from the
rules that were allowed, and the rules that could not be checked. The *adapter*, the user's program
through which the checker steps their Raft, may hide a field that a rule needs, or show messages of
unknown kinds. A hint then says what it could report.
"""

from collections.abc import Iterator

from model_check.conform.stepped import SteppedOutcome, SteppedWork, blamed_steps
from model_check.encoding.messages import AdapterMessage, understood
from model_check.explain.allowed import allowed_caveat
from model_check.explain.commands import chosen_properties
from model_check.explain.wording import MOST_RULES, unjudged_rows
from model_check.findings.grouping import ViolationGroup
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver
from model_check.output.answer import Row, Section
from model_check.stepped.confirming.finding import ReplayedViolation
from raft_ref import PreVote, PreVoteReply, RequestVote, RequestVoteReply
from spec.describe import describe_undecidable, unknown_kinds

_VOTING = RequestVote, RequestVoteReply, PreVote, PreVoteReply
_COMMITS_BY_VOTE = (
    "if vote messages carry a commit index, the adapter must report it in the field committed, "
    "and the check needs --profile tikv"
)
_TERM_OF_HARMLESS = (
    "TERM-ADOPT reads the field term of harmless_kinds, unless they start an election"
)
_HARMLESS = "list a kind that cannot affect Raft in harmless_kinds, to keep those rules in force"


def rule_caveats(outcome: SteppedOutcome) -> Iterator[Row]:
    """Yield the rows on allowed deviations and unchecked rules, with hints for the adapter."""
    work = outcome.work
    yield _allowed(work) if work.setup.space.rules else ("not judged", "the rules (--no-rules)")
    yield from unjudged_rows(_why_unjudged(work))
    # These rules were not checked because of messages of unknown kinds. An adapter can declare such
    # kinds harmless, but the rule on adopting later terms still needs their term.
    unread = {name for name, lacks in work.unjudged.items() if unknown_kinds(lacks, work.hidden)}
    if unread:
        yield "hint", _TERM_OF_HARMLESS if unread == {"TERM-ADOPT"} else _HARMLESS
    chosen = chosen_properties(work.setup)
    if chosen:
        yield "properties", f"only {', '.join(chosen)}"
    if any(_commits_by_vote(work, cause) for cause in outcome.causes):
        yield "hint", _COMMITS_BY_VOTE


def unjudged_section(work: SteppedWork) -> Section:
    """Return a row for each unchecked rule, if there are so many that a caveat may count them."""
    reasons = _why_unjudged(work) if len(work.unjudged) > MOST_RULES else {}
    return Section(rows=[("not judged", f"{name}, since {why}") for name, why in reasons.items()])


def _why_unjudged(work: SteppedWork) -> dict[str, str]:
    return {name: describe_undecidable(lacks, work.hidden) for name, lacks in work.unjudged.items()}


def _allowed(work: SteppedWork) -> Row:
    label, text = allowed_caveat(work.setup.profile)
    if text and any(isinstance(finding.violation, Stall) for finding in work.findings):
        text += ". These risk no data, but a stall that follows from one is still a bug"
    elif text and work.findings:
        text += ". The findings go beyond these"
    return label, text


def _commits_by_vote(work: SteppedWork, cause: ViolationGroup[ReplayedViolation]) -> bool:
    """Return whether the blamed step of ``cause`` commits on receiving a vote message.

    Some libraries, such as raft-rs, send a commit index with votes. If their adapter omits that
    field, a correct commit looks unfounded.
    """
    breach = blamed_steps(work, cause, cause.worst).breach
    if not (breach and breach.rule.id in ("COMMIT-CLAIMED", "COMMIT-CONFIRMED")):
        return False
    action = cause.worst.run.moments[breach.action - 1].action
    message = action.message if isinstance(action, Deliver) else None
    return isinstance(message, AdapterMessage) and isinstance(understood(message), _VOTING)
