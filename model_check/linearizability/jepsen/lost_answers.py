"""Refuses a history in which a skipped line may be the answer to an operation that has none.

An invocation without a completion is an operation of unknown outcome, which any order explains. So
a damaged completion would hide just the wrong answer that it holds. A log has many lines that
resemble events, and so only those count that follow an unanswered invocation.
"""

import re
from collections.abc import Iterable, Sequence

from model_check.inputs.sources import InputFile
from model_check.linearizability.jepsen.edn_values import as_text
from model_check.linearizability.jepsen.events import JepsenEvent, SkippedLines

_COMPLETION = rb":(?i:ok|fail|info)\b|^[^{]*\}\s*$"


def require_no_lost_answer(
    unanswered: Iterable[JepsenEvent], files: Sequence[tuple[InputFile, SkippedLines]]
) -> None:
    """Check the skipped lines of ``files``, which are in order, against each invocation.

    Raises:
        InputError: if one may be its completion.
    """
    sources = [source for source, _ in files]
    for event in unanswered if any(skipped.suspects for _, skipped in files) else ():
        resembles = _resemblance(event).search
        for source, skipped in files[sources.index(event.source) :]:
            start = event.line if source is event.source else 0
            for number, line in skipped.suspects:
                if number > start and resembles(line):
                    call = f"{as_text(event.f)} of process {as_text(event.process)}"
                    cause = f"the line cannot be read, and may be the answer to the {call}"
                    raise source.error(cause, "correct the line, or remove it", number, line)


def _resemblance(invocation: JepsenEvent) -> re.Pattern[bytes]:
    """Return a pattern for lines with any one column of the completion in its usual place."""
    process, function = (
        re.escape(as_text(each).strip(":'\"").encode(errors="replace"))
        for each in (invocation.process, invocation.f)
    )
    columns = rb"^\s*%b\s|\s%b\t|:process\s+%b\b" % (process, process, process)
    return re.compile(rb"%b|%b|(?::|\t|\b(?i:ok|fail)\s+)%b\b" % (_COMPLETION, columns, function))
