"""Measures how long this process waits for adapters, so that a slow check can say why."""

from dataclasses import dataclass

SLOW_STEP = 0.005
SLOW_START = 3.0
"""The seconds above which the mean time of a step, or of a process's start, is worth a remark."""
FEWEST_STEPS = 20
"""The number of steps below which their mean time says little."""


@dataclass
class AdapterSpeed:
    """The time that adapters have taken for their first replies, and for single steps."""

    starts: int = 0
    start_seconds: float = 0.0
    steps: int = 0
    step_seconds: float = 0.0
    explanation: str = ""
    """An adapter's own words on what makes it slow."""
    is_explained: bool = False
    """Whether the user has been shown the `explanation`."""

    def record(self, seconds: float, *, is_start: bool) -> None:
        """Count one exchange."""
        if is_start:
            self.starts += 1
            self.start_seconds += seconds
        else:
            self.steps += 1
            self.step_seconds += seconds

    def new_explanation(self) -> str:
        """Return the `explanation` the first time that there is one; else an empty string."""
        text = "" if self.is_explained else self.explanation
        self.is_explained = bool(self.explanation)
        return text

    @property
    def mean_start(self) -> float:
        """The seconds that a new process takes until its first reply."""
        return self.start_seconds / max(self.starts, 1)

    @property
    def is_very_slow(self) -> bool:
        """Whether a few starts and some hundred steps take a good part of a minute."""
        return 2 * self.mean_start + 500 * self.step_seconds / max(self.steps, 1) > 20

    def remark(self) -> str:
        """Return what is slow; an empty string if nothing is.

        >>> AdapterSpeed(starts=2, start_seconds=9, steps=100, step_seconds=4).remark()
        'the adapter takes 4.5 s to start and 40 ms a step'
        """
        start = self.mean_start
        step = self.step_seconds / self.steps if self.steps >= FEWEST_STEPS else 0
        slow = [f"{start:.1f} s to start"] if start > SLOW_START else []
        slow += [f"{1000 * step:,.0f} ms a step"] if step > SLOW_STEP else []
        return f"the adapter takes {' and '.join(slow)}" if slow else ""


SPEED = AdapterSpeed()
"""The measurement of this process. Workers have their own."""
