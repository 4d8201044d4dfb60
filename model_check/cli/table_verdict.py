"""The first line and the exit code of a command that prints a table of results."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from model_check.cli.exit_codes import exit_code

MOST_NAMED = 3


@dataclass(frozen=True, kw_only=True)
class TableVerdict:
    """The verdict on many searches, each of which has an expected result."""

    claim: str
    """The sentence that a pass has shown."""
    unexpected: Sequence[str]
    """The names of the searches that contradict the claim."""
    is_unfinished: bool

    @property
    def exit_code(self) -> int:
        """The exit code that goes with the `headline`."""
        return exit_code(is_wrong=bool(self.unexpected), is_unfinished=self.is_unfinished)

    @property
    def headline(self) -> str:
        """The line above the table."""
        if self.unexpected:
            named, rest = self.unexpected[:MOST_NAMED], self.unexpected[MOST_NAMED:]
            more = f"; and {len(rest)} more" if rest else ""
            return f"failed: an unexpected result for {'; '.join(named)}{more}"
        if self.is_unfinished:
            return "inconclusive: not every search has reached a result"
        return f"passed: {self.claim}"
