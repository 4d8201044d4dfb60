"""The `Answer` of a command that runs many searches, each of which has an expected result."""

from collections.abc import Sequence

from model_check.output.answer import Answer, Row, Section
from model_check.output.verdicts import Status

MOST_NAMED = 3
"""The unexpected results that the headline names."""


def expected_results_answer(
    claim: str,
    *,
    unexpected: Sequence[str],
    is_unfinished: bool,
    checked: str = "",
    caveats: Sequence[Row] = (),
    sections: Sequence[Section] = (),
) -> Answer:
    """Return the answer on a ``claim``: the sentence that a pass has shown.

    ``unexpected`` names the searches that contradict it. They outrank an unfinished search.
    """
    verdict: Status = "passed"
    headline = claim
    if unexpected:
        named = unexpected[:MOST_NAMED]
        rest = unexpected[MOST_NAMED:]
        more = f"; and {len(rest)} more" if rest else ""
        verdict = "failed"
        headline = f"an unexpected result for {'; '.join(named)}{more}"
    elif is_unfinished:
        verdict = "inconclusive"
        headline = "not every search has reached a result"
    return Answer(
        verdict=verdict,
        headline=headline,
        checked=checked,
        caveats=caveats,
        sections=sections,
    )


def stop_row(stopped_by: str | None, begun: int, planned: int, noun: str) -> Row:
    """Return the caveat of a series that has ended early; its text is empty if it has not."""
    return "stopped by", f"{stopped_by}: {begun} of {planned} {noun} begun" if stopped_by else ""
