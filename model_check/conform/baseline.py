"""The user's baseline during a check, and the repetition of a check that adds to it."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TypeVar

from model_check.findings.baseline_file import NewEntry
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import Deadline

_ResultT = TypeVar("_ResultT")


@dataclass(frozen=True)
class GivenBaseline:
    """The findings that the user has accepted before the check."""

    entries: Baseline = ()
    path: Path | None = None
    extend: Callable[[Sequence[NewEntry]], Baseline] | None = None
    """Appends entries to the file, and returns all its entries; None unless the check is to accept
    its new findings."""

    def checked(
        self,
        check: Callable[[Baseline], _ResultT],
        entries_of: Callable[[_ResultT], Sequence[NewEntry]],
        deadline: Deadline,
        say: Callable[[str], None],
        *,
        most_updates: int,
    ) -> _ResultT:
        """Return the result of ``check`` with the `entries`. New entries change the runs, so an
        update checks again: the same command then passes without ``--update-baseline``."""
        result, path = check(self.entries), self.path
        if self.extend is None:
            return result
        for _ in range(most_updates):
            entries = entries_of(result)
            if deadline.ended:  # a run that was not shortened has conditions that it does not need
                say(f"{path} is not up to date: stopped by {deadline.ended}")
                return result
            baseline = self.extend(entries)
            if not entries:
                return result
            say(f"added {len(entries)} to {path}; checking again")
            try:
                result = check(baseline)
            except KeyboardInterrupt as interrupt:  # before the first search
                say(f"{path} was not checked again: stopped by {deadline.interrupted(interrupt)}")
                return result
        if entries_of(result):
            say(f"there are still new findings; update {path} once more")
        return result
