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
"""

from __future__ import annotations

import ast
import re
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from model_check.building.probes.table import ProbeTable
from model_check.building.source_code import python_functions
from model_check.encoding.messages import understood
from model_check.findings.location import CodePlace
from model_check.kernel.actions import Deliver
from model_check.locating.locator import Evidence
from model_check.stepped.confirming.finding import ReplayedViolation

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
_SIMPLE = ast.Assign, ast.AugAssign, ast.AnnAssign, ast.Delete, ast.Return, ast.Expr
_COMPUTES = ast.Compare, ast.BoolOp, ast.BinOp, ast.IfExp, ast.Slice, ast.comprehension
_COMPUTING_CALL = re.compile(r"\b(?:min|max|len|sorted|sum|any|all)\(")


class _Statement(NamedTuple):
    """A simple statement, or the header of a compound one."""

    line: int
    text: str
    factor: float
    guarded: str = ""
    """For a condition: the text of the statements that depend on it."""


def ranked_statements(
    table: ProbeTable, evidence: Evidence, finding: ReplayedViolation
) -> list[CodePlace]:
    """Return the statements that the run of ``finding`` executes, the likeliest fault first."""
    run = evidence.run
    assert run is not None
    rule = finding.breach.rule.id if finding.breach else finding.violation.property
    words = next(words for words in _RULE_WORDS if re.fullmatch(words.rules, rule))
    stale_steps = _steps_on_stale_messages(finding)
    passing = Counter(block for step in evidence.passing for block in step)
    blocks = blocks_by_line(table)
    scores: dict[CodePlace, float] = {}
    for place, statement in _statements(table):
        block = blocks.get((place.file, place.line))
        steps = [number for number, step in enumerate(run.steps) if block in step]
        if block is None or not steps:
            continue
        if stale_steps:
            is_in_stale_step = bool(statement.guarded) and not stale_steps.isdisjoint(steps)
            has_own_words = is_in_stale_step and _has(_OF_TERMS, statement.text)
        else:
            has_own_words = _has(words.own, statement.text)
        share = passing[block] / max(len(evidence.passing), 1)
        scores[place] = (
            max(run.weights[number] for number in steps)
            * (LEAST_SHARE + share) ** -RARITY_EXPONENT
            * statement.factor
            * (OWN_WORDS if has_own_words else 1)
            * (SUBJECT_WORDS if _has(words.subject, f"{place.name} {statement.guarded}") else 1)
        )
    return sorted(scores, key=lambda place: -scores[place])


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


def _statements(table: ProbeTable) -> Iterator[tuple[CodePlace, _Statement]]:
    for file, source in table.sources.items():
        for function, tree in python_functions(file, source):
            for statement in filter(None, map(_statement_of, ast.walk(tree))):
                yield CodePlace(name=function.name, file=file, line=statement.line), statement


def _statement_of(node: ast.AST) -> _Statement | None:
    match node:
        case ast.If(test=test, body=body) | ast.While(test=test, body=body):
            return _Statement(node.lineno, ast.unparse(test), DECIDES, _text_of(body))
        case ast.match_case(pattern=pattern, guard=ast.expr() as guard, body=body):
            return _Statement(pattern.lineno, ast.unparse(guard), DECIDES, _text_of(body))
        case ast.For(iter=items):
            return _Statement(node.lineno, ast.unparse(items), _factor_of(items))
        case ast.stmt() if isinstance(node, _SIMPLE):
            return _Statement(node.lineno, ast.unparse(node), _factor_of(node))
        case _:
            return None


def _text_of(body: list[ast.stmt]) -> str:
    return " ".join(map(ast.unparse, body))


def _factor_of(node: ast.AST) -> float:
    parts = [*ast.walk(node)]
    has_operator = any(isinstance(part, _COMPUTES) for part in parts)
    if has_operator or _COMPUTING_CALL.search(ast.unparse(node)):
        return DECIDES
    fields = (part for part in parts if isinstance(part, ast.Attribute | ast.Subscript))
    return PASSES_ON if all(isinstance(field.ctx, ast.Load) for field in fields) else STORES
