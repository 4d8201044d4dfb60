"""The page of an `Answer`: the verdict, each finding with its whole run, and what was checked."""

import shlex
from pathlib import Path

from model_check.explain.causes import ExplainedRun
from model_check.linearizability.judging import JudgedHistory
from model_check.output.answer import Answer, Finding
from model_check.pages.environment import environment, write_page
from model_check.pages.history import history_timeline
from model_check.wire.answer import QuotedMessages
from model_check.wire.quotes import quoted_fields, quoted_what
from model_check.wire.report import WireFinding


def write_answer(answer: Answer, command: str, path: Path) -> None:
    """Write the page of the ``answer`` of a ``command`` to ``path``; see `write_page`."""
    drawn = [_drawn(finding) for cause in answer.causes for finding in cause.findings]
    breaches = filter(None, (run.first_breach for run in drawn if run))
    rules = {breach.rule.id: breach.rule for breach in breaches}
    write_page(
        environment(),
        "answer",
        path,
        answer=answer,
        command=command,
        rules=rules.values(),
        drawn=_drawn,
        has_messages=lambda finding: isinstance(finding.drawing, QuotedMessages),
        servers_in=_servers_in,
        quoted_what=quoted_what,
        quoted_fields=quoted_fields,
        has_history=lambda finding: isinstance(finding.drawing, JudgedHistory),
        history_timeline=history_timeline,
        shell=shlex.join,
    )


def _drawn(finding: Finding) -> ExplainedRun | None:
    return finding.drawing if isinstance(finding.drawing, ExplainedRun) else None


def _servers_in(finding: WireFinding) -> list[str]:
    ends = {name for each in finding.messages for name in (each.source, each.destination)}
    return sorted((name for name in ends if name is not None), key=lambda name: (len(name), name))
