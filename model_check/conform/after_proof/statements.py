"""Ranks the single statements that the failing run of a Python Raft has executed.

`model_check.locating` ranks functions, and names the line that did the wrong thing, such as
granting the vote. But that line is seldom at fault. Mostly it is the condition that let it run, or
the computation of its value. So a statement's score here is the product of:

- the weight of its step, which is highest for the step that breaks the rule;
- how seldom passing steps execute it;
- how much it decides or computes;
- whether it has the words of the broken rule, and whether its function or the guarded block does.

If a message of an earlier term has changed a server, the conditions on terms and roles in that step
get the factor for the rule's words instead. One of them should have refused the message.
Otherwise, if a server miscounts votes or acknowledgements in its second candidacy or leadership,
the statements that have begun it weigh most. One of them should have cleared the count.
"""

import ast
import re
from collections import Counter
from collections.abc import Mapping
from typing import NamedTuple

from model_check.building.probes.table import ProbeTable
from model_check.conform.after_proof.changes import Statement, statements_in
from model_check.encoding.messages import understood
from model_check.kernel.actions import Deliver, Occur
from model_check.locating.locator import Evidence
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.protocol.observed import AdapterMoment
from raft_ref import ElectionTimeout, Leader

SECOND_COUNT = 4.0
"""The weight of a statement that should have cleared a count. That of the failing step is 1."""
LEAST_SHARE = 0.02
RARITY_EXPONENT = 0.3
"""A score is divided by ``(LEAST_SHARE + share) ** RARITY_EXPONENT``, where ``share`` is that of
the passing steps that execute the statement."""
OWN_WORDS = 3.0
SUBJECT_WORDS = 2.0
"""The factors for a statement with the rule's own words, and for one that is about its subject."""
DECIDES = 2.0
STORES = 1.0
PASSES_ON = 0.4
"""The factors for a statement that compares or computes, for one that only assigns to a field, and
for any other."""


class _RuleWords(NamedTuple):
    """Patterns for the names in the code that some rules are about."""

    rules: str
    own: str
    """The names in a statement that decides whether they hold."""
    subject: str
    """The names of its function, or in the block that it guards."""


_VOTES = r"vote(?!r\b)|ballot|grant|support"
_QUORUM = "quorum|major"
_LOG = "log|entr|rec|len"
_APPENDING = "append|push|replicat|trunc|merge|splice|delete|log"
_RULE_WORDS = (
    _RuleWords(".*UP-TO-DATE|VOTE-REQUEST-TRUTHFUL", "last|log|fresh|up_?to", _VOTES),
    _RuleWords("RESTART-(VOTE|TERM)", "vote|term", "init|restart|load|recover|persist|stor|save"),
    _RuleWords("RESTART-LOG", _LOG, "init|restart|load|recover|replay|persist|stor|save|journal"),
    _RuleWords("VOTE-.*|VoteOncePerTerm", r"vote(?!r\b)", _VOTES),
    _RuleWords("ELECT-.*|ElectionSafety", f"{_VOTES}|{_QUORUM}", f"{_VOTES}|elect|candid|leader"),
    _RuleWords("TERM-.*|MonotonicTerm", "term", "term|follower|step_?down"),
    _RuleWords("COMMIT-CURRENT-TERM", f"term|{_QUORUM}", "commit"),
    _RuleWords("COMMIT-QUORUM", f"match|ack|{_QUORUM}", "commit|ack|repl[yi]|resp"),
    _RuleWords("COMMIT-(CONFIRMED|CLAIMED|MONOTONIC)", "commit", f"commit|{_APPENDING}"),
    _RuleWords("FOLLOWER-PREV-MATCH", "prev|pref|after|term|_ok", _APPENDING),
    _RuleWords("ACK-.*", "match|ack|accept|success|len", _APPENDING),
    _RuleWords("APPEND-.*", f"prev|next|commit|{_LOG}", "append|push|replicat|send|heartbeat"),
    _RuleWords("APPLY-.*|StateMachineOrder", "appl", "appl|commit"),
    _RuleWords("SNAPSHOT-.*", "snap|base|last|index", "snap|compact|trim"),
    _RuleWords(".*", _LOG, _APPENDING),
)
_OF_TERMS = "term|role|state|mode|leader|candidate"
"""The words of a check that should have refused a message of another term."""
_COMPUTES = ast.Compare, ast.BoolOp, ast.BinOp, ast.IfExp, ast.Slice, ast.comprehension
_COMPUTING_CALL = re.compile(r"\b(?:min|max|len|sorted|sum|any|all)\(")


def statement_scores(
    table: ProbeTable, evidence: Evidence, finding: ReplayedViolation
) -> dict[Statement, float]:
    """Return the score of each statement that the run of ``finding`` executes."""
    run = evidence.run
    assert run is not None
    rule = finding.breach.rule.id if finding.breach else finding.violation.property
    stale_steps = _steps_on_stale_messages(finding)
    beginning = None
    if not stale_steps and (second := _second_count(finding, rule)):
        rule, beginning = second
    words = next(words for words in _RULE_WORDS if re.fullmatch(words.rules, rule))
    passing = Counter(block for step in evidence.passing for block in step)
    blocks = blocks_by_line(table)
    scores: dict[Statement, float] = {}
    for statement in statements_in(table.sources):
        place = statement.place
        block = blocks.get((place.file, place.line))
        steps = [number for number, step in enumerate(run.steps) if block in step]
        if block is None or not steps:
            continue
        text = ast.unparse(statement.node)
        guarded = " ".join(map(ast.unparse, statement.guarded))
        if stale_steps:
            is_in_stale_step = bool(statement.guarded) and not stale_steps.isdisjoint(steps)
            has_own_words = is_in_stale_step and _has(_OF_TERMS, text)
        else:
            has_own_words = _has(words.own, text)
        weight = max(run.weights[number] for number in steps)
        if beginning in steps and statement.stores and has_own_words:
            weight = SECOND_COUNT
        share = passing[block] / max(len(evidence.passing), 1)
        scores[statement] = (
            weight
            * (LEAST_SHARE + share) ** -RARITY_EXPONENT
            * _factor_of(statement)
            * (OWN_WORDS if has_own_words else 1)
            * (SUBJECT_WORDS if _has(words.subject, f"{place.name} {guarded}") else 1)
        )
    return scores


def _has(words: str, code: str) -> bool:
    return bool(re.search(words, code, re.IGNORECASE))


def blocks_by_line(table: ProbeTable) -> Mapping[tuple[str, int], int]:
    """Return the block of each line. A block spans those inside it, which come later."""
    return {
        (probe.file, line): block
        for block, probe in enumerate(table.probes)
        for line in range(probe.line, probe.last_line + 1)
    }


def _steps_on_stale_messages(finding: ReplayedViolation) -> set[int]:
    """Return the numbers of the actions in which a message of an earlier term changes a server."""
    numbers = set()
    for number, moment in enumerate(finding.run.moments, start=1):
        if isinstance(moment.action, Deliver) and moment.before and moment.outcome:
            term = getattr(understood(moment.action.message), "term", None)
            is_stale = term is not None and term < moment.before.current_term
            if is_stale and moment.outcome.state != moment.before:
                numbers.add(number)
    return numbers


def _second_count(finding: ReplayedViolation, rule: str) -> tuple[str, int] | None:
    """If the breach of ``rule`` is a miscount by a server that has counted before, return the rule
    about that count, and the number of the action in which it has begun again."""
    moments = finding.run.moments[: finding.breach.action if finding.breach else None]
    last = moments[-1]
    if rule == "COMMIT-QUORUM":
        begins = _becomes_leader
    elif _becomes_leader(last):
        rule, begins = "ELECT-QUORUM", _campaigns
    else:
        return None
    numbers = [n for n, it in enumerate(moments, start=1) if it.node == last.node and begins(it)]
    return (rule, numbers[-1]) if len(numbers) > 1 else None


def _becomes_leader(moment: AdapterMoment) -> bool:
    if not (moment.before and moment.outcome):
        return False
    was_leader = isinstance(moment.before.role, Leader)
    return isinstance(moment.outcome.state.role, Leader) and not was_leader


def _campaigns(moment: AdapterMoment) -> bool:
    return isinstance(moment.action, Occur) and isinstance(moment.action.event, ElectionTimeout)


def _factor_of(statement: Statement) -> float:
    node = statement.node
    has_operator = any(isinstance(part, _COMPUTES) for part in ast.walk(node))
    if statement.is_condition or has_operator or _COMPUTING_CALL.search(ast.unparse(node)):
        return DECIDES
    return STORES if statement.stores else PASSES_ON
