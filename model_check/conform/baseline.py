"""The user's baseline during a check, and the repetition of a check that adds to it.

The *baseline* is a file of accepted findings, which do not fail a check. A search goes on past
them, so accepting one can uncover the next. With ``--update-baseline``, `GivenBaseline.checked`
therefore checks, appends the new findings, and checks again, until nothing is new.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

from model_check.findings.baseline_file import NewEntry
from model_check.findings.signature import Baseline
from model_check.support.deadline import Deadline


@dataclass(frozen=True)
class GivenBaseline:
    """The findings that the user has accepted before the check."""

    entries: Baseline = ()
    path: Path | None = None
    extend: Callable[[Sequence[NewEntry]], Baseline | None] | None = None
    """Appends entries to the file, and returns all its entries, or None if it cannot be written.
    None unless the check is to accept its new findings."""

    def checked[ResultT](
        self,
        check: Callable[[Baseline], ResultT],
        entries_of: Callable[[ResultT], Sequence[NewEntry]],
        deadline: Deadline,
        say: Callable[[str], None],
        *,
        most_updates: int,
    ) -> ResultT:
        """Return the result of ``check``, or when updating, of its last repetition.

        ``entries_of`` gives the entries that would accept a result's new findings. They are added
        at most ``most_updates`` times; ``say`` tells the user if the file is not up to date in the
        end.
        """
        result = check(self.entries)
        path = self.path
        if self.extend is None:
            return result
        for _ in range(most_updates):
            entries = entries_of(result)
            if deadline.ended:  # a run that was not shortened has conditions that it does not need
                say(f"{path} is not up to date: stopped by {deadline.ended}")
                return result
            baseline = self.extend(entries)
            if baseline is None or not entries:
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
