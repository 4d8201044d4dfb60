"""The mutation score of a package, and the table of all."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

LEAST = 0.98
"""The lowest score with which a package passes."""


class Score(NamedTuple):
    """The numbers of sampled faults, by what became of them."""

    killed: int
    equivalent: int
    survived: int

    @property
    def share(self) -> float:
        """The killed faults among those that are not equivalent; 0 if there are none."""
        return self.killed / max(1, self.killed + self.survived)

    @property
    def passes(self) -> bool:
        return self.share >= LEAST


def table(scores: Mapping[str, Score]) -> str:
    """The scores and their sum, in Markdown."""
    total = Score(*map(sum, zip(*scores.values(), strict=True)))
    rows = (
        f"| {name} | {sum(score)} | {' | '.join(map(str, score))} | {100 * score.share:.0f} % |"
        for name, score in {**scores, "all": total}.items()
    )
    head = "| package | faults | killed | equivalent | survived | score |"
    return "\n".join([head, "|---" * 6 + "|", *rows])
