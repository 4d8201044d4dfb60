"""The result of an adapter's self-test as text."""

from __future__ import annotations

from collections.abc import Iterator

from model_check.oracle.self_test.checks import CHECKS, SelfTest
from model_check.oracle.self_test.visibility import Visibility
from model_check.present.text.rows import as_line
from model_check.present.text.summary import as_rows
from model_check.present.text.verdict_text import describe_command

_HIDDEN_WITHOUT = {"answers": "wrong answers to clients' writes"}
"""The cost of lacking a report that no bug of the catalogue needs."""


def describe_self_test(result: SelfTest, visible: Visibility | None) -> str:
    """The verdict, the checks, and the cost of what the adapter lacks."""
    reason = (
        result.failure
        or "; ".join(result.shortfalls)
        or (f"no fault of the adapter in {len(result.steps):,} steps; its Raft was not checked")
    )
    rows = [*_rows(result), *(_costs(visible) if visible else ())]
    warnings = (as_line(f"warning: {each}") for each in result.warnings)
    return "\n".join([as_line(f"{result.verdict}: {reason}"), *as_rows(rows), *warnings])


def _rows(result: SelfTest) -> Iterator[tuple[str, str]]:
    command = describe_command(result.adapter)
    yield "adapter", command if result.init is None else f"{result.init.name} ({command})"
    yield "features", ", ".join(sorted(result.init.features)) if result.init else ""
    yield "events", ", ".join(f"{name} ({count})" for name, count in result.events.items())
    yield "messages", ", ".join(kind for kind, is_read in result.kinds.items() if is_read)
    unread = ", ".join(kind for kind, is_read in result.kinds.items() if not is_read)
    yield "other kinds", unread and f"{unread}: delivered, but no rule reads them"
    yield from ((name, CHECKS[name]) for name in result.passed)
    if result.failure is not None:
        yield from ((name, "FAILED") for name in [*CHECKS][len(result.passed) :][:1])
        yield "request", result.failure.request
        yield "reply", result.failure.reply
        yield from (("stderr", line) for line in result.failure.stderr)


def _costs(visible: Visibility) -> Iterator[tuple[str, str]]:
    shown = visible.known - len(visible.invisible)
    yield "can show", f"{shown} of the {visible.known} known bugs, given the run that exposes each"
    for name, bugs in visible.costs.items():
        examples = f", such as {bugs[0]}" if bugs else ""
        hidden = f"{len(bugs) or 'none'} of them{examples}"
        yield "lacks", f"{name}, which hides {_HIDDEN_WITHOUT.get(name, hidden)}"
